import type { Command as Program } from "commander";
import { cleanAfterService, ownMembership, runService, startService, stopService } from "../../host/service-control.ts";
import { readDuration } from "../../model/durations.ts";
import { MusterError } from "../../model/errors.ts";
import { connect } from "../connect.ts";
import { aboutMachine, changingMachine, howOf, starting } from "../machine-options.ts";
import type { MachineChangeOptions, MachineOptions, StartOptions } from "../machine-options.ts";
import { showMachinePlan } from "../machine-plan.ts";
import { json, talk } from "../output.ts";
import { reaching, runOverSsh } from "../over-ssh.ts";
import type { SshOptions } from "../over-ssh.ts";
import { directoryOf, requireRoot } from "../own-machine.ts";
import { planStart, planStop } from "./host-plans.ts";

interface StartNodeOptions extends MachineChangeOptions, StartOptions, SshOptions {
  readonly clearQuarantine?: boolean;
}

interface StopNodeOptions extends MachineChangeOptions, SshOptions {
  readonly timeout: string;
}

const NODES = "[node...]";
const NODES_WORDS = "default: this machine; others are contacted over ssh";

/** The Cluster Service, started and stopped: of this machine, or of others. */
export function nodeServiceCommands(node: Program, program: Program): void {
  reaching(
    starting(
      changingMachine(node.command("start").argument(NODES, NODES_WORDS).description("start the service of a node")),
    ),
  )
    .option("--clear-quarantine", "let it host roles again if it left the cluster too often")
    .action(async (names: readonly string[], options: StartNodeOptions) => {
      const words = [
        ...(options.forceQuorum === true ? ["--force-quorum"] : []),
        ...(options.preventQuorum === true ? ["--prevent-quorum"] : []),
        ...(options.clearQuarantine === true ? ["--clear-quarantine"] : []),
      ];
      await forNodes(names, options, ["node", "start", ...words], () => startOwn(options));
    });
  reaching(
    changingMachine(
      node
        .command("stop")
        .argument(NODES, NODES_WORDS)
        .description("stop the service of a node; its roles leave first"),
    ),
  )
    .option("--timeout <time>", "maximum time to wait: 90s, 25m", "25m")
    .action(async (names: readonly string[], options: StopNodeOptions) => {
      const limitMs = limitOf(options);
      await forNodes(names, options, ["node", "stop", "--timeout", options.timeout], () => stopOwn(options, limitMs));
    });

  const service = program.command("service", { hidden: true }).description("the Cluster Service as a process");
  starting(
    aboutMachine(service.command("run").description("Run the service in the foreground (systemd starts it this way)")),
  ).action(async (options: MachineOptions & StartOptions) => runService(directoryOf(options), howOf(options)));
  aboutMachine(
    service
      .command("clean")
      .description("Kill the processes of roles after a crash of the service (systemd runs this)"),
  ).action(async (options: MachineOptions) => {
    const killed = await cleanAfterService(directoryOf(options));
    if (options.json) json({ killed });
    else if (killed.length > 0) talk(`Killed the processes that the service has left: ${killed.join(", ")}.`);
  });
}

/** Runs the command directly on this machine, and over ssh on others. */
async function forNodes(
  names: readonly string[],
  options: MachineChangeOptions & SshOptions,
  words: readonly string[],
  here: () => Promise<void>,
): Promise<void> {
  if (names.length === 0) return here();
  const own = ownNode(directoryOf(options));
  for (const name of names) {
    if (own !== null && name.toLowerCase() === own.toLowerCase()) await here();
    else runOverSsh(name, [...words, ...(options.dryRun === true ? ["--dry-run"] : [])], options);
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
    return showMachinePlan(await planStart(directory, howOf(options), options.clearQuarantine === true), options);
  await startService(directory, howOf(options));
  const { host } = ownMembership(directory);
  if (options.clearQuarantine === true)
    await (await connect({ directory })).run("node clear-quarantine", { node: host.node });
  if (options.json) json({ node: host.node, started: true });
  else talk(`The Cluster Service of ${host.node} is running. See: muster status`);
}

async function stopOwn(options: MachineChangeOptions, limitMs: number): Promise<void> {
  requireRoot("Stopping the Cluster Service");
  const directory = directoryOf(options);
  if (options.dryRun === true) return showMachinePlan(await planStop(directory), options);
  const ran = await stopService(directory, limitMs);
  if (options.json) json({ stopped: true, ran });
  else talk(ran ? "The Cluster Service has stopped." : "The Cluster Service was not running.");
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
