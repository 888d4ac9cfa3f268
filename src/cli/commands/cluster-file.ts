import { dirname, relative, resolve } from "node:path";
import type { Command as Program } from "commander";
import { clusterFileShape } from "../../model/cluster-file/declaration.ts";
import type { ExportedFile } from "../../model/cluster-file/entries.ts";
import type { PlanOptions } from "../../model/cluster-file/plan.ts";
import { editorSchema } from "../../model/cluster-file/schemas.ts";
import { writeShape } from "../../model/cluster-file/writing.ts";
import { invalid } from "../../model/errors.ts";
import { roleLabel } from "../../model/roles/core-roles.ts";
import { muster } from "../../model/text/quote.ts";
import { Application } from "../cluster-file/applying.ts";
import type { ImportOptions } from "../cluster-file/importing.ts";
import { planAsJson, planOf, printRemainder, printWarnings, probe, stepLine } from "../cluster-file/planning.ts";
import { concludeDiff, requireCompared, unchangedText } from "../cluster-file/planning.ts";
import type { VerdictOptions } from "../cluster-file/planning.ts";
import { Source } from "../cluster-file/source.ts";
import { applyStored, diffStored } from "../cluster-file/stored.ts";
import { Placeholder, referencesIn, writeYaml } from "../cluster-yaml.ts";
import { asking, NODES_WAIT_MS, printing, timeoutMs, waiting } from "../common.ts";
import type { ChangeOptions, CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { readFormer, writeOutput } from "../files.ts";
import { requireInForce, requireServing } from "../in-force.ts";
import { printWhenInterrupted } from "../interruption.ts";
import { data, json, printNote } from "../output.ts";
import { restartPending } from "../restart-pending.ts";
import { deadlineOf } from "../settle.ts";

const FILE = "a YAML file; - for standard input";
const SECTIONS = new RegExp(`^[\\s{]*"?(${Object.keys(clusterFileShape.keys).join("|")})"?:`, "m");

/** The configuration of the cluster as a file. */
export function clusterFileCommands(cluster: Program): void {
  const removing = (command: Program): Program =>
    command
      .option("--delete", "also remove objects that are not in the file. This erases no data")
      .option(
        "--erase <name>",
        "allow the data of this object to be erased, as NAME or KIND:NAME; can be repeated",
        collect,
      );
  asking(cluster.command("export").argument("[file]", "comments in it are preserved; default: standard output"))
    .description("write the configuration to a file")
    .option("--stored", "write every resource as the cluster stores it")
    .action(exportTo);
  printing(cluster.command("import").argument("[file]", "the new file; default: standard output"))
    .description("translate Pacemaker's or keepalived's configuration to a file; exit 1 if a part needs your review")
    .option("--pacemaker <file>", "a CIB, as cibadmin --query prints it; - for standard input")
    .option("--keepalived <file>", "a keepalived.conf; - for standard input")
    .option("--dry-run", "print the file, and write neither it nor the files with passwords")
    .action(async (file: string | undefined, options: ImportOptions) =>
      (await import("../cluster-file/importing.ts")).importTo(file, options),
    );
  printing(cluster.command("check").argument("<file>", FILE))
    .description("find the mistakes in a configuration file, without a cluster")
    .action(check);
  printing(cluster.command("schema"))
    .description("print the JSON Schema of the configuration file, for editors")
    .action(() => json(editorSchema()));
  removing(asking(cluster.command("diff").argument("<file>", FILE)))
    .description("show the steps that would make the cluster match a file; exit 1 if the two differ")
    .option("--only-steps", "exit 1 only for steps, and not for what apply would leave alone")
    .option("--in-force <time>", "also fail if a restart is pending, or a role is not online within this time")
    .action(diff);
  removing(waiting(cluster.command("apply").argument("<file>", FILE)))
    .description("make the cluster match a configuration file, and wait until its roles serve")
    .option("--restart", "then restart the resources of the file's roles that still run with former values")
    .option("--force", "also create or change resources that no node can run yet")
    .action(apply);
}

function collect(name: string, before: readonly string[] = []): string[] {
  return [...before, name];
}

async function exportTo(
  file: string | undefined,
  options: CommonOptions & { readonly stored?: boolean },
): Promise<void> {
  const client = await connect(options);
  const { file: values, warnings } = options.stored
    ? { file: await client.ask("cluster export"), warnings: [] }
    : await client.get<ExportedFile>("/v1/file", { timeoutMs: NODES_WAIT_MS });
  for (const warning of warnings) printNote(`Warning: ${warning}`);
  const written = options.stored ? values : asWritten(values, file);
  if (options.json === true) return json(written);
  const former = readFormer(file, "a configuration of a cluster", SECTIONS);
  const text = writeYaml(written, former);
  if (file === undefined) return data(text);
  writeOutput(file, text);
  const references = referencesIn(text);
  for (const lost of [...referencesIn(former ?? "")].filter((one) => !references.has(one)))
    printNote(`Warning: the file no longer has ${lost}. If its object was renamed, put it back under the new name.`);
  printNote(`Wrote ${file}. To see later what has changed since: ${muster`cluster diff ${file}`}`);
}

/** Paths below the file are relative to it, so that both can be moved together. */
function asWritten(values: object, file: string | undefined): object {
  const directory = file === undefined ? "/" : dirname(resolve(file));
  const path = (absolute: string): string =>
    directory !== "/" && absolute.startsWith(`${directory}/`) ? `./${relative(directory, absolute)}` : absolute;
  return writeShape(clusterFileShape, values, { path, secret: () => new Placeholder() }) as object;
}

function check(file: string, options: CommonOptions): void {
  const source = new Source(file);
  const { problems, missing } = source.reading;
  if (problems.length > 0) throw source.mistakes(problems, "");
  const warnings = missing.map((note) => source.describe(note));
  if (options.json === true) return json({ warnings });
  for (const warning of warnings) printNote(`Warning: ${warning}`);
  printNote(`Found no mistake. To check it against a cluster too: ${muster`cluster apply ${file} --dry-run`}`);
}

/** A file with mistakes is still planned, so that those which only the cluster finds are reported with them. */
async function open(file: string, options: CommonOptions & PlanOptions) {
  const source = new Source(file);
  const { problems } = source.reading;
  if (source.isStored && options.erase !== undefined)
    throw invalid(
      "--erase",
      "this file lists resources as they are stored (cluster export --stored), " +
        "and such a file never erases data. Leave the option out",
    );
  const client = await connect(options).catch((error: unknown) => {
    throw problems.length > 0 ? source.mistakes(problems) : error;
  });
  return { source, client };
}

async function diff(
  file: string,
  options: CommonOptions & PlanOptions & VerdictOptions & { readonly inForce?: string },
): Promise<void> {
  const limitMs = options.inForce === undefined ? null : timeoutMs({ timeout: options.inForce }, "--in-force");
  const { source, client } = await open(file, options);
  if (source.isStored) return diffStored(client, source.text, options, limitMs);
  const plan = await planOf(client, source, options);
  if (plan.problems.length > 0) throw source.mistakes(plan.problems);
  if (limitMs !== null && plan.steps.length === 0) await requireInForce(client, plan.roles, plan, limitMs);
  printWarnings(source, plan);
  if (options.json === true) json(planAsJson(plan));
  else for (const step of plan.steps) data(stepLine(step));
  printRemainder(plan);
  if (plan.steps.length === 0) requireCompared(source, plan);
  concludeDiff(plan.steps.length, plan, options);
}

async function apply(
  file: string,
  options: ChangeOptions & PlanOptions & { readonly restart?: boolean },
): Promise<void> {
  const { source, client } = await open(file, options);
  if (source.isStored) return applyStored(client, source.text, options);
  const application = new Application(client, source, options);
  const first = await application.plan();
  const problems = [...first.problems, ...(await probe(client, source, first))];
  if (problems.length > 0) throw source.mistakes(problems);
  printWarnings(source, first);
  if (options.dryRun === true) {
    if (options.json === true) json(planAsJson(first));
    else for (const step of first.steps) data(stepLine(step));
    printRemainder(first);
    requireCompared(source, first);
    return printNote(first.steps.length === 0 ? unchangedText(first) : "Nothing was changed.");
  }
  const interrupted =
    "Stopped. The steps that have begun are finished by the cluster. To continue, repeat the command.";
  const last = await printWhenInterrupted(interrupted, () => application.run(first));
  const restarts = options.restart === true;
  if (restarts) await restartPending(client, last.restartPending, application.commands, options);
  const result = { ...last, steps: application.taken, restartPending: restarts ? [] : last.restartPending };
  printRemainder(result);
  if (result.restartPending.length > 0) printNote("To restart them all, repeat the command with --restart.");
  requireCompared(source, last);
  const idle = options.wait === false ? null : await requireServing(client, last.roles, deadlineOf(options), printNote);
  if (options.json === true) json(planAsJson(result));
  if (result.steps.length === 0) return printNote(unchangedText(result));
  if (idle === null || last.roles.length === 0) printNote("Done. Check the result: muster status");
  else if (idle.length === 0) printNote("Done. The roles of the file serve.");
  else printNote(`Done. Stopped, or waiting for a takeover: ${idle.map(roleLabel).join(", ")}.`);
}
