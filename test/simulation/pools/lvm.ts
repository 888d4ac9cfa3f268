import { METADATA_SUFFIX, snapshotOfVolume } from "../../../src/model/pools/records.ts";
import type { PoolMember } from "../../../src/model/pools/records.ts";
import type { MemberStep, MemberSurvey } from "../../../src/model/pools/survey.ts";
import { ModelLvm } from "../../support/pool-nodes.ts";
import { drawCall } from "./service.ts";
import type { SimulatedService } from "./service.ts";

interface Users {
  /** Whether DRBD is attached to the volume. */
  isOpen(volume: string): boolean;
  beforeErasure(volume: string): void;
}

/** LVM on one host. Its commands run one after the other, and outlast their service, but not a loss of power. */
export class SimulatedLvm {
  readonly objects = new ModelLvm();
  troubleRate = 0;
  /** Whether its devices will never return. */
  isDestroyed = false;
  /** Whether a snapshot fills the thin pool. */
  isCrowded = false;
  readonly #users: Users;
  #isActive = true;
  /** A snapshot takes time to fill the pool, so the first survey that shows it still finds space. */
  #hasShownSnapshot = false;
  #boots = 0;
  #freeAtMs = 0;

  constructor(users: Users) {
    this.#users = users;
  }

  get snapshots(): string[] {
    return [...this.objects.volumes.keys()].filter((name) => snapshotOfVolume(name) !== null);
  }

  /** Whether the data and metadata of a copy exist, even if they cannot be read now. */
  holds(volume: string): boolean {
    return !this.isDestroyed && [volume, volume + METADATA_SUFFIX].every((name) => this.objects.volumes.has(name));
  }

  isUsable(volume: string): boolean {
    return this.#isActive && !this.objects.isMissing && this.holds(volume);
  }

  powerOff(): void {
    this.#boots++;
    this.#freeAtMs = 0;
    this.#isActive = this.objects.thinPool === null;
  }

  survey(service: SimulatedService, member: Pick<PoolMember, "devices">): Promise<MemberSurvey> {
    return this.#run(service, () => {
      const { objects } = this;
      const hasSnapshot = this.snapshots.length > 0;
      objects.usedBytes = this.isCrowded && hasSnapshot && this.#hasShownSnapshot ? objects.thinPool!.sizeBytes - 1 : 0;
      this.#hasShownSnapshot = hasSnapshot;
      const survey = objects.survey(member);
      return this.#isActive ? survey : { ...survey, thinPool: survey.thinPool && { ...survey.thinPool, usage: null } };
    });
  }

  change(service: SimulatedService, step: MemberStep): Promise<void> {
    return this.#run(service, () => {
      const { objects } = this;
      if (objects.isMissing) return new Error("the volume group is not found");
      const names = step.kind === "erase" || step.kind === "dropSnapshot" ? [step.name] : [];
      if (step.kind === "removeThinPool") names.push(...objects.volumes.keys());
      const volumes = names.map((name) => name.replace(METADATA_SUFFIX, ""));
      if (volumes.some(this.#users.isOpen)) return new Error("the volume is in use");
      volumes.forEach(this.#users.beforeErasure);
      service.world.coverage.count(`LVM: ${step.kind}`);
      if (step.kind === "activateThinPool") this.#isActive = true;
      else objects.apply(step);
      return undefined;
    });
  }

  /** The effect comes at any time within the command. One that fails may have had it too. */
  #run<Result>(service: SimulatedService, effect: () => Result | Error): Promise<Result> {
    const { scheduler, random } = service.world;
    const { takesMs, fails } = drawCall(service.world, "LVM", this.troubleRate);
    const boots = this.#boots;
    const answerMs = random.next() * takesMs;
    this.#freeAtMs = Math.max(this.#freeAtMs, scheduler.nowMs) + takesMs;
    return new Promise((resolve, reject) =>
      scheduler.after(this.#freeAtMs - answerMs - scheduler.nowMs, () => {
        if (boots !== this.#boots) return;
        if (fails && random.chance(0.5)) effect();
        const result = fails ? new Error("lvm has failed") : effect();
        service.after(answerMs, () => (result instanceof Error ? reject(result) : resolve(result)));
      }),
    );
  }
}
