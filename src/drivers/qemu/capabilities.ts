import { spawn } from "node:child_process";
import { existsSync, statSync } from "node:fs";
import { installAdvice } from "../../model/metapackages.ts";
import type { VmSpec } from "../../model/vms/spec.ts";
import { findExecutable, SYSTEM_PATH } from "../../platform/executables.ts";
import { mayHaveKvm } from "../../platform/kvm.ts";
import { Qmp } from "./qmp.ts";

export const QEMU_PROGRAM = "qemu-system-x86_64";

/** The capabilities of this node's QEMU. */
export interface QemuCapabilities {
  /** "7.2.22". */
  readonly version: string;
  /** False = processors are emulated. */
  readonly hasKvm: boolean;
  /** Without aliases such as q35; the newest version of each family comes first. */
  readonly machineTypes: string[];
  /** The machine types that a later QEMU will remove. */
  readonly deprecatedMachineTypes: string[];
  /** A model can run here if it misses no feature. */
  readonly cpuModels: { name: string; missingFeatures: string[] }[];
  /** The features that can be added to a model here. */
  readonly cpuFeatures: string[];
  /** Which of the drivers "rbd" and "iscsi" it can load. Distributions package them separately. */
  readonly blockDrivers: string[];
}

const LIMIT_MS = 20_000;
const MODULE_DIRECTORIES = ["/usr/lib/x86_64-linux-gnu/qemu", "/usr/lib64/qemu"];

let cached: { readonly key: string; readonly answer: Promise<QemuCapabilities> } | null = null;

/** @throws Error that names the package to install */
export function qemuPath(): string {
  const path = findExecutable(QEMU_PROGRAM, "/", `${process.env["PATH"] ?? ""}:${SYSTEM_PATH}`);
  if (path === null) throw new Error(`there is no program '${QEMU_PROGRAM}'. ${installAdvice("qemu-system-x86")}`);
  return path;
}

/**
 * Asks QEMU, once for each installed binary.
 *
 * @throws Error, as a clause, if QEMU is missing or does not start
 */
export async function qemuCapabilities(): Promise<QemuCapabilities> {
  const path = qemuPath();
  const key = `${path} ${statSync(path).mtimeMs} ${existsSync("/dev/kvm")} ${modulesVersion()}`;
  if (cached?.key !== key) {
    const answer = mayHaveKvm() ? ask(path, "kvm").catch(() => ask(path, "tcg")) : ask(path, "tcg");
    cached = { key, answer };
    answer.catch(() => (cached = null));
  }
  return cached.answer;
}

/** Changes when a package with drivers is installed. */
function modulesVersion(): string {
  return MODULE_DIRECTORIES.map((path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs).join();
}

async function ask(path: string, accelerator: "kvm" | "tcg"): Promise<QemuCapabilities> {
  const args = ["-machine", "none", "-accel", accelerator, "-nodefaults", "-no-user-config", "-display", "none"];
  const child = spawn(path, [...args, "-qmp", "stdio"], { timeout: LIMIT_MS, killSignal: "SIGKILL" });
  let errors = "";
  child.on("error", (error) => (errors += error.message));
  child.stderr.on("data", (text) => (errors += text));
  try {
    const qmp = await Qmp.overPipes(child, LIMIT_MS);
    return { ...(await query(qmp)), hasKvm: accelerator === "kvm" };
  } catch (error) {
    throw new Error(`${path} does not start: ${errors.trim() || (error as Error).message}`, { cause: error });
  } finally {
    child.kill("SIGKILL");
  }
}

async function query(qmp: Qmp): Promise<Omit<QemuCapabilities, "hasKvm">> {
  const { qemu } = await qmp.execute<{ qemu: Record<"major" | "minor" | "micro", number> }>("query-version");
  const vms = await qmp.execute<{ name: string; deprecated?: boolean }[]>("query-machines");
  const models = await qmp.execute<{ name: string; "unavailable-features"?: string[] }[]>("query-cpu-definitions");
  const { model } = await qmp.execute<{ model: { props: Record<string, unknown> } }>("query-cpu-model-expansion", {
    type: "full",
    model: { name: "max" },
  });
  return {
    blockDrivers: await loadableDrivers(qmp),
    version: `${qemu.major}.${qemu.minor}.${qemu.micro}`,
    machineTypes: vms.map(({ name }) => name).sort((a, b) => b.localeCompare(a, "en", { numeric: true })),
    deprecatedMachineTypes: vms.filter(({ deprecated }) => deprecated).map(({ name }) => name),
    cpuModels: models.map((one) => ({ name: one.name, missingFeatures: one["unavailable-features"] ?? [] })),
    cpuFeatures: Object.keys(model.props).filter((name) => model.props[name] === true),
  };
}

/** QMP has no query for this. A driver that exists rejects these incomplete options before it connects anywhere. */
async function loadableDrivers(qmp: Qmp): Promise<string[]> {
  const found: string[] = [];
  for (const driver of ["rbd", "iscsi"]) {
    const line = `drive_add 0 if=none,driver=${driver}`;
    const answer = await qmp.execute<string>("human-monitor-command", { "command-line": line });
    if (!answer.includes("Unknown driver")) found.push(driver);
  }
  return found;
}

/** Why this QEMU cannot give a guest its machine type or processor, as a clause; null = it can. */
export function whyCannotRun(
  { version, hasKvm, machineTypes, cpuModels, cpuFeatures }: QemuCapabilities,
  { machineType, cpuModel }: Pick<VmSpec, "machineType" | "cpuModel">,
): string | null {
  if (!machineTypes.includes(machineType))
    return `MachineType: QEMU ${version} has no machine type ${machineType}. See: ${QEMU_PROGRAM} -machine help`;
  const [name, ...changes] = cpuModel.split(",");
  const model = cpuModels.find((one) => one.name === name);
  if (model === undefined) return `CpuModel: QEMU ${version} has no model ${name}. See: ${QEMU_PROGRAM} -cpu help`;
  const added = changes.filter((change) => change.startsWith("+")).map((change) => change.slice(1));
  const missing = [...model.missingFeatures, ...added.filter((feature) => !cpuFeatures.includes(feature))].filter(
    (feature) => !changes.includes(`-${feature}`),
  );
  if (missing.length === 0) return null;
  const processor = hasKvm ? "this node's processor" : "the emulated processor (this node has no KVM)";
  return `CpuModel: ${processor} lacks ${missing.join(", ")}, which ${cpuModel} needs`;
}
