import {
  contentsOf,
  copiesOnMember,
  describePool,
  disksWithoutSpace,
  findPool,
  userOfDisk,
} from "../../../core/index.ts";
import { invalid, MusterError, notNow } from "../../../model/errors.ts";
import { same } from "../../../model/identifiers.ts";
import { snapshotOfVolume } from "../../../model/pools/records.ts";
import type { PoolMember, PoolRecord } from "../../../model/pools/records.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { deviceOfCopy } from "../../../model/storage/disk-ledger.ts";
import { nodeOfCopy } from "../../../model/storage/ledger.ts";
import { muster } from "../../../model/text/quote.ts";
import { roundedSize } from "../../../model/text/sizes.ts";
import { PollLimit, sleepMs } from "../../../platform/clock.ts";
import type { Work } from "../work.ts";
import { askNode, poolNow, untilDone } from "./nodes.ts";

/** Taking devices, nodes and volumes out of a pool. The nodes do the work, also if the procedure is interrupted. */

const POLL_MS = 250;
/** A member may be down, or have a problem, for this long. */
const PROBLEM_LASTS_MS = 30_000;
const FIELD = "device";
const NOT_WIPED = "Its old blocks are not overwritten.";

export async function removeDevice(work: Work, input: InputOf<"pool remove-device">): Promise<ProcedureOutcome> {
  const pool = findPool(work.state, input.pool);
  const word = input.device.includes(":") ? deviceOfCopy(input.device) : null;
  const node = word === null ? input.device : nodeOfCopy(input.device);
  const member = pool.members.find((one) => same(one.node, node));
  if (member === undefined)
    throw invalid(FIELD, `the pool has no devices on '${node}'. See: ${muster`pool show ${pool.name}`}`);
  const uuid = word === null ? undefined : await uuidOf(work, pool, member, word);
  const isLast = member.devices.every((one) => one === uuid || member.leavingDevices?.includes(one));
  const { state } = describePool(work.state, pool.name).members.find((one) => one.node === member.node)!;
  const isLost = state === "NodeDown" || state === "Failed";
  if (
    uuid !== undefined &&
    !isLast &&
    state !== "NodeDown" &&
    member.report?.capacityBytes !== 0 &&
    input.force !== true
  )
    return moveOffDevice(work, pool, member, uuid, word!);
  if (uuid !== undefined && !isLast)
    throw notNow(
      `The data on ${member.node} cannot be moved now.`,
      `To give up all its devices: ${muster`pool remove-device ${pool.name} ${member.node} --dry-run`}` +
        (isLost ? " --force" : ""),
    );
  if (isLost !== (input.force === true))
    throw isLost
      ? invalid(FIELD, `${member.node} is down or has lost its part of the pool. To give its copies up, add --force`)
      : invalid("--force", `it is only for a node that is lost. The copies on ${member.node} can be moved`);
  return (isLost ? giveUpNode : evacuateNode)(work, pool, member);
}

/** @returns undefined for the member's volume group, which stands for all of it */
async function uuidOf(work: Work, pool: PoolRecord, member: PoolMember, word: string): Promise<string | undefined> {
  const known = member.devices.find((uuid) => uuid === word);
  if (known !== undefined) return known;
  // The name is looked up now, because the one in the last report may mean another device by now.
  const { physicalVolume = "", volumeGroup } = await askNode(work, FIELD, member.node, "pool.inspect", {
    device: word,
  });
  if (volumeGroup !== undefined && volumeGroup === member.volumeGroup) return undefined;
  if (member.devices.includes(physicalVolume)) return physicalVolume;
  throw invalid(FIELD, `${word} on ${member.node} is not in the pool. See: ${muster`pool show ${pool.name}`}`);
}

/** Follows a member, as an operation with progress. @param progress from 0 to 1; undefined = it is done */
async function follow(
  work: Work,
  pool: PoolRecord,
  { id, node }: PoolMember,
  progress: (member: PoolMember) => number | undefined,
): Promise<void> {
  work.remains(`The pool continues with that when it can. See: ${muster`pool show ${pool.name}`}`);
  for (let limit = new PollLimit(PROBLEM_LASTS_MS); !limit.isOver;) {
    await sleepMs(POLL_MS);
    const member = poolNow(work, pool)?.members.find((one) => one.id === id);
    const fraction = member && progress(member);
    if (fraction === undefined) return;
    const view = describePool(work.state, pool.name).members.find((one) => one.node === node)!;
    if (view.state === "NodeDown" || view.problem !== null) continue;
    limit = new PollLimit(PROBLEM_LASTS_MS);
    work.progress(fraction);
  }
  work.markIncomplete();
  throw new MusterError("MUSTER_NOT_AS_ASKED", {
    what: describePool(work.state, pool.name).reason,
    command: muster`pool show ${pool.name}`,
  });
}

async function moveOffDevice(
  work: Work,
  pool: PoolRecord,
  member: PoolMember,
  uuid: string,
  word: string,
): Promise<ProcedureOutcome> {
  const { node, report } = member;
  const command = { verb: "pool.reduce", pool: pool.name, node, device: uuid } as const;
  await work.rehearse([command], { examine: false });
  const usedBytes = report?.devices.find((one) => one.uuid === uuid)?.usedBytes ?? 0;
  work.step(`Move ${roundedSize(usedBytes)} from ${word} to the other devices of ${node}, and take it out of the pool`);
  if (work.dryRun) return work.outcome(pool.name);
  await work.recordOperation({ name: "pool remove-device", values: { pool: pool.name, node, device: word } });
  await work.command(command);
  await follow(work, pool, member, (now) =>
    now.devices.includes(uuid) ? (now.report?.movedPercent ?? 0) / 100 : undefined,
  );
  return work.outcome(pool.name, { message: `${word} on ${node} is no longer in the pool. ${NOT_WIPED}` });
}

function warnOfSnapshots(work: Work, { node, report }: PoolMember): void {
  const snapshots = report?.volumes.flatMap(({ name }) => snapshotOfVolume(name) ?? []) ?? [];
  if (snapshots.length > 0) work.warn(`The snapshots on ${node} are lost: ${snapshots.join(", ")}.`);
}

async function giveUpNode(work: Work, pool: PoolRecord, member: PoolMember): Promise<ProcedureOutcome> {
  const { node } = member;
  for (const { disk } of copiesOnMember(contentsOf(work.state, pool), member))
    work.warn(`Disk '${disk.resource.name}' has only one copy until another node with space gets a new one.`);
  warnOfSnapshots(work, member);
  work.step(`Give up the devices on ${node}, and erase nothing on them`);
  await work.command({ verb: "pool.reduce", pool: pool.name, node, isLost: true });
  return work.outcome(
    pool.name,
    work.dryRun ? {} : { message: `Pool '${pool.name}' no longer has devices on ${node}.` },
  );
}

async function evacuateNode(work: Work, pool: PoolRecord, member: PoolMember): Promise<ProcedureOutcome> {
  const { node } = member;
  const contents = contentsOf(work.state, pool);
  const [stuck] = disksWithoutSpace(work.state, contents, node);
  if (stuck !== undefined)
    throw notNow(
      `No other node has space for the copy of disk '${stuck.resource.name}'.`,
      "Add a device first: muster pool add-device --help",
    );
  const command = { verb: "pool.reduce", pool: pool.name, node } as const;
  await work.rehearse([command], { examine: false });
  const disks = copiesOnMember(contents, member).map(({ disk }) => disk);
  for (const disk of disks) {
    const first = userOfDisk(work.state, disk) === node ? " Its role moves to the other copy first." : "";
    work.step(`Move the copy of disk '${disk.resource.name}' to another node`);
    work.warn(`Disk '${disk.resource.name}' has only one complete copy while the other is being moved.${first}`);
  }
  warnOfSnapshots(work, member);
  work.step(`Take the devices of ${node} out of the pool`);
  if (work.dryRun) return work.outcome(pool.name);
  await work.recordOperation({ name: "pool remove-device", values: { pool: pool.name, node } });
  await work.command(command);
  const left = ({ erasures = [], ...now }: PoolMember): number =>
    copiesOnMember(contentsOf(work.state, findPool(work.state, pool.name)), now).length + erasures.length;
  await follow(work, pool, member, (now) => Math.max(0, 1 - left(now) / Math.max(1, disks.length)));
  return work.outcome(pool.name, { message: `Pool '${pool.name}' no longer has devices on ${node}. ${NOT_WIPED}` });
}

export async function eraseVolume(
  work: Work,
  { pool: wanted, volume }: InputOf<"pool erase">,
): Promise<ProcedureOutcome> {
  const { name, unusedVolumes } = describePool(work.state, wanted);
  const command = { verb: "pool.erase", pool: name, volume } as const;
  await work.rehearse([command], { examine: false });
  const unused = unusedVolumes.find((one) => one.volume === volume);
  if (unused === undefined)
    throw invalid("volume", "it is a snapshot of a disk. See: muster disk snapshot delete --help");
  work.warn(`Everything in ${volume} on ${unused.node} is erased. It holds ${unused.content}.`);
  await work.command(command);
  await untilErased(work, name, `The volume ${volume} is not erased yet`);
  return work.outcome(name, work.dryRun ? {} : { message: `Erased the volume ${volume}.` });
}

/** Waits for the nodes that work. The others erase their volumes when they are back. */
export async function untilErased(work: Work, pool: string, what: string): Promise<void> {
  const waiting = (states: RegExp): string[] =>
    describePool(work.state, pool)
      .members.filter(({ state }) => states.test(state))
      .map(({ node }) => node)
      .filter((node) =>
        findPool(work.state, pool).members.some(
          (one) => one.node === node && one.erasures?.some((erasure) => erasure.afterRebuildOf === undefined),
        ),
      );
  const isWorking = /^(?!NodeDown|Failed)/;
  await untilDone(work, pool, waiting(isWorking), what, () => waiting(isWorking).length === 0);
  for (const node of work.dryRun ? [] : waiting(/./))
    work.warn(`What ${node} has of it is erased when its part of the pool is back.`);
}

export async function deletePool(work: Work, input: InputOf<"pool delete">): Promise<ProcedureOutcome> {
  const pool = findPool(work.state, input.pool);
  const { name, members, disks } = describePool(work.state, pool.name);
  const lost = members.find(({ state }) => state === "NodeDown" || state === "Failed");
  if (lost !== undefined && disks.length === 0)
    throw notNow(
      `${lost.node} cannot give its devices back.`,
      `To leave them as they are: ${muster`pool remove-device ${name} ${lost.node} --force`}`,
    );
  for (const { node } of members) work.step(`Remove the pool's thin pool and labels on ${node}`);
  if (pool.ceph !== undefined) work.step(`Forget Ceph's pool '${pool.ceph.pool}'. Its images and cluster disks stay`);
  await work.command({ verb: "pool.delete", pool: name });
  await untilDone(
    work,
    name,
    members.map(({ node }) => node),
    `Pool '${name}' is not deleted yet`,
    () => poolNow(work, pool) === undefined,
  );
  return work.outcome(name, work.dryRun ? {} : { message: `Deleted pool '${name}'.` });
}
