import type { CommandOf } from "../../model/commands/index.ts";
import { MusterError } from "../../model/errors.ts";
import type { HealthLine } from "../../model/health.ts";
import { muster } from "../../model/text/quote.ts";
import { levelsText } from "../../model/version.ts";
import type { Release } from "../../model/version.ts";
import { runningOperations } from "../operations/steps.ts";
import { changedBy, isDoing } from "../state/activities.ts";
import { inventoryOf } from "../state/backup-records.ts";
import { backupTargets } from "../state/backups.ts";
import { levelOf } from "../state/level.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { rolesToConvert } from "./containers.ts";
import { nodeName } from "./describe.ts";

/** How far an upgrade of Muster is. Reads only. */

interface NodeRelease {
  readonly name: string;
  /** Whether the node is up. Only then is `release` current: a node that is down may come back with any release. */
  readonly isUp: boolean;
  readonly release: Release | undefined;
}

/**
 * The command that raises the functional level, as it enters the log.
 *
 * @throws MusterError MUSTER_UPGRADE_NOT_READY, naming the nodes that are down or run the old release, or what is
 *   left of release 0.5.0
 */
export function checkedUpgrade(state: ClusterState): CommandOf<"cluster.upgrade"> {
  const level = levelOf(state) + 1;
  const nodes = releasesOf(state);
  if (!nodes.some((node) => supports(node, level))) return { verb: "cluster.upgrade" };
  const problems = nodes.flatMap((node) => {
    const { name, isUp, release } = node;
    if (!isUp || release === undefined) return `${name} is not up`;
    return supports(node, level) ? [] : `${name} runs ${release.build}, which supports ${levelsText(release)}`;
  });
  if (problems.length > 0) throw new MusterError("MUSTER_UPGRADE_NOT_READY", { level, problem: problems.join("; ") });
  const leftover = leftoverOf(state);
  if (leftover !== null) throw new MusterError("MUSTER_UPGRADE_NOT_READY", { level, ...leftover });
  const { epoch } = state.tables.view.get(ONLY)!;
  return { verb: "cluster.upgrade", checked: { level, epoch, nodes: state.nodeIds() } };
}

/** What release 0.5.0 has left, and no higher level supports. A conversion restarts its role, so the user starts it. */
function leftoverOf(state: ClusterState): { readonly problem: string; readonly next: string } | null {
  // A conversion that fails puts the former container back.
  const [converting] = runningOperations(state).flatMap((operation) => {
    const subject = changedBy(state, operation);
    return subject && isDoing(state, operation, { name: "role convert", subject }) ? subject : [];
  });
  if (converting !== undefined)
    return { problem: `role '${converting}' is being converted`, next: "Wait for that. See: muster operation list" };
  const roles = rolesToConvert(state);
  if (roles.length > 0) {
    const commands = roles.map((role) => muster`role convert ${role}`);
    return {
      problem: roles.map((role) => `role '${role}' has a container of release 0.5.0`).join("; "),
      next: `A conversion restarts its role. Next: ${commands.join(" && ")}`,
    };
  }
  const target = backupTargets(state).find(({ name }) => !inventoryOf(state, name).isImported)?.name;
  if (target === undefined) return null;
  return {
    problem: `the backups of release 0.5.0 in target '${target}' are not recorded yet`,
    next:
      "The cluster does that as soon as it can read the target. See why it cannot: muster backup status. " +
      `If the target is gone for good: ${muster`backup target remove ${target}`}`,
  };
}

/** Which nodes run which build, and the next step. null = all run one build, at its highest level. */
export function unfinishedUpgrade(state: ClusterState): HealthLine | null {
  const level = levelOf(state);
  const nodes = releasesOf(state);
  const builds = [...Map.groupBy(nodes, ({ release }) => release?.build)].flatMap(([build, some]) =>
    build === undefined ? [] : `${build} on ${namesOf(some)}`,
  );
  const mixed = builds.length > 1 ? `Nodes run different builds: ${builds.join("; ")}. ` : "";
  if (!nodes.some((node) => supports(node, level + 1)))
    return mixed === "" ? null : { text: `${mixed}Install the same build on all nodes.`, command: null };
  const text = `${mixed}The functional level is still ${level}, so nodes can be downgraded.`;
  const old = nodes.filter((node) => node.release !== undefined && !supports(node, level + 1));
  const down = nodes.filter(({ isUp }) => !isUp);
  // Only one node at a time is to be out of service.
  if (down.length > 0)
    return { text: `${text} The upgrade waits for ${namesOf(down)}.`, command: muster`why ${down[0]!.name}` };
  if (old.length > 0)
    return {
      text: `${text} Install the new release on ${namesOf(old)}, one node at a time.`,
      command: muster`node drain ${old[0]!.name}`,
    };
  return { text: `${text} All nodes support level ${level + 1}.`, command: "muster cluster upgrade" };
}

function releasesOf(state: ClusterState): NodeRelease[] {
  return state.nodeIds().map((id) => {
    const row = state.tables.nodeRuntime.get(String(id));
    return { name: nodeName(state, id), isUp: row?.state === "Up" && row.inventoryKnown, release: row?.release };
  });
}

function supports({ release }: NodeRelease, level: number): boolean {
  return release !== undefined && release.lowest <= level && level <= release.highest;
}

function namesOf(nodes: readonly NodeRelease[]): string {
  return nodes.map(({ name }) => name).join(", ");
}
