import { existsSync } from "node:fs";
import type { RbdImage } from "../../../../model/storage/rbd.ts";
import { runTool } from "../../../../platform/run.ts";
import { commandFor, requirePrograms, run } from "../../ceph/programs.ts";

/** Queries Ceph about an image. */

const MODULE_LIMIT_MS = 10_000;

/** @returns its size in bytes @throws Error, with the next step, unless this node could map it */
export async function requireImage(image: RbdImage, limitMs?: number): Promise<number> {
  requirePrograms();
  if (!existsSync("/sys/bus/rbd") && !(await hasModule()))
    throw new Error("the kernel has no module rbd. Install a kernel that has it, and try: modprobe rbd");
  const { size, features } = await ask<{ size: number; features: string[] }>(image, ["info"], limitMs);
  if (!features.includes("journaling")) return size;
  const command = commandFor(image, "rbd", "feature", "disable", image.path, "journaling");
  throw new Error(`the kernel cannot map an image with the feature journaling. To remove it: ${command}`);
}

async function hasModule(): Promise<boolean> {
  return (await runTool("modprobe", ["--dry-run", "rbd"], MODULE_LIMIT_MS).catch(() => null))?.code === 0;
}

/** The client that has written last, unless it has closed the image. */
export async function lockersOf(image: RbdImage): Promise<string[]> {
  return addressesOf(await ask(image, ["lock", "list"]));
}

/** The clients that have the image open for writing, and were heard from within 30 s. */
export async function watchersOf(image: RbdImage): Promise<string[]> {
  return addressesOf((await ask<{ watchers: Client[] }>(image, ["status"])).watchers);
}

interface Client {
  readonly address: string;
}

function addressesOf(clients: readonly Client[]): string[] {
  return clients.map(({ address }) => address.replace(/^(v[12]|any):/, ""));
}

/** The JSON output of an `rbd` command for the image. */
export async function ask<Answer>(image: RbdImage, command: readonly string[], limitMs?: number): Promise<Answer> {
  return JSON.parse(await run(image, "rbd", [...command, "--format", "json", image.path], limitMs)) as Answer;
}
