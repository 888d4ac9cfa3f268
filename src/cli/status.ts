import { basename } from "node:path";
import type { ClusterClient } from "../client/cluster-client.ts";
import type { ClusterAnswer, NodeAnswer } from "../client/queries.ts";
import { stateWord, whereIs } from "../client/where.ts";
import { invalid } from "../model/errors.ts";
import type { HealthLine, HealthView } from "../model/health.ts";
import type { ReplicaSetView } from "../model/replicas/views.ts";
import { countRoles, isCoreRole, withoutCoreRoles } from "../model/roles/core-roles.ts";
import { withCautions } from "../model/status/cautions.ts";
import { pendingLines } from "../model/status/restart-pending.ts";
import { duration } from "../model/text/durations.ts";
import { muster } from "../model/text/quote.ts";
import type { GroupView, HoldView } from "../model/views.ts";
import { monotonicMs, sleepMs } from "../platform/clock.ts";
import type { CommonOptions } from "./common.ts";
import { askNodeItself, connect } from "./connect.ts";
import { exitAsChecked, healthPart, LEVEL_LABELS, nextHelp, printForNagios } from "./health.ts";
import type { CheckLevel } from "./health.ts";
import { pluginResult } from "./nagios.ts";
import type { PluginResult } from "./nagios.ts";
import { data, json, list, table } from "./output.ts";
import { membersText } from "./replica-text.ts";
import { upgradeLines } from "./upgrade-lines.ts";

/** A node that is down may still report a reason. */
type AskedNode = NodeAnswer & { readonly says: string | null };

/** How long to wait for the risk check that follows each change. NRPE waits 10 s for a plug-in. */
const CHECKED_MS: Readonly<Record<CheckLevel, number>> = { broken: 2_000, risk: 30_000, nagios: 5_000 };
const ASK_AGAIN_MS = 200;
const NAMED_ROLES_MAX = 10;

type StatusOptions = CommonOptions & {
  readonly check?: CheckLevel;
  readonly fix?: boolean;
  readonly dryRun?: boolean;
};

/** Runs `muster status`. @throws MusterError */
export async function showStatus(options: StatusOptions): Promise<void> {
  const client = await connect(options);
  if (options.fix === true) return (await import("./unit-fix.ts")).fix(client, options);
  if (options.dryRun === true) throw invalid("--dry-run", "it requires --fix");
  const [cluster, known, groups] = await Promise.all([
    checkedCluster(client, options),
    client.ask("node list"),
    client.ask("role list"),
  ]);
  const nodes = await Promise.all(
    known.map(async (node): Promise<AskedNode> => ({
      ...node,
      says: node.state === "Down" ? await askNodeItself(options, node.name) : null,
    })),
  );
  if (options.check === "nagios")
    return printForNagios(nagiosResult(cluster, nodes, groups), options.json, { cluster, nodes, groups });
  const replicas = await replicasOf(client, groups);
  if (options.json) json({ cluster, nodes, groups, ...(replicas.length > 0 && { replicas }) });
  else data(statusText(cluster, nodes, groups, replicas));
  exitAsChecked(options.check, isOnHold(cluster) ? "broken" : cluster.health.level);
}

async function replicasOf(client: ClusterClient, groups: readonly GroupView[]): Promise<readonly ReplicaSetView[]> {
  return groups.some(({ instances }) => instances.length > 0) ? client.ask("replica list") : [];
}

function isOnHold({ hold }: ClusterAnswer): boolean {
  return hold !== null && hold.phase !== "over";
}

/** An outage is named before its cause, unless the cluster was stopped. */
function nagiosResult(cluster: ClusterAnswer, nodes: readonly AskedNode[], groups: readonly GroupView[]): PluginResult {
  const { answeredBy, health, stop } = cluster;
  if (answeredBy.phase !== "active") {
    const why = answeredBy.reason ?? answeredBy.phase;
    const text = `No quorum: ${answeredBy.node} is not an active member of the cluster (${why}).`;
    const broken = [{ text, command: "muster why quorum" }];
    return pluginResult({ level: "broken", broken, risks: [] }, "", [["quorum", 0, 1]]);
  }
  const isAboutRole = ({ about }: HealthLine): number => Number(stop === null && about?.kind === "role");
  const broken = health.broken.toSorted((a, b) => isAboutRole(b) - isAboutRole(a));
  const { up, roles, online } = countsOf(nodes, groups);
  return pluginResult({ ...health, broken }, headline(cluster, nodes, groups), [
    ["quorum", 1, 1],
    ["nodes_up", up, cluster.nodes],
    ["roles_online", online, roles],
  ]);
}

/** Right after a change, the risks have not been computed yet. */
async function checkedCluster(client: ClusterClient, { check }: StatusOptions): Promise<ClusterAnswer> {
  // Node loads its own "performance" when it is first read, which takes a tenth of the time of this command.
  const untilMs = monotonicMs() + CHECKED_MS[check ?? "broken"];
  let cluster = await client.ask("cluster show");
  while (cluster.health.level === "checking" && monotonicMs() <= untilMs) {
    await sleepMs(ASK_AGAIN_MS);
    cluster = await client.ask("cluster show");
  }
  return cluster;
}

/** The table of roles has the node of each. */
function rolesOfNode({ groups }: AskedNode): string {
  const roles = groups.filter((name) => !isCoreRole(name));
  return roles.length <= NAMED_ROLES_MAX ? list(roles) : `${roles.length} roles`;
}

/** A system update restarts no role. The administrator chooses when to do that. */
function outdatedLines({ name, information }: AskedNode): readonly string[] {
  return (information?.outdated ?? []).map(
    ({ role, file }) => `  ${role} on ${name} uses an old ${basename(file)}. Next: ${muster`role restart ${role}`}`,
  );
}

/** The first thing to know: what looks like a failure may be left so on purpose. */
function holdLines(hold: HoldView | null): string[] {
  if (hold === null) return [];
  const unheard =
    hold.unheard.length === 0 ? [] : [`No contact with ${list(hold.unheard)}: roles may be running there.`];
  const off = `If a machine is off: ${muster`node declare-off ${hold.unheard}`}`;
  if (hold.phase === "over") return unheard.length === 0 ? [] : [[...unheard, off].join(" ")];
  const why = hold.why === "" ? "" : ` (${hold.why})`;
  const left = hold.leftMs === null ? "" : ` It expires in ${duration(hold.leftMs)}.`;
  const lasted = duration(Math.max(0, Date.now() - hold.sinceWallMs));
  return [
    [
      `ON HOLD for ${lasted}${why}: the cluster changes nothing by itself.${left}`,
      ...unheard,
      "Release it: muster cluster release",
    ].join(" "),
  ];
}

function stopLines({ stop }: ClusterAnswer): string[] {
  if (stop === null) return [];
  const what = stop.running.length === 0 ? "STOPPED: no role runs." : `STOPPING: waiting for ${list(stop.running)}.`;
  return [`${what} Start it: muster cluster start`];
}

function countsOf(nodes: readonly AskedNode[], groups: readonly GroupView[]) {
  return {
    ...countRoles(groups),
    up: nodes.filter(({ state }) => state === "Up" || state === "Paused").length,
  };
}

function headline(cluster: ClusterAnswer, nodes: readonly AskedNode[], groups: readonly GroupView[]): string {
  const { name, answeredBy, health } = cluster;
  if (answeredBy.phase !== "active")
    return `Cluster ${name} is not healthy: ${answeredBy.node} is not an active member.`;
  const { up, roles, online } = countsOf(nodes, groups);
  const counts = `${up} of ${cluster.nodes} nodes up, ${online} of ${roles} roles online`;
  return `Cluster ${name} ${LEVEL_LABELS[health.level]}: ${counts}.`;
}

function statusText(
  cluster: ClusterAnswer,
  nodes: readonly AskedNode[],
  groups: readonly GroupView[],
  replicas: readonly ReplicaSetView[],
): string {
  const { health } = cluster;
  const parts = [
    ...holdLines(cluster.hold),
    ...stopLines(cluster),
    ...upgradeLines(cluster),
    headline(cluster, nodes, groups),
    tableOfStates(
      ["NODE", "STATE", "ROLES"],
      nodes.map((node) => [node.name, stateWord(node), rolesOfNode(node), whyOfNode(node)]),
    ),
  ];
  const roles = withoutCoreRoles(groups);
  if (roles.length > 0)
    parts.push(
      tableOfStates(
        ["ROLE", "STATE", "OWNER", "FOR"],
        roles.map((group) => [
          group.name,
          stateWord(group),
          whereIs(group),
          duration(group.reason.forMs),
          withCautions(
            group,
            group.state === "Online" && group.reason.rule === "online" && group.reason.command === null
              ? ""
              : health.broken.some(({ text }) => text.includes(group.reason.text))
                ? "See below."
                : group.reason.text,
          ),
        ]),
      ),
    );
  parts.push(...replicas.map(membersText));
  const outdated = nodes.flatMap(outdatedLines);
  if (outdated.length > 0) parts.push(["Updated, but not restarted:", ...outdated].join("\n"));
  const pending = groups.flatMap((group) =>
    pendingLines(group.restartPending).map((line) => `  ${group.name}: ${line}`),
  );
  if (pending.length > 0) parts.push(["Changed, but not restarted:", ...pending].join("\n"));
  return [...parts, ...healthParts(health)].join("\n\n");
}

/** @param rows with one more cell: why, for the rows where that is informative */
function tableOfStates(heading: readonly string[], rows: readonly (readonly string[])[]): string {
  return table(rows.some((row) => row[heading.length] !== "") ? [...heading, "WHY"] : heading, rows);
}

/** Only where something is to be explained: that a node is up needs no reason. */
function whyOfNode({ state, reason, says: ownReason, stopping }: AskedNode): string {
  if (ownReason !== null) return `${reason.text} It reports: ${ownReason}`;
  const isThere = (state === "Up" && !stopping) || state === "Paused";
  return isThere && ["joined", "resumed"].includes(reason.rule) ? "" : reason.text;
}

function healthParts(health: HealthView): string[] {
  const { broken, risks, maintenance, standby, singlePoints = [], accepted, level } = health;
  const all = "muster status --json";
  return [
    ...healthPart(
      "Not healthy:",
      broken.map(({ text, command }) => [text, nextHelp(command)]),
      all,
    ),
    ...healthPart(
      "At risk:",
      risks.map(({ text, command, accept }) => [
        text,
        [...nextHelp(command), ...(accept ? [`Accept it: ${accept}`] : [])],
      ]),
      all,
    ),
    ...healthPart(
      "In maintenance:",
      maintenance.map(({ text, command }) => [text, nextHelp(command)]),
      all,
    ),
    ...healthPart("Standby:", standby === undefined ? [] : [[standby.text, []]], all),
    ...healthPart(
      "Depends on shared storage:",
      singlePoints.map(({ text }) => [text, []]),
      all,
    ),
    ...(accepted === 0 ? [] : [`Accepted risks, not shown: ${accepted}`]),
    ...(level === "checking" ? ["What the loss of a node would do is still being checked."] : []),
  ];
}
