import assert from "node:assert/strict";
import * as core from "../../src/core/index.ts";
import type { ClusterState } from "../../src/core/index.ts";
import type { Command } from "../../src/model/inputs.ts";
import { labelOf } from "../../src/model/pools/orders.ts";
import type { PoolMember } from "../../src/model/pools/records.ts";
import type { MemberStep, MemberSurvey } from "../../src/model/pools/survey.ts";
import { copyOn, nodeOfCopy } from "../../src/model/storage/ledger.ts";

/** The nodes of pools for tests of the core: a model of LVM, driven by the real steps, and a DRBD that never waits. */

export const MIB = 1024 ** 2;
export const DEVICE_BYTES = 4_096 * MIB;
const STEPS_MAX = 200;

/** A member with one device, for `pool.create`. */
export function newMember(node: string, index: number) {
  const number = String(index + 1);
  return { id: number.padStart(8, "0"), node, devices: [labelOf(number.padStart(26, "0"))], isNew: true } as const;
}

/** The LVM objects of one member. */
export class ModelLvm {
  /** By UUID. */
  readonly devices = new Map<string, { isInGroup: boolean; usedBytes: number }>();
  thinPool: { sizeBytes: number; metadataBytes: number } | null = null;
  /** The sizes, by name. */
  readonly volumes = new Map<string, number>();
  usedBytes = 0;
  isMissing = false;
  readonly #labeled = new Set<string>();

  survey(member: Pick<PoolMember, "devices">): MemberSurvey {
    for (const uuid of member.devices.filter((one) => !this.#labeled.has(one))) {
      this.#labeled.add(uuid);
      this.devices.set(uuid, { isInGroup: false, usedBytes: 0 });
    }
    const devices = member.devices.map((uuid) => {
      const seen = this.isMissing ? undefined : this.devices.get(uuid);
      const { isInGroup = false, usedBytes = 0 } = seen ?? {};
      return { uuid, path: seen ? uuid : null, sizeBytes: DEVICE_BYTES, usedBytes, isInGroup, hasGrown: false };
    });
    const { thinPool, usedBytes } = this;
    const hasGroup = devices.some(({ isInGroup }) => isInGroup);
    const mode = usedBytes >= (thinPool?.sizeBytes ?? 0) ? "dataFull" : "working";
    const volumes = [...this.volumes].map(([name, sizeBytes], at) => ({
      name,
      sizeBytes,
      createdAtWallMs: at,
      isActive: true,
    }));
    return {
      group: hasGroup ? { name: "group", extentBytes: 4 * MIB } : null,
      devices,
      thinPool:
        hasGroup && thinPool ? { ...thinPool, isPartial: false, usage: { mode, usedBytes, metadataPercent: 1 } } : null,
      volumes: hasGroup ? volumes : [],
      debris: [],
      movedPercent: null,
    };
  }

  #allocate(bytes: number, paths: readonly string[]): void {
    let left = bytes;
    for (const device of paths.map((path) => this.devices.get(path)!)) {
      const taken = Math.min(left, DEVICE_BYTES - device.usedBytes);
      [device.usedBytes, left] = [device.usedBytes + taken, left - taken];
    }
    assert.equal(left, 0, "LVM has no space for this step");
  }

  apply(step: MemberStep): void {
    const { devices, thinPool, volumes } = this;
    switch (step.kind) {
      case "createGroup":
      case "extendGroup":
        return step.paths.forEach((path) => (devices.get(path)!.isInGroup = true));
      case "createThinPool":
        this.thinPool = { sizeBytes: step.sizeBytes, metadataBytes: step.metadataBytes };
        return this.#allocate(step.sizeBytes + 2 * step.metadataBytes, step.paths);
      case "extendData":
        this.#allocate(step.sizeBytes - thinPool!.sizeBytes, step.paths);
        return void (thinPool!.sizeBytes = step.sizeBytes);
      case "extendMetadata":
        this.#allocate(2 * (step.sizeBytes - thinPool!.metadataBytes), step.paths);
        return void (thinPool!.metadataBytes = step.sizeBytes);
      case "create":
      case "extend":
        return void volumes.set(step.name, step.sizeBytes);
      case "erase":
      case "dropSnapshot":
        return void volumes.delete(step.name);
      case "move":
        this.#allocate(devices.get(step.path)!.usedBytes, step.paths);
        return void (devices.get(step.path)!.usedBytes = 0);
      case "reduceGroup":
        return void (devices.get(step.path)!.isInGroup = false);
      case "removeThinPool":
        this.thinPool = null;
        return volumes.clear();
      case "removeGroup":
        return devices.forEach((device) => Object.assign(device, { isInGroup: false, usedBytes: 0 }));
      case "unlabel":
        return void devices.delete(step.path);
      default:
        assert.fail(`the model has no step ${step.kind}`);
    }
  }
}

export class PoolNodes {
  /** By the id of the member. */
  readonly lvms = new Map<string, ModelLvm>();
  /** false = new copies stay incomplete. */
  synchronizes = true;
  readonly #state: () => ClusterState;
  readonly #send: (command: Command) => unknown;

  /** @param send must step the command at once */
  constructor(state: () => ClusterState, send: (command: Command) => unknown) {
    this.#state = state;
    this.#send = send;
  }

  /** Of the only pool. */
  lvmOn(node: string): ModelLvm {
    return this.lvms.get(core.allPools(this.#state())[0]!.members.find((one) => one.node === node)!.id)!;
  }

  /** Each node that is up does its part. @param stepsMax it loses power after so many, and does not report */
  follow(stepsMax = STEPS_MAX): void {
    for (let round = 0; round < 2; round++) {
      for (const { name, members } of core.allPools(this.#state()))
        for (const { id, node } of members) if (this.#isUp(node)) this.#keep(name, id, stepsMax);
      for (const { disk } of core.replicatedDisks(this.#state())) this.#connect(disk.id);
    }
  }

  #isUp(node: string): boolean {
    return core.describeNodes(this.#state()).some(({ name, state }) => name === node && state !== "Down");
  }

  #keep(name: string, id: string, stepsMax: number): void {
    const pool = core.findPool(this.#state(), name);
    const plan = core.planOfMember(
      core.contentsOf(this.#state(), pool),
      pool.members.find((one) => one.id === id)!,
    );
    const lvm = this.lvms.get(id) ?? new ModelLvm();
    this.lvms.set(id, lvm);
    for (let taken = 0; ; taken++) {
      const survey = lvm.survey(plan.member);
      const [step] = core.nextMemberSteps(plan, survey);
      const report = plan.dissolves
        ? undefined
        : { ...core.reportOf(plan, survey, null), incarnation: core.incarnationOf(this.#state(), plan.member.node)! };
      if (step === undefined)
        return void this.#send({
          verb: "pool.report",
          pool: name,
          member: id,
          report,
          erased: core.finishedErasures(plan, survey),
        });
      assert.ok(taken < STEPS_MAX, `the steps do not end: ${JSON.stringify(step)}`);
      if (taken === stepsMax) return;
      lvm.apply(step);
    }
  }

  /** Whether the copy's node has its volume and its metadata. */
  hasVolume(disk: core.PooledDisk, copy: string): boolean {
    const lvm = this.lvms.get(core.memberOfCopy(disk.pool, copy)?.id ?? "");
    return lvm?.isMissing === false && ["", "_md"].every((end) => lvm.volumes.has(core.volumeOfCopy(copy) + end));
  }

  #connect(id: string): void {
    const state = this.#state;
    const disk = () =>
      core.pooledDisk(
        state(),
        core.replicatedDisks(state()).find((one) => one.disk.id === id)!,
      )!;
    if (disk() === null) return;
    const ask = (copy: string, change: object) =>
      this.#send({
        verb: "disk.ledger",
        id,
        node: nodeOfCopy(copy),
        lineage: 0,
        change: { version: disk().ledger.version, ...change } as never,
      });
    const working = disk().copies.filter((copy) => this.#isUp(nodeOfCopy(copy)) && this.hasVolume(disk(), copy));
    for (const copy of disk().copies.filter(
      (one) => this.#isUp(nodeOfCopy(one)) && !disk().ledger.fresh.some((fresh) => fresh.copy === one),
    )) {
      const fault = working.includes(copy) ? null : "failed";
      if (fault !== (disk().ledger.records?.[copy]?.fault ?? null))
        ask(copy, { kind: "report", content: null, percent: null, fault });
    }
    const source = working.find((copy) => disk().ledger.complete.includes(copy));
    if (source === undefined) return;
    for (const { copy, version } of disk().ledger.fresh)
      if (working.includes(copy)) ask(copy, { kind: "initialized", version });
    const complete = working.filter((copy) => this.synchronizes || disk().ledger.complete.includes(copy));
    if (String(complete) !== String(disk().ledger.complete)) ask(source, { kind: "observed", complete });
    const { entry, copies } = disk();
    const isGrown = (node: string): boolean =>
      this.lvms
        .get(core.memberOfCopy(disk().pool, copyOn(copies, node)!)!.id)!
        .volumes.get(core.volumeOfCopy(copyOn(copies, node)!)) === entry.sizeBytes;
    if (entry.isGrowing === true && complete.length === 2 && copies.map(nodeOfCopy).every(isGrown))
      this.#send({ verb: "pool.note", disk: id, grownBytes: entry.sizeBytes });
  }
}
