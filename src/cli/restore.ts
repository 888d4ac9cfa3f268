import type { ClusterClient, RunOptions } from "../client/cluster-client.ts";
import { lacksPrimary, NO_PRIMARY_MS } from "../client/outcome.ts";
import { stateWord, whereIs } from "../client/where.ts";
import { isNotRestored } from "../model/cluster-backup.ts";
import type { RestoreObstacle, RestorePlan } from "../model/cluster-backup.ts";
import { applyRestore } from "../model/cluster-restore.ts";
import { POSTGRESQL_SERVER, restoredKeyNote } from "../model/replicas/postgresql.ts";
import { pendingLines } from "../model/status/restart-pending.ts";
import type { GroupView } from "../model/views.ts";
import { monotonicMs, sleepMs } from "../platform/clock.ts";
import { followingRoles } from "./in-force.ts";
import { data, json, list, table, printNote } from "./output.ts";

/** Carries out the plan of a restore as far as it goes, and reports what runs and what does not. */

const INCOMPLETE_EXIT_CODE = 1;
const ASK_EVERY_MS = 200;

export interface RestoreRun {
  /** The present names of the roles in the backup. */
  readonly roles: readonly string[];
  /** For each command, and then for the roles to come online. */
  readonly limits: RunOptions & { readonly timeoutMs: number };
  readonly isJson: boolean;
}

/** Prints what cannot be restored as it is. */
export function printObstacles(obstacles: readonly RestoreObstacle[]): void {
  if (obstacles.length > 0) printNote("Not everything can be restored as it was:");
  for (const { what, problem, outcome } of obstacles) printNote(`  ${what}: ${outcome}. ${problem}`);
}

/** Sets the exit code if something is missing. @throws MusterError if the cluster stops answering */
export async function runRestore(client: ClusterClient, plan: RestorePlan, run: RestoreRun): Promise<void> {
  const obstacles = await applyRestore(
    plan,
    (command) => client.command(command, { ...run.limits, asStored: true }),
    printNote,
  );
  const { roles, areServing } = await settledRoles(client, run);
  const isWhole = obstacles.length === 0 && areServing;
  if (run.isJson) json({ ...plan, obstacles, roles });
  else if (plan.commands.length + obstacles.length > 0 && roles.length > 0)
    data(
      table(
        ["ROLE", "STATE", "OWNER", "WHY"],
        roles.map((role) => rowOf(role, obstacles)),
      ),
    );
  for (const { command } of plan.commands)
    if (command.verb === "resource.create" && command.type === POSTGRESQL_SERVER)
      printNote(restoredKeyNote(command.group));
  if (isWhole) printNote(plan.commands.length === 0 ? matchText(plan) : `Everything is restored${exceptionOf(plan)}.`);
  for (const line of pendingLines(roles.flatMap(({ restartPending = [] }) => restartPending))) printNote(line);
  if (isWhole) return;
  const missing = [...new Set(obstacles.filter(isNotRestored).map(({ what }) => what))];
  if (missing.length > 0) printNote(`Not restored: ${list(missing)}.`);
  printNote("The restore is incomplete. Fix what is listed, then repeat the command: it does only what is left.");
  process.exitCode = INCOMPLETE_EXIT_CODE;
}

/** For a plan without commands. */
export function matchText(plan: RestorePlan): string {
  return `The cluster matches the backup${exceptionOf(plan)}.`;
}

function exceptionOf({ warnings = [] }: RestorePlan): string {
  return warnings.length === 0 ? "" : ", except for the newer values that are named above";
}

function isMissing({ wantedState, state }: GroupView): boolean {
  return wantedState === "Online" && state !== "Online" && state !== "PartialOnline";
}

/** The roles of the backup, once none is still starting or the time is over. */
async function settledRoles(client: ClusterClient, { roles, limits: { timeoutMs: limitMs } }: RestoreRun) {
  const names = new Set(roles.map((name) => name.toLowerCase()));
  for (const untilMs = monotonicMs() + limitMs; ; await sleepMs(ASK_EVERY_MS)) {
    const views = (await client.ask("role list")).filter(({ name }) => names.has(name.toLowerCase()));
    const all = await client.ask("resource list");
    // The servers of a replicated database run, but none takes writes.
    const following = await followingRoles(client, views);
    const expected = views.filter(({ name }) => !following.includes(name));
    const leaderless = expected.filter((role) => {
      const resources = all.filter(({ group }) => group.replace(/#.*/, "") === role.name);
      return lacksPrimary({ settled: "online" }, { role, resources });
    });
    const isStarting =
      views.some(({ state, waitsFor }) => state === "Pending" && waitsFor.length === 0) ||
      leaderless.some(({ reason }) => reason.forMs < NO_PRIMARY_MS);
    if (!isStarting || monotonicMs() >= untilMs)
      return { roles: views, areServing: leaderless.length === 0 && !expected.some(isMissing) };
  }
}

function rowOf(role: GroupView, obstacles: readonly RestoreObstacle[]): string[] {
  const obstacle = obstacles.find(({ offlineRole }) => offlineRole === role.name);
  const why = obstacle?.problem ?? (role.state === "Online" ? "" : role.reason.text);
  return [role.name, stateWord(role), whereIs(role), why];
}
