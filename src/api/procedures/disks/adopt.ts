import { addressesInNetwork, describeNodes, networkAt, replicatedDisk, whyNotEqual } from "../../../core/index.ts";
import { linkNetworks } from "../../../core/index.ts";
import { optionArgs } from "../../../model/activities.ts";
import type { CommandOf } from "../../../model/commands/index.ts";
import { invalid, notNow } from "../../../model/errors.ts";
import { OPERATION_STEP_LIMIT_MS } from "../../../model/operations.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { describeContent, FILE_SYSTEMS } from "../../../model/storage/disks.ts";
import { isResyncing } from "../../../model/storage/drbd.ts";
import { nodeOfCopy } from "../../../model/storage/ledger.ts";
import { ADOPTED_FROM, DRBD_DIRECTORY, DRBD_RESOURCE_NAME } from "../../../model/storage/plain-drbd.ts";
import { ownHostOf, setAsideFile } from "../../../model/storage/plain-drbd.ts";
import type { PlainCopy, PlainHost, PlainResource } from "../../../model/storage/plain-drbd.ts";
import { muster, sh } from "../../../model/text/quote.ts";
import { monotonicMs, sleepMs } from "../../../platform/clock.ts";
import { requireTakeOverLevel } from "../prepared-roles.ts";
import type { Work } from "../work.ts";
import { drbdOn } from "./plain-jobs.ts";

/** `disk adopt` (docs/proofs/take-over.md, "A DRBD resource"). The nodes do the rest when the disk is to start. */

/** DRBD tries to connect every 10 s by default. */
const CONNECT_LIMIT_MS = 30_000;
const POLL_MS = 500;

/** A node that has a copy of the resource. */
interface Side extends PlainCopy {
  readonly node: string;
  readonly resource: PlainResource;
  readonly host: PlainHost;
}

export async function adoptDisk(work: Work, { name, drbd }: InputOf<"disk adopt">): Promise<ProcedureOutcome> {
  if (!DRBD_RESOURCE_NAME.test(drbd)) throw invalid("--drbd", "give the name of a DRBD resource, such as r0");
  await work.refresh();
  requireTakeOverLevel(work, "Adopting a DRBD resource");
  const { state } = work;
  const present = replicatedDisk(state, state.tables.resources.get(state.resourceIdNamed(name) ?? ""));
  const recordOperation = () =>
    work.recordOperation({ name: "disk adopt", subject: name, options: optionArgs({ drbd }), isCancellable: true });
  if (present?.disk.settings[ADOPTED_FROM] === drbd) {
    if (present.outside?.isLeaving === true)
      throw notNow(`Disk '${name}' is being detached.`, muster`disk detach ${name}`);
    // A restore brings the disk back without its ledger.
    if (present.outside === undefined && present.ledger.complete.length === 0)
      throw notNow(
        `Disk '${name}' exists, but the state of its copies is not known.`,
        `If ${drbd} is a plain DRBD resource now, remove the disk, and repeat this: ${muster`disk remove ${name}`}`,
      );
    await recordOperation();
    return work.outcome(name, { message: `Disk '${name}' already has the DRBD resource ${drbd}.` });
  }
  const sides = await findSides(work, drbd);
  const command = commandFor(work, name, sides);
  const plan = await work.rehearse([command], { examine: false });
  const [first, second] = command.copies.map(({ copy }) => nodeOfCopy(copy));
  if (sides[0]!.resource.protocol !== "C")
    work.warn("After the takeover, each write waits for both copies, as with DRBD's protocol C.");
  if (sides.length === 1) work.warn(`From the takeover until ${second} has joined, only ${first} has the newest data.`);
  work.step(`Connect ${drbd} on ${first} to its copy on ${second}, and wait until both are up to date`);
  work.step(`Add the disk '${name}', with its ${command.fileSystem}`);
  if (work.dryRun) return work.outcome(name, { plan });
  await recordOperation();
  for (const { node, status } of sides) {
    if (status === null) work.undo(() => drbdOn(work, node, "drbd.down", drbd), `${drbd} stays up on ${node}.`);
    if (status === null || status.connection === "StandAlone") await drbdOn(work, node, "drbd.up", drbd);
  }
  await untilEqual(work, first!, drbd);
  await work.command(command);
  return work.outcome(name, {
    message: `Added disk '${name}'. Its copy on ${first} follows ${drbd} until its role takes over.`,
    next: [`Next: ${muster`role create ROLE --disk ${`${name}:/srv/${name}`} --no-start`}`],
    object: await work.reader.ask("disk show", name),
  });
}

/** The first is the one that takes over. @throws MusterError unless the resource can be adopted */
async function findSides(work: Work, drbd: string): Promise<Side[]> {
  const nodes = describeNodes(work.state).flatMap(({ name, state }) => (state === "Down" ? [] : name));
  const replies = await Promise.all(nodes.map((node) => work.on(node, "drbd.configuration", drbd)));
  const sides: Side[] = [];
  for (const [at, { result }] of replies.entries()) {
    const node = nodes[at]!;
    const host = result && ownHostOf(result, drbd);
    if (host === undefined) continue;
    const resource = result!.resources.find(({ name }) => name === drbd)!;
    if (resource.file === setAsideFile(drbd))
      throw notNow(
        `${drbd} on ${node} was adopted before.`,
        `If no disk has it now, run there: ${sh`mv ${resource.file} ${`${DRBD_DIRECTORY}/${drbd}.res`}`}`,
      );
    sides.push({ node, resource, host, ...(await drbdOn(work, node, "drbd.inspect", drbd)) });
  }
  if (sides.length === 0) {
    const problems = replies.flatMap(({ problem }, at) =>
      problem === undefined ? [] : `. On ${nodes[at]}, ${problem}`,
    );
    throw invalid("--drbd", `no node that is up has a copy of a DRBD resource ${drbd}${problems[0] ?? ""}`);
  }
  const pairOf = ({ resource }: Side): string => String(resource.hosts.map(({ address }) => address).sort());
  if (sides.length > 2 || pairOf(sides[0]!) !== pairOf(sides.at(-1)!))
    throw invalid("--drbd", `${sides.map(({ node }) => node).join(", ")} have different resources named ${drbd}`);
  const isPrimary = ({ status }: Side): boolean => status?.role === "Primary";
  if (sides.every(isPrimary))
    throw invalid("--drbd", `${drbd} is Primary on ${sides[0]!.node}. Begin with the machine on which it is Secondary`);
  return sides.sort((one, other) => Number(isPrimary(one)) - Number(isPrimary(other)));
}

function commandFor({ state }: Work, name: string, [first, second]: readonly Side[]): CommandOf<"disk.adopt"> {
  const { node, host, resource, deviceId, content } = first!;
  const fileSystem = FILE_SYSTEMS.find((one) => content.kind === "signature" && content.type === one);
  if (fileSystem === undefined || content.kind !== "signature")
    throw invalid("--drbd", `${resource.name} holds ${describeContent(content)}, and a cluster disk needs ext4 or XFS`);
  const peer = resource.hosts.find(({ address, port }) => address !== host.address || port !== host.port)!;
  const peerCopy = second ? `${second.node}:${second.deviceId}` : `${peer.names[0]}:${peer.volumes[0]!.disk}`;
  const { id } = describeNodes(state).find((one) => one.name === node)!;
  // A link that was laid for the replication keeps it, and the others take over when it fails.
  const isUsual = addressesInNetwork(state, "").some((one) => one.id === id && one.address === host.address);
  const own = isUsual ? undefined : networkAt(state, { id, address: host.address })?.network;
  const network = own && [...new Set([own, ...linkNetworks(state)].map((one) => one.id))].join(",");
  const copies = [
    { copy: `${node}:${deviceId}`, address: host.address },
    { copy: peerCopy, address: peer.address },
  ];
  const { uuid } = content;
  return { verb: "disk.adopt", name, drbd: resource.name, copies, fileSystem, uuid, ...(network && { network }) };
}

/** DRBD copies only what was written while this copy was away. */
async function untilEqual(work: Work, node: string, drbd: string): Promise<void> {
  const untilMs = monotonicMs() + (work.timeoutMs ?? OPERATION_STEP_LIMIT_MS);
  for (let stalledAtMs = monotonicMs() + CONNECT_LIMIT_MS; ; await sleepMs(POLL_MS)) {
    work.throwIfCancelled();
    const { status } = await drbdOn(work, node, "drbd.inspect", drbd);
    const why = whyNotEqual(status);
    if (why === null) return;
    work.waitsFor(why);
    if (status !== null && isResyncing(status)) stalledAtMs = monotonicMs() + CONNECT_LIMIT_MS;
    if (monotonicMs() > Math.min(stalledAtMs, untilMs))
      throw notNow(
        `${drbd} on ${node} cannot be adopted, because ${why}.`,
        `Both copies must be up to date. Run on the other machine: ${sh`drbdadm adjust ${drbd}`}`,
      );
  }
}
