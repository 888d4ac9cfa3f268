import type { DrbdStatus } from "../../src/model/storage/drbd.ts";
import { BrokenInvariant } from "./checker.ts";
import type { World } from "./world.ts";

/**
 * A model of DRBD 8.4 with `fencing resource-and-stonith`, including what makes it unsafe when left alone: each side
 * notices a cut at its own time, and a failed device or a Secondary that is taken down calls no handler.
 */

/** The data of a copy in the middle of a resynchronization. */
export const GARBAGE = -1;

export class DrbdSide {
  readonly node: number;
  // On its device.
  data = GARBAGE;
  isOutdated = false;
  isPeerOutdated = false;
  /** It has been Primary without its peer since they last had the same data. */
  hasMovedOn = false;
  // In its kernel.
  status: { -readonly [Key in keyof DrbdStatus]: DrbdStatus[Key] } | null = null;
  /** The waiting fence-peer handler. `isProven` is its exit code 4. */
  request: ((isGranted: boolean, isProven?: boolean) => void) | null = null;
  /** Of a Primary without a disk: the data that it last used. DRBD connects it to no others. */
  exposed: number | null = null;
  isBroken = false;
  /** The node that its connection was configured for. */
  peerNode: number | null = null;
  /** Whether its device is new, and has no metadata yet. */
  isBlank = false;
  /** Its driver has not handed the device to a file system yet. */
  isWithheld = false;

  constructor(node: number) {
    this.node = node;
  }

  get hasDisk(): boolean {
    return this.status !== null && this.status.disk !== "Diskless";
  }
}

export class Drbd {
  readonly #world: World;
  readonly sides: [DrbdSide, DrbdSide];
  isCut = false;
  /** The last write that was acknowledged to a program. */
  #acknowledged = 0;
  #lastWrite = 0;
  /** The TCP connection; null = there is none, although a side may not have noticed. */
  #session: object | null = null;

  constructor(world: World, nodes: readonly [number, number]) {
    this.#world = world;
    this.sides = [new DrbdSide(nodes[0]), new DrbdSide(nodes[1])];
  }

  peerOf(side: DrbdSide): DrbdSide {
    return this.sides[side === this.sides[0] ? 1 : 0];
  }

  #note(side: DrbdSide, what: string): void {
    this.#world.trace.add(this.#world.scheduler.nowMs, side.node, "drbd", `${what} ${JSON.stringify(side.status)}`);
  }

  initialize(side: DrbdSide): void {
    this.detach(side);
    side.isBlank = false;
    Object.assign(side, { data: GARBAGE, isOutdated: false, isPeerOutdated: false, hasMovedOn: false });
  }

  /** Gives a side a new device, on the same node or on another. */
  replace(index: number, node: number): void {
    const old = this.sides[index]!;
    if (old.node === node) this.initialize(old);
    else {
      this.powerOff(old);
      this.sides[index] = new DrbdSide(node);
    }
    this.sides[index]!.isBlank = true;
  }

  /** Whether these data have every acknowledged write, and there is one. */
  hasAllWrites(data: number): boolean {
    return data > 0 && data === this.#acknowledged;
  }

  /** @returns whether the device works */
  attach(side: DrbdSide): boolean {
    if (side.isBroken || side.isBlank) return false;
    const known = side.isOutdated ? "Outdated" : side.isPeerOutdated ? "UpToDate" : "Consistent";
    const alone = { role: "Secondary", peerRole: "Unknown", connection: "StandAlone", isSuspended: false };
    side.status ??= { ...alone, disk: "Diskless", peerDisk: side.isPeerOutdated ? "Outdated" : "DUnknown" };
    side.status.disk = side.data === GARBAGE ? "Inconsistent" : known;
    this.#note(side, "attached");
    if (this.#session !== null) this.#compare();
    return true;
  }

  /** By an error of the device, or by force. No handler is called. */
  detach(side: DrbdSide): void {
    if (!side.hasDisk) return;
    side.status!.disk = "Diskless";
    side.exposed = side.hasMovedOn ? null : side.data;
    this.#note(side, "detached");
    if (this.#session !== null) this.#share("Connected", "Connected");
  }

  connect(side: DrbdSide): void {
    side.peerNode = this.peerOf(side).node;
    side.status!.connection = "WFConnection";
  }

  /** Called regularly: both sides try to connect. */
  tryToConnect(): void {
    if (this.isCut || !this.sides.every(({ status }) => status?.connection === "WFConnection")) return;
    const hasOtherData = (side: DrbdSide): boolean =>
      side.status!.role === "Primary" && !side.hasDisk && side.exposed !== this.peerOf(side).data;
    if (this.sides.some(hasOtherData)) return this.#refuse();
    this.#session = {};
    this.#compare();
  }

  /** The handshake: the generation identifiers show which side is newer. */
  #compare(): void {
    const [first, second] = this.sides;
    let source: DrbdSide | undefined;
    if (this.sides.every((side) => side.hasDisk && side.hasMovedOn))
      throw new BrokenInvariant("both copies have changed, although no administrator has chosen one");
    if (first.hasDisk && second.hasDisk) {
      const isBehind = (side: DrbdSide): boolean => side.data === GARBAGE && this.peerOf(side).data !== GARBAGE;
      source = this.sides.find((side) => isBehind(this.peerOf(side))) ?? this.sides.find((side) => side.hasMovedOn);
    }
    const target = source && this.peerOf(source);
    const isExposed = (side: DrbdSide): boolean => side.status!.role === "Primary" && side.status!.disk === "UpToDate";
    if (this.sides.every(({ status }) => status!.role === "Primary") || (target && isExposed(target)))
      return this.#refuse();
    for (const side of this.sides) {
      side.request = null;
      side.status!.isSuspended = false;
      if (first.hasDisk && second.hasDisk && side.data !== GARBAGE) side.status!.disk = "UpToDate";
    }
    if (source !== undefined) return this.#resync(source, target!);
    if (first.hasDisk && second.hasDisk)
      for (const side of this.sides) Object.assign(side, { isOutdated: false, isPeerOutdated: false });
    this.#share("Connected", "Connected");
  }

  #refuse(): void {
    this.#session = null;
    for (const side of this.sides) this.#notice(side, "StandAlone");
  }

  #resync(source: DrbdSide, target: DrbdSide): void {
    Object.assign(target, { data: GARBAGE, hasMovedOn: false, isPeerOutdated: false });
    target.status!.disk = "Inconsistent";
    if (source === this.sides[0]) this.#share("SyncSource", "SyncTarget");
    else this.#share("SyncTarget", "SyncSource");
    const session = (this.#session = {});
    this.#world.scheduler.after(this.#world.random.pick([20, 300, 1_500]), () => {
      if (this.#session !== session || source.status?.disk !== "UpToDate" || !target.hasDisk) return;
      target.data = source.data;
      target.status!.disk = "UpToDate";
      for (const side of this.sides)
        Object.assign(side, { isOutdated: false, isPeerOutdated: false, hasMovedOn: false });
      this.#world.coverage.count("drbd: resynchronized");
      this.#share("Connected", "Connected");
    });
  }

  /** Each side learns the state of the other. */
  #share(...connections: [string, string]): void {
    for (const [position, side] of this.sides.entries()) {
      const peer = this.peerOf(side).status!;
      Object.assign(side.status!, { connection: connections[position], peerRole: peer.role, peerDisk: peer.disk });
      this.#note(side, "sees");
    }
  }

  /** The connection is gone, and each side notices that in its own time. */
  interrupt(): void {
    if (this.#session === null) return;
    this.#session = null;
    for (const side of this.sides) {
      const { status } = side;
      this.#world.scheduler.after(this.#world.random.pick([1, 200, 1_500]), () => {
        const isUnaware = status !== null && !/^(StandAlone|WFConnection)$/.test(status.connection);
        if (side.status === status && isUnaware && this.#session === null) this.#notice(side, "WFConnection");
      });
    }
  }

  disconnect(side: DrbdSide): void {
    this.interrupt();
    this.#notice(side, "StandAlone");
  }

  #notice(side: DrbdSide, connection: string): void {
    const status = side.status!;
    const peerDisk = /^(Inconsistent|Outdated)$/.test(status.peerDisk) ? status.peerDisk : "DUnknown";
    Object.assign(status, { connection, peerRole: "Unknown", peerDisk });
    this.#note(side, "has lost its peer");
    if (status.role !== "Primary" || peerDisk !== "DUnknown" || status.isSuspended || !side.hasDisk) return;
    status.isSuspended = true;
    side.request = (isGranted) => {
      if (!isGranted || status.disk !== "UpToDate") return;
      this.#outdatePeer(side);
      status.isSuspended = false;
      this.#world.coverage.count("drbd: a Primary continues alone");
    };
  }

  #outdatePeer(side: DrbdSide): void {
    Object.assign(side, { isPeerOutdated: true, hasMovedOn: true });
    side.status!.peerDisk = "Outdated";
  }

  powerOff(side: DrbdSide): void {
    this.interrupt();
    Object.assign(side, { status: null, request: null });
  }

  /** `drbdsetup down` on a Secondary. */
  takeDown(side: DrbdSide): void {
    const peer = this.peerOf(side);
    if (this.#session !== null && peer.status!.role === "Primary" && side.status!.disk === "UpToDate") {
      // DRBD does not take the last good copy from a Primary.
      if (peer.status!.disk !== "UpToDate") return;
      side.isOutdated = true;
      this.#outdatePeer(peer);
    }
    this.powerOff(side);
  }

  /** `drbdsetup primary`. @param done gets whether it is Primary */
  promote(side: DrbdSide, isForced: boolean, done: (isPrimary: boolean) => void): void {
    const status = side.status!;
    const finish = (): void => {
      status.role = "Primary";
      if (this.#session !== null) this.peerOf(side).status!.peerRole = "Primary";
      this.#note(side, "promoted");
      done(true);
    };
    if (!/^(StandAlone|WFConnection)$/.test(status.connection) && !isForced)
      return this.#session === null || status.peerRole === "Primary" ? done(false) : finish();
    if (isForced) {
      [side.data, side.isOutdated, status.disk] = [Math.max(0, side.data), false, "UpToDate"];
      this.#outdatePeer(side);
      if (this.#session !== null) this.#compare();
      return finish();
    }
    if (status.peerDisk !== "DUnknown") return finish();
    side.request = (isGranted, isProven = false) => {
      if (isGranted && isProven && side.status === status && status.disk === "Consistent") {
        status.disk = "UpToDate";
        this.#world.coverage.count("drbd: a resting copy is promoted alone");
      }
      if (!isGranted || side.status !== status || status.disk !== "UpToDate") return done(false);
      this.#outdatePeer(side);
      this.#world.coverage.count("drbd: promoted alone");
      finish();
    };
  }

  demote(side: DrbdSide): void {
    side.request = null;
    side.status!.role = "Secondary";
    if (this.#session !== null) this.peerOf(side).status!.peerRole = "Secondary";
  }

  /** Every Primary tries a write, whether or not its role still runs. */
  write(): void {
    for (const side of this.sides) {
      const { status } = side;
      if (status?.role !== "Primary" || status.isSuspended || side.isWithheld) continue;
      const isConnected = !/^(StandAlone|WFConnection)$/.test(status.connection);
      if (isConnected && this.#session === null) continue;
      const current = (isConnected ? this.sides : [side]).filter((one) => one.status!.disk === "UpToDate");
      if (current.length === 0) continue;
      const stale = current.find(({ data }) => data !== this.#acknowledged);
      if (stale !== undefined)
        throw new BrokenInvariant(
          `n${side.node} writes to the copy on n${stale.node}, which lacks acknowledged writes`,
        );
      this.#acknowledged = ++this.#lastWrite;
      for (const one of current) Object.assign(one, { data: this.#acknowledged });
      side.exposed = this.#acknowledged;
      if (current.length === 1) current[0]!.hasMovedOn = true;
    }
  }
}
