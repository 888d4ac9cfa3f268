import { describeRole, isFollowing, missingCheck, replicaSetOf, resourcesOfRole } from "../../core/index.ts";
import { followingCopy, howToHandOver, replicatedDisks, whyNotOnFollower } from "../../core/index.ts";
import type { ReplicatedDisk } from "../../core/index.ts";
import { optionArgs } from "../../model/activities.ts";
import type { CommandOf } from "../../model/commands/index.ts";
import { invalid, notNow } from "../../model/errors.ts";
import { OPERATION_STEP_LIMIT_MS } from "../../model/operations.ts";
import type { ProcedureOutcome } from "../../model/procedures/declaration.ts";
import type { InputOf } from "../../model/procedures/index.ts";
import { clientAddressOf } from "../../model/resource-types.ts";
import { inUseText, VRRP_TAKEOVER_MS } from "../../model/take-over.ts";
import type { WatchedAddress } from "../../model/take-over.ts";
import { muster, sh } from "../../model/text/quote.ts";
import { monotonicMs, pollUntil, sleepMs } from "../../platform/clock.ts";
import { addressesIn, awaitRelease } from "./old-addresses.ts";
import { requireTakeOverLevel, unitsIn } from "./prepared-roles.ts";
import { takeOverDatabase } from "./replicas/take-over.ts";
import { fixUnits, nodesToFix, noteFixes } from "./units.ts";
import type { Work } from "./work.ts";

/** `role take-over`, which is also `role start --when-free` (docs/proofs/take-over.md). */

const POLL_MS = 50;

export async function takeOverRole(work: Work, input: InputOf<"role take-over">): Promise<ProcedureOutcome> {
  const { fix = false, force = false } = input;
  await work.refresh();
  requireTakeOverLevel(work, "A takeover");
  const { id, name, wantedState } = describeRole(work.state, input.group);
  const untilMs = monotonicMs() + (work.timeoutMs ?? OPERATION_STEP_LIMIT_MS);
  const set = replicaSetOf(work.state, work.state.tables.groups.get(id));
  if (set !== null && isFollowing(set)) return takeOverDatabase(work, set, force, untilMs);
  if (wantedState === "Online") return work.outcome(name, { message: `Role '${name}' is already set to online.` });
  if (force) throw invalid("--force", `'${name}' follows no database. To start it now: ${muster`role start ${name}`}`);
  const resources = resourcesOfRole(work.state, id);
  const addresses = addressesIn(resources);
  const units = unitsIn(resources);
  const start = { verb: "group.online", group: name } as const;
  const moves = movesToCheck(work, name);
  const plan = await work.rehearse([...moves, start]);
  const [obstacle] = followingDisks(work, id).flatMap((disk) => whyNotOnFollower(work.state, disk) ?? []);
  if (obstacle !== undefined) throw notNow(`Role '${name}' cannot take over: ${obstacle}.`, muster`why ${name}`);
  const unfixed = await nodesToFix(work, units);
  if (unfixed.length > 0 && !fix)
    throw notNow(
      `${units.join(", ")} runs or would start on ${unfixed.join(", ")} without the cluster.`,
      `To stop it when the addresses are free: ${muster`role take-over ${name} --fix`}`,
    );
  const fixHalf = async (half: "disable" | "stop"): Promise<void> =>
    noteFixes(work, unfixed.length === 0 ? [] : await fixUnits(work, { units, dryRun: work.dryRun, half }));
  await work.recordOperation({
    name: "role take-over",
    subject: name,
    options: optionArgs({ fix }),
    isCancellable: true,
  });
  if (unfixed.length > 0)
    work.remains(`If the old service is to stay, run on ${unfixed.join(", ")}: ${sh`systemctl enable --now ${units}`}`);
  if (!work.dryRun) for (const move of moves) await work.complete(move);
  await fixHalf("disable");
  if (addresses.length > 0) work.step(`Wait for the release of ${addresses.map(({ address }) => address).join(", ")}`);
  const disks = followingDisks(work, id);
  for (const { resource } of disks) work.step(`Take disk '${resource.name}' over when the old cluster has demoted it`);
  if (disks.length > 0)
    work.remains(`To see which cluster has the disks now: ${muster`disk show ${disks[0]!.resource.name}`}`);
  if (!work.dryRun) await awaitRelease(work, addresses, untilMs);
  const releasedMs = monotonicMs();
  if (!work.dryRun) await awaitDisks(work, id, untilMs);
  await fixHalf("stop");
  if (work.dryRun) return work.outcome(name, { plan });
  const pending = await work.begin(start);
  await yieldToRival(work, id, addresses, releasedMs + VRRP_TAKEOVER_MS);
  return work.outcome(name, { pending });
}

/** @throws MusterError if the role could not start at once on any node */
function movesToCheck(work: Work, role: string): CommandOf<"group.move">[] {
  const missing = missingCheck(work.state, role);
  if (missing === null) return [];
  const { check, node } = missing;
  if (node === null)
    throw notNow(
      `Role '${role}' needs an online instance of '${check}', and no node that could run it has one.`,
      `Start that role first: ${muster`role start ${check}`}`,
    );
  work.step(`Move '${role}' to ${node}, where '${check}' is online`);
  return [{ verb: "group.move", group: role, node }];
}

function followingDisks({ state }: Work, role: string): ReplicatedDisk[] {
  return replicatedDisks(state, state.tables.groups.get(role)).filter((disk) => followingCopy(disk) !== undefined);
}

/** The nodes take them over while this operation runs (service/storage/adoptions.ts). */
async function awaitDisks(work: Work, role: string, untilMs: number): Promise<void> {
  for (; ; await sleepMs(POLL_MS)) {
    const [disk] = followingDisks(work, role);
    if (disk === undefined) return;
    work.throwIfCancelled();
    const why =
      whyNotOnFollower(work.state, disk) ?? `the old cluster has not handed disk '${disk.resource.name}' over`;
    work.waitsFor(`${why}. ${howToHandOver(disk)}`);
    if (monotonicMs() > untilMs) throw notNow(`The role has not taken over, because ${why}.`, howToHandOver(disk));
  }
}

/** For a backup whose master no node could hear. It does not check for duplicates, so the role gives way. */
async function yieldToRival(work: Work, role: string, addresses: readonly WatchedAddress[], untilMs: number) {
  if (addresses.length === 0) return;
  const check = async (): Promise<boolean> => {
    const { groupRuntime, nodes, resourceRuntime } = work.state.tables;
    const own = resourcesOfRole(work.state, role).filter((one) => clientAddressOf(one) !== null);
    // An address that is starting would take these probes for a duplicate.
    if (!own.every(({ id }) => resourceRuntime.get(id)?.state === "Online")) return false;
    const owner = nodes.get(String(groupRuntime.get(own[0]!.group)?.owner))!.name;
    const rival = (await work.on(owner, "address.holders", addresses)).result?.find(({ isOwn }) => !isOwn);
    if (rival === undefined) return false;
    const { name } = describeRole(work.state, role);
    await work.complete({ verb: "group.offline", group: name });
    throw notNow(
      `${inUseText(rival)} again, so role '${name}' was stopped.`,
      `Stop the old service there too. Then: ${muster`role take-over ${name}`}`,
    );
  };
  await pollUntil(check, { everyMs: POLL_MS, limitMs: untilMs - monotonicMs() });
}
