import type { DiskContent } from "../../model/storage/disks.ts";
import { runTool } from "../../platform/run.ts";

const LIMIT_MS = 30_000;
/** Signatures of file systems, RAID, LVM and partition tables are this near the beginning or the end. */
const EDGE_BYTES = 4 * 1_048_576;
const BLKID = { found: 0, nothing: 2 };
/** The first bytes of the disk of a witness. blkid does not know them. */
export const WITNESS_SIGNATURE = "Muster witness";

/**
 * What is on a device. It is empty only if that is proven: blkid also finds nothing on a device that it cannot read.
 * Plain `blkid` would answer from its cache, so this uses `blkid -p`.
 *
 * @param isInsideDrbd the metadata of DRBD at its end do not count
 * @throws Error if the programs are missing
 */
export async function contentOf(device: string, isInsideDrbd = false): Promise<DiskContent> {
  const types = isInsideDrbd ? ["--match-types", "nodrbd"] : [];
  const { code, output } = await runTool("blkid", ["-p", "-o", "export", ...types, device], LIMIT_MS);
  const field = (name: string): string => new RegExp(`^${name}=(.*)$`, "m").exec(output)?.[1] ?? "";
  const table = field("PTTYPE") === "" ? "" : `a ${field("PTTYPE")} partition table`;
  if (code === BLKID.found && (field("TYPE") || table) !== "")
    return { kind: "signature", type: field("TYPE") || table, uuid: field("UUID") };
  const isBare = code === BLKID.nothing || code === BLKID.found;
  if (isBare && (await hasEmptyEdges(device))) return { kind: "empty" };
  const head = await runTool("head", [`--bytes=${WITNESS_SIGNATURE.length}`, device], LIMIT_MS);
  return head.output === WITNESS_SIGNATURE ? { kind: "signature", type: "a witness", uuid: "" } : { kind: "unknown" };
}

async function hasEmptyEdges(device: string): Promise<boolean> {
  const size = Number((await runTool("blockdev", ["--getsize64", device], LIMIT_MS)).output);
  const length = Math.min(size, EDGE_BYTES);
  for (const offset of [0, size - length]) {
    const args = ["--silent", `--bytes=${length}`, `--ignore-initial=${offset}:0`, device, "/dev/zero"];
    if (!(size > 0) || (await runTool("cmp", args, LIMIT_MS)).code !== 0) return false;
  }
  return true;
}
