import { chmod, mkdir } from "node:fs/promises";
import { dirname } from "node:path";
import { cablesLike, dataPlacesOf } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { DATABASE_MEMORY_BYTES } from "../../drivers/backups/database-proof.ts";
import { storedBytesOf } from "../../drivers/backups/part-size.ts";
import { ProgramFailure, requirePrograms } from "../../drivers/backups/programs.ts";
import { Repository } from "../../drivers/backups/repository.ts";
import { CannotTestHere } from "../../drivers/backups/sandbox.ts";
import { PROBLEM_LENGTH_MAX } from "../../model/backups/records.ts";
import type { BackupTarget } from "../../model/backups/records.ts";
import type { RehearsalOrder } from "../../model/backups/rehearsal-order.ts";
import { IMAGE } from "../../model/containers/images.ts";
import type { JobControl } from "../../model/operations.ts";
import type { RehearsedRole } from "../../model/standby/rehearsal.ts";
import { roundedSize } from "../../model/text/sizes.ts";
import { removeTree } from "../../platform/safe-files.ts";
import { openRepository } from "../backups/repository-access.ts";
import type { RepositoryAccess } from "../backups/repository-access.ts";
import { abortIfShort, MEMORY_RESERVE_BYTES, proveBackup, spareIn } from "../backups/restore-test.ts";
import type { Spare } from "../backups/restore-test.ts";
import { copyBackup, readSite } from "./rehearsal-backups.ts";
import type { PlannedRole, SavedData, SavedSite } from "./rehearsal-backups.ts";
import { asClause, checkRoles, PATIENCE_MS } from "./rehearsal-checks.ts";
import type { Patience } from "./rehearsal-checks.ts";
import { RehearsalHost, REPOSITORY } from "./rehearsal-host.ts";
import type { HostPlan } from "./rehearsal-host.ts";

/**
 * Rehearses the takeover of another site. A cluster of one node in an isolated host restores it with the command that
 * users have. Guests and shared volumes get the test of a backup instead. Errors are clauses.
 */

export interface RehearsalOptions extends Required<RepositoryAccess> {
  /** Of this node's cluster. It must not change meanwhile. */
  readonly state: ClusterState;
  /** Default: those of this node. */
  readonly spare?: () => Promise<Spare>;
  readonly patience?: Partial<Patience>;
}

interface Rehearsal extends RehearsalOptions, SavedSite {
  readonly order: RehearsalOrder;
  readonly control: JobControl;
  readonly spool: string;
}

const MIB = 1024 ** 2;
/** For the Cluster Service of the host with its helpers, and for each role that is not a database. */
const MEMORY_BYTES = { host: 512 * MIB, role: 64 * MIB } as const;
/** For logs, and for what a role writes when it starts. */
const SPACE_BYTES = { host: 512 * MIB, role: 128 * MIB } as const;
/** mkfs.ext4 creates one inode for this many bytes. */
const BYTES_PER_FILE = 16_384;
/** The progress when each part is done. */
const DONE = { copy: 0.25, restore: 0.6, checks: 0.8 } as const;

let isRunning = false;

/** @returns the roles by name @throws Error if it cannot be carried out; the reason of the signal */
export async function rehearse(order: RehearsalOrder, control: JobControl, options: RehearsalOptions) {
  if (process.getuid!() !== 0) throw new Error("a rehearsal needs a Cluster Service that runs as root");
  requirePrograms("restic", "ip", "losetup", "mkfs.ext4", "nsenter", "unshare");
  if (isRunning) throw new Error("another rehearsal is running on this node");
  isRunning = true;
  try {
    const repository = openRepository(options, order.target, control.signal);
    const site = await readSite(options.state, repository, order);
    // If the service is killed, the next one removes this directory with the others of the spool.
    return await repository.withScratch(async (spool) => {
      await chmod(spool, 0o711);
      return rehearseRoles({ ...options, ...site, order, control, spool });
    });
  } finally {
    isRunning = false;
  }
}

async function rehearseRoles(rehearsal: Rehearsal): Promise<RehearsedRole[]> {
  const { roles, control } = rehearsal;
  const results = roles.flatMap(({ name, method }) => (method.by === "none" ? failure(name, method.why) : []));
  const [inCluster, toProve] = (["cluster", "proof"] as const).map((by) => roles.filter((one) => one.method.by === by));
  if (inCluster!.length > 0) results.push(...(await runInCluster(rehearsal, inCluster!)));
  for (const [at, role] of toProve!.entries()) {
    const progress = (share: number) =>
      control.progress(DONE.checks + ((1 - DONE.checks) * (at + share)) / toProve!.length);
    results.push(await prove(rehearsal, role, progress));
  }
  control.progress(1);
  const withNotes = ({ role, hasPassed, text }: RehearsedRole): RehearsedRole => {
    const sentences = [`${text}.`, ...roles.find(({ name }) => name === role)!.notes];
    return { role, hasPassed, text: sentences.join(" ").slice(0, -1).slice(0, PROBLEM_LENGTH_MAX) };
  };
  return results.map(withNotes).sort((one, other) => one.role.localeCompare(other.role));
}

function failure(role: string, text: string): RehearsedRole {
  return { role, hasPassed: false, text };
}

function sum(values: readonly number[]): number {
  return values.reduce((total, one) => total + one, 0);
}

function bytesOf(data: SavedData | null): number {
  return sum(data?.manifest.parts.map(storedBytesOf) ?? []);
}

async function prove(rehearsal: Rehearsal, { name, data, isGuest }: PlannedRole, progress: (share: number) => void) {
  if (data === null) return failure(name, "it has no backup yet");
  const { state, order, control, spare } = rehearsal;
  const { entry, manifest } = data;
  const spool = `${rehearsal.spool}/proof`;
  await mkdir(spool);
  await chmod(spool, 0o711);
  const backup = { target: order.target, id: entry.id, parts: manifest.parts, snapshots: entry.snapshots.slice(0, -1) };
  const open = (signal: AbortSignal): Repository => openRepository(rehearsal, order.target, signal);
  const onProgress = (bytes: number): void => progress(Math.min(1, bytes / (bytesOf(data) || 1)));
  try {
    const options = { open, spool, signal: control.signal, onProgress, ...(spare && { spare }) };
    const proofs = await proveBackup(state, { manifest, backup, hasAgent: false }, options);
    const hasPassed = !isGuest || proofs.some(({ kind }) => kind === "booted");
    return { role: name, hasPassed, text: proofs.map(({ text }) => text).join(", and ") };
  } catch (error) {
    control.signal.throwIfAborted();
    return failure(name, (error instanceof CannotTestHere ? "it cannot be tested: " : "") + (error as Error).message);
  } finally {
    await removeTree(spool);
  }
}

/** @throws Error unless the node can spare what the copies need */
function planHost(rehearsal: Rehearsal, roles: readonly PlannedRole[], spare: Spare): HostPlan {
  const { state, nodeName, configuration, spool } = rehearsal;
  const dataBytes = bytesOf(configuration) + sum(roles.map(({ data }) => bytesOf(data)));
  // The data are there twice: as a backup, and restored.
  const spaceBytes = 2 * dataBytes + SPACE_BYTES.host + roles.length * SPACE_BYTES.role;
  if (spaceBytes > 0.75 * spare.spaceBytes)
    throw new Error(
      `the copies need ${roundedSize(spaceBytes)}, more than three quarters of the ` +
        `${roundedSize(spare.spaceBytes)} that are free in ${dirname(spool)}`,
    );
  const needs = roles.map(({ databases }) => databases * DATABASE_MEMORY_BYTES || MEMORY_BYTES.role);
  const memoryBytes = MEMORY_RESERVE_BYTES + MEMORY_BYTES.host + sum(needs);
  if (memoryBytes > spare.memoryBytes)
    throw new Error(
      `the copies need ${roundedSize(memoryBytes)} of free memory, and there are ${roundedSize(spare.memoryBytes)}`,
    );
  const addresses = rehearsal.roles.flatMap((one) => one.addresses);
  // The images are sparse, so their sizes only need to be large enough.
  const sizeFor = (bytes: number): number => Math.ceil((2 * bytes) / MIB + 4_096) * MIB;
  const filesOf = ({ data }: PlannedRole): number => sum(data?.manifest.parts.map((one) => one.fileCount ?? 0) ?? []);
  return {
    directory: `${spool}/host`,
    workBytes: sizeFor(2 * dataBytes),
    diskBytes: roles.flatMap((one) => one.disks.map(() => sizeFor(bytesOf(one.data) + filesOf(one) * BYTES_PER_FILE))),
    memoryBytes: spare.memoryBytes - MEMORY_RESERVE_BYTES,
    cables: cablesLike(state, nodeName, addresses),
    hidden: [rehearsal.directory, ...dataPlacesOf(state), ...rehearsal.roles.flatMap(({ places }) => places)],
    needsImages: roles.some(({ document: { resources = {} } }) =>
      Object.values(resources).some(({ properties = {} }) => IMAGE in properties),
    ),
  };
}

async function runInCluster(rehearsal: Rehearsal, roles: readonly PlannedRole[]): Promise<RehearsedRole[]> {
  const { control, spool, spare = () => spareIn(spool) } = rehearsal;
  const atFirst = await spare();
  const plan = planHost(rehearsal, roles, atFirst);
  const over = new AbortController();
  const signal = AbortSignal.any([control.signal, over.signal]);
  void abortIfShort(over, { spare, atFirst, spool });
  try {
    await mkdir(plan.directory, { mode: 0o700 });
    const { target, uncopied } = await copyBackups(rehearsal, roles, plan.directory, signal);
    const copied = roles.filter(({ name }) => !uncopied.some(({ role }) => role === name));
    const checked = await RehearsalHost.with(plan, signal, async (host) => {
      await createCluster(rehearsal, host, { plan, target, disks: roles.flatMap(({ disks }) => disks) });
      control.waitsFor?.("the copies are being restored");
      const problems = await restoreRoles(rehearsal, host, copied);
      control.progress(DONE.restore);
      control.waitsFor?.("the copies are being checked");
      const patience = { ...PATIENCE_MS, ...rehearsal.patience };
      return checkRoles(host, copied, { patience, signal, problemOf: (role) => problemOf(role, problems) });
    });
    return [...uncopied, ...checked];
  } finally {
    over.abort();
    await removeTree(plan.directory);
  }
}

/** The host cannot reach the target, and a cleanup there must not take a backup away during its restore. */
async function copyBackups(
  rehearsal: Rehearsal,
  roles: readonly PlannedRole[],
  directory: string,
  signal: AbortSignal,
) {
  const { order, configuration, control } = rehearsal;
  const from = openRepository(rehearsal, { ...order.target, bandwidth: 0 }, signal);
  const target = { ...from.target, repository: `${directory}/repository`, environment: "" };
  const to = new Repository({ target, cacheDirectory: `${directory}/cache`, signal });
  await to.create();
  const { run } = configuration.entry.backup!;
  await copyBackup(from, to, configuration.entry, run);
  const uncopied: RehearsedRole[] = [];
  for (const [at, { name, data, isLater }] of roles.entries()) {
    if (data === null) continue;
    await copyBackup(from, to, data.entry, isLater ? undefined : run).catch(({ message }: Error) => {
      signal.throwIfAborted();
      uncopied.push(failure(name, `its backup ${data.entry.id} cannot be read: ${message}`));
    });
    control.progress((DONE.copy * (at + 1)) / roles.length);
  }
  return { target, uncopied };
}

interface NewCluster {
  readonly plan: HostPlan;
  readonly target: BackupTarget;
  /** The names of the plan's disks. */
  readonly disks: readonly string[];
}

async function createCluster({ nodeName }: Rehearsal, host: RehearsalHost, { plan, target, disks }: NewCluster) {
  const link = plan.cables[0]?.node[0]?.split("/")[0];
  if (link === undefined) throw new Error(`${nodeName} has no network that the copies could imitate`);
  await host.muster("cluster", "create", "rehearsal", `--node=${nodeName}`, "--profile=slow", `--network=${link}`);
  for (const [at, name] of disks.entries())
    await host.muster("disk", "add", "--driver=plain", "--", name, host.devices[at]!);
  const password = `${dirname(REPOSITORY)}/password`;
  await host.write(password, `${target.password}\n`);
  await host.muster("backup", "target", "add", "copy", REPOSITORY, "--verify-days=0", `--password-file=${password}`);
}

/** One role that fails does not stop the others. @returns the lines of the errors */
async function restoreRoles({ order }: Rehearsal, host: RehearsalHost, roles: readonly PlannedRole[]) {
  const problems: string[] = [];
  const attempt = (...args: readonly string[]): Promise<unknown> =>
    host.muster(...args).catch((error: unknown) => {
      if (!(error instanceof ProgramFailure)) throw error;
      problems.push(...error.errors.split("\n"));
    });
  // The node may have them on a file system that the host does not see.
  const parents = roles.flatMap(({ replicaPlaces }) => replicaPlaces.map((place) => dirname(place)));
  if (parents.length > 0) await host.run("mkdir", "-p", "--", ...parents);
  const options = [`--from-cluster=${order.fromCluster}`, ...order.map.map((pair) => `--map=${pair}`)];
  await attempt("backup", "restore", "--all", ...options);
  for (const { name, isLater, document } of roles) {
    if (isLater) await attempt("backup", "restore", ...options, "--", name);
    if (document.online === false) await attempt("role", "start", "--no-wait", "--", name);
  }
  return problems;
}

function problemOf({ name, resources }: PlannedRole, lines: readonly string[]): string | null {
  const starts = [`Role '${name}' `, `role ${name}:`, ...resources.map((resource) => `resource ${resource}:`)];
  const line = lines.find((one) => starts.some((start) => one.trimStart().startsWith(start)));
  return line === undefined ? null : asClause(line);
}
