import { existsSync } from "node:fs";
import type { SessionFilter, ShareSession } from "../../model/file-servers/settings.ts";
import { fieldsOf, parseFields } from "../../model/text/untrusted.ts";
import { runTool } from "../../platform/run.ts";
import { PROBE_ACCOUNT } from "./accounts.ts";
import type { Layout } from "./layout.ts";
import { inNamespace } from "./namespace.ts";

/** The clients of Samba on this node, and their open files. */

const LIMIT_MS = 15_000;
/** About 10,000 open files. Clients decide how many there are, and parsing this takes a tenth of a second. */
const OUTPUT_MAX = 16 * 1024 ** 2;
/** MS-SMB2 2.2.13: FILE_WRITE_DATA and FILE_APPEND_DATA; FILE_SHARE_WRITE. */
const WRITE_ACCESS = 0x6;
const SHARE_WRITE = 0x2;

export type LocalSession = Omit<ShareSession, "node">;

/** The output of `smbstatus --json`. Clients choose the names in it, and Samba omits what it cannot encode. */
export type SmbStatus = Readonly<Record<string, unknown>>;

/** Samba has more to list than is read. */
export class TooMuchOutput extends Error {}

/** Runs one of Samba's tools for the server. @throws Error if it fails */
export async function runSambaTool(layout: Layout, program: string, args: readonly string[]): Promise<string> {
  const command = inNamespace(layout, [program, "--configfile", layout.smbConf, ...args]);
  const { code, output, errors } = await runTool(...command, LIMIT_MS, { outputMax: OUTPUT_MAX });
  if (code !== 0) throw new Error(`${program} has failed (${errors})`);
  if (output.length >= OUTPUT_MAX) throw new TooMuchOutput(`${program} lists more than ${OUTPUT_MAX / 1024 ** 2} MiB`);
  return output;
}

/** @param only one part: `--processes` has the sessions, and `--shares` their connections @throws Error */
export async function readStatus(layout: Layout, only?: "--processes" | "--shares"): Promise<SmbStatus> {
  const status = parseFields(
    await runSambaTool(layout, "smbstatus", ["--json", ...(only === undefined ? [] : [only])]),
  );
  if (status === null) throw new Error("smbstatus has not printed a JSON object");
  return status;
}

/** The entries of one part of the status. */
export function entriesOf(part: unknown): Readonly<Record<string, unknown>>[] {
  return Object.values(fieldsOf(part)).map(fieldsOf);
}

/** The process that serves an entry, as smbcontrol names it: "NODE:PID". */
export function processOf(entry: Readonly<Record<string, unknown>>): string | null {
  const { vnn, pid } = fieldsOf(entry["server_id"]);
  const process = `${textOf(vnn)}:${textOf(pid)}`;
  // smbcontrol takes 0 for all processes.
  return /^\d{1,10}:[1-9]\d{0,9}$/.test(process) ? process : null;
}

function textOf(value: unknown): string {
  return typeof value === "string" ? value : "";
}

/** By "PROCESS DIRECTORY-OF-THE-SHARE". */
function openFilesOf(status: SmbStatus): Map<string, LocalSession["files"][number][]> {
  const all = new Map<string, LocalSession["files"][number][]>();
  const bitsOf = (mask: unknown): number => Number(textOf(fieldsOf(mask)["hex"]));
  for (const file of entriesOf(status["open_files"])) {
    const root = textOf(file["service_path"]);
    const name = textOf(file["filename"]);
    const path = name === "." ? root : `${root}/${name}`;
    for (const open of entriesOf(file["opens"])) {
      const key = `${processOf(open)} ${root}`;
      if (!all.has(key)) all.set(key, []);
      all.get(key)!.push({
        path,
        isWriting: (bitsOf(open["access_mask"]) & WRITE_ACCESS) !== 0,
        isExclusive: (bitsOf(open["sharemode"]) & SHARE_WRITE) === 0,
      });
    }
  }
  return all;
}

/**
 * One entry for each process, user and share, however often a client has connected to that share.
 *
 * @param pathOf the directory of a share
 * @param isHere with CTDB, smbstatus also lists the processes of other nodes, by their node number
 */
export function sessionsOf(
  status: SmbStatus,
  pathOf: (share: string) => string | undefined,
  isHere: (nodeNumber: string) => boolean,
): LocalSession[] {
  const openFiles = openFilesOf(status);
  const found = new Map<string, LocalSession>();
  for (const connection of entriesOf(status["tcons"])) {
    const process = processOf(connection);
    const share = textOf(connection["service"]);
    const session = fieldsOf(fieldsOf(status["sessions"])[textOf(connection["session_id"])]);
    if (process === null || processOf(session) === null || share === "" || share === "IPC$") continue;
    const [nodeNumber, processId] = process.split(":");
    if (!isHere(nodeNumber!) || session["uid"] === PROBE_ACCOUNT.id) continue;
    const client = textOf(session["remote_machine"]);
    const user = textOf(session["username"]);
    const files = openFiles.get(`${process} ${pathOf(share)}`) ?? [];
    found.set(JSON.stringify([process, user, share]), { client, user, share, processId: Number(processId), files });
  }
  return [...found.values()];
}

export function matches(session: LocalSession, { client, user, share, file }: SessionFilter): boolean {
  const isSame = (value: string, wanted = value): boolean => value.toLowerCase() === wanted.toLowerCase();
  const hasFile = file === undefined || session.files.some(({ path }) => path === file || path.endsWith(`/${file}`));
  return hasFile && isSame(session.client, client) && isSame(session.user, user) && isSame(session.share, share);
}

/** A request to the owner of a file server. */
export interface SessionOrder {
  readonly resource: string;
  /** The directories of the shares, by their names in lower case. */
  readonly paths: Readonly<Record<string, string>>;
  /** CTDB's number for the node; null = it is not a Scale-Out File Server. */
  readonly nodeNumber: number | null;
  readonly filter: SessionFilter;
  readonly closes: boolean;
}

/**
 * Lists the sessions that match, and closes them if asked. Samba cannot close a single file, so the client loses all
 * that it has open on that share.
 *
 * @throws Error if Samba's tools fail
 */
export async function findSessions(layout: Layout, order: Omit<SessionOrder, "resource">): Promise<LocalSession[]> {
  const { paths, nodeNumber, filter, closes } = order;
  if (!existsSync(layout.smbConf)) return [];
  const status = await readStatus(layout).catch(async (error: Error) => {
    if (!(error instanceof TooMuchOutput)) throw error;
    if (!closes || filter.file !== undefined)
      throw new Error(`${error.message}. Clients can still be disconnected by their user, address or share`);
    // A client must not protect itself from this by opening many files.
    return { ...(await readStatus(layout, "--processes")), tcons: (await readStatus(layout, "--shares"))["tcons"] };
  });
  const isHere = (vnn: string): boolean => nodeNumber === null || vnn === String(nodeNumber);
  const found = sessionsOf(status, (share) => paths[share.toLowerCase()], isHere).filter((one) => matches(one, filter));
  for (const { processId, share } of closes ? found : [])
    await runSambaTool(layout, "smbcontrol", [String(processId), "close-share", share]);
  return found;
}
