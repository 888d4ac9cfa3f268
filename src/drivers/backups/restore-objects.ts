import { basename, dirname, join } from "node:path";
import { RESTORE_MARK } from "../../model/backups/replacements.ts";
import type { Replacement, RestoreStep } from "../../model/backups/replacements.ts";
import { JobFailure } from "../../model/job-failure.ts";
import { rbdDiskOf } from "../../model/vms/spec.ts";
import type { VmDisk } from "../../model/vms/spec.ts";
import { exists, makeDirectory } from "../../platform/safe-files.ts";
import { findUser } from "../../platform/users.ts";
import { COPY_FILE, DETACH_SUBSCRIPTIONS } from "../postgresql/directory.ts";
import { MARK_FILE } from "../postgresql/inspection.ts";
import type { Mark } from "../postgresql/inspection.ts";
import { rbdNode } from "../qemu/devices.ts";
import { runRbd } from "../qemu/images.ts";
import { Pins } from "../qemu/pins.ts";
import { removeImage } from "../storage/ceph/image-removal.ts";
import { identityOf } from "../storage/ceph/programs.ts";
import { createWithoutOwners } from "../storage/disks/rbd/owners.ts";
import { applyDiskDifference, stageDiskDifference } from "./disk-difference.ts";
import type { ProgramFailure } from "./programs.ts";
import { requirePrograms, run, script } from "./programs.ts";
import type { Restoring } from "./restoring.ts";

/** Restores what one rename replaces: an image, a file, or the directory of a database. Errors are clauses. */

const RESTORE_KEY = "muster.restore";

/** The exchange, which can be repeated after an interruption at any point. */
const EXCHANGE = `if [ -e "$new" ] || { ! $has_new && [ ! -e "$former" ]; }; then
    if [ -e "$live" ]; then
      [ ! -e "$former" ] || { echo "$shown was created during the restore. Move it away" >&2; exit 1; }
      mv -T "$live" "$former"
    elif $has_new; then ln -sfT none "$former.none"
    fi
    if $has_new; then mv -T "$new" "$live"; fi; sync .
  fi`;

/** The exit code of a check that finds the place taken. */
const EXISTS_CODE = 17;

const SCRIPTS: Readonly<Record<Exclude<RestoreStep, "stage">, string>> = {
  check: `[ ! -e "$live" ] || { echo "$shown exists already" >&2; exit ${EXISTS_CODE}; }`,
  commit: `! $has_new || [ -e "$new" ] || { echo "the new data of $shown are gone" >&2; exit 1; }; ${EXCHANGE}`,
  resume: EXCHANGE,
  // Without former data, only the mark of `commit` shows that the name has the new ones.
  revert: `if $has_new && [ -e "$live" ] && [ ! -e "$new" ] && { [ -e "$former" ] || [ -L "$former.none" ]; }; then
      mv -T "$live" "$new"
    fi
    if [ -e "$former" ]; then mv -T "$former" "$live"; fi; sync .`,
  discard: `rm -rf --one-file-system "$staged" "$former.none"`,
  finish: `rm -rf --one-file-system "$staged" "$former" "$former.none"`,
};

const NAMES = `cd "$1"; shown=$(pwd -P)/$2 live=./$2 former=./$3 staged=./$4 new=./$5 has_new=$6`;

function namesOf(name: string, { token, staged, undoes = staged }: Restoring) {
  const withId = (id: string): string => `${name}${RESTORE_MARK}-${id}`;
  return { former: withId(token), staged: withId(staged), incoming: withId(undoes) };
}

/** @param create writes the staged path, in the pinned directory; null = nothing takes the place of what is there */
async function replacePath(
  step: RestoreStep,
  path: string,
  restoring: Restoring,
  create: ((staged: string, pins: Pins) => Promise<unknown>) | null,
): Promise<void> {
  const { signal, undoes } = restoring;
  const { former, staged, incoming } = namesOf(basename(path), restoring);
  if (step === "stage" && (create === null || undoes !== undefined)) return;
  return Pins.with(signal, async (pins) => {
    // A guest's own directory is created. One above it may be a mount that is missing.
    const above = dirname(dirname(path));
    if (step === "stage" && (await pins.find({ path: above, isDirectory: true })) === null)
      throw new JobFailure("noDirectory", `there is no directory ${above}`);
    const directory = await pins.find({ path: dirname(path), isDirectory: true, create: step === "stage" });
    if (directory === null && create !== null && (step === "commit" || step === "resume"))
      throw new JobFailure("noDirectory", `there is no directory ${dirname(path)}`);
    if (directory === null) return;
    const text = `${NAMES}; ${SCRIPTS[step === "stage" ? "discard" : step]}`;
    const args = [directory.path, basename(path), former, staged, incoming, String(create !== null)];
    await run({ command: script(text, ...args) }, signal).catch((error: ProgramFailure) => {
      throw error.code === EXISTS_CODE ? new JobFailure("exists", error.message) : error;
    });
    if (step === "stage") await create!(`${directory.path}/${staged}`, pins);
  });
}

/** @param write gets the pinned path of the new, empty file */
function replaceWithFile(
  step: RestoreStep,
  path: string,
  part: number,
  restoring: Restoring,
  write = writeRaw(part, restoring),
) {
  const { signal } = restoring;
  return replacePath(step, path, restoring, async (staged, pins) => {
    await run({ command: script('umask 077; exec dd conv=excl status=none of="$1"', staged) }, signal);
    const file = await pins.file(namesOf(path, restoring).staged);
    await restoring.reader!.requireSpace(file.path, path, [part]);
    await write(file.path);
    await run({ command: ["sync", file.path] }, signal);
  });
}

function writeRaw(part: number, restoring: Restoring): (path: string) => Promise<void> {
  return (path) =>
    restoring.reader!.dump(
      part,
      { command: ["dd", "bs=64K", "iflag=fullblock", "conv=sparse", "status=none", `of=${path}`] },
      { driver: "raw", file: { driver: "file", filename: path } },
    );
}

export function replaceFile(
  step: RestoreStep,
  { part, path }: Extract<Replacement, { kind: "file" }>,
  restoring: Restoring,
) {
  if (part === null) return replacePath(step, path, restoring, null);
  return replaceWithFile(step, path, part, restoring);
}

export async function replaceDisk(
  step: RestoreStep,
  replacement: Extract<Replacement, { kind: "disk" }>,
  restoring: Restoring,
): Promise<void> {
  const { part, disk } = replacement;
  if (restoring.isDifference === true) return applyDiskDifference(replacement, restoring);
  if (step === "stage" && (await stageDiskDifference(replacement, restoring))) return;
  if (disk.kind === "rbd") return replaceImage(step, part, disk, restoring);
  if (part === null) return replacePath(step, disk.source, restoring, null);
  if (disk.format === "raw") return replaceWithFile(step, disk.source, part, restoring);
  return replaceWithFile(step, disk.source, part, restoring, async (path) => {
    requirePrograms("qemu-nbd");
    const size = String(restoring.reader!.parts[part]!.sizeBytes);
    await run({ command: ["qemu-img", "create", "-q", "-f", "qcow2", path, size] }, restoring.signal);
    // From a pipe, nbdcopy writes the zeros too (findings/nbdcopy-pipe-not-sparse.sh).
    const options = `driver=qcow2,backing=,file.filename=${path}`;
    const server = ["qemu-nbd", "--discard=unmap", "--detect-zeroes=unmap", "--image-opts", options];
    const image = { driver: "qcow2", backing: null, file: { driver: "file", filename: path } } as const;
    await restoring.reader!.dump(part, { command: ["nbdcopy", "--flush", "--", "-", "[", ...server, "]"] }, image);
  });
}

async function replaceImage(step: RestoreStep, part: number | null, disk: VmDisk, restoring: Restoring): Promise<void> {
  const image = rbdDiskOf(disk);
  const { pool, name } = image;
  const { former, staged, incoming } = namesOf(name, restoring);
  const present = new Set(JSON.parse(await runRbd(disk, ["list", "--format=json", pool])) as string[]);
  const rename = (from: string, to: string) => runRbd(disk, ["rename", `${pool}/${from}`, `${pool}/${to}`]);
  const removed = step === "finish" ? [staged, former] : step === "stage" || step === "discard" ? [staged] : [];
  for (const one of removed.filter((other) => present.has(other)))
    await removeImage({ ...image, name: one, path: `${pool}/${one}` });
  if (step === "check" && present.has(name)) throw new JobFailure("exists", `the image ${image.path} exists already`);
  const importer = ["rbd", ...identityOf(image), "import", "--no-progress", "-", `${pool}/${staged}`] as const;
  const imported = { driver: "raw", file: { ...rbdNode(disk), image: staged } } as const;
  if (part !== null) await restoring.reader?.dump(part, { command: importer }, imported);
  const isPending = part === null ? !present.has(former) : present.has(incoming);
  if (step === "commit" && !isPending) throw new Error(`the new data of the image ${image.path} are gone`);
  if ((step === "commit" || step === "resume") && isPending) {
    // Without a former image, only this key shows a revert that the name has the new one.
    if (part !== null) await runRbd(disk, ["image-meta", "set", `${pool}/${incoming}`, RESTORE_KEY, restoring.token]);
    if (present.has(name)) await rename(name, former);
    // An undo brings a former image back, whose owners must still be known then.
    const isNew = !present.has(name) && !present.has(former) && restoring.undoes === undefined;
    const giveName = (): Promise<unknown> => rename(incoming, name);
    if (part !== null) await (isNew ? createWithoutOwners(image, giveName) : giveName());
  }
  if (step !== "revert") return;
  const keys = present.has(name) ? await runRbd(disk, ["image-meta", "list", image.path]) : "";
  if (keys.includes(restoring.token)) await rename(name, incoming);
  if (present.has(former)) await rename(former, name);
}

/** Keeps a copy from acting for its original. The last value of a setting counts. */
const ISOLATE = {
  postgresql: String.raw`printf '\n%s\n%s\n' 'archive_mode = off' 'max_logical_replication_workers = 0' \
    >> "$1/postgresql.auto.conf"`,
  mariadb: String.raw`printf '\n[mariadbd]\nskip-slave-start\nloose-wsrep-on = OFF\n' >> "$1/my.cnf"`,
} as const;

/** Recovers with the original's settings, but without its memory and its replicas. */
const DETACH = `configuration=$1/postgresql.conf; [ -e "$configuration" ] || configuration=/dev/null
"$2" --single -D "$1" -c data_directory="$1" -c config_file="$configuration" -c huge_pages=off \\
  -c shared_buffers=128MB -c synchronous_standby_names= -c default_transaction_read_only=off -c exit_on_error=on \\
  template1 <<< "$3"`;

/** Only a member has the settings with which its data recover, so it does this itself. */
async function detach(
  { programs, user, dataId }: Extract<Replacement, { kind: "database" }>,
  data: string,
  signal: AbortSignal,
) {
  const command =
    dataId === undefined
      ? script(DETACH, data, join(programs, "postgres"), DETACH_SUBSCRIPTIONS)
      : (["touch", `${data}/${COPY_FILE}`] as const);
  await run({ command, user }, signal);
}

/** The server's user unpacks it, as the owner of everything in its directory. */
export async function replaceDatabase(
  step: RestoreStep,
  database: Extract<Replacement, { kind: "database" }>,
  restoring: Restoring,
): Promise<void> {
  const { server, directory, programs, user, part, log, dataId, isCopy } = database;
  const { signal } = restoring;
  if (part === null) return replacePath(step, directory, restoring, null);
  const owner = await findUser(user);
  if (owner === null) throw new Error(`there is no user '${user}'`);
  const ids = `${owner.userId}:${owner.groupId}`;
  const home = dirname(directory);
  const staged = namesOf(directory, restoring).staged;
  if (step === "stage" && dataId !== undefined && !(await exists(home))) await makeDirectory(home, { owner });
  await replacePath(step, directory, restoring, async (pinned) => {
    const { dump } = restoring.reader!;
    await run({ command: script('mkdir -m 700 "$1"; chown -h "$2" "$1"', pinned, ids) }, signal);
    await restoring.reader!.requireSpace(pinned, directory, log === null ? [part] : [part, log]);
    await dump(part, { command: ["tar", "--extract", `--directory=${staged}`], user });
    if (log !== null) await dump(log, { command: ["tar", "--extract", `--directory=${staged}/pg_wal`], user });
    if (server === "postgresql")
      await run({ command: [join(programs, "pg_verifybackup"), "-q", staged], user }, signal);
    if (isCopy) await run({ command: script(ISOLATE[server], staged), user }, signal);
    if (isCopy && server === "postgresql") await detach(database, staged, signal);
    await run({ command: ["sync", "--file-system", staged] }, signal);
  });
  if (dataId === undefined) return;
  // With this mark, the member recovers the data at its next start, and makes them a new copy.
  const mark: Mark = { role: dataId, state: "creating", id: restoring.token, system: "" };
  const path = `${home}/${MARK_FILE}`;
  const write = script('printf "%s\\n" "$2" > "$1"; sync "$1"', namesOf(path, restoring).staged, JSON.stringify(mark));
  // Former data get a new mark too: the other members have followed another history since.
  await replacePath(step, path, { ...restoring, undoes: undefined }, () => run({ command: write, user }, signal));
}
