import type { ClusterFile, FileNote, FilePath, RoleSettings } from "../../model/cluster-file/entries.ts";
import type { FilePlan, PlanOptions } from "../../model/cluster-file/plan.ts";
import { invalid } from "../../model/errors.ts";
import { same } from "../../model/identifiers.ts";
import { CORE_ADDRESS, CORE_GROUP } from "../../model/roles/core-roles.ts";
import type { Sliced } from "../../model/sliced.ts";
import { pendingOfRole } from "../answers/restart-pending.ts";
import { runningOperations } from "../operations/steps.ts";
import { changedBy, isBuilding, titleOfOperation } from "../state/activities.ts";
import { isNodeUp } from "../state/disk-copies.ts";
import { allPools } from "../state/pools.ts";
import type { ClusterState } from "../state/state.ts";
import { planJob, planTarget, removeBackups } from "./backups.ts";
import { planDisk, removeDisks } from "./disks.ts";
import type { FileFacts } from "./facts.ts";
import { withFormerContainersListed } from "./former-containers.ts";
import { asOfNow } from "./moving-in.ts";
import { entryNamed, Planner } from "./planner.ts";
import type { Admission } from "./planner.ts";
import { planPool, removePools } from "./pools.ts";
import { planRenames, renameResources } from "./renames.ts";
import { plainAddress } from "./role-options.ts";
import { changeRole, createRole, planContents } from "./roles.ts";
import { planStandby } from "./standby.ts";
import { planPresentRoles, planRest, planSettings, statedRoles } from "./stored.ts";
import { guestOf } from "./vm-options.ts";
import { changeVm, createVm, removeVm } from "./vms.ts";
import { planVolume, removeVolumes } from "./volumes.ts";

/**
 * The steps that make the cluster match a file, in the order of their dependencies. A section that the file lacks is
 * left alone.
 *
 * @param state must not change meanwhile
 * @param known mistakes that were found while the facts were gathered
 */
export function* planFile(
  state: ClusterState,
  written: ClusterFile,
  facts: FileFacts,
  options: PlanOptions,
  admission: Admission,
  known: readonly FileNote[] = [],
): Sliced<FilePlan> {
  const now = asOfNow(state, written);
  const file = withFormerContainersListed(state, now.file);
  const planner = new Planner(state, file, facts, options, admission);
  planner.problems.push(...known);
  for (const node of now.absent) planner.warn(["nodes", node], "Apply the file again when this node has joined.");
  for (const command of facts.registrations) planner.assume(command);
  planner.stage = "settings";
  yield* planSettings(planner);
  planner.stage = "rename";
  planRenames(planner);
  yield* planSection(planner, "pools", ["pools"], file.pools, planPool);
  yield* planSection(planner, "disks", ["disks"], file.disks, planDisk);
  yield* planSection(planner, "volumes", ["volumes"], file.volumes, planVolume);
  yield* planSection(planner, "targets", ["backups", "targets"], file.backups?.targets, planTarget);
  yield* planRoles(planner);
  const deleteRest = yield* planRest(planner);
  yield* planSection(planner, "jobs", ["backups", "jobs"], file.backups?.jobs, planJob);
  planner.stage = "standby";
  planner.attempt(["standby"], () => planStandby(planner));
  planner.stage = "remove";
  planRemovals(planner, deleteRest);
  const { steps, problems, warnings, withData, erasures } = planner;
  const roles = statedRoles(planner).map(({ name }) => name);
  const restartPending = roles.flatMap((name) => {
    const role = state.tables.groups.get(state.groupIdNamed(name) ?? "");
    return role === undefined ? [] : (pendingOfRole(state, role).restartPending ?? []);
  });
  return {
    steps,
    problems,
    warnings,
    others: options.delete === true ? [] : [...new Set(planner.others)],
    withData,
    erased: erasures.all,
    waitsFor: runningWork(state, file, steps.length > 0),
    roles: file.address === undefined ? roles : [...roles, CORE_GROUP],
    restartPending,
  };
}

function* planSection<Entry>(
  planner: Planner,
  stage: string,
  section: FilePath,
  entries: Readonly<Record<string, Entry>> = {},
  plan: (planner: Planner, at: FilePath, name: string, entry: Entry) => void,
): Sliced<void> {
  planner.stage = stage;
  for (const [name, entry] of Object.entries(entries)) {
    planner.attempt([...section, name], () => plan(planner, [...section, name], name, entry));
    yield;
  }
}

function* planRoles(planner: Planner): Sliced<void> {
  const { roles = {}, vms = {} } = planner.file;
  const newRoles: Record<string, (typeof roles)[string]> = {};
  const newVms: Record<string, (typeof vms)[string]> = {};
  yield* planSection(planner, "change", ["roles"], roles, (_, at, name, entry) => {
    if (entryNamed(vms, name) !== undefined) throw invalid("name", "a virtual machine of the file has this name too");
    if (!changeRole(planner, at, name, entry)) newRoles[name] = entry;
  });
  yield* planSection(planner, "change", ["vms"], vms, (_, at, name, entry) => {
    if (!changeVm(planner, at, name, entry)) newVms[name] = entry;
  });
  planner.stage = "configure";
  yield* planPresentRoles(planner);
  yield* planSection(planner, "create", ["roles"], newRoles, createRole);
  yield* planSection(planner, "create", ["vms"], newVms, createVm);
  const nameParts = (_: Planner, at: FilePath, _name: string, { resources }: RoleSettings): void =>
    renameResources(planner, [...at, "resources"], resources);
  yield* planSection(planner, "rename", ["roles"], newRoles, nameParts);
  yield* planSection(planner, "rename", ["vms"], newVms, nameParts);
  planner.attempt(["address"], () => planAddress(planner));
  yield* planSection(planner, "fill", ["roles"], newRoles, planContents);
  yield* planSection(planner, "fill", ["vms"], newVms, changeVm);
  // Rules and jobs may name a role whose entry is wrong. Assume that it exists, so that they are not reported too.
  for (const name of Object.keys({ ...roles, ...vms }))
    if (planner.problems.length > 0 && planner.role(name) === undefined)
      try {
        planner.assume({ verb: "group.create", name });
      } catch {
        // The role's name is the mistake, and has already been reported.
      }
}

function planAddress(planner: Planner): void {
  const { address } = planner.file;
  const present = planner.role(CORE_GROUP)?.resources?.[CORE_ADDRESS]?.properties?.["Address"];
  if (address === undefined || plainAddress(address) === present) return;
  const effect = present === undefined ? undefined : `the console and the API no longer answer at ${present}`;
  planner.run(["address"], "cluster set-address", { address }, { effect });
}

/** Each object goes before those that it uses. */
function planRemovals(planner: Planner, deleteRest: () => void): void {
  const { file, erasures } = planner;
  removeBackups(planner);
  deleteRest();
  for (const [name, role] of file.vms === undefined ? [] : planner.absentRoles())
    if (guestOf(role) !== undefined) planner.attempt(["vms", name], () => removeVm(planner, name, role));
  removeVolumes(planner);
  removeDisks(planner);
  removePools(planner);
  planner.problems.push(...erasures.ambiguities());
  for (const word of erasures.unused()) planner.warn([], `Nothing of '${word}' is erased.`, "remark");
}

/**
 * A plan that is made meanwhile would take half of an object for what an interruption has left. Its steps would also
 * start what a restore or an upgrade has stopped.
 */
function runningWork(state: ClusterState, file: ClusterFile, hasSteps: boolean): string[] {
  const names = Object.keys({ ...file.disks, ...file.volumes, ...file.roles, ...file.vms });
  const isConflicting = (subject: string): boolean => hasSteps && names.some((name) => same(name, subject));
  const titles = runningOperations(state)
    .filter((one) => one.procedure && (isBuilding(state, one, names) || isConflicting(changedBy(state, one) ?? "")))
    .map((one) => titleOfOperation(state, one));
  const pools = allPools(state).filter(
    ({ name, members }) =>
      file.pools?.[name] !== undefined &&
      members.some(({ isNew, node, report }) => isNew === true && isNodeUp(state, node) && !report?.problem),
  );
  return [...titles, ...pools.map(({ name }) => `Create the pool '${name}'`)];
}
