import { backupOfStranger, backupOfSuccessor, backupTargets, changesBackTo } from "../../../core/index.ts";
import { configurationAfterRoles, describeRoles, fork, levelOf, ONLY, withPlannedRoles } from "../../../core/index.ts";
import { PresentNames } from "../../../core/index.ts";
import type { ClusterState } from "../../../core/index.ts";
import type { ListedBackup } from "../../../model/backups/views.ts";
import type { RestoreObstacle, RestorePlan } from "../../../model/cluster-backup.ts";
import { applyRestore } from "../../../model/cluster-restore.ts";
import type { Command } from "../../../model/commands/index.ts";
import { IDS_LEVEL } from "../../../model/identifiers.ts";
import type { RestoredFrom } from "../../../model/objects.ts";
import { finish } from "../../../model/sliced.ts";
import { muster } from "../../../model/text/quote.ts";
import { asText } from "../../routes/document.ts";
import type { Work } from "../work.ts";
import { openBackup, storedBackups } from "./choice.ts";
import type { OpenBackup } from "./choice.ts";
import { failed } from "./nodes.ts";
import { atThisSite, provideCheckpoints } from "./other-site.ts";

/** The last part of `backup restore --all`, and the rest of it that waits for `backup target adopt`. */

/** @param map absent = a repetition continues with that of the first attempt */
export function originOf({ state }: Work, stored: ListedBackup, map: readonly string[] | undefined): RestoredFrom {
  const { clusterId, clusterName: name = clusterId, target, id: backup, ownership } = stored;
  const known = state.tables.cluster.get(ONLY)!.restoredFrom;
  const earlier = known?.clusterId === clusterId ? known : undefined;
  // A cluster that has taken the original's place stays in it, although the original has made further backups.
  const isStranger = earlier?.isStranger ?? ownership === "inherited";
  const hasConfiguration = earlier?.hasConfiguration === true;
  return { clusterId, name, target, backup, map: map ?? earlier?.map ?? [], isStranger, hasConfiguration };
}

export async function recordOrigin(work: Work, origin: RestoredFrom): Promise<void> {
  if (!work.dryRun && levelOf(work.state) >= IDS_LEVEL) await work.command({ verb: "restore.origin", origin });
}

interface Run {
  readonly origin: RestoredFrom;
  readonly withData: readonly string[];
  /** For a dry run: the roles with data that the restore would have created by now. */
  readonly planned: ReadonlyMap<string, OpenBackup>;
}

/** @returns what could not be restored, or would not be, as sentences */
export async function restoreConfiguration(work: Work, backup: OpenBackup, run: Run): Promise<string[]> {
  const { origin, withData, planned } = run;
  const saved = backup.manifest.cluster!;
  const { witness, nodes = {} } = saved.document;
  if (witness !== undefined || Object.values(nodes).some(({ properties }) => properties))
    work.warn("The witness and the properties of the nodes, such as fence agents, stay as they are in this cluster.");
  // The target that is being read exists already, and would otherwise stay as it was added.
  for (const { name, repository, appendOnly } of backupTargets(work.state))
    if (!appendOnly && saved.backups?.targets.some((one) => one.appendOnly && one.repository === repository))
      await work.command({ verb: "backuptarget.set", target: name, appendOnly: true });
  await work.refresh();
  const state = fork(work.state);
  const own = origin.isStranger ? backupOfStranger(state, saved) : saved;
  const wanted = configurationAfterRoles(state, own, withData, origin.hasConfiguration);
  const step = `Restore the other roles, the settings and the users${origin.isStranger ? "" : ", and the backup jobs"}`;
  if (work.dryRun) {
    const manifests = new Map([...planned].map(([name, { manifest }]) => [name, manifest]));
    const rehearsed = withPlannedRoles(state, { ...backup.manifest, cluster: wanted }, manifests, own.document);
    const plan = await planOf(work, state, rehearsed.backup, rehearsed);
    work.step(step);
    return sentencesOf(work, plan.obstacles);
  }
  const plan = await planOf(work, state, wanted);
  await recordOrigin(work, { ...origin, hasConfiguration: true });
  const { checkpoints } = backup.manifest;
  const send = async (command: Command): Promise<void> => {
    if (command.verb.endsWith(".online")) await provideCheckpoints(work, checkpoints);
    await work.command(command);
  };
  const left = await applyRestore(plan, send, () => undefined);
  await provideCheckpoints(work, checkpoints);
  work.step(step);
  return sentencesOf(work, left);
}

async function planOf(
  work: Work,
  state: ClusterState,
  backup: Parameters<typeof changesBackTo>[1],
  { first = [], unexamined }: { readonly first?: readonly Command[]; readonly unexamined?: ReadonlySet<string> } = {},
): Promise<RestorePlan> {
  const wanted = changesBackTo(state, backup, { deletes: false });
  for (const text of wanted.warnings ?? []) work.warn(text);
  const { commands, obstacles } = await work.facade.planRestore(state, [...first, ...wanted.commands], unexamined);
  return { ...finish(asText(state, { ...wanted, commands })), obstacles: [...wanted.obstacles, ...obstacles] };
}

function sentencesOf(work: Work, obstacles: readonly RestoreObstacle[]): string[] {
  const sentenceOf = ({ what, outcome, problem }: RestoreObstacle): string => `${what}: ${outcome}. ${problem}`;
  for (const one of obstacles.filter(({ isHarmless }) => isHarmless)) work.warn(sentenceOf(one));
  return obstacles.filter(({ isHarmless }) => !isHarmless).map(sentenceOf);
}

/**
 * Gives a stranger what it lacks of its original, whose backups it has adopted.
 *
 * @returns the commands that put that in force
 * @throws MusterError if anything is left. It then stays a stranger, and the adoption can be repeated
 */
export async function succeedOriginal(work: Work, origin: RestoredFrom, target: string): Promise<string[]> {
  const all = (await storedBackups(work, { target })).filter(
    ({ clusterId, role, state }) => clusterId === origin.clusterId && role === null && state !== "missing",
  );
  const stored = all.find(({ id }) => id === origin.backup) ?? all.at(-1);
  if (stored === undefined) throw failed(`Target '${target}' has no backup of the configuration of '${origin.name}'.`);
  const saved = atThisSite(work, await openBackup(work, stored), origin.map).manifest.cluster!;
  await work.refresh();
  const state = fork(work.state);
  const { backups } = configurationAfterRoles(state, saved, []);
  const named = { ...new PresentNames(state, saved).backup(saved).backup, ...(backups && { backups }) };
  const plan = await planOf(
    work,
    state,
    backupOfSuccessor(state, named, (text) => work.facade.secrets.read(text)),
  );
  work.step(`Take the name, backup jobs, alerts, scheduled tasks, archiving and subscriptions of '${origin.name}'`);
  const left = work.dryRun
    ? plan.obstacles
    : await applyRestore(
        plan,
        (one) => work.command(one),
        () => undefined,
      );
  const problems = sentencesOf(work, left);
  if (problems.length > 0)
    throw failed(
      ["The adoption is incomplete.", ...problems].join("\n"),
      "Fix what is listed, then repeat the command.",
    );
  await recordOrigin(work, { ...origin, isStranger: false });
  await work.refresh();
  // A replicated server reports only later that it needs a restart.
  const changed = plan.commands.flatMap(({ command }) => (command.verb === "resource.set" ? command.resource : []));
  const pending = describeRoles(work.state).filter(
    ({ resources, wantedState }) => wantedState === "Online" && resources.some((name) => changed.includes(name)),
  );
  return pending.map(({ name }) => `To start its archiving and subscriptions: ${muster`role restart ${name}`}`);
}
