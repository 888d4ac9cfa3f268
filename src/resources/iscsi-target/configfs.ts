import { constants, existsSync } from "node:fs";
import { readdir, readFile, writeFile } from "node:fs/promises";
import type { Remedy } from "../../monitor/resource-type.ts";
import { runScript, runTool, TOOL_PATH } from "../../platform/run.ts";

/** The kernel's SCSI target (LIO) as a tree of files: loading it, its names, and removing what a server has created. */

export const ROOT = "/sys/kernel/config/target";
/** Shared by all servers of the node, and never removed. */
export const STORES = `${ROOT}/core/fileio_3260`;
const MODULES = ["target_core_mod", "target_core_file", "iscsi_target_mod"];
const LOAD_LIMIT_MS = 30_000;
/** A session closes only when its commands have completed, and these may be waiting for a disk that is lost. */
const REMOVE_LIMIT_MS = 60_000;

/** Each target has one portal group. */
export const groupPath = (iqn: string): string => `${ROOT}/iscsi/${iqn}/tpgt_1`;

/** @param owner marks the objects of one server: it is the alias of its targets, and begins the names of its stores */
export const storePath = (owner: string, serial: string): string => `${STORES}/${owner}-${serial}`;

export async function readAttribute(path: string): Promise<string> {
  return (await readFile(path, "utf8")).trim();
}

/** The names of the initiators that have a session with a target of this node. */
export async function loggedInInitiators(iqn: string): Promise<string[]> {
  const directory = `${groupPath(iqn)}/acls`;
  // The target or an initiator may be removed at any moment.
  const orGone = (error: NodeJS.ErrnoException) => (error.code === "ENOENT" ? null : Promise.reject(error));
  const known = (await readdir(directory).catch(orGone)) ?? [];
  const texts = await Promise.all(known.map((name) => readAttribute(`${directory}/${name}/info`).catch(orGone)));
  return known.filter((_, at) => texts[at]?.startsWith("InitiatorName:")).sort();
}

/** The error names the attribute, and never the value, which may be a secret. */
export async function writeAttribute(path: string, value: string | number): Promise<void> {
  await writeFile(path, String(value), { flag: constants.O_WRONLY }).catch((error: NodeJS.ErrnoException) => {
    throw new Error(`the kernel refuses ${path.split("/").slice(-2).join("/")} (${error.code}). See: dmesg`);
  });
}

/** Why this node cannot be a target, as a clause; null = it can. */
export async function whyNoTarget(): Promise<string | null> {
  if (process.getuid?.() !== 0) return "the Cluster Service must run as root to be an iSCSI target";
  for (const module of MODULES.filter((one) => !existsSync(`/sys/module/${one}`))) {
    const found = await runTool("modprobe", ["--dry-run", module], LOAD_LIMIT_MS).catch(() => null);
    if (found === null) return "there is no program 'modprobe'. On Debian: apt install kmod";
    if (found.code !== 0)
      return `its kernel has no module ${module}, which an iSCSI target needs. On Ubuntu: apt install linux-generic`;
  }
  return null;
}

export async function loadTarget(): Promise<void> {
  if (existsSync(STORES) && existsSync(`${ROOT}/iscsi`)) return;
  const script = `
    for module; do [ -d "/sys/module/$module" ] || modprobe "$module"; done
    mountpoint -q /sys/kernel/config || mount -t configfs configfs /sys/kernel/config || [ -d ${ROOT} ]
    mkdir -p ${ROOT}/iscsi ${STORES}`;
  await runScript("the kernel's iSCSI target cannot be loaded", script, MODULES, LOAD_LIMIT_MS);
}

/**
 * A script, so that it also runs when the resource monitor is dead. All portals close first: an initiator retries a
 * refused connection, but may give up on the answer that there is no such target.
 */
const REMOVALS = `
unmap() { [ -d "$1" ] || return 0; for link in "$1"/*; do [ ! -L "$link" ] || rm "$link"; done; rmdir "$1"; }
initiator() { [ -d "$1" ] || return 0; for lun in "$1"/lun_*; do unmap "$lun"; done; rmdir "$1"; }
portals() { for portal in "$1"/np/*; do [ ! -d "$portal" ] || rmdir "$portal"; done; }
sessions() { read -r is_enabled < "$1/enable"; [ "$is_enabled" = 0 ] || echo 0 > "$1/enable"; }
target() {
  [ -d "$1" ] || return 0
  portals "$1"; sessions "$1"
  for acl in "$1"/acls/*; do initiator "$acl"; done
  for lun in "$1"/lun/*; do unmap "$lun"; done
  rmdir "$1" "\${1%/*}"
}
store() { [ -d "$1" ] || return 0; rm -f "$(cat ${ROOT}/dbroot)/pr/aptpl_\${1##*-}"; rmdir "$1"; }
disk() { for lun in "$2"/acls/*/lun_$3 "$2/lun/lun_$3"; do unmap "$lun"; done; store "$1"; }
each() {
  for group in ${groupPath("*")}; do
    if read -r alias 2> /dev/null < "$group/param/TargetAlias" && [ "$alias" = "$2" ]; then $1 "$group"; fi
  done
}
close() { each portals "$1"; each sessions "$1"; }
server() { close "$1"; each target "$1"; for one in ${STORES}/$1-*; do store "$one"; done; }
"$@"`;

type Removal =
  | readonly ["initiator" | "target" | "store", path: string]
  | readonly ["disk", store: string, group: string, lun: string]
  /** `close` closes all sessions of a server, and leaves its objects. */
  | readonly ["close" | "server", owner: string];

/** An object that does not exist counts as removed. */
export async function remove(...removal: Removal): Promise<void> {
  await runScript("the kernel's iSCSI target has not released it", REMOVALS, removal, REMOVE_LIMIT_MS);
}

export function remedyOf(owner: string): Remedy {
  const args = ["-ec", REMOVALS, "sh", "server", owner];
  return {
    command: "/bin/sh",
    words: args,
    environment: { PATH: TOOL_PATH },
    limitMs: REMOVE_LIMIT_MS,
    goodCodes: [0],
  };
}
