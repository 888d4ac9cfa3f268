import { networkInterfaces } from "node:os";
import { adoptionsOf, nextAdoptionStep, whyNotEqual } from "../../core/index.ts";
import type { Adoption, AdoptionStep } from "../../core/index.ts";
import { disconnect, drbdsetup } from "../../drivers/storage/disks/drbd/device.ts";
import { claim, findSide, outdatePeer, up } from "../../drivers/storage/disks/drbd/plain.ts";
import type { PlainSide } from "../../drivers/storage/disks/drbd/plain.ts";
import { statusOf } from "../../drivers/storage/disks/drbd/status.ts";
import { finding } from "../../model/findings.ts";
import type { OutsideCopy } from "../../model/storage/disk-ledger.ts";
import { nodeOfCopy } from "../../model/storage/ledger.ts";
import { ADOPTED_FROM, setAsideFile } from "../../model/storage/plain-drbd.ts";
import { muster } from "../../model/text/quote.ts";
import type { Controller, Pass, PassResult } from "../controllers/contract.ts";

/** The old cluster may take its copy down a moment after it has demoted it. */
const AWAITED_MS = 10;
const FOLLOWING_MS = 200;
const RETRY_MS = 3_000;

interface Progress {
  /** null = it must be read again. */
  side: PlainSide | null;
  problem: string | null;
  notBeforeMs: number;
}

/** Brings this node's copies of plain DRBD resources into the cluster (core/storage/adoption-steps.ts). */
export class Adoptions implements Controller {
  readonly name = "adoption of DRBD resources";
  readonly runsOn = "member";
  readonly everyMs = 1_000;
  readonly #nodeName: string;
  readonly #log: (line: string) => void;
  /** By the id of the disk. */
  #known = new Map<string, Progress>();

  constructor(nodeName: string, log: (line: string) => void) {
    this.#nodeName = nodeName;
    this.#log = log;
  }

  async reconcile(pass: Pass): Promise<PassResult> {
    const adoptions = adoptionsOf(pass.state, (copy) => this.#isOwn(copy));
    const fresh = (): Progress => ({ side: null, problem: null, notBeforeMs: 0 });
    this.#known = new Map(adoptions.map(({ disk: { disk } }) => [disk.id, this.#known.get(disk.id) ?? fresh()]));
    const problems = await Promise.all(adoptions.map((one) => this.#advance(one, pass)));
    const at = problems.findIndex((problem) => problem !== null);
    const name = adoptions[at]?.disk.resource.name ?? "";
    const text = at < 0 ? null : `${this.#nodeName} cannot adopt its copy of disk '${name}' now: ${problems[at]}.`;
    const againInMs = adoptions.some(({ isAwaited }) => isAwaited) ? AWAITED_MS : FOLLOWING_MS;
    return {
      findings: finding("adoption", text, muster`disk show ${name}`),
      ...(adoptions.length > 0 && { againInMs }),
    };
  }

  #isOwn({ copy, address }: OutsideCopy): boolean {
    const isHere = (): boolean =>
      Object.values(networkInterfaces()).some((all) => all?.some((one) => one.address === address));
    return nodeOfCopy(copy) === this.#nodeName || isHere();
  }

  /** @returns why the copy cannot be adopted now, as a clause */
  async #advance(adoption: Adoption, pass: Pass): Promise<string | null> {
    const { disk, resource } = adoption.disk;
    const known = this.#known.get(disk.id)!;
    const plain = disk.settings[ADOPTED_FROM] ?? "";
    if (pass.nowMs < known.notBeforeMs) return known.problem;
    try {
      const side = (known.side ??= await findSide(plain));
      const status = statusOf(side.names);
      const step = nextAdoptionStep(adoption, status, side.file === setAsideFile(plain));
      if (step === null) {
        const why = whyNotEqual(status);
        return (known.problem = why && `the DRBD resource ${plain} is not ready, because ${why}. See: cat /proc/drbd`);
      }
      this.#log(`disk ${resource.name}: DRBD resource ${plain}: ${step}`);
      await this.#carryOut(step, adoption, side, pass);
      // DRBD drops the connection again if it refuses the peer.
      if (step === "up" && status !== null) known.notBeforeMs = pass.nowMs + RETRY_MS;
      if (step === "claim") known.side = null;
    } catch (error) {
      Object.assign(known, { side: null, problem: (error as Error).message, notBeforeMs: pass.nowMs + RETRY_MS });
    }
    return known.problem;
  }

  async #carryOut(step: AdoptionStep, { disk, copy }: Adoption, side: PlainSide, pass: Pass): Promise<unknown> {
    switch (step) {
      case "up":
        return up(side);
      case "outdatePeer":
        return outdatePeer(side);
      case "demote":
        return drbdsetup("secondary", side.names.minor);
      case "disconnect":
        return disconnect(side.names);
      case "claim": {
        await claim(side, disk.disk.id.slice(-8));
        // The path of a device without an id may have changed since, and the copy is then found by its mark.
        const own = disk.outside!.copies.length === 2 ? copy : `${this.#nodeName}:${side.deviceId}`;
        return pass.send({ verb: "disk.claim", resource: disk.resource.id, outside: copy, copy: own });
      }
    }
  }
}
