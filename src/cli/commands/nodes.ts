import type { Command as Program } from "commander";
import type { NodeAnswer } from "../../client/queries.ts";
import { stateWord } from "../../client/where.ts";
import { MusterError } from "../../model/errors.ts";
import { isCoreRole } from "../../model/roles/core-roles.ts";
import { duration } from "../../model/text/durations.ts";
import { muster, quoteWord } from "../../model/text/quote.ts";
import type { NodeInformation } from "../../model/views.ts";
import type { NodeView } from "../../model/views.ts";
import { hostKindText, UNKNOWN_HYPERVISOR } from "../../model/vms/hypervisors.ts";
import { measurementText } from "../../model/watchdogs.ts";
import { declaredCommands } from "../declared.ts";
import { isAbridged } from "../everyday.ts";
import { headline, listCommand, nextLine, showCommand } from "../list-show.ts";
import { list } from "../output.ts";
import { takingOutText } from "../taking-out.ts";
import { upgradeLines } from "../upgrade-lines.ts";
import { membershipCommands } from "./membership.ts";
import { nodeCheckCommand } from "./node-check.ts";
import { nodeReplaceCommand } from "./node-replace.ts";
import { nodeServiceCommands } from "./node-service.ts";

export function nodeCommands(program: Program): void {
  const node = program
    .command("node")
    .description("the nodes of the cluster")
    .addHelpText("after", ({ command }) => (isAbridged(command) ? "" : takingOutText()));
  const columns: Record<string, (one: NodeAnswer) => string> = {
    NODE: (one) => one.name,
    STATE: stateWord,
    ROLES: (one) => rolesOf(one),
    BUILD: (one) => one.information?.build ?? "-",
    "SERVICE PID": (one) => String(one.information?.processId ?? "-"),
    "MONITOR PIDS": (one) => one.information?.monitorProcessIds.join(",") ?? "-",
    WHY: (one) => one.reason.text,
  };
  listCommand(node, "node", "all nodes", columns, {}, async (client) => upgradeLines(await client.ask("cluster show")));
  showCommand(node, "node", "a node, with its process ids", nodeText);
  nodeCheckCommand(node);
  membershipCommands(node);
  nodeReplaceCommand(node);
  nodeServiceCommands(node, program);
  declaredCommands(node);
  node
    .command("rename", { hidden: true })
    .description("explain how a node gets another name")
    .argument("<node>")
    .argument("[new-name]")
    .action(refuseRename);
}

/** The name is in the node's certificate, and in the records of its copies. */
function refuseRename(name: string, wanted = "NAME"): never {
  throw new MusterError("MUSTER_NOT_AS_ASKED", {
    what:
      `A node cannot be renamed in place. Drain it, move its copies of data to other nodes, and remove it with ` +
      `'${muster`node remove ${name}`}'. Then let it join again with --node ${quoteWord(wanted)}.`,
    command: muster`node drain ${name}`,
  });
}

function watchdogLines(node: string, watchdog: NodeInformation["watchdog"]): string[] {
  if (watchdog === null) return [];
  const { device, isCounting, timeoutMs, problem, measured } = watchdog;
  if (problem !== null) return [`Watchdog: ${device} does not protect it as it should: ${problem}`];
  return [
    isCounting && timeoutMs !== null
      ? `Watchdog: ${device}, counting with a timeout of ${duration(timeoutMs)}`
      : `Watchdog: ${device}, stopped while no role runs here`,
    measured === undefined
      ? `  Its reset was never measured. After a drain, run: ${muster`node test-watchdog ${node}`}`
      : `  In a test on ${new Date(measured.atWallMs).toISOString().slice(0, 10)}, ${measurementText(measured)}.`,
  ];
}

function realTimeLines({ realTimeProblem }: NodeInformation): string[] {
  if (realTimeProblem === null) return [];
  return [
    realTimeProblem,
    "  To allow it, add the capability SYS_NICE to its container, or run: sysctl -w kernel.sched_rt_runtime_us=-1",
    "  Then run on the node: muster node stop && muster node start",
  ];
}

function nodeText(one: NodeAnswer): string {
  const { information } = one;
  const lines = [headline(one), `Roles: ${rolesOf(one)}`];
  if (one.addresses.length > 0)
    lines.push(
      `Reached at: ${one.addresses.join(", ")}`,
      `Machine: ${hostKindText(String(one.properties["Hypervisor"] ?? UNKNOWN_HYPERVISOR))}`,
    );
  if (one.faultDomain.length > 0) lines.push(`Site: ${one.faultDomain.join(", ")}`);
  if (one.quarantinedUntil !== null) {
    const until = one.quarantinedUntil === "cleared" ? "it is resumed" : new Date(one.quarantinedUntil).toISOString();
    lines.push(`Quarantined until ${until}. To clear it now: ${muster`node resume ${one.name}`}`);
  }
  if (one.drainStatus !== "NotInitiated") lines.push(`Drain: ${one.drainStatus}`);
  if (information === null) lines.push("Its service does not answer.");
  else {
    const mib = Math.round(information.memoryBytes / 1_048_576);
    const orders = information.isOrderer ? ", orders the log" : "";
    lines.push(
      `Service: process ${information.processId}, build ${information.build}, ${mib} MiB${orders}`,
      `Resource monitors: process ${list(information.monitorProcessIds.map(String))}`,
      `Database: ${information.tag}. If the node lost contact with the majority now, its roles could run for another ` +
        `${duration(information.permitLeftMs)}.`,
      ...watchdogLines(one.name, information.watchdog),
      ...realTimeLines(information),
    );
  }
  return [...lines, ...nextLine(one.reason)].join("\n");
}

function rolesOf({ groups }: Pick<NodeView, "groups">): string {
  return list(groups.filter((name) => !isCoreRole(name)));
}
