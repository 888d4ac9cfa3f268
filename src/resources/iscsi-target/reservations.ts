import { stat } from "node:fs/promises";
import { dirname } from "node:path";
import type { IscsiDisk, IscsiTarget } from "../../model/storage/iscsi.ts";
import { runScript } from "../../platform/run.ts";
import {
  createFile,
  createLink,
  makeDirectory,
  moveEntry,
  readText,
  removeFile,
  syncDirectory,
} from "../../platform/safe-files.ts";
import { readAttribute, ROOT, writeAttribute } from "./configfs.ts";
import { readAptplFile, readListings, restoreLine } from "./reservation-formats.ts";
import type { Registration } from "./reservation-formats.ts";

/**
 * Keeps the persistent reservations of one virtual disk on the role's disk, in two files.
 *
 * The kernel writes SERIAL.aptpl before it answers a command, if the initiators have asked for that (APTPL). It has one
 * directory for all such files of the node, so a link leads from there. It does not sync the file, so the file has the
 * attribute for synchronous writes.
 *
 * SERIAL.json is a copy of what the kernel has in memory, made every second and at a stop. It covers initiators that do
 * not ask for APTPL, and a crash while the kernel rewrites its file. It records which version of the kernel's file it
 * has seen, so a start knows which of the two is newer.
 */

interface Copy {
  readonly seen: string;
  readonly registrations: readonly Registration[];
}

const TOOL_LIMIT_MS = 60_000;

export class Reservations {
  readonly #store: string;
  readonly #kernelFile: string;
  readonly #copyFile: string;
  #saved = "";

  constructor(directory: string, store: string, serial: string) {
    this.#store = store;
    this.#kernelFile = `${directory}/reservations/${serial}.aptpl`;
    this.#copyFile = `${directory}/reservations/${serial}.json`;
  }

  /** Whether the disk has been served before, on any node. */
  async exist(): Promise<boolean> {
    return (await stat(this.#kernelFile).catch(ifMissing)) !== null;
  }

  /** Before the store becomes a LUN. A registration takes effect when its initiator is given that LUN. */
  async restore({ serial, lun }: IscsiDisk, { iqn, initiators }: IscsiTarget): Promise<void> {
    await makeDirectory(dirname(this.#kernelFile));
    if (!(await this.exist())) {
      const script = `rm -f "$1.new"; set -C; : > "$1.new"; chattr +S "$1.new"; mv "$1.new" "$1"; sync -f "$1"`;
      await runScript("the file for its reservations cannot be created", script, [this.#kernelFile], TOOL_LIMIT_MS);
    }
    const link = `${await readAttribute(`${ROOT}/dbroot`)}/pr/aptpl_${serial}`;
    await makeDirectory(dirname(link));
    await removeFile(link);
    await createLink(this.#kernelFile, link);
    for (const one of await this.#newest())
      if (initiators.includes(one.initiator))
        await writeAttribute(`${this.#store}/pr/res_aptpl_metadata`, restoreLine(one, iqn, lun));
  }

  /**
   * @param isMapped whether all initiators of the target still have the LUN: otherwise the kernel lists only some
   *   registrations
   */
  async save(isMapped: () => boolean): Promise<void> {
    // Read first: after a change in between, the kernel's file counts as newer.
    const { version } = await this.#readKernelFile();
    const read = (name: string): Promise<string> => readAttribute(`${this.#store}/pr/${name}`);
    const list = await read("res_pr_registered_i_pts");
    const holder = await read("res_holder");
    const type = await read("res_pr_type");
    const registrations = readListings(list, holder, type);
    const text = JSON.stringify({ seen: version, registrations });
    if (registrations === null || text === this.#saved || list !== (await read("res_pr_registered_i_pts"))) return;
    if (!isMapped()) return;
    await removeFile(`${this.#copyFile}.new`);
    await createFile(`${this.#copyFile}.new`, text);
    await moveEntry(`${this.#copyFile}.new`, this.#copyFile);
    await syncDirectory(dirname(this.#copyFile));
    this.#saved = text;
  }

  async #newest(): Promise<readonly Registration[]> {
    const { text, version } = await this.#readKernelFile();
    const copy = JSON.parse((await readText(this.#copyFile).catch(ifMissing)) ?? "null") as Copy | null;
    return (copy?.seen === version ? null : readAptplFile(text)) ?? copy?.registrations ?? [];
  }

  async #readKernelFile(): Promise<{ readonly text: string; readonly version: string }> {
    const { mtimeMs } = await stat(this.#kernelFile);
    const text = await readText(this.#kernelFile);
    return { text, version: `${mtimeMs} ${text}` };
  }
}

/** A failure with one disk does not cost the others their reservations. @throws the first error, at the end */
export async function saveAll(all: readonly Reservations[], isMapped: () => boolean): Promise<void> {
  const errors: unknown[] = [];
  for (const one of all) await one.save(isMapped).catch((error: unknown) => errors.push(error));
  if (errors.length > 0) throw errors[0];
}

function ifMissing(error: NodeJS.ErrnoException): null {
  if (error.code === "ENOENT") return null;
  throw error;
}
