import { fileURLToPath } from "node:url";

/**
 * Files that become a process or a thread of their own, or are loaded by name: where each is below `src/`, without its
 * extension. `scripts/build.ts` makes an entry point of each.
 */
export const programs = {
  command: "cli/main",
  service: "host/service-main",
  nodeProcess: "api/node-process",
  demonstration: "host/launcher/demonstration",
  monitor: "resources/monitor-main",
  scriptHost: "resources/script/script-host-main",
  typeDescriber: "resources/describe-types-main",
  diskRelease: "drivers/storage/release-main",
  reservationIoctl: "drivers/storage/disks/nvme/ioctl-main",
  filePinner: "drivers/qemu/pin-main",
  qcow2Changes: "drivers/qemu/qcow2-changes-main",
  baseBackupRelay: "drivers/backups/base-backup-relay-main",
  supportCollector: "api/support/collector-main",
  updateWorker: "drivers/updates/worker-main",
  databaseWorker: "consensus/database/worker",
  historyWorker: "service/history/worker",
  leaseWorker: "consensus/lease/thread/worker",
  watchdogWorker: "consensus/lease/thread/watchdog-worker",
  connectionsWorker: "platform/network/connections/worker",
  leaseChannel: "consensus/engine/corosync/lease-channel",
  corosyncWorker: "consensus/engine/corosync/worker",
  corosyncReload: "consensus/engine/corosync/cfg-main",
  labAgent: "lab/kernel/agent-main",
  labReboot: "lab/reboot-main",
  labRelay: "lab/kernel/relay-main",
  balancerWorker: "nlb/host/worker",
} as const;

/** The core of the previous release in a build that carries it, from the root of the package. */
export const PREVIOUS_CORE = "dist/previous-core.cjs";

/** Sources run as they are in a clone; the built files are in `dist/`. */
export const isSource = import.meta.url.endsWith(".ts");

/** The location of a program, for threads and modules. */
export function programUrl(name: keyof typeof programs): URL {
  return new URL(`../${programs[name]}${isSource ? ".ts" : ".js"}`, import.meta.url);
}

/** The same as a path, for processes. */
export function programPath(name: keyof typeof programs): string {
  return fileURLToPath(programUrl(name));
}

/** A file of the installed package that is not compiled; `path` starts at its root. */
export function packageUrl(path: string): URL {
  return new URL(`${isSource ? "../.." : "../../.."}/${path}`, import.meta.url);
}
