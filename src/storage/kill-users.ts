import { readdir, readFile, readlink } from "node:fs/promises";
import { numberOf } from "./mounts.ts";

/** A process can fork while the others are being found. */
const PASSES_MAX = 20;

/**
 * Sends SIGKILL to every process that has the device, or a file on it, open or mapped, in any mount namespace. One that
 * waits for the device exits when its request returns, without running another instruction. Needs no answer from the
 * device.
 *
 * @throws Error if new such processes keep appearing
 */
export async function killUsers(device: string): Promise<void> {
  const number = numberOf(device);
  const killed = new Set([1, process.pid]);
  for (let pass = 0; pass < PASSES_MAX; pass++) {
    const before = killed.size;
    for (const id of (await readdir("/proc")).map(Number).filter((one) => one > 0 && !killed.has(one))) {
      if (!(await uses(`/proc/${id}`, device, number))) continue;
      killed.add(id);
      try {
        process.kill(id, "SIGKILL");
      } catch {
        // It has exited.
      }
    }
    if (killed.size === before) return;
  }
  throw new Error(`new processes keep opening ${device}`);
}

async function uses(process: string, device: string, number: string): Promise<boolean> {
  const read = (name: string): Promise<string> => readFile(`${process}/${name}`, "utf8").catch(() => "");
  const descriptors = await readdir(`${process}/fd`).catch(() => []);
  if (descriptors.length === 0) return false;
  const mounts = [...(await read("mountinfo")).matchAll(/^(\d+) \d+ (\S+)/gm)].filter((match) => match[2] === number);
  for (const descriptor of descriptors) {
    const target = await readlink(`${process}/fd/${descriptor}`).catch(() => "");
    if (target === device) return true;
    if (mounts.length === 0 || !target.startsWith("/")) continue;
    const mount = /^mnt_id:\s*(\d+)/m.exec(await read(`fdinfo/${descriptor}`))?.[1];
    if (mounts.some((match) => match[1] === mount)) return true;
  }
  const inHex = number.split(":").map((part) => Number(part).toString(16).padStart(2, "0"));
  return mounts.length > 0 && (await read("maps")).includes(` ${inHex.join(":")} `);
}
