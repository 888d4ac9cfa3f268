import { installAdvice } from "../../../model/metapackages.ts";
import { runOutlasting } from "../../../platform/outlasting.ts";
import { isInstalled, runProgram, TOOL_PATH } from "../../../platform/run.ts";
import type { RunResult } from "../../../platform/run.ts";

/** Runs LVM for pools. Errors are clauses. No time is limited here: see `PoolKeeper` for a command that hangs. */

const REPORT_LIMIT_MS = 86_400_000;
const REPORT_BYTES_MAX = 16 * 1024 ** 2;
const ERROR_MAX = 400;

/**
 * Overrides what a pool depends on in the host's lvm.conf.
 *
 * - The disks of roles are not scanned. A frozen one would hang the scan, and what is on them is not the host's.
 * - A full thin pool fails writes at once. If it queued them, the owner would need a reboot (docs/how-to/drbd.md).
 * - Muster extends thin pools itself, so dmeventd is not needed. Nor is udev.
 */
const CONFIGURATION = [
  'devices { filter = [ "r|^/dev/drbd|", "r|^/dev/rbd|" ] scan_lvs = 0 use_devicesfile = 0 hints = "none" }',
  "activation { error_when_full = 1 monitoring = 0 verify_udev_operations = 1 thin_pool_autoextend_threshold = 100 }",
  'report { time_format = "%s" }',
].join(" ");

/** @returns why this node cannot keep a part of a pool, as a clause; null = it can */
export function whyNoLvm(): string | null {
  const missing = ["lvm", "thin_check"].find((program) => !isInstalled(program));
  return missing === undefined
    ? null
    : `there is no program '${missing}'. ${installAdvice("lvm2", "thin-provisioning-tools")}`;
}

/** @param devices the only ones that LVM reads, so that another disk that hangs does no harm; none = all */
export function lvmArguments([command, ...args]: readonly string[], devices: readonly string[]): string[] {
  return [command!, "--config", CONFIGURATION, ...(devices.length === 0 ? [] : ["--devices", devices.join()]), ...args];
}

/** Before its error, LVM warns about overcommitment, and about the inherited descriptors that it has closed. */
export function errorOf(command: string, { errors, code }: RunResult): Error {
  const lines = errors.split("\n").filter((line) => line.trim() !== "" && !/WARNING:|^File descriptor \d+ /.test(line));
  const text = lines.map((line) => line.trim()).join(" ") || `it exited with ${code}`;
  return new Error(`${command} failed: ${text.slice(-ERROR_MAX).replace(/\.$/, "")}`);
}

/** Runs a command that changes something. LVM suspends devices meanwhile, so it is never killed. */
export async function lvm(args: readonly string[], devices: readonly string[]): Promise<void> {
  const result = await runOutlasting("lvm", lvmArguments(args, devices));
  if (result.code !== 0) throw errorOf(args[0]!, result);
}

const FIELDS = {
  vg: ["vg_name", "vg_uuid", "vg_extent_size", "vg_free", "vg_lock_type"],
  pv: ["pv_uuid", "pv_name", "pv_size", "pv_used", "dev_size", "pe_start", "pv_in_use"],
  lv: [
    "lv_name",
    "lv_attr",
    "lv_size",
    "lv_time",
    "lv_metadata_size",
    "lv_health_status",
    "lv_check_needed",
    "pool_lv",
    "data_percent",
    "metadata_percent",
    "copy_percent",
  ],
  // These cannot be left out.
  seg: ["lv_uuid"],
  pvseg: ["pv_uuid"],
} as const;

/** A volume group with its devices and volumes. Devices that are in no group have an entry without one. */
export type GroupReport = {
  readonly [Part in "vg" | "pv" | "lv"]: readonly Record<(typeof FIELDS)[Part][number], string>[];
};

/** Sizes are in bytes. @param devices as for {@link lvmArguments} */
export async function reportGroups(devices: readonly string[]): Promise<GroupReport[]> {
  const parts = Object.entries(FIELDS).flatMap(([part, fields]) => ["--configreport", part, "-o", fields.join()]);
  const args = lvmArguments(
    ["fullreport", "--all", "--reportformat=json", "--units=b", "--nosuffix", ...parts],
    devices,
  );
  const options = { directory: "/", environment: { PATH: TOOL_PATH, LC_ALL: "C" }, outputMax: REPORT_BYTES_MAX };
  const result = await runProgram("lvm", args, REPORT_LIMIT_MS, options);
  if (result.code !== 0) throw errorOf("lvm fullreport", result);
  const { report } = JSON.parse(result.output) as { report: Partial<GroupReport>[] };
  return report.map(({ vg = [], pv = [], lv = [] }) => ({ vg, pv, lv }));
}
