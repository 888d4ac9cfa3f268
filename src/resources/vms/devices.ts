import { isDeepStrictEqual } from "node:util";
import { nodesOf } from "../../drivers/qemu/block-nodes.ts";
import { diskDevices, netdevId, networkDevice } from "../../drivers/qemu/devices.ts";
import type { Device } from "../../drivers/qemu/devices.ts";
import {
  closeNode,
  ejectMedium,
  insertMedium,
  openDisk,
  openNetwork,
  setBootOrder,
} from "../../drivers/qemu/hot-plug.ts";
import { announce } from "../../drivers/qemu/migration.ts";
import { bootOrderOf, withLiveChanges } from "../../model/vms/live-changes.ts";
import { vmSpecOf, vmValue } from "../../model/vms/spec.ts";
import type { VmDisk, VmNetwork, VmSpec } from "../../model/vms/spec.ts";
import { connectionText } from "../../model/vms/vlans.ts";
import type { Health, ResourceContext } from "../../monitor/resource-type.ts";
import { monotonicMs } from "../../platform/clock.ts";
import type { Degradations } from "./degradations.ts";
import type { GuestWatch } from "./guest-watch.ts";
import type { ImageClaims } from "./image-claims.ts";
import type { QemuProcess } from "./qemu-process.ts";
import { memoOf } from "./saved-hardware.ts";
import type { TapFilter } from "./tap-filter.ts";
import { connectTap, detachedNetworks, disconnectTap, misplacedNetworks, whyNotIsolated } from "./taps.ts";

/** A guest must agree to lose a device. One that has not after this long is reported. */
const RELEASE_MS = 20_000;

export interface RunningParts {
  readonly qemu: QemuProcess;
  readonly watch: GuestWatch;
  readonly filter: TapFilter;
  readonly claims: ImageClaims;
  readonly problems: Degradations;
}

/** Keeps the disks, media and adapters of a running machine as they are configured. */
export class Devices {
  readonly #context: ResourceContext;
  readonly #parts: RunningParts;
  /** The devices that have left the guest, because it was asked to release them or has ejected them itself. */
  readonly #released = new Set<string>();
  /** When the guest was first asked for each device. */
  readonly #askedMs = new Map<string, number>();
  /** The block nodes that moves have added, by the names of their disks. */
  readonly #movedNodes = new Map<string, string>();
  #bootOrder: string;
  #work: Promise<void> | null = null;
  #isStale = false;
  #checksVlans = false;
  #tapProblem: string | null = null;

  constructor(context: ResourceContext, parts: RunningParts) {
    this.#context = context;
    this.#parts = parts;
    this.#bootOrder = String(parts.qemu.bootOrder);
    parts.qemu.qmp.onEvent((name, { device }) => {
      if (name !== "DEVICE_DELETED" || typeof device !== "string") return;
      this.#released.add(device);
      // A guest can eject a device again and again, so that waits for the next check.
      if (this.#askedMs.has(device)) void this.follow();
    });
  }

  get #spec(): VmSpec {
    return this.#parts.qemu.spec;
  }

  /** Returns at once, with what is known. @throws Error if a tap is gone */
  check(isThorough: boolean): Health {
    const [detached] = this.#work === null ? detachedNetworks(this.#spec) : [];
    if (detached !== undefined && this.#context.isOnHold)
      return { reason: `'${detached.name}' is not connected to its bridge` };
    this.#checksVlans ||= isThorough;
    void this.follow();
    return this.#tapProblem === null || { reason: this.#tapProblem };
  }

  /** Never throws: a failure is a condition, and is tried again. */
  follow(): Promise<void> {
    this.#isStale = true;
    return (this.#work ??= this.#followAll().finally(() => (this.#work = null)));
  }

  /** Resolves when no change is under way. */
  async settled(): Promise<void> {
    await this.#work;
  }

  /** A move has given the disk another block node. */
  noteMoved(disk: VmDisk, node: string): void {
    this.#movedNodes.set(disk.name, node);
    this.#note({ disks: this.#spec.disks.map((one) => (one.name === disk.name ? disk : one)) });
    this.#confirm();
  }

  async #followAll(): Promise<void> {
    const { watch, problems } = this.#parts;
    // A migration or a save has compared or recorded the hardware.
    while (this.#isStale && watch.isActive) {
      this.#isStale = false;
      const problem = await this.#change().then(
        () => null,
        ({ message }: Error) => ({ text: `its devices cannot be changed: ${message}` }),
      );
      problems.set("devices", problem);
      this.#confirm();
      if (!this.#context.isOnHold) await this.#repairTaps();
    }
  }

  #note(change: Partial<VmSpec>): void {
    this.#parts.qemu.spec = { ...this.#spec, ...change };
  }

  #confirm(): void {
    this.#context.setMemo(memoOf(this.#context.startGeneration, this.#spec));
  }

  async #change(): Promise<void> {
    const { values } = this.#context;
    const wanted = withLiveChanges(this.#spec, vmSpecOf(values));
    const diskIn = ({ disks }: VmSpec, { name }: VmDisk) => disks.find((one) => one.name === name);
    const networkIn = ({ networks }: VmSpec, { mac }: VmNetwork) => networks.find((one) => one.mac === mac);
    let isComplete = true;
    for (const disk of this.#spec.disks) {
      const now = diskIn(wanted, disk);
      isComplete = (await (now === undefined ? this.#removeDisk(disk) : this.#keepDisk(disk, now))) && isComplete;
    }
    for (const network of this.#spec.networks) {
      const now = networkIn(wanted, network);
      isComplete = (await (now ? this.#keepNetwork(network, now) : this.#removeNetwork(network))) && isComplete;
    }
    // A new device may need the name or the slot of one that the guest still has.
    if (!isComplete) return;
    for (const disk of wanted.disks) if (diskIn(this.#spec, disk) === undefined) await this.#addDisk(disk);
    for (const one of wanted.networks) if (networkIn(this.#spec, one) === undefined) await this.#addNetwork(one);
    this.#note({ disks: wanted.disks, networks: wanted.networks });
    const bootOrder = bootOrderOf(this.#spec, vmValue(values, "BootOrder") as readonly string[]);
    if (String(bootOrder) !== this.#bootOrder) await setBootOrder(this.#parts.qemu.qmp, bootOrder);
    this.#bootOrder = String(bootOrder);
  }

  async #plug(devices: readonly Device[]): Promise<void> {
    for (const device of devices) {
      this.#released.delete(device.id);
      await this.#parts.qemu.qmp.execute("device_add", device);
    }
    this.#bootOrder = "";
  }

  /** @returns whether the device has left the guest */
  async #unplug({ id }: Device, name: string): Promise<boolean> {
    if (this.#released.has(id)) return (this.#askedMs.delete(id), true);
    if (!this.#askedMs.has(id)) this.#askedMs.set(id, monotonicMs());
    // A guest that boots misses the request. QEMU refuses one that follows the last too soon.
    await this.#parts.qemu.qmp.execute("device_del", { id }).catch(() => undefined);
    if (monotonicMs() - this.#askedMs.get(id)! < RELEASE_MS) return false;
    throw new Error(`the guest has not released '${name}' within ${RELEASE_MS / 1_000} s`);
  }

  /** The target of a migration would have the device. */
  async #replug(devices: readonly Device[], name: string): Promise<void> {
    this.#askedMs.delete(devices[0]!.id);
    if (!this.#released.has(devices[0]!.id)) return;
    await this.#plug(devices);
    this.#context.log(`the guest has ejected '${name}', which is plugged in again`);
  }

  async #keepDisk(disk: VmDisk, wanted: VmDisk): Promise<true> {
    const { qemu } = this.#parts;
    await this.#replug(diskDevices(this.#spec, disk, this.#movedNodes.get(disk.name)), disk.name);
    if (isDeepStrictEqual(disk, wanted)) return true;
    const note = (now: VmDisk): void =>
      this.#note({ disks: this.#spec.disks.map((one) => (one.name === now.name ? now : one)) });
    if (disk.kind !== "empty") await ejectMedium(qemu.qmp, disk);
    note({ ...wanted, source: "", kind: "empty" });
    if (wanted.kind !== "empty") await insertMedium(qemu, wanted);
    note(wanted);
    this.#context.log(`the drive '${wanted.name}' now has ${wanted.source || "no medium"}`);
    return true;
  }

  async #addDisk(disk: VmDisk): Promise<void> {
    const { qemu, claims } = this.#parts;
    if (disk.kind !== "empty")
      await claims.open(
        disk,
        () => openDisk(qemu, disk),
        () => closeNode(qemu.qmp, disk.name),
      );
    await this.#plug(diskDevices(this.#spec, disk)).catch(async (error: unknown) => {
      if (disk.kind !== "empty") await closeNode(qemu.qmp, disk.name).then(() => claims.forget(disk));
      throw error;
    });
    this.#note({ disks: [...this.#spec.disks, disk] });
    this.#context.log(`'${disk.name}' is added: ${disk.source || "an empty drive"}`);
  }

  async #removeDisk(disk: VmDisk): Promise<boolean> {
    const { qemu, claims } = this.#parts;
    if (!(await this.#unplug(diskDevices(this.#spec, disk)[0]!, disk.name))) return false;
    // QEMU reports the removal of a controller a moment before its disk lets go of the node.
    if ((await nodesOf(qemu.qmp, [disk]))[0] !== undefined) return false;
    if (disk.kind !== "empty") await closeNode(qemu.qmp, this.#movedNodes.get(disk.name) ?? disk.name);
    claims.forget(disk);
    this.#movedNodes.delete(disk.name);
    this.#note({ disks: this.#spec.disks.filter((one) => one !== disk) });
    this.#context.log(`'${disk.name}' is removed`);
    return true;
  }

  async #keepNetwork(network: VmNetwork, wanted: VmNetwork): Promise<true> {
    await this.#replug([networkDevice(this.#spec, network)], network.name);
    if (isDeepStrictEqual(network, wanted)) return true;
    await disconnectTap(this.#spec, network);
    await connectTap(this.#spec, wanted).catch(async (error: unknown) => {
      await disconnectTap(this.#spec, network).then(() => connectTap(this.#spec, network));
      throw error;
    });
    this.#note({ networks: this.#spec.networks.map((one) => (one === network ? wanted : one)) });
    announce(this.#parts.qemu.qmp);
    this.#context.log(`'${wanted.name}' is now on ${connectionText(wanted)}`);
    return true;
  }

  async #addNetwork(network: VmNetwork): Promise<void> {
    const { qemu, filter } = this.#parts;
    const networks = [...this.#spec.networks, network];
    await openNetwork(qemu, network);
    try {
      await filter.open({ ...this.#spec, networks });
      await connectTap(this.#spec, network);
      await this.#plug([networkDevice(this.#spec, network)]);
    } catch (error) {
      await this.#closeNetwork(network);
      throw error;
    }
    this.#note({ networks });
    this.#context.log(`'${network.name}' is added on ${connectionText(network)}`);
  }

  async #removeNetwork(network: VmNetwork): Promise<boolean> {
    if (!(await this.#unplug(networkDevice(this.#spec, network), network.name))) return false;
    await this.#closeNetwork(network);
    this.#context.log(`'${network.name}' is removed`);
    return true;
  }

  async #closeNetwork(network: VmNetwork): Promise<void> {
    const { qemu, filter } = this.#parts;
    const networks = this.#spec.networks.filter((one) => one !== network);
    await filter.open({ ...this.#spec, networks });
    await qemu.qmp.execute("netdev_del", { id: netdevId(network) });
    this.#note({ networks });
  }

  /** A bridge that is created again has lost its ports. The filter is on the tap itself, and so still applies. */
  async #repairTaps(): Promise<void> {
    const spec = this.#spec;
    const checksVlans = this.#checksVlans;
    this.#checksVlans = false;
    try {
      const networks = [...new Set([...detachedNetworks(spec), ...(checksVlans ? await misplacedNetworks(spec) : [])])];
      for (const network of networks) await disconnectTap(spec, network);
      const [open] = networks.flatMap((one) => whyNotIsolated(one) ?? []);
      this.#parts.problems.set("taps", open === undefined ? null : { text: `it is disconnected, because ${open}` });
      const repaired = networks.filter((one) => whyNotIsolated(one) === null);
      for (const network of repaired) await connectTap(spec, network);
      this.#tapProblem = null;
      if (repaired.length === 0) return;
      const names = repaired.map((one) => `'${one.name}' from the bridge ${connectionText(one)}`).join(", ");
      this.#context.warn(`another program detached ${names}. It is attached again`);
      announce(this.#parts.qemu.qmp);
    } catch (error) {
      this.#tapProblem = (error as Error).message;
    }
  }
}
