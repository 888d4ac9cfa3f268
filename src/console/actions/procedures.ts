import type { Field } from "../../model/commands/field.ts";
import { MusterError } from "../../model/errors.ts";
import { argumentsOf, enteredFields } from "../../model/procedures/declaration.ts";
import type { Procedure, ProcedureOutcome } from "../../model/procedures/declaration.ts";
import { optionName, readTexts } from "../../model/procedures/field.ts";
import { procedures } from "../../model/procedures/index.ts";
import type { OutcomeOf, ProcedureName } from "../../model/procedures/index.ts";
import { sendProcedure } from "../../model/procedures/request.ts";
import type { Action, Api, Filled, Input, Outcome, Request } from "./action.ts";
import { namesOf } from "./filling.ts";
import { fieldInput, sentenceCase } from "./inputs.ts";
import { kinds, pathOf } from "./kinds.ts";
import type { Kind } from "./kinds.ts";

/** Actions that are made from the declaration of a procedure. A new procedure or field needs no code here. */

/**
 * The options of a procedure's form, besides the procedure's declaration. By default the preview is slow, because it
 * calls the nodes.
 */
export interface ProcedureForm<Answer = ProcedureOutcome> extends Partial<
  Pick<Action, "label" | "argument" | "isFrequent" | "isDestructive" | "isSlow">
> {
  /** The page that offers it, if not that of its noun. It then has no subject. */
  readonly page?: Kind;
  /** Changes the generated inputs, for example to offer choices. */
  readonly inputs?: (inputs: readonly Input[], request: Request) => Promise<readonly Input[]> | readonly Input[];
  /** The values of fields that are not entered as they are sent. */
  readonly fields?: (request: Filled) => Promise<object> | object;
  /** Shows the fields that its answer has besides the common ones. */
  show?(answer: Answer): Outcome;
}

export type ProcedureForms = { readonly [Name in ProcedureName]?: ProcedureForm<OutcomeOf<Name>> };

/** The action is offered on the page of the longest noun that its name begins with. */
export function procedureAction(name: ProcedureName, form: ProcedureForm = {}): Action {
  const declaration: Procedure = procedures[name];
  const nouns = (Object.keys(kinds) as Kind[]).filter((one) => name.startsWith(`${one} `));
  const kind = form.page ?? nouns.sort((one, other) => other.length - one.length)[0] ?? "cluster";
  const verb = name.replace(`${kind} `, "");
  const isCreating = /^(create|add|import)$/.test(verb) || name === "disk adopt";
  const isRemoving = /^(delete|remove)$/.test(verb);
  const positional = argumentsOf(declaration);
  const subject = isCreating || form.page !== undefined ? undefined : positional[0];
  const entered = enteredFields(declaration).filter(([field]) => field !== subject);
  const own = sentenceCase(verb === "set" ? "edit" : verb.replaceAll("-", " "));
  const noun = kinds[kind].title.replace(/^[A-Z]/, (letter) => letter.toLowerCase());
  return {
    name,
    label: form.label ?? (isCreating ? `${own} ${noun}` : own),
    about: declaration.description,
    kind,
    subjects: subject === undefined ? "none" : "one",
    argument: form.argument,
    isFrequent: form.isFrequent ?? isCreating,
    isDestructive: form.isDestructive ?? isRemoving,
    isSlow: form.isSlow ?? !isRemoving,
    async inputs(request) {
      const all = entered.map(([field, one]) => inputFor(request.api, field, one, positional.indexOf(field)));
      const inputs = await Promise.all(all);
      return form.inputs?.(inputs, request) ?? inputs;
    },
    async perform(request) {
      const { api, given, isDryRun } = request;
      const input = {
        ...(subject !== undefined && { [subject]: request.subject }),
        ...Object.fromEntries(
          entered.map(([field, one]) => [field, valueOf(given, field, one, positional.includes(field))]),
        ),
        ...(await form.fields?.(request)),
      };
      const outcome: ProcedureOutcome = await sendProcedure(api.call, name, input as never, { dryRun: isDryRun });
      const { message, plan, steps, warnings, next = [], unconfirmed } = outcome;
      if (unconfirmed !== undefined) throw new MusterError("MUSTER_NOT_AS_ASKED", unconfirmed);
      const shown = form.show?.(outcome);
      if (isDryRun) return { text: message, plan, lines: [...steps, ...next], warnings, ...shown };
      // A part of a server, such as a share, is not identified by a name alone.
      const isShown = (isCreating || verb === "rename") && "name" in declaration.fields;
      const after: Outcome = isShown ? { href: pathOf(kind, outcome.name) } : { isGone: isRemoving };
      return {
        text: message ?? (steps.length === 0 ? undefined : `Done: ${steps.join(". ")}.`),
        warnings,
        ...after,
        ...shown,
      };
    },
  };
}

/** @param position among the arguments of the command line; -1 = it is an option */
async function inputFor(api: Api, name: string, field: Field, position: number): Promise<Input> {
  const input = { ...(await fieldInput(api, name, field)), name: optionName(name, field) };
  if (field.written === "file") {
    const written = position < 0 ? "option" : "argument";
    return { ...input, control: position < 0 ? "lines" : "file", written, shownAs: "FILE" };
  }
  if (field.isRepeated === true && position < 0) return { ...input, control: "names", written: "repeated" };
  if (position < 0) return input;
  const argument = { ...input, control: "text", options: undefined, written: "argument" } as const;
  return position === 0 && field.isSecret !== true ? { ...argument, label: "Name", hint: undefined } : argument;
}

function valueOf(given: Filled["given"], name: string, field: Field, isArgument: boolean): unknown {
  const option = optionName(name, field);
  const text = given[option];
  if (field.isNegated === true) return !text;
  if (text === undefined) return undefined;
  if (field.written === "flag") return text !== "";
  return readTexts(
    field.isRepeated === true && field.written !== "file" && !isArgument ? namesOf(text) : [text],
    field,
    `--${option}`,
  );
}
