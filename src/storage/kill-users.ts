import { readdir, readFile, readlink } from "node:fs/promises";
import { ownLineage } from "../platform/process-table.ts";
import { parseMounts } from "./mounts.ts";

/** A process can fork while the others are being found. */
const PASSES_MAX = 20;

/**
 * Sends a signal to every process that uses a file system or has its device open, in any mount namespace. After
 * SIGKILL, one that waits for it exits when its request returns, without running another instruction. Needs no answer
 * from the file system.
 *
 * @param number "major:minor" of the file system
 * @param device its path; null = it has none
 * @returns the ids of the processes
 * @throws Error if new such processes keep appearing
 */
export async function killUsers(number: string, device: string | null, signal = "SIGKILL"): Promise<number[]> {
  const spared = new Set([1, ...ownLineage(), process.pid]);
  const killed: number[] = [];
  for (let pass = 0; pass < PASSES_MAX; pass++) {
    const before = killed.length;
    for (const id of (await readdir("/proc")).map(Number)) {
      if (!(id > 0) || spared.has(id) || killed.includes(id) || !(await uses(`/proc/${id}`, device, number))) continue;
      killed.push(id);
      try {
        process.kill(id, signal);
      } catch {
        // It has exited.
      }
    }
    // Another signal may be handled, and its handler may start processes.
    if (killed.length === before || signal !== "SIGKILL") return killed;
  }
  throw new Error(`new processes keep opening ${device ?? "it"}`);
}

async function uses(process: string, device: string | null, number: string): Promise<boolean> {
  const read = (name: string): Promise<string> => readFile(`${process}/${name}`, "utf8").catch(() => "");
  const targetOf = (name: string): Promise<string> => readlink(`${process}/${name}`).catch(() => "");
  const descriptors = await readdir(`${process}/fd`).catch(() => []);
  if (descriptors.length === 0) return false;
  const lines = (await read("mountinfo")).split("\n").filter((line) => line.split(" ")[2] === number);
  const mountIds = lines.map((line) => line.split(" ")[0]);
  for (const descriptor of descriptors) {
    const target = await targetOf(`fd/${descriptor}`);
    if (target === device) return true;
    if (lines.length === 0 || !target.startsWith("/")) continue;
    if (mountIds.includes(/^mnt_id:\s*(\d+)/m.exec(await read(`fdinfo/${descriptor}`))?.[1])) return true;
  }
  if (lines.length === 0) return false;
  const place = `${await targetOf("cwd")}/`;
  if (parseMounts(lines.join("\n")).some(({ path }) => place.startsWith(`${path}/`))) return true;
  const inHex = number.split(":").map((part) => Number(part).toString(16).padStart(2, "0"));
  return (await read("maps")).includes(` ${inHex.join(":")} `);
}
