import { asRunning, runningAddressOf } from "../core/index.ts";
import type { ClusterState } from "../core/index.ts";
import type { PropertyBag } from "../model/properties/definition.ts";
import { resolveReferences } from "../model/properties/references.ts";
import { configurationTestsOf, reloadOf, unappliedSettingsOf } from "../model/roles/program-control.ts";
import type { ConfigurationTest, ProgramOrder, Reload } from "../model/roles/program-control.ts";
import { CONFIGURATION_TEST_MAX_MS } from "../model/test-times.ts";
import type { MonitorHost } from "../monitor/contract.ts";
import { Offspring } from "../monitor/processes/offspring.ts";
import { failureOf, runProgram, runTool, TOOL_PATH } from "../platform/run.ts";
import type { Secrets } from "../platform/security/secrets.ts";
import { environmentOf, text, userOf } from "../resources/application-place.ts";
import { openResource } from "./admission/secret-values.ts";

/** The owner's part of `role reload`, and of the test before a restart. */

const TEST_LIMIT = { stallMs: 5_000, totalMs: CONFIGURATION_TEST_MAX_MS, counts: "reads" } as const;
const RELOAD_LIMIT_MS = 60_000;
const PROBLEM_MAX = 600;

/** @returns what went wrong, as a clause; null = nothing */
export async function controlProgram(
  state: ClusterState,
  secrets: Secrets,
  monitor: Pick<MonitorHost, "inventory">,
  { resource: id, action }: ProgramOrder,
): Promise<string | null> {
  const record = state.tables.resources.get(id);
  const running = monitor.inventory().find((one) => one.resource === id && one.state === "online");
  if (record === undefined || running === undefined) return action === "reload" ? "it is no longer online" : null;
  try {
    // A restart uses the newest values, and a reload reaches the program that runs.
    const { type, privateProperties } = openResource(
      state,
      secrets,
      action === "test" ? record : asRunning(state, record),
    );
    const values = resolveReferences(type, privateProperties, runningAddressOf(state, record));
    if (action === "reload") return await reload(reloadOf(type, values), running.processId);
    if (action === "unapplied") {
      const command = unappliedSettingsOf(values);
      const names = command && (await runTest({ command, finding: /^[\w.]+$/ }, values));
      return names && `${names.replaceAll("\n", ", ").slice(0, PROBLEM_MAX)} can change only with a restart`;
    }
    for (const test of configurationTestsOf(type, values)) {
      const problem = await runTest(test, values);
      if (problem !== null) return problem.replace(/\s*\n\s*/g, " ").slice(0, PROBLEM_MAX);
    }
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Runs one test of a configuration. @returns what it has found; null = nothing */
export async function runTest({ command, finding }: ConfigurationTest, values: PropertyBag): Promise<string | null> {
  const user = await userOf(values);
  const asUser =
    user === null ? [] : ["setpriv", `--reuid=${user.userId}`, `--regid=${user.groupId}`, "--init-groups", "--"];
  const [program = "", ...args] = [...asUser, ...command];
  const offspring = new Offspring();
  const result = await runProgram(program, args, TEST_LIMIT, {
    directory: text(values, "CurrentDirectory") || undefined,
    environment: {
      PATH: `${process.env["PATH"]}:${TOOL_PATH}`,
      ...(user !== null && { HOME: user.home, USER: user.name, LOGNAME: user.name }),
      ...environmentOf({ Environment: [], ...values }),
      ...offspring.environment,
    },
    hasOwnGroup: true,
    excessOutput: "drop",
    onStart: (processId) => (offspring.processId = processId),
  });
  await offspring.kill();
  const lines = `${result.output}\n${result.errors}`.split("\n");
  if (finding !== undefined) return lines.filter((line) => finding.test(line)).join("\n") || null;
  if (result.code === 0) return null;
  return result.errors.trim() === "" && result.output.trim() !== "" ? result.output.trim() : failureOf(result);
}

async function reload(how: Reload | null, processId: number | null): Promise<string | null> {
  if (how === null) return "it was started without a way to reload";
  if ("unit" in how) {
    const { code, errors } = await runTool("systemctl", ["reload", "--", how.unit], RELOAD_LIMIT_MS);
    return code === 0 ? null : errors;
  }
  if (processId === null) return "it has no process";
  process.kill(processId, how.signal);
  return null;
}
