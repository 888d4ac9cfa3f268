import type { FastifyRequest } from "fastify";
import { allFormerData, backupsOfPeer, describeBackups, fork, newestForStandby } from "../../../core/index.ts";
import { describeNodes, nodesOfSite, requirePairing, rolesByLastingId, standbyReportOf } from "../../../core/index.ts";
import type { Complete } from "../../../core/index.ts";
import { MusterError } from "../../../model/errors.ts";
import { hashText, printHash } from "../../../model/hash.ts";
import type { Pairing, StandbyReport } from "../../../model/standby/pairing.ts";
import type { ServiceFacade } from "../../../service/facade.ts";
import { note } from "../../standby/link.ts";
import { expireStates, keepStates, repositoryOf } from "../../standby/repositories.ts";
import { openBackup } from "../backups/choice.ts";
import type { OpenBackup } from "../backups/choice.ts";
import { resumeExchange } from "../backups/exchange.ts";
import { atThisSite, prepareNodes } from "../backups/other-site.ts";
import { addTarget } from "../backups/settings.ts";
import { chooseCopies } from "./promote.ts";
import { restoreRoles } from "./refresh-data.ts";
import type { Source } from "./refresh-data.ts";
import { addUsersAndJobs, applySettings, matchRoles, Undone } from "./refresh-settings.ts";
import { RefreshWork } from "./refresh-work.ts";

/** Brings a standby up to the newest backups of the active site, or completes its takeover. It may be repeated. */

const KEPT = { name: "standby-states", parent: "/var/lib/muster-standby" };
const TEXT_MAX = 1_000;

/** A second request would only wait for the locks of the first. */
const running = new WeakMap<ServiceFacade, Promise<void>>();

export function refreshSite(facade: ServiceFacade, request: FastifyRequest): Promise<void> {
  const work = new RefreshWork(facade, request);
  const run = async (): Promise<void> => {
    await work.refresh();
    const { side } = requirePairing(work.state);
    await (side === "standby" ? refresh(work) : side === "active" ? completeTakeOver(work) : undefined);
  };
  const next = (running.get(facade) ?? Promise.resolve()).catch(() => undefined).then(run);
  running.set(facade, next);
  return next.finally(() => work.finishOperation(null));
}

function sentenceOf(error: unknown, beginning: string): string {
  return (error instanceof MusterError ? error.message : `${beginning}: ${(error as Error).message}.`).slice(
    0,
    TEXT_MAX,
  );
}

async function refresh(work: RefreshWork): Promise<void> {
  const { facade, term } = work;
  const { announced: refreshed } = standbyReportOf(work.state);
  const problems: string[] = [];
  const attempt = <Result>(what: string, step: () => Promise<Result>) =>
    step().catch((error: unknown) => void problems.push(sentenceOf(error, what)));
  await attempt("An interrupted restore cannot be completed", () => resumeExchanges(work));
  await attempt("The target for earlier states cannot be created", () => provideKeptTarget(work));
  const pairing = requirePairing(work.state);
  // What is kept already can be restored also while the shared target is away.
  if (pairing.keepIn !== null) await attempt("The backups cannot be copied", () => keepStates(facade, pairing));
  const source = await attempt("The backups cannot be read", () => openSource(work, pairing));
  const change = source && (await attempt("The backups cannot be restored", () => restoreAll(work, source)));
  await note(facade, { ...change, refreshed, problem: problems.join(" ") || null }, term);
  if (source === undefined || pairing.keepIn === null) return;
  await work.finishOperation(null);
  await expireStates(facade, pairing.keepIn, source.all).catch((error: unknown) =>
    note(facade, { problem: sentenceOf(error, "Earlier states cannot be removed") }, term),
  );
}

/** A single node keeps the earlier states on its own disk. */
async function provideKeptTarget(work: RefreshWork): Promise<void> {
  const { keepIn, id } = requirePairing(work.state);
  if (keepIn !== null || nodesOfSite(work.state).length > 1) return;
  if (!work.state.tables.backupTargets.has(KEPT.name))
    await addTarget(work, { name: KEPT.name, repository: `${KEPT.parent}/${id}`, verifyDays: 0 });
  await work.command({ verb: "standby.set", change: { keepIn: KEPT.name } });
}

async function openSource(work: RefreshWork, { target: shared, keepIn, peer, map }: Pairing): Promise<Source> {
  const target = keepIn ?? shared;
  const before = fork(work.state);
  const repository = repositoryOf(work.facade, target);
  const catalogue = await repository.catalogue();
  const all = backupsOfPeer(catalogue, peer!, Date.now());
  const open = async (own: RefreshWork, entry: Complete): Promise<OpenBackup> => {
    const [stored] = describeBackups(work.state, { target, catalogue: [entry], before }).filter(
      ({ id, clusterId }) => id === entry.id && clusterId === entry.clusterId,
    );
    return atThisSite(own, await openBackup(own, stored!, {}, catalogue), map);
  };
  return { all, newest: newestForStandby(all, peer!), open, manifestOf: (entry) => repository.manifest(entry) };
}

async function restoreAll(work: RefreshWork, source: Source): Promise<Partial<StandbyReport>> {
  const newest = source.newest.get("");
  if (newest === undefined) return {};
  const backup = await source.open(work, newest);
  const { generation = 0 } = backup.manifest;
  await noteAbsentRoles(work, backup);
  const belongings = await giveBelongings(work, backup);
  const undone = new Undone();
  await matchRoles(work, backup, undone);
  await restoreRoles(work, source, backup, undone);
  await applySettings(work, backup, undone);
  const configuration = { id: newest.id, atWallMs: newest.backup.atWallMs };
  return { configuration, belongings, generation, undone: undone.byRole, hasAllSettings: undone.isComplete };
}

/** Gives the nodes the images and types, unless all that are up have them. @returns a hash of who has what */
async function giveBelongings(work: RefreshWork, backup: OpenBackup): Promise<string> {
  const { parts, types } = backup.manifest;
  const hashOf = (nodes: readonly string[]): string => printHash(hashText(JSON.stringify([parts, types, nodes])));
  const wanted = hashOf(describeNodes(work.state).flatMap(({ name, state }) => (state === "Down" ? [] : name)));
  return wanted === standbyReportOf(work.state).belongings ? wanted : hashOf(await prepareNodes(work, backup));
}

/** The first refresh can take hours, and a promotion meanwhile must state which roles it lacks. */
function noteAbsentRoles({ facade, state, term }: RefreshWork, { manifest }: OpenBackup): Promise<void> {
  const present = rolesByLastingId(state);
  const absent = (manifest.rolesWithData ?? []).filter((name) => !present.has(manifest.cluster!.roleIds?.[name] ?? ""));
  const undone = { ...Object.fromEntries(absent.map((name) => [name, []])), ...standbyReportOf(state).undone };
  return note(facade, { undone }, term);
}

/** The node that was exchanging a role's data has died. That role starts only after this. */
async function resumeExchanges(work: RefreshWork): Promise<void> {
  for (const former of allFormerData(work.state).filter((one) => one.isAhead && one.phase === "exchanging")) {
    const { name } = work.state.tables.groups.get(former.role) ?? {};
    const resume = async (own: RefreshWork): Promise<void> => {
      // The lock has waited for a restore that was only slow.
      if (own.state.tables.formerData.get(former.id)?.phase !== "exchanging") return;
      await own.recordOperation({ name: "backup restore", subject: name! });
      await (await resumeExchange(own, former)).replacer.finish();
    };
    const problem = name === undefined ? null : await work.forRole(name, resume);
    if (problem !== null) throw new Error(problem);
  }
}

/** Each step may have been done already, by the command that has changed the sites. */
async function completeTakeOver(work: RefreshWork): Promise<void> {
  const hasChosenAll = await chooseCopies(work);
  await resumeExchanges(work);
  const pairing = requirePairing(work.state);
  const { configuration } = standbyReportOf(work.state);
  const source = await openSource(work, pairing).catch(() => null);
  const last = source?.all.find(({ id }) => id === configuration?.id);
  if (last !== undefined) await addUsersAndJobs(work, await source!.open(work, last));
  if (!hasChosenAll || source === null) return;
  await work.internally({ verb: "standby.backup" });
  await note(work.facade, { completedTerm: work.term }, work.term);
}
