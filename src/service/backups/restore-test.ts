import { chmod, mkdir, statfs } from "node:fs/promises";
import { dirname } from "node:path";
import { copiesForTest, entryOfBackup, newestRecordOf, testOf } from "../../core/index.ts";
import type { ClusterState, DatabaseCopy, GuestCopy } from "../../core/index.ts";
import { DATABASE_MEMORY_BYTES, proveDatabase, whyNoDatabaseProof } from "../../drivers/backups/database-proof.ts";
import { proveGuest } from "../../drivers/backups/guest-proof.ts";
import type { BootLimits } from "../../drivers/backups/guest-proof.ts";
import { openParts } from "../../drivers/backups/part-reader.ts";
import { storedBytesOf } from "../../drivers/backups/part-size.ts";
import { counted } from "../../drivers/backups/path-lists.ts";
import { requirePrograms, script } from "../../drivers/backups/programs.ts";
import type { Repository } from "../../drivers/backups/repository.ts";
import { replace } from "../../drivers/backups/restore.ts";
import { CannotTestHere, prepareSandbox } from "../../drivers/backups/sandbox.ts";
import { spareMemoryBytes } from "../../drivers/qemu/spare-memory.ts";
import type { BackupManifest } from "../../model/backup-manifest.ts";
import type { BackupReference } from "../../model/backups/contents.ts";
import { PROBLEM_LENGTH_MAX } from "../../model/backups/records.ts";
import { PROOFS_MAX } from "../../model/backups/restore-tests.ts";
import type { Proof, RestoreReport, TestWork } from "../../model/backups/restore-tests.ts";
import { JobFailure } from "../../model/job-failure.ts";
import type { JobControl } from "../../model/operations.ts";
import { roundedSize } from "../../model/text/sizes.ts";
import { monotonicMs, sleepMs } from "../../platform/clock.ts";
import { vmUser } from "../../resources/vms/vm-user.ts";
import { whyNotNow } from "../../resources/vms/why-not-here.ts";

/** The test of a backup on this node. Errors are clauses. With CannotTestHere, another node tries. */

export interface TestOptions {
  /** Opens the target, for calls that the signal stops. */
  readonly open: (signal: AbortSignal) => Repository;
  /** An empty directory that other users can pass through. The caller removes it. */
  readonly spool: string;
  readonly signal: AbortSignal;
  readonly onProgress: (readBytes: number) => void;
  /** Default: those of this node. */
  readonly spare?: () => Promise<Spare>;
  readonly bootLimits?: Partial<BootLimits>;
}

export interface Spare {
  readonly memoryBytes: number;
  /** In the file system of the spool. */
  readonly spaceBytes: number;
}

type Copy = GuestCopy | DatabaseCopy;

const MIB = 1024 ** 2;
/** A test begins only if it leaves this much memory, and is stopped when half of it is left. */
export const MEMORY_RESERVE_BYTES = 512 * MIB;
const WATCH_MS = 500;
/** One id serves all tests. */
const USER_CLAIM = "backup test";

/** Tests the newest backup of the role in the work's target. @throws Error; CannotTestHere; the reason of the signal */
export async function runTest(state: ClusterState, work: TestWork, options: TestOptions): Promise<RestoreReport> {
  const beganAtMs = monotonicMs();
  const record = newestRecordOf(state, work.role, work.target);
  if (record === undefined) throw new CannotTestHere(`the role has no backup in '${work.target}'`);
  try {
    requirePrograms("restic");
  } catch (error) {
    throw new CannotTestHere((error as Error).message);
  }
  const repository = options.open(options.signal);
  const entry = entryOfBackup(state, await repository.catalogue(), record);
  if (entry === undefined) throw new Error(`backup ${record.id} is no longer in its target`);
  const manifest = await repository.manifest(entry);
  const snapshots = entry.snapshots.slice(0, -1);
  const backup = { target: repository.target, id: record.id, parts: manifest.parts, snapshots };
  const hasAgent = testOf(state, work.role)?.test?.hasAgent === true;
  const proofs = await proveBackup(state, { manifest, backup, hasAgent }, options);
  return { backup: record.id, tookMs: Math.round(monotonicMs() - beganAtMs), proofs };
}

interface Subject {
  readonly manifest: BackupManifest;
  readonly backup: BackupReference;
  /** The guest's agent has answered in an earlier test. */
  readonly hasAgent: boolean;
}

/** Restores and proves each resource of a backup, for as long as the node has space and memory to spare. */
export async function proveBackup(state: ClusterState, subject: Subject, options: TestOptions): Promise<Proof[]> {
  const { manifest, backup } = subject;
  const { spool, spare = () => spareIn(spool) } = options;
  const copies = copiesForTest(state, manifest, spool);
  const atFirst = await spare();
  const refusal = await whyNotHere(copies, manifest, atFirst, dirname(spool));
  if (refusal !== null) throw new CannotTestHere(refusal);
  const over = new AbortController();
  const signal = AbortSignal.any([options.signal, over.signal]);
  void abortIfShort(over, { spare, atFirst, spool });
  const repository = options.open(signal);
  const totalBytes = manifest.parts.reduce((sum, one) => sum + storedBytesOf(one), 0);
  let earlierBytes = 0;
  let readBytes = 0;
  // Each reader reports its own share of all parts.
  const progress = (share: number): void =>
    options.onProgress((readBytes = earlierBytes + Math.round(share * totalBytes)));
  const control = { signal, progress } as JobControl;
  const proofs: Proof[] = [];
  const prove = async (resource: string, work: () => Promise<Omit<Proof, "resource">>): Promise<void> => {
    earlierBytes = readBytes;
    const { kind, text } = await work().catch((error: Error) => {
      signal.throwIfAborted();
      if (error instanceof CannotTestHere) throw error;
      if (error instanceof JobFailure && error.kind === "noSpace") throw new CannotTestHere(error.message);
      throw new Error(`'${resource}' of backup ${backup.id}: ${error.message}`, { cause: error });
    });
    proofs.push({ resource, kind, text: text.slice(0, PROBLEM_LENGTH_MAX) });
  };
  try {
    for (const copy of copies)
      await prove(copy.resource, () => proveCopy(copy, subject, { repository, control }, options));
    for (const [at, { kind, resource }] of manifest.parts.entries())
      if (kind === "files") await prove(resource, () => readFiles(at, backup, { repository, control }));
  } finally {
    over.abort();
  }
  const nothing = {
    resource: "its disks",
    kind: "read",
    text: "the backup has only the role's settings, and no files",
  } as const;
  return proofs.length === 0 ? [nothing] : proofs.slice(0, PROOFS_MAX);
}

/** Watches the node's memory and space until `over` is aborted. It aborts that itself when either runs short. */
export async function abortIfShort(
  over: AbortController,
  { spare, atFirst, spool }: { spare(): Promise<Spare>; readonly atFirst: Spare; readonly spool: string },
): Promise<void> {
  const check = async (): Promise<void> => {
    const { memoryBytes, spaceBytes } = await spare();
    if (memoryBytes < MEMORY_RESERVE_BYTES / 2) over.abort(new CannotTestHere("the node needed its memory"));
    if (spaceBytes < atFirst.spaceBytes / 4) over.abort(new CannotTestHere(`${dirname(spool)} ran short of space`));
  };
  for (; !over.signal.aborted; await sleepMs(WATCH_MS, over.signal)) await check().catch(() => undefined);
}

export async function spareIn(directory: string): Promise<Spare> {
  const { bavail, bsize } = await statfs(directory);
  return { memoryBytes: spareMemoryBytes(), spaceBytes: bavail * bsize };
}

async function whyNotHere(copies: readonly Copy[], { parts }: BackupManifest, spare: Spare, place: string) {
  if (copies.length > 0 && process.getuid!() !== 0) return "a copy needs a Cluster Service that runs as root";
  const sizes = parts.map(({ kind, sizeBytes, usedBytes = sizeBytes }) =>
    kind === "files" ? 0 : Math.min(sizeBytes, usedBytes),
  );
  const spaceBytes = sizes.reduce((sum, one) => sum + one, 0);
  if (spaceBytes > spare.spaceBytes / 2)
    return (
      `its copy needs ${roundedSize(spaceBytes)}, more than half of the ${roundedSize(spare.spaceBytes)} ` +
      `that are free in ${place}`
    );
  const needs = copies.map((one) => (one.kind === "guest" ? one.spec.memoryMib * MIB : DATABASE_MEMORY_BYTES));
  const memoryBytes = Math.max(0, ...needs) + MEMORY_RESERVE_BYTES;
  if (memoryBytes > spare.memoryBytes)
    return `it needs ${roundedSize(memoryBytes)} of free memory, and there are ${roundedSize(spare.memoryBytes)}`;
  for (const copy of copies) {
    const checking = copy.kind === "guest" ? whyNoGuest(copy) : whyNoDatabaseProof(copy.database);
    const problem = await checking.catch(({ message }: Error) => message);
    if (problem !== null) return problem;
  }
  return null;
}

async function whyNoGuest({ spec, replacements }: GuestCopy): Promise<string | null> {
  if (replacements.some((one) => one.kind === "disk" && one.disk.format === "qcow2"))
    requirePrograms("qemu-img", "qemu-nbd", "nbdcopy");
  return whyNotNow(spec);
}

interface Source {
  readonly repository: Repository;
  readonly control: JobControl;
}

/** Restores a copy with the steps of a real restore, and tests it. */
async function proveCopy(copy: Copy, { backup, hasAgent }: Subject, source: Source, options: TestOptions) {
  const { repository, control } = source;
  const { directory, replacements } = copy;
  await mkdir(directory);
  await chmod(directory, 0o711);
  for (const step of ["stage", "commit"] as const)
    await replace(repository, { step, backup, replacements, token: "former", staged: "new" }, control);
  await prepareSandbox(directory);
  if (copy.kind === "database") return proveDatabase(directory, copy.database, copy.settings, control.signal);
  const { spec, bootOrder, hadAgent } = copy;
  if (spec.kernel === null && !spec.disks.some(({ kind, media }) => kind === "file" && media === "disk"))
    return {
      kind: "read",
      text: "the guest was not started, because it boots from none of the backup's disks",
    } as const;
  const test = { spec, bootOrder, user: await vmUser(USER_CLAIM), needsAgent: hadAgent || hasAgent };
  return proveGuest({ ...test, limits: options.bootLimits }, control.signal);
}

/** Nothing is stored, so the files can be larger than the node's disk. restic checks the hash of each piece. */
async function readFiles(at: number, backup: BackupReference, { repository, control }: Source) {
  const { fileCount, sizeBytes, omitted } = backup.parts[at]!;
  const reader = await openParts(repository, backup, control);
  await reader.dump(at, { command: script("exec cat > /dev/null") });
  const files = fileCount === undefined ? "its files" : counted(fileCount, "file");
  const lack = omitted === undefined ? "" : ", but the backup is partial";
  return { kind: "read", text: `it has read ${files} with ${roundedSize(sizeBytes)}${lack}` } as const;
}
