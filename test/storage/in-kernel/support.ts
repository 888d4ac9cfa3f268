import type { Claimant } from "../../../src/drivers/storage/contract.ts";
import type { Volume, VolumeWork } from "../../../src/drivers/storage/contract.ts";
import { changeLedger, EMPTY_LEDGER } from "../../../src/model/storage/disk-ledger.ts";
import type { LedgerAnswer, LedgerChange } from "../../../src/model/storage/disk-ledger.ts";
import type { DiskConsent, DiskSpec, FileSystem } from "../../../src/model/storage/disks.ts";
import { runTool, startProgramsWith, TOOL_PATH } from "../../../src/platform/run.ts";
import { spawnWithoutFork } from "../../../src/platform/spawn.ts";
import { localShell, sh } from "../../support/sh.ts";
import { untilWith } from "../../support/until.ts";

/** For tests that run in a host with its own kernel. They change its devices: never run them on a real machine. */

/** Where QEMU emulates the host, a step takes several times as long. */
const LIMIT_MS = 180_000;
const HERE = localShell({ PATH: TOOL_PATH });

// As the service and the monitor do.
startProgramsWith(spawnWithoutFork);

export const until = untilWith({ limitMs: LIMIT_MS, everyMs: 100 });

/** `sh` on this host. */
export function shHere(script: string): Promise<string> {
  return sh(HERE, script, { limitMs: LIMIT_MS, stopsAtError: true });
}

export function succeeds(script: string): Promise<boolean> {
  return shHere(script).then(
    () => true,
    () => false,
  );
}

/** Stands in for the cluster's log. The tests have one disk at a time. */
export const log = {
  ledger: EMPTY_LEDGER,
  /** Of a replicated disk. */
  copies: [] as readonly string[],
  lineage: 0,
  change(node: string, change: LedgerChange): LedgerAnswer {
    const answer = changeLedger(log.ledger, { node, lineage: log.lineage }, change, log.copies);
    log.ledger = answer.ledger;
    return answer;
  },
};

export function workOf({ name }: TestNode): VolumeWork {
  return { ...work, ledger: async (change) => log.change(name, change) };
}

export const work: VolumeWork = {
  ledger: async (change) => log.change("any", change),
  signal: new AbortController().signal,
  progress: () => undefined,
  log: () => undefined,
  async run(program, args) {
    const { code, output, errors } = await runTool(program, args, LIMIT_MS);
    return { code, output: output + errors };
  },
};

/** One of the nodes that share the disk. All are in one kernel, and each has its own device. */
export interface TestNode {
  readonly name: string;
  readonly disk: DiskSpec;
  /** Waits for what the engine does by itself, such as a resynchronization. */
  readonly settle?: () => Promise<void>;
}

let generation = 100;

/** The claimant of a new start, with a higher generation than all before it. */
export function nextClaimant({ name }: TestNode, consent: DiskConsent = {}, clusterId = "test"): Claimant {
  return { clusterId, nodeName: name, diskName: "data", generation: ++generation, consent };
}

export function volumeOf({ name, disk }: TestNode, fileSystem: FileSystem): Volume {
  const uuid = `${fileSystem === "xfs" ? "1" : "2"}0000000-0000-4000-8000-000000000000`;
  // XFS refuses a second mount of one file system in the same kernel.
  const mountOptions = fileSystem === "xfs" ? "nouuid" : "";
  return { name: "data", disk, fileSystem, uuid, mountPoint: `/srv/${name}`, mountOptions, check: "ifNeeded" };
}

/** The script that writes a word to the first block of a device, past every cache. */
export function writeScript(device: string, word: string): string {
  return `echo ${word} | dd of=${device} bs=4096 conv=sync oflag=direct status=none`;
}

/** @returns whether the write was acknowledged */
export function writeWord(device: string, word: string): Promise<boolean> {
  return succeeds(writeScript(device, word));
}

export async function readWord(device: string): Promise<string> {
  return (await shHere(`dd if=${device} bs=4096 count=1 iflag=direct status=none`)).split("\n")[0]!;
}
