import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { changeLedger, EMPTY_LEDGER } from "../../../src/model/disk-ledger.ts";
import type { LedgerAnswer, LedgerChange } from "../../../src/model/disk-ledger.ts";
import type { DiskConsent, DiskSpec, FileSystem } from "../../../src/model/disks.ts";
import { sleepMs } from "../../../src/platform/clock.ts";
import type { Claimant } from "../../../src/storage/contract.ts";
import { runTool, TOOL_PATH } from "../../../src/storage/tools.ts";
import type { Volume, VolumeWork } from "../../../src/storage/volume.ts";

/** For tests that run in a host with its own kernel. They change its devices: never run them on a real machine. */

/** Where QEMU emulates the host, a step takes several times as long. */
const LIMIT_MS = 180_000;
const POLL_MS = 100;

/** Runs a shell script that must succeed. @returns its output */
export function sh(script: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn("sh", ["-ec", script], { env: { PATH: TOOL_PATH }, timeout: LIMIT_MS });
    let [output, errors] = ["", ""];
    child.stdout.on("data", (text) => (output += text));
    child.stderr.on("data", (text) => (errors += text));
    child.once("close", (code) => (code === 0 ? resolve(output.trim()) : reject(new Error(`${script}: ${errors}`))));
  });
}

export function succeeds(script: string): Promise<boolean> {
  return sh(script).then(
    () => true,
    () => false,
  );
}

export async function until(what: string, isReached: () => Promise<boolean> | boolean): Promise<void> {
  for (const untilMs = performance.now() + LIMIT_MS; !(await isReached()); await sleepMs(POLL_MS))
    assert.ok(performance.now() < untilMs, `timed out: ${what}`);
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
  async run(program, words) {
    const { code, output, errors } = await runTool(program, words, LIMIT_MS);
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
  return (await sh(`dd if=${device} bs=4096 count=1 iflag=direct status=none`)).split("\n")[0]!;
}
