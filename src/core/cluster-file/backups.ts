import { DEFAULT_TIME, KEEP_RULES, plainRepository, VERIFY_DAYS } from "../../model/backups/records.ts";
import type { Retention } from "../../model/backups/records.ts";
import { canonicalTimes, defaultRetention, NO_RULES } from "../../model/backups/times.ts";
import { storedVariables } from "../../model/backups/variables.ts";
import type { ClusterFile, FilePath, JobEntry, TargetEntry } from "../../model/cluster-file/entries.ts";
import { invalid } from "../../model/errors.ts";
import { HIDDEN, hideStored, isStoredSecret, placeOf, withoutPlainMark } from "../../model/secrets.ts";
import { savedBackupSettings } from "../answers/backup-status.ts";
import { asGivenInFile } from "../answers/kept-properties.ts";
import { foldName } from "../state/order.ts";
import { feedsStandby, isTargetOfPairing } from "../state/pairing.ts";
import type { ClusterState } from "../state/state.ts";
import { hasUnsortedValues, mapHooks } from "../state/unsorted-values.ts";
import { changedValues, compact, hasKeys, requireValues } from "./planner.ts";
import type { Planner } from "./planner.ts";

/** The section `backups`. */

const TARGET_DEFAULTS = { bandwidth: 0, verifyDays: VERIFY_DAYS.default as number, appendOnly: false };
const JOB_DEFAULTS = { at: [DEFAULT_TIME] as readonly string[], before: "", after: "", alwaysFull: false, testDays: 0 };

function rulesIn(values: Partial<Retention>): Partial<Retention> {
  return Object.fromEntries(KEEP_RULES.flatMap((rule) => (values[rule] === undefined ? [] : [[rule, values[rule]]])));
}

export function backupEntries(state: ClusterState): ClusterFile["backups"] {
  const { targets, jobs } = savedBackupSettings(state);
  const ofTargets = targets.map(({ name, repository, environment, bandwidth, verifyDays, appendOnly }) => {
    const settings = changedValues(TARGET_DEFAULTS, { bandwidth, verifyDays, appendOnly });
    return [
      name,
      compact({ repository, password: HIDDEN, environment: environment ? HIDDEN : undefined, ...settings }),
    ];
  });
  const shown = jobs.map((job) => mapHooks(job, hideStored(hasUnsortedValues(state))));
  const ofJobs = shown.map(({ name, target, roles, at, before, after, alwaysFull, testDays = 0, ...rules }) => [
    name,
    {
      ...(targets.length > 1 && { target }),
      ...(roles === null ? { all: true } : { roles }),
      ...changedValues(JOB_DEFAULTS, { at, before, after, alwaysFull, testDays }),
      ...(hasKeys(changedValues(defaultRetention(at), { ...NO_RULES, ...rulesIn(rules) })) &&
        changedValues(NO_RULES, rulesIn(rules))),
    },
  ]);
  return compact({ targets: Object.fromEntries(ofTargets), jobs: Object.fromEntries(ofJobs) });
}

export function planTarget(planner: Planner, at: FilePath, name: string, entry: TargetEntry): void {
  const { repository, password, environment, ...settings } = entry;
  const present = planner.state.tables.backupTargets.get(name);
  if (present === undefined) {
    if (environment !== HIDDEN) storedVariables(environment ?? "");
    // A password that is missing is made by the client, which stores it where the file refers to.
    requireValues({ environment });
    const input = { name, ...entry };
    const probe = {
      name: "backup target add",
      input: { ...input, password: password === HIDDEN ? undefined : password },
    } as const;
    const rehearsal = [{ verb: "backuptarget.create", ...input, password: "planned" } as const];
    return planner.run(at, "backup target add", input, { rehearsal, probe });
  }
  if (plainRepository(repository) !== present.repository)
    throw invalid(
      "repository",
      `the target exists with the repository ${present.repository}, which cannot be changed. ` +
        "For another repository, add a target with another name",
    );
  const ifChanged = (sealed: string | undefined, text: string | undefined): string | undefined =>
    text !== undefined && text !== HIDDEN && (sealed === undefined || planner.admission.differs(sealed, text))
      ? text
      : undefined;
  // Release 0.6.0 stored the text of the file, and not only its variables.
  const given = ifChanged(present.environment, environment);
  const isNew = given !== undefined && ifChanged(present.environment, storedVariables(given)) !== undefined;
  const changed = compact({
    password: ifChanged(present.password, password),
    environment: isNew ? given : undefined,
    ...changedValues({ appendOnly: false, ...present }, { ...TARGET_DEFAULTS, ...settings }),
  });
  if (hasKeys(changed)) planner.run(at, "backup target set", { target: name, ...changed }, { probe: true });
}

/** The commands of an entry: as they are stored if they stay, and otherwise as the procedure takes them. */
function hooksOf({ state, admission }: Planner, job: string, entry: JobEntry): Pick<JobEntry, "before" | "after"> {
  const present = state.tables.backupJobs.get(job);
  const marked = asGivenInFile(state, { verb: "backupjob.set", job, before: entry.before, after: entry.after });
  const hookOf = (name: "before" | "after"): string | undefined => {
    const text = entry[name];
    const stored = present?.[name] ?? "";
    if (text === undefined || text === "" || stored === "") return marked[name];
    const place = placeOf({ name, secret: "byName" });
    const isSame = isStoredSecret(stored, place, hasUnsortedValues(state))
      ? !admission.differs(stored, text.replace(/^secret:/, ""))
      : stored === withoutPlainMark(text, place);
    return text === HIDDEN || isSame ? stored : marked[name];
  };
  return compact({ before: hookOf("before"), after: hookOf("after") });
}

export function planJob(planner: Planner, at: FilePath, name: string, given: JobEntry): void {
  const { state } = planner;
  const entry = { ...given, ...hooksOf(planner, name, given) };
  const { all, roles = null, target: named, ...settings } = entry;
  if ((all === true) === (roles !== null)) throw invalid("roles", "give either 'all: true' or roles");
  const record = state.tables.backupJobs.get(name);
  if (record === undefined) {
    requireValues(settings);
    const targets = state.tables.backupTargets.keys();
    if (named === undefined && targets.length !== 1)
      throw invalid("target", targets.length === 0 ? "add a target first" : `name one of ${targets.join(", ")}`);
    const rehearsal = [{ verb: "backupjob.create", name, target: named ?? targets[0]!, roles, ...settings } as const];
    return planner.run(at, "backup job add", { name, ...entry }, { rehearsal });
  }
  if ((named ?? record.target) !== record.target)
    throw invalid(
      "target",
      `the job writes to '${record.target}', which cannot be changed. ` +
        "For another target, add a job with another name",
    );
  const saved = savedBackupSettings(state).jobs.find((one) => one.name === name) ?? { ...record, roles: [] };
  const present = { ...NO_RULES, ...saved };
  const times = canonicalTimes(settings.at ?? JOB_DEFAULTS.at);
  const retention = hasKeys(rulesIn(settings)) ? { ...NO_RULES, ...rulesIn(settings) } : defaultRetention(times);
  const changed = changedValues(
    { alwaysFull: false, testDays: 0, ...present, at: present.at.toSorted() },
    { ...JOB_DEFAULTS, ...settings, ...retention, at: times },
  );
  const scopeOf = (names: readonly string[] | null): string => JSON.stringify(names?.map(foldName).sort());
  const hasOtherRoles = scopeOf(present.roles) !== scopeOf(roles);
  if (!hasOtherRoles && !hasKeys(changed)) return;
  const lowered = KEEP_RULES.find((rule) => retention[rule] < present[rule]);
  if (lowered !== undefined && !planner.erasures.allows("job", name))
    throw invalid(
      lowered,
      `the job has ${lowered.replace("keep", "keep-").toLowerCase()}: ${present[lowered]}, so older backups would be ` +
        `deleted. To allow that, add: --erase ${name}`,
    );
  const scope = hasOtherRoles ? (roles === null ? { all: true } : { roles }) : {};
  planner.run(
    at,
    "backup job set",
    { job: name, ...scope, ...changed },
    {
      rehearsal: [{ verb: "backupjob.set", job: name, ...(hasOtherRoles && { roles }), ...changed }],
      effect: lowered && "THE BACKUPS THAT IT NO LONGER KEEPS ARE DELETED",
    },
  );
}

export function removeBackups(planner: Planner): void {
  const { jobs, targets } = planner.file.backups ?? {};
  const present = savedBackupSettings(planner.state);
  for (const { name } of jobs === undefined ? [] : present.jobs) {
    const at = ["backups", "jobs", name];
    if (feedsStandby(planner.state, name)) continue;
    if (Object.hasOwn(jobs!, name) || !planner.removes(`backup job ${name}`)) continue;
    const options = {
      lane: "",
      rehearsal: [{ verb: "backupjob.delete", job: name } as const],
      effect: "its backups stay",
    };
    planner.attempt(at, () => planner.run(at, "backup job remove", { job: name }, options));
  }
  // Without its password, nothing in a repository can be read.
  for (const { name } of targets === undefined ? [] : present.targets) {
    const at = ["backups", "targets", name];
    if (isTargetOfPairing(planner.state, name)) continue;
    if (Object.hasOwn(targets!, name) || !planner.erases("target", name, `backup target ${name}`)) continue;
    const rehearsal = [{ verb: "backuptarget.delete", target: name } as const];
    const options = { lane: "", rehearsal, effect: "THE CLUSTER FORGETS ITS PASSWORD; its backups stay" };
    planner.attempt(at, () => planner.run(at, "backup target remove", { target: name }, options));
  }
}
