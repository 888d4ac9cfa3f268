import type { ClusterClient } from "../../client/cluster-client.ts";
import type { DocumentChanges } from "../../model/cluster-document.ts";
import { changeText, pendingLines } from "../../model/status/restart-pending.ts";
import { readYaml, withLine } from "../cluster-yaml.ts";
import { printPlan, sendLimits, timeoutMs } from "../common.ts";
import type { ChangeOptions, CommonOptions } from "../common.ts";
import { REHEARSED_MAX } from "../declared.ts";
import { requireInForce, requireServing } from "../in-force.ts";
import { data, json, printNote } from "../output.ts";
import { restartPending } from "../restart-pending.ts";
import { deadlineOf } from "../settle.ts";
import { concludeDiff, unchangedText } from "./planning.ts";
import type { VerdictOptions } from "./planning.ts";

/** `diff` and `apply` for a file in the stored form. Only commands are sent. */

export interface DeleteOptions {
  readonly delete?: boolean;
}

type DiffOptions = CommonOptions & DeleteOptions & { readonly force?: boolean };

/** @param checkMs fail if a command would be refused, and wait so long for that check */
function changesOf(
  client: ClusterClient,
  text: string,
  options: DiffOptions,
  checkMs?: number,
): Promise<DocumentChanges> {
  const body = readYaml<object | null>(text);
  return client
    .send<DocumentChanges>("POST", "/v1/document/changes", {
      body,
      query: {
        delete: options.delete === true ? "true" : undefined,
        check: checkMs === undefined ? undefined : "true",
        force: options.force === true ? "true" : undefined,
      },
      ...(checkMs === undefined ? {} : { timeoutMs: checkMs }),
    })
    .catch((error: unknown) => Promise.reject(withLine(text, error)));
}

export function printWarnings({ warnings = [] }: DocumentChanges): void {
  for (const warning of warnings) printNote(`Warning: ${warning}`);
}

function rolesIn(text: string): string[] {
  return Object.keys(readYaml(text).roles ?? {});
}

/** @param limitMs of --in-force */
export async function diffStored(
  client: ClusterClient,
  text: string,
  options: DiffOptions & VerdictOptions,
  limitMs: number | null,
): Promise<void> {
  const changes = await changesOf(client, text, options);
  if (limitMs !== null && changes.commands.length === 0) await requireInForce(client, rolesIn(text), changes, limitMs);
  printWarnings(changes);
  if (options.json === true) json(changes);
  else for (const { words: line } of changes.commands) data(line);
  printOthers(changes, options);
  for (const line of pendingLines(changes.restartPending)) printNote(line);
  concludeDiff(changes.commands.length, changes, options);
}

export function printOthers({ others }: Pick<DocumentChanges, "others">, { delete: deletes }: DeleteOptions): void {
  if (others.length > 0 && deletes !== true)
    printNote(`Not in the file, and left alone: ${others.join(", ")}. To delete them, add --delete.`);
}

export async function applyStored(
  client: ClusterClient,
  text: string,
  options: DiffOptions & ChangeOptions & { readonly restart?: boolean },
): Promise<void> {
  const limitMs = timeoutMs(options);
  const changes = await changesOf(client, text, options);
  printWarnings(changes);
  if (changes.commands.length > REHEARSED_MAX) await changesOf(client, text, options, limitMs);
  // A witness can only be proved by setting it, so it comes first: if it is refused, nothing has been changed.
  const commands = changes.commands.toSorted((one, other) => Number(isWitness(other)) - Number(isWitness(one)));
  await carryOut(client, { ...changes, commands }, options);
  const { restartPending: pending = [] } =
    options.dryRun === true || commands.length === 0 ? changes : await changesOf(client, text, options);
  const applied = commands.map(({ command }) => command);
  if (options.restart === true && options.dryRun !== true) {
    await restartPending(client, pending, applied, options);
    await requireServing(client, rolesIn(text), deadlineOf(options));
    return;
  }
  for (const line of pendingLines(pending)) printNote(line);
  if (pending.length > 0 && options.restart !== true)
    printNote("To restart them all, repeat the command with --restart.");
}

function isWitness({ command }: DocumentChanges["commands"][number]): boolean {
  return command.verb === "quorum.set";
}

/** One command after the other; all of them are rehearsed first. */
async function carryOut(
  client: ClusterClient,
  changes: DocumentChanges,
  options: ChangeOptions & DeleteOptions,
): Promise<void> {
  const { commands } = changes;
  printOthers(changes, options);
  // Check all commands before changing anything.
  const plan =
    commands.length === 0 || commands.length > REHEARSED_MAX
      ? null
      : await client.whatIf(commands.map(({ command }) => ({ what: "command", command })));
  if (options.dryRun === true) {
    for (const { words: text } of commands) printNote(text);
    if (plan !== null) return printPlan(options, plan);
    return printNote(
      commands.length === 0
        ? unchangedText(changes)
        : `Nothing was changed. The effect of more than ${REHEARSED_MAX} commands is not simulated.`,
    );
  }
  for (const { command, words: text } of commands) {
    printNote(text);
    const done = await client.command(command, { ...sendLimits(options), asStored: true });
    for (const change of done.changes ?? []) printNote(`  ${changeText(change)}`);
  }
  if (options.json === true) json(changes);
  printNote(commands.length === 0 ? unchangedText(changes) : "Done. Check the result: muster status");
}
