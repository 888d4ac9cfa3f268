import type { Command as Program } from "commander";
import { cleanAfterService, ownMembership, runService, startService, stopService } from "../../host/service-control.ts";
import { MusterError } from "../../model/errors.ts";
import { readDuration } from "../../model/text/durations.ts";
import { connect } from "../connect.ts";
import { aboutHost, changingHost, howOf, starting } from "../host-options.ts";
import type { HostChangeOptions, HostOptions, StartOptions } from "../host-options.ts";
import { showHostPlan } from "../host-plan.ts";
import { directoryOf, requireRoot } from "../local-host.ts";
import { json, printNote } from "../output.ts";
import { reaching, runOverSsh } from "../over-ssh.ts";
import type { SshOptions } from "../over-ssh.ts";
import { planStart, planStop, refusalOfStop } from "./host-plans.ts";

interface StartNodeOptions extends HostChangeOptions, StartOptions, SshOptions {
  readonly clearQuarantine?: boolean;
}

interface StopNodeOptions extends HostChangeOptions, SshOptions {
  readonly timeout: string;
  readonly force?: boolean;
}

const NODES = "[node...]";
const NODES_HELP = "default: this machine; others are contacted over ssh";

/** The Cluster Service, started and stopped: of this machine, or of others. */
export function nodeServiceCommands(node: Program, program: Program): void {
  reaching(
    starting(
      changingHost(node.command("start").argument(NODES, NODES_HELP).description("start the service of a node")),
    ),
  )
    .option("--clear-quarantine", "let it host roles again if it left the cluster too often")
    .action(async (names: readonly string[], options: StartNodeOptions) => {
      const args = [
        ...(options.forceQuorum === true ? ["--force-quorum"] : []),
        ...(options.preventQuorum === true ? ["--prevent-quorum"] : []),
        ...(options.clearQuarantine === true ? ["--clear-quarantine"] : []),
      ];
      await forNodes(names, options, ["node", "start", ...args], () => startOwn(options));
    });
  reaching(
    changingHost(
      node.command("stop").argument(NODES, NODES_HELP).description("stop the service of a node; its roles leave first"),
    ),
  )
    .option("--timeout <time>", "maximum time to wait: 90s, 25m", "25m")
    .option("--force", "also if its roles are on hold; they stay stopped until the release")
    .action(async (names: readonly string[], options: StopNodeOptions) => {
      const limitMs = limitOf(options);
      const args = ["node", "stop", "--timeout", options.timeout, ...(options.force === true ? ["--force"] : [])];
      await forNodes(names, options, args, () => stopOwn(options, limitMs));
    });

  const service = program.command("service", { hidden: true }).description("the Cluster Service as a process");
  starting(
    aboutHost(service.command("run").description("Run the service in the foreground (systemd starts it this way)")),
  ).action(async (options: HostOptions & StartOptions) => runService(directoryOf(options), howOf(options)));
  aboutHost(
    service
      .command("clean")
      .description("Kill the processes of roles after a crash of the service (systemd runs this)"),
  ).action(async (options: HostOptions) => {
    const killed = await cleanAfterService(directoryOf(options));
    if (options.json) json({ killed });
    else if (killed.length > 0) printNote(`Killed the processes that the service has left: ${killed.join(", ")}.`);
  });
}

/** Runs the command directly on this machine, and over ssh on others. */
async function forNodes(
  names: readonly string[],
  options: HostChangeOptions & SshOptions,
  args: readonly string[],
  here: () => Promise<void>,
): Promise<void> {
  if (names.length === 0) return here();
  const own = ownNode(directoryOf(options));
  for (const name of names) {
    if (own !== null && name.toLowerCase() === own.toLowerCase()) await here();
    else runOverSsh(name, [...args, ...(options.dryRun === true ? ["--dry-run"] : [])], options);
  }
}

/** null when this machine is not a node. */
function ownNode(directory: string): string | null {
  try {
    return ownMembership(directory).host.node;
  } catch (error) {
    if (error instanceof MusterError && error.code === "MUSTER_NOT_MEMBER") return null;
    throw error;
  }
}

async function startOwn(options: StartNodeOptions): Promise<void> {
  requireRoot("Starting the Cluster Service");
  const directory = directoryOf(options);
  if (options.dryRun === true)
    return showHostPlan(await planStart(directory, howOf(options), options.clearQuarantine === true), options);
  await startService(directory, howOf(options));
  const { host } = ownMembership(directory);
  if (options.clearQuarantine === true)
    await (await connect({ directory })).run("node clear-quarantine", { node: host.node });
  if (options.json) json({ node: host.node, started: true });
  else printNote(`The Cluster Service of ${host.node} is running. See: muster status`);
}

async function stopOwn(options: StopNodeOptions, limitMs: number): Promise<void> {
  requireRoot("Stopping the Cluster Service");
  const directory = directoryOf(options);
  const refusal = options.force === true ? null : await refusalOfStop(directory);
  if (options.dryRun === true) {
    const plan = await planStop(directory);
    const notes = [...(plan.notes ?? []), ...(refusal === null ? [] : [`It would be refused. ${refusal.sentences}`])];
    return showHostPlan({ ...plan, notes }, options);
  }
  if (refusal !== null) throw refusal;
  const ran = await stopService(directory, limitMs);
  if (options.json) json({ stopped: true, ran });
  else printNote(ran ? "The Cluster Service has stopped." : "The Cluster Service was not running.");
}

function limitOf({ timeout }: StopNodeOptions): number {
  const ms = readDuration(timeout);
  if (ms === null)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "--timeout",
      problem: "a duration with a unit, such as 90s or 25m",
    });
  return ms;
}
