import { basename, dirname, join } from "node:path";
import { RESTORE_MARK } from "../model/backups/contents.ts";
import type { Replacement, RestoreStep } from "../model/backups/contents.ts";
import { rbdDiskOf } from "../model/vms.ts";
import type { VmDisk } from "../model/vms.ts";
import { findUser } from "../platform/users.ts";
import { MARK_FILE } from "../postgresql/inspection.ts";
import type { Mark } from "../postgresql/inspection.ts";
import { LONG_MS, runRbd } from "../qemu/images.ts";
import { Pins } from "../qemu/pins.ts";
import { removeImage } from "../storage/ceph/image-removal.ts";
import { identityOf } from "../storage/ceph/programs.ts";
import { requirePrograms, run, script } from "./programs.ts";
import type { Restoring } from "./restoring.ts";

/** Restores what one rename replaces: an image, a file, or the directory of a database. Errors are clauses. */

const STAGED = `${RESTORE_MARK}-new`;

/** In the directory $1, for the name $2 and the token $3. Only what was staged can have taken the name. */
const SCRIPTS: Readonly<Record<Exclude<RestoreStep, "stage">, string>> = {
  check: `[ ! -e "$2" ] || { echo "$(pwd -P)/$2 exists already" >&2; exit 1; }`,
  commit: `if [ -e "$2" ]; then mv -T "./$2" "./$2${RESTORE_MARK}-$3"; fi
    if [ -e "$2${STAGED}" ]; then mv -T "./$2${STAGED}" "./$2"; fi; sync .`,
  revert: `if [ -e "$2" ] && [ ! -e "$2${STAGED}" ]; then mv -T "./$2" "./$2${STAGED}"; fi
    if [ -e "$2${RESTORE_MARK}-$3" ]; then mv -T "./$2${RESTORE_MARK}-$3" "./$2"; fi; sync .`,
  discard: `rm -rf --one-file-system "./$2${STAGED}"`,
  finish: `rm -rf --one-file-system "./$2${RESTORE_MARK}"-*`,
};

/** @param create writes the staged path. It gets the pinned directory */
function replacePath(
  step: RestoreStep,
  path: string,
  { token, signal }: Restoring,
  create: (staged: string, pins: Pins) => Promise<unknown>,
): Promise<void> {
  return Pins.with(signal, async (pins) => {
    // A guest's own directory is created. One above it may be a mount that is missing.
    const above = dirname(dirname(path));
    if (step === "stage" && (await pins.find({ path: above, isDirectory: true })) === null)
      throw new Error(`there is no directory ${above}`);
    const directory = await pins.find({ path: dirname(path), isDirectory: true, create: step === "stage" });
    if (directory === null) return;
    const text = `cd "$1"; ${SCRIPTS[step === "stage" ? "discard" : step]}`;
    await run({ command: script(text, directory.path, basename(path), token) }, signal);
    if (step === "stage") await create(`${directory.path}/${basename(path)}${STAGED}`, pins);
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
    const file = await pins.file(`${path}${STAGED}`);
    await restoring.requireSpace(file.path, path, [part]);
    await write(file.path);
    await run({ command: ["sync", file.path] }, signal);
  });
}

function writeRaw(part: number, restoring: Restoring): (path: string) => Promise<void> {
  return (path) =>
    restoring.dump(part, { command: ["dd", "bs=64K", "iflag=fullblock", "conv=sparse", "status=none", `of=${path}`] });
}

export function replaceFile(
  step: RestoreStep,
  { part, path }: Extract<Replacement, { kind: "file" }>,
  restoring: Restoring,
) {
  if (part === null) return replacePath(step, path, restoring, async () => undefined);
  return replaceWithFile(step, path, part, restoring);
}

export function replaceDisk(
  step: RestoreStep,
  { part, disk }: Extract<Replacement, { kind: "disk" }>,
  restoring: Restoring,
) {
  if (disk.kind === "rbd") return replaceImage(step, part, disk, restoring);
  if (disk.format === "raw") return replaceWithFile(step, disk.source, part, restoring);
  return replaceWithFile(step, disk.source, part, restoring, async (path) => {
    requirePrograms("qemu-nbd");
    const size = String(restoring.parts[part]!.sizeBytes);
    await run({ command: ["qemu-img", "create", "-q", "-f", "qcow2", path, size] }, restoring.signal);
    // From a pipe, nbdcopy writes the zeros too (findings/nbdcopy-pipe-not-sparse.sh).
    const options = `driver=qcow2,backing=,file.filename=${path}`;
    const server = ["qemu-nbd", "--discard=unmap", "--detect-zeroes=unmap", "--image-opts", options];
    await restoring.dump(part, {
      command: ["nbdcopy", "--flush", "--", "-", "[", ...server, "]"],
    });
  });
}

async function replaceImage(step: RestoreStep, part: number, disk: VmDisk, { token, dump }: Restoring): Promise<void> {
  const image = rbdDiskOf(disk);
  const { pool, name } = image;
  const [staged, former] = [`${name}${STAGED}`, `${name}${RESTORE_MARK}-${token}`];
  const present = JSON.parse(await runRbd(disk, ["list", "--format=json", pool])) as string[];
  const rename = (from: string, to: string) => runRbd(disk, ["rename", `${pool}/${from}`, `${pool}/${to}`]);
  const isRemoved = (one: string): boolean =>
    step === "finish"
      ? one.startsWith(`${name}${RESTORE_MARK}-`)
      : one === staged && ["stage", "discard"].includes(step);
  for (const one of present.filter(isRemoved))
    await removeImage({ ...image, name: one, path: `${pool}/${one}` }, LONG_MS);
  if (step === "check" && present.includes(name)) throw new Error(`the image ${image.path} exists already`);
  if (step === "stage")
    await dump(part, { command: ["rbd", ...identityOf(image), "import", "--no-progress", "-", `${pool}/${staged}`] });
  if (step === "commit" && present.includes(name)) await rename(name, former);
  if (step === "commit") await rename(staged, name);
  if (step === "revert" && present.includes(name) && !present.includes(staged)) await rename(name, staged);
  if (step === "revert" && present.includes(former)) await rename(former, name);
}

/** The server's user unpacks it, as the owner of everything in its directory. */
export async function replaceDatabase(
  step: RestoreStep,
  database: Extract<Replacement, { kind: "database" }>,
  restoring: Restoring,
): Promise<void> {
  const { server, directory, programs, user, part, log, dataId, isCopy } = database;
  const { signal, dump } = restoring;
  const owner = await findUser(user);
  if (owner === null) throw new Error(`there is no user '${user}'`);
  const ids = `${owner.userId}:${owner.groupId}`;
  const [home, staged] = [dirname(directory), `${directory}${STAGED}`];
  if (step === "stage" && dataId !== undefined)
    await run({ command: script('[ -d "$1" ] || { mkdir -p "$1"; chown -h "$2" "$1"; }', home, ids) }, signal);
  await replacePath(step, directory, restoring, async (pinned) => {
    await run({ command: script('mkdir -m 700 "$1"; chown -h "$2" "$1"', pinned, ids) }, signal);
    await restoring.requireSpace(pinned, directory, log === null ? [part] : [part, log]);
    await dump(part, { command: ["tar", "--extract", `--directory=${staged}`], user });
    if (log !== null) await dump(log, { command: ["tar", "--extract", `--directory=${staged}/pg_wal`], user });
    if (server === "postgresql")
      await run({ command: [join(programs, "pg_verifybackup"), "-q", staged], user }, signal);
    if (server === "postgresql" && isCopy)
      await run({ command: script('echo archive_mode = off >> "$1/postgresql.auto.conf"', staged), user }, signal);
    await run({ command: ["sync", "--file-system", staged] }, signal);
  });
  if (dataId === undefined) return;
  // With this mark, the member recovers the data at its next start, and makes them a new copy.
  const mark: Mark = { role: dataId, state: "creating", id: restoring.token, system: "" };
  const write = script('printf "%s\\n" "$2" > "$1"; sync "$1"', `${home}/${MARK_FILE}${STAGED}`, JSON.stringify(mark));
  await replacePath(step, `${home}/${MARK_FILE}`, restoring, () => run({ command: write, user }, signal));
}
