import { existsSync } from "node:fs";
import { totalmem } from "node:os";
import { firmwareOf } from "../../drivers/qemu/arguments.ts";
import { qemuCapabilities, whyCannotRun } from "../../drivers/qemu/capabilities.ts";
import { Pins } from "../../drivers/qemu/pins.ts";
import { memoryOfTestBytes, spareMemoryBytes } from "../../drivers/qemu/spare-memory.ts";
import { pinFiles } from "../../drivers/qemu/vm-files.ts";
import { requirePrograms } from "../../drivers/storage/ceph/programs.ts";
import { ask } from "../../drivers/storage/disks/rbd/images.ts";
import { installAdvice } from "../../model/metapackages.ts";
import { rbdDiskOf } from "../../model/vms/spec.ts";
import type { VmDisk, VmSpec } from "../../model/vms/spec.ts";
import type { Examining } from "../../monitor/resource-type.ts";
import { hangSignal } from "../../platform/clock.ts";
import type { Probe } from "../../platform/probe.ts";
import { isInstalled } from "../../platform/run.ts";
import { hostSize } from "../../platform/usage.ts";
import { about } from "../application-place.ts";
import { whyNotIsolated, whyNoUplink } from "./taps.ts";
import { TPM_PROGRAM } from "./tpm.ts";

const MIB = 1024 ** 2;
/** A readiness check that takes 10 s has no result. */
const IMAGE_LIMIT_MS = 9_000;

/** Why this node cannot run the VM, as a clause; null = it can. @throws Error, as a clause, without QEMU */
export async function whyNotHere(spec: VmSpec, { probe, isReadinessCheck }: Examining): Promise<string | null> {
  let problem = await whyNoHardware(spec, totalmem(), "has");
  for (const network of spec.networks) problem ??= about("Networks", await whyNoUplink(network));
  for (const [property, path] of bootFilesOf(spec)) problem ??= about(property, await probe.whyNoFile(path));
  for (const disk of spec.disks) problem ??= about("Disks", await whyNoDisk(disk, probe));
  // Each start repeats this. It takes a process, which is too much for every VM and minute.
  return problem ?? (isReadinessCheck ? null : whyUnsafe(spec, probe));
}

/** The same refusals as at a start, for the files that exist already. */
async function whyUnsafe(spec: VmSpec, probe: Probe): Promise<string | null> {
  const signal = hangSignal(IMAGE_LIMIT_MS);
  const isThere = (path: string): boolean => !probe.follows(path);
  const disks = spec.disks.filter(({ source }) => isThere(source));
  const kernel = bootFilesOf(spec).every(([, path]) => isThere(path)) ? spec.kernel : null;
  return Pins.with(signal, (pins) => pinFiles(pins, { ...spec, disks, kernel, firmware: "bios" })).then(
    () => null,
    ({ message }: Error) => (signal.aborted ? null : message),
  );
}

/** The same just before a start, without the files: they may be on a paused volume. */
export function whyNotNow(spec: VmSpec): Promise<string | null> {
  return whyNoHardware(spec, spareMemoryBytes() + memoryOfTestBytes(), "can spare");
}

function bootFilesOf({ kernel }: VmSpec): (readonly [property: string, path: string])[] {
  return Object.entries({ Kernel: kernel?.path ?? "", Initrd: kernel?.initrd ?? "" }).filter(([, path]) => path !== "");
}

async function whyNoHardware(spec: VmSpec, memoryBytes: number, verb: string): Promise<string | null> {
  if (process.getuid!() !== 0) return "virtual machines need a Cluster Service that runs as root";
  const problem = whyCannotRun(await qemuCapabilities(), spec);
  if (problem !== null) return problem;
  if (spec.memoryMib * MIB > memoryBytes)
    return `Memory: the guest needs ${spec.memoryMib} MiB, and this node ${verb} ${Math.floor(memoryBytes / MIB)} MiB`;
  const { processors } = hostSize();
  if (spec.processors > processors)
    return `Processors: the guest needs ${spec.processors}, and this node has ${processors}`;
  const firmware = Object.values(spec.firmware === "uefi" ? firmwareOf(spec) : {}).find((path) => !existsSync(path));
  if (firmware !== undefined) return `Firmware: there is no ${firmware}. ${installAdvice("ovmf")}`;
  if (spec.hasTpm === true && !isInstalled(TPM_PROGRAM))
    return `Tpm: there is no program '${TPM_PROGRAM}'. ${installAdvice("swtpm")}`;
  const missing = spec.networks.find(({ bridge }) => !existsSync(`/sys/class/net/${bridge}/bridge`));
  if (missing !== undefined) return `Networks: there is no bridge '${missing.bridge}'. See: ip link show type bridge`;
  if (spec.networks.length > 0 && !existsSync("/dev/net/tun"))
    return "Networks: there is no /dev/net/tun. Run: modprobe tun";
  return about("Networks", spec.networks.map(whyNotIsolated).find((one) => one !== null) ?? null);
}

async function whyNoDisk(disk: VmDisk, probe: Probe): Promise<string | null> {
  if (disk.kind === "empty") return null;
  if (disk.kind === "file") return probe.whyNoFile(disk.source);
  if (!(await qemuCapabilities()).blockDrivers.includes(disk.kind))
    return `QEMU has no driver for ${disk.kind}. ${installAdvice("qemu-block-extra")}`;
  // The portal of an iSCSI disk may belong to a role that is offline now.
  if (disk.kind === "iscsi") return null;
  try {
    requirePrograms();
    await ask(rbdDiskOf(disk), ["info"], IMAGE_LIMIT_MS);
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}
