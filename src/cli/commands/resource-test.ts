import type { Command as Program } from "commander";
import { MusterError, invalid } from "../../model/errors.ts";
import type { ResourceTypeRecord } from "../../model/objects.ts";
import { builtInResourceTypes } from "../../model/resource-types.ts";
import { parseAgentName } from "../../model/roles/agents.ts";
import { duration } from "../../model/text/durations.ts";
import type { TrialStep } from "../../monitor/supervisor/trial.ts";
import { asking, print, timeoutMs } from "../common.ts";
import type { CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { printNote } from "../output.ts";
import { loadOwnType, valuesFor } from "../own-type.ts";

interface TestOptions extends CommonOptions {
  readonly type?: string;
  readonly module?: string;
  readonly timeout: string;
}

/** `resource test`: a resource is taken through its life on this machine, without being created. */
export function testCommand(resource: Program): void {
  asking(
    resource
      .command("test")
      .argument("[NAME=VALUE...]", "its properties")
      .description("Test a resource on this machine, without a role: start, check, stop and kill it"),
  )
    .option("--type <name>", "the type; see: muster resource-type list")
    .option("--module <file>", "or a module with a type of yours")
    .option("--timeout <time>", "maximum time for each step: 30s, 5m", "60s")
    .addHelpText(
      "after",
      '\nExample:\n  muster resource test --type "Generic Application" CommandLine="python3 /srv/shop.py"',
    )
    .action(runTest);
}

async function runTest(args: readonly string[], options: TestOptions): Promise<void> {
  const limitMs = timeoutMs(options);
  const { record, module } = await typeOf(options);
  const { properties = {}, privateProperties = {} } = valuesFor(record, args);
  const { tryResource } = await import("../../monitor/supervisor/trial.ts");
  const isJson = options.json === true || options.output === "json";
  const steps: TrialStep[] = [];
  // Stop the resource first, and leave nothing in /tmp.
  const interrupted = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => interrupted.abort());
  const output = await tryResource(
    {
      type: record.name,
      ...(parseAgentName(record.name) === null ? {} : { record }),
      module,
      properties,
      privateProperties,
      limitMs,
    },
    (step) => {
      steps.push(step);
      if (!isJson) printNote(lineOf(step));
    },
    interrupted.signal,
  );
  const isHealthy = steps.every(({ problem }) => problem === null);
  if (isJson) print(options, { isWell: isHealthy, steps, output }, () => "");
  else if (!isHealthy && output.length > 0) printNote(`The end of its output:\n${output.join("\n")}`);
  if (!isHealthy) process.exitCode = 1;
}

function lineOf({ step, tookMs, problem }: TrialStep): string {
  const line = `${step} (${duration(tookMs)})`;
  return problem === null ? `ok    ${line}` : `FAIL  ${line}: ${problem}`;
}

/** Finds the type in a module, among the built-in types, or in the cluster. */
async function typeOf(
  options: TestOptions,
): Promise<{ readonly record: ResourceTypeRecord; readonly module: string | null }> {
  const { type, module } = options;
  if ((type === undefined) === (module === undefined))
    throw invalid("--type", "name a type, or a module of yours with --module");
  if (module !== undefined) return loadOwnType(module, "--module");
  const known = builtInResourceTypes.find(({ name }) => name.toLowerCase() === type!.toLowerCase());
  if (known !== undefined) return { record: known, module: null };
  if (parseAgentName(type!) === null)
    throw new MusterError("MUSTER_TYPE_NOT_FOUND", {
      name: type!,
      known: builtInResourceTypes.map(({ name }) => name).join(", "),
    });
  return { record: await (await connect(options)).ask("type show", type!), module: null };
}
