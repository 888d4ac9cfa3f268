import { cliName } from "../../model/commands/nouns.ts";
import { parseCommandLine } from "../../model/parsing/command-line.ts";
import { readList, writeList } from "../../model/properties/lists.ts";
import { isFlag } from "../../model/properties/text.ts";
import { HIDDEN, hideGiven, isSecretName, mapTexts } from "../../model/secrets.ts";
import { muster } from "../../model/text/quote.ts";
import { keyOf } from "./action.ts";
import type { Action, Choice, Filled, Input, Values } from "./action.ts";

/** From what stands in a form to what is sent, and to the command line that does the same. */

/** The text shown in the field. */
export function textOf(input: Input, values: Values): string {
  const text = values[keyOf(input)] ?? input.preset ?? input.current ?? "";
  if (input.isStrict === true && !input.options?.some(({ value }) => value === text)) return "";
  // The cluster's advice has flags as they are stored.
  return input.property !== undefined && isFlag(input.property) ? ({ 0: "no", 1: "yes" }[text] ?? text) : text;
}

/** Whether its value is sent. */
export function isGiven(input: Input, values: Values): boolean {
  return textOf(input, values) !== (input.current ?? "");
}

/** The inputs of a short form; all of them if it is none. */
export function chosenOf(inputs: readonly Input[], fields: Choice["fields"]): readonly Input[] {
  if (fields === undefined) return inputs;
  return Object.entries(fields).map(([name, own]) => ({ ...inputs.find((one) => one.name === name)!, ...own }));
}

/** The required fields that are still empty. */
export function missingOf(inputs: readonly Input[], values: Values): Input[] {
  return inputs.filter((input) => input.isRequired === true && textOf(input, values).trim() === "");
}

export function givenOf(inputs: readonly Input[], values: Values): Pick<Filled, "given" | "pairs"> {
  const all = inputs.filter((input) => isGiven(input, values));
  const isProperty = ({ written }: Input): boolean => written === "property";
  return {
    given: Object.fromEntries(all.filter((one) => !isProperty(one)).map((one) => [one.name, wordOf(one, values)])),
    pairs: all.filter(isProperty).flatMap((one) => pairsOf(one, textOf(one, values))),
  };
}

function wordOf(input: Input, values: Values): string {
  const text = textOf(input, values);
  if (input.control === "password" || input.control === "file" || input.browses !== undefined) return text;
  if (input.control === "names") return writeList(namesOf(text)) || (input.empty ?? "");
  return text.trim() || (input.empty ?? "");
}

/** The items of a list with commas. */
export function namesOf(text = ""): string[] {
  return readList(text).filter((name) => name !== "");
}

const linesOf = (text: string): string[] => text.split("\n").filter((line) => line.trim() !== "");

function pairsOf({ name, property, current = "", control }: Input, text: string): string[] {
  if (property?.type !== "stringList") return [`${name}=${control === "text" ? text.trim() : text}`];
  if (property.secret === undefined) return [`${name}=${writeList(linesOf(text))}`];
  // Secrets are shown as "(set)", so the items that stay must not be sent again.
  const before = linesOf(current);
  const after = linesOf(text);
  const added = after.filter((item) => !before.includes(item));
  const nameOf = (item: string): string => (property.secret === "byName" ? item.split("=", 1)[0]! : item);
  const removed = before.map(nameOf).filter((one) => !after.some((item) => nameOf(item) === one));
  if (current === "") return [`${name}=${writeList(added)}`];
  return [
    ...(removed.length === 0 ? [] : [`${name}-=${writeList(removed)}`]),
    ...(added.length === 0 ? [] : [`${name}+=${writeList(added)}`]),
  ];
}

/** The command that does the same in a terminal. Capitals stand for what is missing or secret. */
export function lineOf(action: Action, subjects: readonly string[], inputs: readonly Input[], values: Values): string {
  const shown = inputs.filter((one) => isGiven(one, values) || (one.isRequired === true && one.current === undefined));
  const argsWritten = (...styles: readonly NonNullable<Input["written"]>[]): string[] =>
    shown.filter(({ written = "option" }) => styles.includes(written)).flatMap((one) => argsOf(one, values));
  const plain = [...subjects, ...argsWritten("argument"), ...argsWritten("property")];
  const options = argsWritten("option", "repeated");
  const program = argsWritten("program");
  const isMistakable = program.length === 0 && plain.some((word) => word.startsWith("-"));
  if (shown.length === 1 && shown[0]!.name === "rename" && !isMistakable)
    return muster`${cliName(action.kind).split(" ")} rename ${subjects} ${wordOf(shown[0]!, values)}`;
  const args = [
    ...cliName(action.name).split(" "),
    ...(isMistakable ? [...options, "--", ...plain] : [...plain, ...options, ...program]),
  ];
  return muster`${args}`;
}

function argsOf(input: Input, values: Values): string[] {
  const { name, control, written = "option", opposite, shownAs, isRequired } = input;
  const text = textOf(input, values);
  const missing = name.toUpperCase();
  if (written === "property")
    return shownAs === undefined ? pairsOf(input, withoutSecrets(input, text)) : [`${name}=${shownAs}`];
  if (written === "program") return ["--", ...(text === "" ? [missing] : programOf(text).map(withoutPasswords))];
  if (control === "password" && shownAs === undefined)
    return written === "argument" ? [missing] : [`--${name}`, missing];
  if (control === "flag") return text !== "" ? [`--${name}`] : opposite === undefined ? [] : [`--${opposite}`];
  const word = shownAs ?? (withoutPasswords(wordOf(input, values)) || (isRequired === true ? missing : ""));
  if (written === "argument") return [word];
  return (written === "repeated" ? namesOf(word) : [word]).flatMap((one) => [`--${input.option ?? name}`, one]);
}

const SECRET = "SECRET";

/** The text of a property, without the values that the cluster would store as secrets. Those that stay are kept. */
function withoutSecrets({ property, current = "" }: Input, text: string): string {
  if (property?.secret === undefined) return withoutPasswords(text);
  const isList = property.type === "stringList";
  const hidden = mapTexts([property], { [property.name]: isList ? linesOf(text) : text }, (one, place) =>
    hideGiven(one, place) === HIDDEN ? SECRET : one,
  )[property.name]!;
  const isKept = (line: string): boolean => linesOf(current).includes(line);
  return isList
    ? linesOf(text)
        .map((line, at) => (isKept(line) ? line : (hidden as string[])[at]))
        .join("\n")
    : String(hidden);
}

/** In a URL, or after the name of an option or a variable that stands for a secret. */
function withoutPasswords(text: string): string {
  return text
    .replace(/(:\/\/[^\s/@:]*:)[^\s@]+@/g, `$1${SECRET}@`)
    .replace(/([\w-]+)=(\S+)/g, (pair, name: string) => (isSecretName(name) ? `${name}=${SECRET}` : pair));
}

/** While it is being typed, a quote may not be closed yet. */
function programOf(text: string): string[] {
  try {
    return parseCommandLine(text, "program");
  } catch {
    return [text];
  }
}

/**
 * The inputs as the user saw them. An edit is a change against that value, also if another user has changed it since.
 *
 * @param seen by key, the present value of each field when it was first edited
 */
export function asSeen(inputs: readonly Input[], seen: ReadonlyMap<string, string | undefined>): Input[] {
  return inputs.map((input) => {
    const current = seen.get(keyOf(input));
    return current === undefined || current === input.current ? input : { ...input, current, changedTo: input.current };
  });
}

/** "Write access: alice → alice, bob" */
export function changeOf(input: Input, values: Values): string {
  const { label, current = input.preset, control, shownAs, property } = input;
  if (control === "password" || shownAs !== undefined || property?.secret !== undefined) return `${label} is changed.`;
  const shown = (text: string): string => text.replaceAll("\n", ", ") || (control === "flag" ? "no" : "(none)");
  return `${label}: ${current === undefined ? "" : `${shown(current)} → `}${shown(textOf(input, values))}`;
}
