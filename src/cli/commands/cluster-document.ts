import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import type { DocumentChanges } from "../../model/cluster-document.ts";
import { invalid } from "../../model/errors.ts";
import { changeText, pendingLines } from "../../model/roles/restart-pending.ts";
import { readYaml, withLine, writeYaml } from "../cluster-yaml.ts";
import { asking, changing, printPlan, timeoutMs } from "../common.ts";
import type { ChangeOptions, CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { REHEARSED_MAX } from "../declared.ts";
import { readFormer, readInput, writeOutput } from "../files.ts";
import { requireInForce, requireServing } from "../in-force.ts";
import { data, json, printNote } from "../output.ts";
import { restartPending } from "../restart-pending.ts";
import { deadlineOf } from "../settle.ts";

/** The same as in `diff`. */
const DIFFERS_EXIT_CODE = 1;
const FILE = "a YAML file; - for standard input";

/** The configuration of the cluster as a file. */
export function documentCommands(cluster: Program): void {
  asking(cluster.command("export").argument("[file]", "comments in it are preserved; default: standard output"))
    .description("write the configuration to a file")
    .action(exportTo);
  asking(cluster.command("diff").argument("<file>", FILE))
    .description("show the commands that would make the cluster match a file; exit 1 if there are any")
    .option("--delete", "also delete objects that are not in the file")
    .option("--in-force <time>", "also fail if a restart is pending, or a role is not online within this time")
    .action(diff);
  changing(cluster.command("apply").argument("<file>", FILE))
    .description("apply a configuration file")
    .option("--delete", "also stop and delete objects that are not in the file")
    .option("--restart", "then restart the resources of the file's roles that still run with former values")
    .option("--force", "also create or change resources that no node can run yet")
    .action(apply);
}

async function exportTo(file: string | undefined, options: CommonOptions): Promise<void> {
  const document = await (await connect(options)).ask("cluster export");
  if (options.json === true) return json(document);
  const before = readFormer(file, "a configuration of a cluster", /^[\s{]*"?name"?:/m);
  const text = writeYaml(document, before);
  if (file === undefined) return data(text);
  writeOutput(file, text);
  printNote(`Wrote ${file}. To see later what has changed since: muster cluster diff ${file}`);
}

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
  if (typeof body === "object" && body !== null && "madeAt" in body)
    throw invalid("file", "it is a backup; for that, use: cluster restore");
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

async function diff(file: string, options: DiffOptions & { readonly inForce?: string }): Promise<void> {
  const limitMs = options.inForce === undefined ? null : timeoutMs({ timeout: options.inForce }, "--in-force");
  const client = await connect(options);
  const text = readInput(file);
  const changes = await changesOf(client, text, options);
  if (limitMs !== null && changes.commands.length === 0) await requireInForce(client, readYaml(text), changes, limitMs);
  printWarnings(changes);
  if (options.json === true) json(changes);
  else for (const { words: line } of changes.commands) data(line);
  printOthers(changes, options);
  for (const line of pendingLines(changes.restartPending)) printNote(line);
  if (changes.commands.length > 0) process.exitCode = DIFFERS_EXIT_CODE;
  else printNote(unchangedText(changes));
}

function unchangedText({ restartPending: pending = [] }: DocumentChanges): string {
  return pending.length === 0 ? "The cluster matches the file." : "The configuration matches the file.";
}

export function printOthers({ others }: Pick<DocumentChanges, "others">, { delete: deletes }: DeleteOptions): void {
  if (others.length > 0 && deletes !== true)
    printNote(`Not in the file, and left alone: ${others.join(", ")}. To delete them, add --delete.`);
}

async function apply(
  file: string,
  options: DiffOptions & ChangeOptions & { readonly restart?: boolean },
): Promise<void> {
  const limitMs = timeoutMs(options);
  const client = await connect(options);
  const text = readInput(file);
  const changes = await changesOf(client, text, options);
  printWarnings(changes);
  if (changes.commands.length > REHEARSED_MAX) await changesOf(client, text, options, limitMs);
  // A witness can only be proved by setting it, so it comes first: if it is refused, nothing has been changed.
  const commands = changes.commands.toSorted((one, other) => Number(isWitness(other)) - Number(isWitness(one)));
  await carryOut(client, { ...changes, commands }, { ...options, limitMs });
  const { restartPending: pending = [] } =
    options.dryRun === true || commands.length === 0 ? changes : await changesOf(client, text, options);
  const applied = commands.map(({ command }) => command);
  if (options.restart === true && options.dryRun !== true) {
    await restartPending(client, pending, applied, options);
    return requireServing(client, readYaml(text), deadlineOf(options));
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
  options: ChangeOptions & DeleteOptions & { readonly limitMs: number },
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
        ? "The cluster matches the file."
        : `Nothing was changed. The effect of more than ${REHEARSED_MAX} commands is not simulated.`,
    );
  }
  for (const { command, words: text } of commands) {
    printNote(text);
    const done = await client.command(command, { timeoutMs: options.limitMs });
    for (const change of done.changes ?? []) printNote(`  ${changeText(change)}`);
  }
  if (options.json === true) json(changes);
  printNote(commands.length === 0 ? unchangedText(changes) : "Done. Check the result: muster status");
}
