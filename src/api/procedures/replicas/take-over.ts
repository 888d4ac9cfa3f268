import {
  describeRole,
  expectedPrimary,
  findReplicaSet,
  followingMembers,
  newestFollower,
  resourcesOfRole,
} from "../../../core/index.ts";
import { seeingSourceAlive, withLastRecord } from "../../../core/index.ts";
import type { Follower, ReplicaSet } from "../../../core/index.ts";
import { optionArgs } from "../../../model/activities.ts";
import { notNow } from "../../../model/errors.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import { SOURCE, SOURCE_PASSWORD } from "../../../model/replicas/members.ts";
import { muster } from "../../../model/text/quote.ts";
import { monotonicMs, sleepMs } from "../../../platform/clock.ts";
import { openResource } from "../../../service/admission/secret-values.ts";
import { replicaSetWithFigures } from "../../../service/replicas/figures.ts";
import { addressesIn, awaitRelease, holdersOf } from "../old-addresses.ts";
import type { Work } from "../work.ts";
import { readFacts, settingsFrom, warningsOn, whyNoFollower, whyUnwatched } from "./source.ts";

/** `role take-over` of a role that follows a source (docs/proofs/take-over.md, "The last record"). */

const POLL_MS = 15;
/** The members notice a stop at different moments, and a server of Patroni needs some time for its own. */
const DOUBT_MS = 5_000;

export async function takeOverDatabase(work: Work, set: ReplicaSet, force: boolean, untilMs: number) {
  const { id, name } = set.role;
  if (describeRole(work.state, name).wantedState === "Offline")
    throw notNow(`Role '${name}' is set to offline, so it does not follow its source.`, muster`role start ${name}`);
  work.refuseClusterHold();
  const isRunning = seeingSourceAlive(followersOf(work, name)) !== undefined;
  if (isRunning) await checkRunningSource(work, set, force);
  const held = await holdersOf(work, addressesIn(resourcesOfRole(work.state, id)));
  const addresses = addressesIn(resourcesOfRole(work.state, id)).filter((one) =>
    held.some(({ address }) => address === one.address),
  );
  if (isRunning) work.step("Wait until all servers of the source have stopped, and a member has their last record");
  if (addresses.length > 0) work.step(`Wait for the release of ${addresses.map(({ address }) => address).join(", ")}`);
  if (work.dryRun) {
    const expected = isRunning ? expectedPrimary(followersOf(work, name))?.node : undefined;
    return promote(work, name, expected ?? (await choose(work, name, force)));
  }
  // Without --force, a source that is gone is refused at once, and not after the wait for the addresses.
  if (!isRunning) await choose(work, name, force);
  const options = optionArgs({ force });
  await work.recordOperation({ name: "role take-over", subject: name, options, isCancellable: true });
  await awaitRelease(work, addresses, untilMs);
  if (!force) await awaitStop(work, name, untilMs);
  return promote(work, name, await choose(work, name, force));
}

/** The source may have changed since the role was created. @throws MusterError */
async function checkRunningSource(work: Work, { role, resource, members }: ReplicaSet, force: boolean): Promise<void> {
  const { name } = role;
  const followers = followersOf(work, name);
  const running = followers.find(({ state }) => state === "running");
  if (force) throw stillRuns(name, running ?? followers.find(({ state }) => state === "stopping")!);
  if (running === undefined) return;
  if (!followers.some(({ isStreaming, isCandidate }) => isStreaming && isCandidate))
    throw notNow(`No member of '${name}' follows the source yet.`, muster`replica list ${name}`);
  const { privateProperties: values } = openResource(work.state, work.facade.secrets, resource);
  const url = String(values[SOURCE]);
  const facts = await readFacts(work, url, String(values[SOURCE_PASSWORD] ?? ""), SOURCE);
  const unwatched = whyUnwatched(facts, url);
  if (unwatched !== null)
    throw notNow(
      `${unwatched}.`,
      `Stop them, or name them: ${muster`resource set ${resource.name} ${`${SOURCE}=URL`}`}`,
    );
  for (const { node } of members.filter((one) => followers.some(({ node: up }) => up === one.node))) {
    const problem = await whyNoFollower(work, node, facts, values, { hasCopy: true, isForced: true });
    if (problem !== null) throw notNow(`On ${node}, ${problem}.`, "Fix that, and repeat the command.");
  }
  const lacking = (list: string, wanted: readonly string[]): string[] =>
    wanted.filter((one) => !((values[list] ?? []) as readonly string[]).includes(one));
  const settings = lacking("Settings", settingsFrom(facts).kept).map((pair) => pair.split("=")[0]);
  if (settings.length > 0) work.warn(`The source has other values of these settings: ${settings.join(", ")}.`);
  const rules = lacking("AccessRules", facts.access?.rules ?? []).length;
  if (rules > 0)
    work.warn(`The role lacks ${rules} of the source's access rules. See: ${muster`postgresql show ${name}`}`);
  for (const warning of warningsOn(facts)) work.warn(warning);
}

function stillRuns(name: string, { text }: Follower) {
  return notNow(
    `The source of '${name}' has not stopped: ${text}.`,
    `Stop it, and run: ${muster`role take-over ${name}`}`,
  );
}

/** Returns when a member has the last record, or when none can know that any longer. */
async function awaitStop(work: Work, name: string, untilMs: number): Promise<void> {
  for (let aliveMs = monotonicMs(); monotonicMs() - aliveMs < DOUBT_MS; await sleepMs(POLL_MS)) {
    work.throwIfCancelled();
    const followers = followersOf(work, name);
    const alive = seeingSourceAlive(followers);
    if (alive === undefined && withLastRecord(followers) !== undefined) return;
    if (alive === undefined) continue;
    if (monotonicMs() > untilMs) throw stillRuns(name, alive);
    work.waitsFor(alive.text);
    aliveMs = monotonicMs();
  }
}

/** @returns the node to promote @throws MusterError with what may be lost, unless that is accepted */
async function choose(work: Work, name: string, force: boolean): Promise<string> {
  const followers = followersOf(work, name);
  const alive = seeingSourceAlive(followers);
  if (alive !== undefined) throw stillRuns(name, alive);
  const complete = withLastRecord(followers);
  if (complete !== undefined) return complete.node;
  const { members } = await replicaSetWithFigures(work.state, work.facade.rpc, name);
  const figuresOf = (node: string) => members.find((one) => one.node === node)?.figures ?? null;
  const best = newestFollower(followers, (node) => figuresOf(node)?.position ?? null);
  if (best === undefined)
    throw notNow(`No member of '${name}' has a copy of the source.`, muster`replica list ${name}`);
  const { positionText = null, lastCommitWallMs: lastMs = null } = figuresOf(best.node) ?? {};
  const loss =
    `The source may have commits that role '${name}' lacks: ${best.text}. ` +
    `The newest copy is on ${best.node}, at position ${positionText ?? "unknown"}. ` +
    (lastMs === null
      ? "The time of its last commit is not known. "
      : `Its last commit is from ${work.time(lastMs)}. `) +
    "Later commits of the source are lost.";
  const command = muster`role take-over ${name} --force`;
  if (!force && !work.dryRun)
    throw notNow(loss, `Start the source, and stop it in order. Or make sure that it is off, and run: ${command}`);
  work.warn(loss);
  return best.node;
}

async function promote(work: Work, name: string, node: string): Promise<ProcedureOutcome> {
  work.step(`Promote the copy on ${node}`);
  const { plan } = await work.command({ verb: "replica.choose", group: name, node });
  const next = ["Never start the old servers again: they would accept writes that the role does not get."];
  if (work.dryRun) return work.outcome(name, { plan, next });
  work.keep();
  const { unconfirmed } = await work.confirmation(
    name,
    async () => describeRole(work.state, `${name}#primary`),
    ({ state }) => state === "Online",
  );
  const message = `Role '${name}' has taken over, with its primary on ${node}.`;
  return work.outcome(name, { message, next, ...(unconfirmed && { unconfirmed }) });
}

function followersOf({ state }: Pick<Work, "state">, role: string): Follower[] {
  return followingMembers(state, findReplicaSet(state, role));
}
