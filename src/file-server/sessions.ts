import { existsSync } from "node:fs";
import type { SessionFilter, ShareSession } from "../model/file-servers.ts";
import { runTool } from "../storage/tools.ts";
import type { Layout } from "./layout.ts";
import { inNamespace } from "./namespace.ts";

/** The clients of Samba on this node, and their open files. */

const LIMIT_MS = 15_000;
/** MS-SMB2 2.2.13: FILE_WRITE_DATA and FILE_APPEND_DATA; FILE_SHARE_WRITE. */
const WRITE_ACCESS = 0x6;
const SHARE_WRITE = 0x2;

export type LocalSession = Omit<ShareSession, "node">;

interface OfProcess {
  readonly server_id: { readonly pid: string; readonly vnn: string };
}

/** The part of the output of `smbstatus --json` that is used. */
export interface SmbStatus {
  readonly sessions: Record<
    string,
    OfProcess & { readonly uid: number; readonly username: string; readonly remote_machine: string }
  >;
  readonly tcons: Record<string, OfProcess & { readonly service: string; readonly session_id: string }>;
  readonly open_files: Record<
    string,
    {
      readonly service_path: string;
      readonly filename: string;
      readonly opens: Record<
        string,
        OfProcess & { readonly access_mask: { readonly hex: string }; readonly sharemode: { readonly hex: string } }
      >;
    }
  >;
}

/** Runs one of Samba's tools for the server. @throws Error if it fails */
export async function runSambaTool(layout: Layout, program: string, words: readonly string[]): Promise<string> {
  const command = inNamespace(layout, [program, "--configfile", layout.smbConf, ...words]);
  const { code, output, errors } = await runTool(...command, LIMIT_MS);
  if (code !== 0) throw new Error(`${program} has failed (${errors})`);
  return output;
}

export async function readStatus(layout: Layout): Promise<SmbStatus> {
  return JSON.parse(await runSambaTool(layout, "smbstatus", ["--json"])) as SmbStatus;
}

/**
 * @param pathOf the directory of a share
 * @param isHere with CTDB, smbstatus also lists the processes of other nodes, by their node number
 */
export function sessionsOf(
  status: SmbStatus,
  pathOf: (share: string) => string | undefined,
  isHere: (nodeNumber: string) => boolean,
): LocalSession[] {
  const opens = Object.values(status.open_files).flatMap((file) =>
    Object.values(file.opens).map((open) => ({ ...open, root: file.service_path, name: file.filename })),
  );
  return Object.values(status.tcons).flatMap(({ server_id: { pid, vnn }, service, session_id }) => {
    const session = status.sessions[session_id];
    if (session === undefined || service === "IPC$" || !isHere(vnn)) return [];
    const files = opens
      .filter((open) => open.server_id.pid === pid && open.server_id.vnn === vnn && open.root === pathOf(service))
      .map(({ root, name, access_mask, sharemode }) => ({
        path: name === "." ? root : `${root}/${name}`,
        isWriting: (Number(access_mask.hex) & WRITE_ACCESS) !== 0,
        isExclusive: (Number(sharemode.hex) & SHARE_WRITE) === 0,
      }));
    return [{ client: session.remote_machine, user: session.username, share: service, processId: Number(pid), files }];
  });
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
  const status = await readStatus(layout);
  const isHere = (vnn: string): boolean => nodeNumber === null || vnn === String(nodeNumber);
  const found = sessionsOf(status, (share) => paths[share.toLowerCase()], isHere).filter((one) => matches(one, filter));
  for (const { processId, share } of closes ? found : [])
    await runSambaTool(layout, "smbcontrol", [String(processId), "close-share", share]);
  return found;
}
