import { WARNING_CODES } from "../../model/findings.ts";
import { healthOf } from "../../model/health.ts";
import type { HealthLine, HealthView, Risks } from "../../model/health.ts";
import { lineAbout } from "../../model/health.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { ResourceStatus } from "../../model/states.ts";
import { muster } from "../../model/text/quote.ts";
import { utcText } from "../../model/text/utc.ts";
import type { TimeText } from "../../model/text/utc.ts";
import { hasTurn } from "../../model/updates/records.ts";
import type { GroupView, NodeView } from "../../model/views.ts";
import { formerDataProblems, keptFormerData } from "../backups/former-data.ts";
import { allNetworks } from "../networks/networks.ts";
import { interruptedProcedures } from "../operations/procedures.ts";
import { allOperations } from "../operations/steps.ts";
import { violationsOfRole } from "../placement/affinity.ts";
import { hasInstances, instancesOf, primaryOf } from "../state/instances.ts";
import { unclearedFlags } from "../state/noout.ts";
import { clusterHold, roleOnHold } from "../state/on-hold.ts";
import { isClusterStopped } from "../state/shutdown.ts";
import type { ClusterState } from "../state/state.ts";
import { nodesOfRun, runningUpdate } from "../state/updates.ts";
import { witnessState } from "../votes/votes.ts";
import { backupProblems, backupsOfStoppedRoles } from "./backup-status.ts";
import { guestsWithoutNetwork } from "./bridges.ts";
import { failedWithNewFiles, unsavedFiles } from "./checkpoints.ts";
import { unreachableRoles } from "./client-checks.ts";
import { conditionLines, conditionRisks } from "./conditions.ts";
import { containerRisks } from "./containers.ts";
import { byName, describeNodes, groupStateOf } from "./describe.ts";
import { armedDisks, degradedDisks } from "./disks.ts";
import { lossyLinks, trafficOnFallbacks } from "./fallbacks.ts";
import { rotationReminder, unfinishedRotation } from "./keys.ts";
import { servicesWithLocalData } from "./local-data.ts";
import { keptVolumes, poolProblems } from "./pools.ts";
import { contextOf } from "./query-context.ts";
import { degradedReplicas } from "./replica-health.ts";
import { describeRole } from "./roles.ts";
import { standbyLine } from "./standby.ts";
import { singlePointsOf } from "./storage-risks.ts";
import { strangerRisk } from "./stranger-risk.ts";
import { unhealthyVolumes } from "./volumes.ts";

interface HealthOptions {
  /** If the caller has them already. */
  readonly nodes?: readonly NodeView[];
  readonly groups?: readonly GroupView[];
  readonly time?: TimeText | undefined;
}

/**
 * The health of the cluster. Unless views are passed in, only roles that may have a problem are described.
 *
 * @param risks what single losses would do; null = not known for this state
 */
export function describeHealth(
  state: ClusterState,
  risks: Risks | null,
  { nodes = describeNodes(state), groups = relevantRoles(state), time = utcText }: HealthOptions = {},
): HealthView {
  const singlePoints = singlePointsOf(state);
  const standby = standbyLine(state, time);
  const { warnings } = foundByNodes(state, nodes);
  return {
    ...healthOf(
      [...stoppedCluster(state), ...brokenThings(state, nodes, groups, time)],
      risks && {
        ...risks,
        risks: [
          ...clusterOnHold(state),
          ...strangerRisk(state),
          ...violatedRules(state),
          ...warnings,
          ...conditionRisks(state),
          ...containerRisks(state),
          ...servicesWithLocalData(state),
          ...risks.risks,
        ],
      },
    ),
    ...(singlePoints.length === 0 ? {} : { singlePoints }),
    ...(standby && { standby }),
    maintenance: [
      ...updateInProgress(state),
      ...nodesInMaintenance(state, nodes),
      ...armedDisks(state),
      ...keptFormerData(state, time),
      ...keptVolumes(state),
      ...backupsOfStoppedRoles(state),
      ...rotationReminder(state),
    ],
  };
}

function stoppedCluster(state: ClusterState): HealthLine[] {
  return isClusterStopped(state) ? [{ text: "STOPPED: no role may run.", command: "muster cluster start" }] : [];
}

/** Everything runs, but nothing would be repaired. */
function clusterOnHold(state: ClusterState): HealthLine[] {
  const text = "ON HOLD: the cluster changes nothing by itself.";
  return clusterHold(state) === null ? [] : [{ text, command: "muster cluster release" }];
}

function violatedRules(state: ClusterState): HealthLine[] {
  const context = contextOf(state);
  const { groups } = state.tables;
  return groups.keys().flatMap((id) => {
    const violations = groups.get(id)!.instance === undefined ? violationsOfRole(context, id) : [];
    return violations.map(({ violator, text }) => ({ text, command: muster`role move ${violator}` }));
  });
}

function relevantRoles(state: ClusterState): GroupView[] {
  const { groups, resourceRuntime } = state.tables;
  const isPlainlyOnline = (role: GroupRecord): boolean =>
    state.sight === null &&
    role.instances === undefined &&
    !hasInstances(state, role.id) &&
    primaryOf(state, role.id) === undefined &&
    groupStateOf(state, role) === "Online" &&
    !roleOnHold(state, role) &&
    state.resourceIdsOf(role.id).every((id) => resourceRuntime.get(id)?.status === 0);
  return groups
    .keys()
    .map((id) => groups.get(id)!)
    .filter((role) => role.instance === undefined && !isPlainlyOnline(role))
    .map(({ id }) => describeRole(state, id))
    .sort(byName);
}

/** The cluster's problems, each in a line with the command that helps. The same on every node. Reads only. */
export function brokenThings(
  state: ClusterState,
  nodes: readonly NodeView[],
  groups: readonly GroupView[],
  time: TimeText = utcText,
): HealthLine[] {
  const roles = brokenRoles(groups);
  return [
    ...brokenNodes(nodes),
    ...quarantinedNodes(nodes),
    ...roles,
    ...conditionLines(state),
    ...unreachableRoles(state),
    ...guestsWithoutNetwork(state),
    ...failedInside(state, groups),
    ...degradedDisks(state, undefined, time),
    ...poolProblems(state, time),
    ...degradedReplicas(state, roles, time),
    ...unhealthyVolumes(state),
    ...trafficOnFallbacks(state),
    ...unsavedFiles(state),
    ...failedWithNewFiles(state),
    ...rolesOnHold(state, groups),
    ...brokenNetworks(state),
    ...(state.sight === null ? lossyLinks(state) : []),
    ...brokenWitness(state),
    ...unfinishedRotation(state),
    ...unclearedFlags(state),
    ...formerDataProblems(state, time),
    ...backupProblems(state, time),
    ...interruptedProcedures(state, allOperations(state)),
    ...foundByNodes(state, nodes).problems,
  ];
}

function updateInProgress(state: ClusterState): HealthLine[] {
  const run = runningUpdate(state);
  if (run === null || run.isPreview) return [];
  const node = nodesOfRun(state, run).find(({ phase }) => hasTurn(phase));
  const where = node === undefined ? "" : `: ${node.name} is in the phase ${node.phase}`;
  return [{ text: `Update run ${run.id} is in progress${where}.`, command: "muster update status" }];
}

/** Nodes that an administrator paused or drained. Roles left without a node, or at risk, are reported separately. */
function nodesInMaintenance(state: ClusterState, nodes: readonly NodeView[]): HealthLine[] {
  const run = runningUpdate(state);
  // Resuming the node of an update run would stop that run, so it is not suggested.
  const ofRun = run === null ? undefined : nodesOfRun(state, run).find(({ isPausedByRun }) => isPausedByRun);
  return nodes
    .filter((node) => isInMaintenance(node) && node.id !== ofRun?.id)
    .map(({ name, reason }) => {
      // The reason for the node's join does not explain why it is paused.
      const why = reason.rule === "drain" ? reason.text : "it takes no further roles.";
      return lineAbout({ kind: "node", name, state: `Paused: ${why}` }, muster`node resume ${name}`);
    });
}

function isInMaintenance({ state, stopping, drainStatus }: NodeView): boolean {
  return state === "Paused" && !stopping && drainStatus !== "Failed";
}

function brokenNodes(nodes: readonly NodeView[]): HealthLine[] {
  return nodes.flatMap((node) => {
    const { name, state, stopping, reason } = node;
    if ((state === "Up" && !stopping) || isInMaintenance(node)) return [];
    const what = state === "Up" ? "about to stop" : state;
    const line = lineAbout(
      { kind: "node", name, state: `${what}: ${reason.text}` },
      reason.command ?? muster`why ${name}`,
    );
    return [state === "Down" ? { ...line, downNode: name } : line];
  });
}

/**
 * A line for each quarantined node. Nodes that are down are left out, because they are already reported as problems.
 */
function quarantinedNodes(nodes: readonly NodeView[]): HealthLine[] {
  return nodes
    .filter(({ state, quarantinedUntil }) => state !== "Down" && quarantinedUntil !== null)
    .map(({ name }) => {
      const state = "quarantined: it has dropped out too often, and takes only roles that have no other node.";
      return lineAbout({ kind: "node", name, state }, muster`node resume ${name}`);
    });
}

function brokenRoles(groups: readonly GroupView[]): HealthLine[] {
  return groups
    .filter((group) => group.wantedState === "Online" && group.state !== "Online")
    .map(({ name, state, reason }) => {
      // Suggest reading the role's last output before another attempt.
      const command = state === "Failed" ? muster`role log ${name}` : (reason.command ?? muster`why ${name}`);
      return lineAbout({ kind: "role", name, state: `${state}: ${reason.text}` }, command);
    });
}

/** The resource runs, but its work has failed: a backup, for example. The rest of its role may be down. */
function failedInside(state: ClusterState, groups: readonly GroupView[]): HealthLine[] {
  return groups.flatMap(({ id, name }) =>
    instancesOf(state, id)
      .flatMap((one) => state.resourceIdsOf(one))
      .flatMap((resource) => {
        const row = state.tables.resourceRuntime.get(resource);
        const unhealthy = ResourceStatus.EmbeddedFailure | ResourceStatus.CheckFailed;
        if (row === undefined || (row.status & unhealthy) === 0) return [];
        const what = state.tables.resources.get(resource)!.name;
        return [{ text: `'${what}' of role ${name}: ${row.reason.text}`, command: muster`role log ${name}` }];
      }),
  );
}

/** Failed roles are reported separately. */
function rolesOnHold(state: ClusterState, groups: readonly GroupView[]): HealthLine[] {
  return groups
    .filter((group) => group.state === "Online" && roleOnHold(state, state.tables.groups.get(group.id)!))
    .map(({ name, reason }) => lineAbout({ kind: "role", name, state: "on hold." }, reason.command));
}

function brokenNetworks(state: ClusterState): HealthLine[] {
  return allNetworks(state).flatMap(({ id, name }) => {
    const row = state.tables.networkRuntime.get(id);
    return row?.state === "Partitioned" || row?.state === "Down"
      ? [
          {
            text: `Network '${name}' is ${row.state === "Down" ? "down" : "partitioned"}: ${row.reason.text}`,
            command: row.reason.command ?? null,
          },
        ]
      : [];
  });
}

function brokenWitness(state: ClusterState): HealthLine[] {
  const known = witnessState(state);
  return known?.state === "failed"
    ? [{ text: `The witness does not work: ${known.reason}.`, command: "muster why quorum" }]
    : [];
}

/** Each distinct finding once, except those that are already shown as the reason of a node. */
function foundByNodes(state: ClusterState, nodes: readonly NodeView[]) {
  const shown = new Set(nodes.map(({ reason }) => reason.text));
  const problems: HealthLine[] = [];
  const warnings: HealthLine[] = [];
  for (const node of state.nodeIds())
    for (const { code, text, command } of state.tables.findings.get(String(node))?.findings ?? []) {
      if (!shown.has(text)) (WARNING_CODES.includes(code) ? warnings : problems).push({ text, command });
      shown.add(text);
    }
  return { problems, warnings };
}
