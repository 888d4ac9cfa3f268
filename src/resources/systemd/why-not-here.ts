import { SERVICE_NAME, STOPS_OTHER_COPIES } from "../../model/properties/generic-service.ts";
import { DATA_DIRECTORY } from "../../model/properties/references.ts";
import type { ProcessCopy } from "../../model/unmanaged-copies.ts";
import { claimOf, claimedUnits, hasSystemd, isLifeline } from "../../monitor/processes/role-units.ts";
import type { Examining, PrivateValues } from "../../monitor/resource-type.ts";
import { SYSTEM_PATH } from "../../platform/executables.ts";
import type { Probe } from "../../platform/probe.ts";
import { about, text, whyNoCommand, whyNotRunnable, whyPortIsTaken } from "../application-place.ts";
import type { UnitManager } from "./manager.ts";
import { connectSystemd } from "./manager.ts";
import { pidFileCopy } from "./pid-file.ts";
import type { UnitFamily } from "./unit-family.ts";
import { isEmptyUnit, readFamily, whyNoFamily } from "./unit-family.ts";
import type { Beside, UnitView } from "./unit-view.ts";
import { besideCluster, isDown, unitNameOf } from "./unit-view.ts";

const UNIT_DIRECTORIES = ["/etc", "/run", "/usr/local/lib", "/usr/lib", "/lib"].map((one) => `${one}/systemd/system`);
const FAMILIES_MAX = 10_000;

/** Why a service cannot be part of a role on this node, as a clause; null = it can. */
export async function whyNotHere(values: PrivateValues, place: Examining): Promise<string | null> {
  if (!hasSystemd()) return "this node was not started by systemd";
  if (process.getuid?.() !== 0) return "the Cluster Service must run as root to start services";
  let manager: UnitManager;
  try {
    manager = await connectSystemd();
  } catch (error) {
    return `systemd cannot be reached through D-Bus (${String(error)}). On Debian: apt install dbus`;
  }
  const unit = unitNameOf(text(values, SERVICE_NAME));
  const problem = place.isReadinessCheck
    ? await whyNotReady(manager, unit, values, place)
    : await whyNotAccepted(manager, unit, values, place);
  return problem ?? whyNoCommand(values, "HealthCheckCommand", place, place.workingDirectory, process.env["PATH"]);
}

async function whyNotAccepted(manager: UnitManager, unit: string, values: PrivateValues, { isPrepared }: Examining) {
  const { family, beside } = await inspectUnit(manager, unit, values[STOPS_OTHER_COPIES] === 1);
  return whyNoFamily(unit, family) ?? (isPrepared === true ? null : (beside?.text ?? null));
}

/** A copy that runs without the cluster is no reason to avoid the node. The service reports it (unit-watch.ts). */
async function whyNotReady(
  manager: UnitManager,
  unit: string,
  values: PrivateValues,
  place: Examining,
): Promise<string | null> {
  const { probe } = place;
  const { family, missingUnit } = await familyOf(manager, unit, probe);
  const problem = whyNoFamily(unit, family) ?? missingUnit;
  if (problem !== null) return problem;
  for (const view of startedUnits(family)) {
    const missing = about(view.name, await whyUnitFails(view, place));
    if (missing !== null) return missing;
  }
  const taken = await whyPortIsTaken(values, place);
  // A copy of the unit itself, or its socket, gives the port up when the role starts here.
  if (taken !== null && family.triggers.length === 0 && (await inspectUnit(manager, unit, true)).running.length === 0)
    return taken;
  const data = text(values, DATA_DIRECTORY);
  return data === ""
    ? null
    : about(DATA_DIRECTORY, (await probe.whyNoDirectory(data)) ?? (await probe.whyNoSpace(data)));
}

async function whyUnitFails({ name, commands, needs }: UnitView, place: Examining): Promise<string | null> {
  const { probe } = place;
  const noUser = needs.user === "" ? null : await probe.whyNoUser(needs.user);
  if (noUser !== null || needs.paths === null) return noUser;
  const { directory, fragment, files } = needs.paths;
  // systemd keeps a deleted unit until it reloads, which the cluster has it do before some starts.
  if (fragment !== "" && (await probe.file(fragment)) === null) return `the unit file of ${name} was deleted`;
  for (const { path, words: args, flags } of [...commands, ...needs.hooks]) {
    if (flags.includes("ignore-failure")) continue;
    const problem = await whyNotRunnable([path, ...args.slice(1)], place, directory ?? "/", SYSTEM_PATH);
    if (problem !== null) return problem;
  }
  for (const file of files) if ((await probe.whyNoFile(file)) !== null) return `there is no file ${file}`;
  return directory === null ? null : ((await probe.whyNoDirectory(directory)) ?? probe.whyNoSpace(directory));
}

function startedUnits({ main, parts, pulledIn }: UnitFamily): UnitView[] {
  return [main, ...parts.filter(({ name }) => pulledIn.includes(name))];
}

/** A clause that names a required unit which systemd cannot load; null = there is none. */
export async function whyUnitIsMissing(manager: UnitManager, family: UnitFamily): Promise<string | null> {
  for (const { name, needs } of startedUnits(family))
    for (const needed of needs.units) {
      // During a restart the unit is still bound to the lifeline of its last start. The next start creates a new one.
      if (isLifeline(needed)) continue;
      const { load } = await manager.view(needed);
      if (load !== "loaded") return `${name} requires ${needed}, which is ${load.replace("-", " ")}`;
    }
  return null;
}

interface KnownFamily {
  readonly inputs: string;
  readonly family: UnitFamily;
  /** A clause; null = all units that it requires can be loaded. */
  readonly missingUnit: string | null;
}

/** By unit. Reading one from systemd takes milliseconds, so it is kept until unit files or systemd's view change. */
const families = new Map<string, KnownFamily>();

async function familyOf(manager: UnitManager, unit: string, probe: Probe): Promise<KnownFamily> {
  const loadedAt = await probe.once("systemd", () => manager.loadedAt());
  const inputsOf = async (paths: readonly string[]): Promise<string> => {
    const files = await Promise.all([...UNIT_DIRECTORIES, ...paths].map((path) => probe.file(path)));
    return JSON.stringify([loadedAt, files.map((file) => file?.version)]);
  };
  const known = families.get(unit);
  if (known !== undefined && known.inputs === (await inputsOf(sourcesOf(known.family)))) return known;
  // A change between these two steps must not be taken for seen.
  await inputsOf([]);
  const family = await readFamily(manager, unit);
  if (families.size >= FAMILIES_MAX) families.clear();
  const missingUnit = await whyUnitIsMissing(manager, family);
  const found = { inputs: await inputsOf(sourcesOf(family)), family, missingUnit };
  families.set(unit, found);
  return found;
}

function sourcesOf({ main, parts }: UnitFamily): string[] {
  return [main, ...parts].flatMap(({ name, needs }) => [...needs.sources, `/etc/systemd/system/${name}.d`]);
}

/** A service on this node, as far as the cluster does not control it. */
export interface Inspection {
  readonly family: UnitFamily;
  /** Names of its units that run without the cluster. An empty unit is not among them. */
  readonly running: readonly string[];
  /** The service's daemons that run without systemd. Their units are among `running`. */
  readonly processes: readonly ProcessCopy[];
  /** A copy or trigger outside the cluster; null = nothing. */
  readonly beside: Beside | null;
}

/**
 * Looks for what runs or would start a service here without the cluster. Changes nothing.
 *
 * @param mayRun a running copy is no problem, because the cluster stops it
 * @throws Error if systemd does not answer
 */
export async function inspectUnit(manager: UnitManager, unit: string, mayRun: boolean): Promise<Inspection> {
  // Before and after: a unit that the cluster starts or stops meanwhile is no copy.
  const claimed = new Set(claimedUnits().map((one) => one.unit));
  const isClaimed = (name: string): boolean => claimed.has(name) || claimOf(name) !== null;
  const family = await readFamily(manager, unit);
  const { main, parts } = family;
  const triggers = await Promise.all(
    [...main.triggers, ...main.parents].map(async (name) => {
      const trigger = await manager.view(name);
      // A claimed socket stops with the role. A parent starts the unit only when it starts itself.
      return isClaimed(name) || main.parents.includes(name) ? { ...trigger, active: "inactive" } : trigger;
    }),
  );
  const running = [main, ...parts]
    .filter((view) => !isDown(view) && !isEmptyUnit(view) && !isClaimed(view.name))
    .map(({ name }) => name);
  const strays = running.filter((name) => name !== main.name);
  const daemons = [main, ...parts].flatMap((view) => {
    const copy = isClaimed(view.name) ? null : pidFileCopy(view);
    return copy === null ? [] : [{ name: view.name, copy }];
  });
  const processIds = daemons.map(({ copy }) => copy.processId);
  return {
    family,
    running: [...running, ...daemons.map(({ name }) => name)],
    processes: daemons.map(({ copy }) => copy),
    beside: besideCluster(main, triggers, { isCluster: isClaimed(main.name), mayRun }, strays, processIds),
  };
}
