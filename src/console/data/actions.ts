import { signal } from "@preact/signals";
import { parseCommandLine, quoteCommandLine } from "../../model/command-line.ts";
import type { Command } from "../../model/commands/index.ts";
import { isPair, namedCommands, readLine, subjectOf, writeLine } from "../../model/commands/option-words.ts";
import type { NamedCommand } from "../../model/commands/option-words.ts";
import { session } from "./session.ts";

/**
 * What can be done from a page, made from the declarations of the commands: the same names, words and rights as on a
 * command line.
 */

export type Noun = "role" | "node" | "resource";

export interface Action {
  /** As people type it: "role move". */
  readonly name: string;
  /** What it is about. */
  readonly subject: string;
  /** Options that are set already, by the fields of the command. */
  readonly fields?: Readonly<Record<string, unknown>>;
}

/** What decides whether an action makes sense now. */
export interface Subject {
  readonly state: string;
  /** Of a role: its owner. */
  readonly node?: string | null;
  readonly movingTo?: string | null;
  readonly isOnHold?: boolean;
  readonly stopping?: boolean;
}

/** The action that was chosen: its plan is shown before it runs. */
export const chosen = signal<Action | null>(null);

export function declared(name: string): NamedCommand {
  return namedCommands.get(name)!;
}

/** Absent = always. What makes no sense is not offered; whether it is possible the cluster says in its plan. */
const makesSense: Readonly<Record<string, (one: Subject) => boolean>> = {
  start: ({ state }) => state !== "Online",
  stop: ({ state }) => state !== "Offline",
  restart: ({ state }) => state !== "Offline",
  move: ({ node }) => node !== null,
  cancel: ({ movingTo = null }) => movingTo !== null,
  hold: ({ isOnHold }) => isOnHold !== true,
  release: ({ isOnHold }) => isOnHold === true,
  drain: ({ state }) => state === "Up",
  pause: ({ state }) => state === "Up",
  resume: ({ state, stopping }) => state === "Paused" || stopping === true,
  "declare-off": ({ state }) => state === "Down",
};

const nouns: Readonly<Record<Noun, string>> = { role: "group", node: "node", resource: "resource" };

/** What may be done with one thing by who looks: what is needed often, and what one should have to look for. */
export function actionsOn(
  noun: Noun,
  of: Subject,
  role: string | null,
): Readonly<Record<"often" | "rarely", string[]>> {
  const found = [...namedCommands.values()].filter(({ declaration, named }) => {
    const subject = nouns[noun];
    const [first, verb = ""] = named.name.split(" ");
    if (first !== noun || subjectOf(declaration) !== subject || named.isHidden === true) return false;
    // What needs more than a click has a page of its own, or the command line.
    const isEnough = Object.entries(declaration.fields).every(
      ([field, { isOptional }]) => isOptional || field === subject || field in (named.sets ?? {}),
    );
    const isDoing = declaration.api?.startsWith("PATCH") === false;
    return isEnough && isDoing && makesSense[verb]?.(of) !== false && mayRun(named.name, role);
  });
  const isOften = ({ declaration }: NamedCommand): boolean =>
    declaration.settles !== undefined || declaration.isOperation === true;
  const names = (some: readonly NamedCommand[]): string[] => some.map(({ named }) => named.name);
  return { often: names(found.filter(isOften)), rarely: names(found.filter((one) => !isOften(one))) };
}

/** Whether it would be allowed to who looks. @param role the one that it is about; null = none */
export function mayRun(name: string, role: string | null): boolean {
  const who = session.value;
  if (who === null || who === undefined) return false;
  if (who.access === "Full") return true;
  const isOperation = declared(name).declaration.isOperation === true;
  return who.access === "Operate" && isOperation && (who.roles === null || role === null || who.roles.includes(role));
}

export function commandOf({ name, subject, fields }: Action): Command {
  const { verb, named, declaration } = declared(name);
  return { ...named.sets, ...fields, [subjectOf(declaration)!]: subject, verb } as unknown as Command;
}

/** The line that does the same in a terminal. Actions have no properties. */
export function lineOf(command: Command): string {
  const words = writeLine(command);
  return words === null ? "" : `muster ${quoteCommandLine(words)}`;
}

/** "role declare-off": Declare off. */
export function labelOf(name: string): string {
  // In a dialog, "Cancel" alone would seem to do nothing.
  if (name === "role cancel") return "Cancel move";
  const verb = name.slice(name.indexOf(" ") + 1).replaceAll("-", " ");
  return verb.charAt(0).toUpperCase() + verb.slice(1);
}

/** The action that a line to paste stands for; null = it asks something, or needs more than a click. */
export function actionFrom(line: string): Action | null {
  const [, noun = "", verb = "", ...words] = parseCommandLine(line);
  const found = namedCommands.get(`${noun} ${verb}`);
  if (found === undefined || !(noun in nouns) || found.declaration.api?.startsWith("PATCH") === true) return null;
  try {
    if (words.some(isPair)) return null;
    const commands = readLine([noun, verb, ...words], () => ({}));
    const subjectField = subjectOf(found.declaration);
    if (commands.length !== 1 || subjectField === null) return null;
    const { verb: _verb, [subjectField]: subject, ...fields } = commands[0] as unknown as Record<string, unknown>;
    return { name: found.named.name, subject: String(subject), fields };
  } catch {
    return null;
  }
}
