import { randomBytes } from "node:crypto";
import { lstat, readlink, realpath, statfs } from "node:fs/promises";
import { basename, join } from "node:path";
import { REPLICATION_USER } from "../../model/replicas/postgresql-sessions.ts";
import { formerDirectory, programsOf } from "../../model/replicas/postgresql.ts";
import { sh } from "../../model/text/quote.ts";
import { reasonOf } from "../../monitor/resource-type.ts";
import type { ResourceContext, SpawnOptions } from "../../monitor/resource-type.ts";
import { TOOL_PATH } from "../../platform/run.ts";
import { makeDirectory, withPinned } from "../../platform/safe-files.ts";
import type { SystemUser } from "../../platform/users.ts";
import { ConfigurationFiles } from "./configuration.ts";
import { entriesOf, inspectDirectory, MARK_FILE, readControl, readServerFile } from "./inspection.ts";
import type { Contents, Control, Mark } from "./inspection.ts";
import { historyName } from "./rules/log.ts";
import { keepUnarchived, UNARCHIVED } from "./unarchived.ts";

/** Makes the role, or takes its password away if an adopted database has one of that name. */
export const CREATE_USER =
  `DO $$ BEGIN IF to_regrole('${REPLICATION_USER}') IS NULL THEN CREATE ROLE ${REPLICATION_USER}; END IF; ` +
  `ALTER ROLE ${REPLICATION_USER} SUPERUSER REPLICATION LOGIN PASSWORD NULL; END $$`;

/** In restored data: they are a copy of another role, which may still use its subscriptions. */
export const COPY_FILE = "muster-copy";
/** Without the name of its slot, a subscription can be dropped without the original's slot on the publisher. */
export const DETACH_SUBSCRIPTIONS = "UPDATE pg_catalog.pg_subscription SET subenabled = false, subslotname = NULL";

/**
 * pg_basebackup fills the tablespaces first, and links to them last. So the directory $1 gets links to those that are
 * empty before, by which the next attempt finds the files of an interrupted one.
 */
const CLAIM_TABLESPACES = `query="select oid, pg_tablespace_location(oid) from pg_tablespace where oid >= 16384"
places=$(psql -XAtw -F ' ' -d "$2" -c "$query"); [ -n "$places" ] || exit 0
mkdir -p "$1/pg_tblspc"
printf '%s\\n' "$places" | while read -r id place; do
  [ -n "$(ls -A "$place" 2> /dev/null)" ] || ln -s "$place" "$1/pg_tblspc/$id"
done
sync "$1/pg_tblspc" "$1" "$1/.."`;

/** Beside data that came from a source, until their role has a primary. Only such data are replaced from there. */
const SOURCE_FILE = "from-source";

/** In `postmaster.pid`, from 0. `pg_ctl start --wait` reads it too. */
const STATUS_LINE = 7;

export const UNUSED = "# The servers of a replicated role do not read this file. See: muster postgresql --help";

/**
 * The directory of one member. Every change is made by a process of the server's user: root would follow a link that
 * this user has planted, and a disk that hangs would block a thread of the monitor.
 */
export class Directory {
  readonly #context: ResourceContext;
  readonly #user: SystemUser;
  readonly path: string;
  /**
   * The version and the programs with which the member was started. An upgrade changes the role's values before it
   * restarts the member.
   */
  readonly version: number;
  readonly programs: string;
  readonly data: string;
  readonly #services: string;
  #contents: Exclude<Contents, { kind: "foreign" | "former" }> = { kind: "none", mark: null };
  #isFromSource = false;

  constructor(context: ResourceContext, user: SystemUser) {
    this.#context = context;
    this.#user = user;
    this.path = String(context.values["Directory"]);
    this.version = Number(context.values["Version"]);
    this.programs = programsOf(context.values);
    this.#services = new ConfigurationFiles(context.values, user).services;
    this.data = join(this.path, "data");
  }

  get kind(): "none" | "whole" | "broken" {
    return this.#contents.kind;
  }

  /** Whether its data are a copy of a server outside the cluster, and so lack Muster's own role. */
  get isFromSource(): boolean {
    return this.#isFromSource;
  }

  async setFromSource(isFromSource: boolean): Promise<void> {
    await this.shell(`cd "$1"; ${isFromSource ? "touch" : "rm -f"} ${SOURCE_FILE}; sync .`, [this.path]);
    this.#isFromSource = isFromSource;
  }

  /** The name of this copy in the ledger; null = the directory has no data that could be started. */
  get copy(): string | null {
    return this.#contents.kind === "whole" ? `${this.#context.nodeName}:${this.#contents.mark.id}` : null;
  }

  /** For the server and its tools. They get nothing of the service's environment, where PG… variables would count. */
  get place(): SpawnOptions {
    const PATH = `${this.programs}:${TOOL_PATH}`;
    const environment = { PATH, HOME: this.#user.home, LANG: "C.UTF-8", PGSERVICEFILE: this.#services };
    return { user: this.#user, currentDirectory: "/", environment, isBare: true };
  }

  /** Creates it if need be. @throws Error if it has files that are not this role's, or belong to another user */
  async open(): Promise<void> {
    await this.#inspect();
    this.#isFromSource = (await entriesOf(this.path)).includes(SOURCE_FILE);
    if (this.#contents.mark !== null) return this.#checkOwners();
    await this.shell('mkdir -p "$1" && test -w "$1"', [this.path]).catch(() =>
      makeDirectory(this.path, { owner: this.#user }),
    );
    await this.#mark("creating");
  }

  /** Data that root has copied belong to root. The mark has shown that the real path is this role's. */
  async #checkOwners(): Promise<void> {
    const path = await realpath(this.path);
    const { name: user, userId } = this.#user;
    await withPinned({ path, isDirectory: true }, async (pinned) => {
      for (const name of [".", "data", MARK_FILE, `${MARK_FILE}.next`, "probe"]) {
        const found = await lstat(`${pinned}/${name}`).catch(() => null);
        if (found === null || found.uid === userId || found.isSymbolicLink()) continue;
        // An administrator may have prepared a directory that the user can write to without owning it.
        if (name === "." && (found.mode & 0o022) !== 0) continue;
        throw new Error(
          `${join(path, name)} belongs to ${found.uid === 0 ? "root" : `the user ${found.uid}`}, and not to ${user}. ` +
            `Run on that node: ${sh`chown -R ${user}: ${path}`}`,
        );
      }
    });
  }

  control(): Promise<Control> {
    return readControl(this.programs, this.data);
  }

  /** Whether whole data have been removed by something else. */
  async hasVanished(): Promise<boolean> {
    const { copy } = this;
    const entries = await entriesOf(this.data).catch(() => null);
    return copy !== null && copy === this.copy && entries?.includes("PG_VERSION") === false;
  }

  /** Whether something else has taken the server's access to its data away. */
  async isLockedOut(): Promise<boolean> {
    return (await this.shell('[ -r "$1/PG_VERSION" ] || echo denied', [this.data]).catch(() => "")) !== "";
  }

  /** Whether an administrator has moved its log to another place. */
  async hasLinkedLog(): Promise<boolean> {
    return (await lstat(join(this.data, "pg_wal")).catch(() => null))?.isSymbolicLink() === true;
  }

  /** In bytes, as far as the server's user may use them. */
  async space(): Promise<{ readonly size: number; readonly free: number }> {
    const { bsize, blocks, bavail } = await statfs(this.path);
    return { size: bsize * blocks, free: bsize * bavail };
  }

  /** Returns when the disk has stored a block, however long that takes. */
  async probe(): Promise<void> {
    await this.#run("dd", ["if=/dev/zero", `of=${this.path}/probe`, "bs=4096", "count=1", "conv=notrunc,fsync"]);
  }

  /** The highest timeline that it has a history of. */
  async lastTimeline(): Promise<number> {
    return Math.max(1, ...timelinesOf(await entriesOf(join(this.data, "pg_wal")), /\.history$/));
  }

  /** Makes the next start that of a standby, whatever the server was before. */
  async prepareStart(): Promise<void> {
    const files = await entriesOf(join(this.data, "pg_wal"));
    const last = Math.max(...new Set(timelinesOf(files, /^[\dA-F]{24}(\.partial)?$/)));
    // A server does not start if the newest history is of a timeline that it cannot follow, or is a placeholder.
    const unused = files.filter((name) => timelinesOf([name], /\.history$/).some((timeline) => timeline > last));
    const stale = (await this.#hasStaleLock()) ? ["postmaster.pid"] : [];
    // ALTER SYSTEM would override the setting for commits. Before version 17 only a directory in its way stops it.
    // It also refuses a directory that others may write to, as after a careless chmod -R.
    const script = `chmod u=rwx,g-w,o= "$1"; cd "$1"; shift
      rm -f -- promote recovery.signal "$@"; : > postgresql.auto.conf
      mkdir -p postgresql.auto.conf.tmp; : > standby.signal; chmod u+w pg_tblspc`;
    await this.shell(script, [this.data, ...stale, ...unused.map((name) => `pg_wal/${name}`)]);
  }

  /** The socket of another server stays. A link that is left over leads nowhere, and such a server replaces it. */
  async linkSocket(from: string, to: string, port: number): Promise<void> {
    await this.shell('[ -L "$2/$3" ] || ln -sT -- "$1/$3" "$2/$3"', [from, to, `.s.PGSQL.${port}`]);
  }

  /** The process in `postmaster.pid`; NaN = none. */
  async lockHolder(): Promise<number> {
    return Math.abs(Number.parseInt(await readServerFile(this.data, "postmaster.pid").catch(() => ""), 10));
  }

  /** Whether the server has certainly chosen its timeline. With `hot_standby`, it shows that only once it answers. */
  async isReplaying(): Promise<boolean> {
    const lines = (await readServerFile(this.data, "postmaster.pid").catch(() => "")).split("\n");
    return ["standby", "ready"].includes(lines[STATUS_LINE]?.trim() ?? "");
  }

  /** After a power cut another process may have the server's number, and the server would refuse to start. */
  async #hasStaleLock(): Promise<boolean> {
    return (await readlink(`/proc/${await this.lockHolder()}/cwd`).catch(() => null)) !== (await realpath(this.data));
  }

  /**
   * Makes the server skip all unused timelines below `timeline`. A server takes the first timeline of which it has no
   * history file. Another server may have taken that timeline and failed before this one heard of it, and pg_rewind
   * could not distinguish the two. Empty history files make the server skip those numbers.
   *
   * The empty files are archived too: a restore searches for the newest timeline only up to the first missing history.
   */
  async reserveTimeline(timeline: number): Promise<void> {
    const first = (await this.lastTimeline()) + 1;
    const names = Array.from(
      { length: Math.max(0, timeline - first) },
      (_, index) => `pg_wal/${historyName(first + index)}`,
    );
    const requests = names.map((name) => `pg_wal/archive_status/${basename(name)}.ready`);
    if (names.length > 0) await this.shell('cd "$1"; shift; touch -- "$@"', [this.data, ...names, ...requests]);
  }

  /** May be repeated after an interruption. @param source the directory to move here; "" = an empty database */
  async create(source: string, configuration: string): Promise<void> {
    const fresh = `${this.data}.new`;
    await this.#mark("creating");
    if ((await entriesOf(this.data)).length === 0) {
      const options = "--locale=C.UTF-8 --data-checksums --auth-local=peer --auth-host=scram-sha-256";
      if (source === "") await this.shell(`rm -rf -- "$1"; initdb ${options} -D "$1"`, [fresh]);
      else if ((await lstat(source)).dev !== (await lstat(this.path)).dev)
        throw new Error(`${source} is not on the file system of ${this.path}`);
      else await this.shell('! pg_ctl status -D "$1" || { echo "a server runs in $1"; exit 1; }', [source]);
      await this.shell('mv -T -- "$1" "$2"', [source || fresh, this.data]);
    }
    const single = `postgres --single -D "$1" -c config_file="$2" -c synchronous_standby_names= -c archive_mode=off`;
    const script = `cd "$1"; rm -f standby.signal; : > postgresql.auto.conf
      for file in pg_hba.conf pg_ident.conf postgresql.conf; do [ ! -f $file ] || sed -i '1i ${UNUSED}' $file; done
      echo "CREATE DATABASE postgres TEMPLATE template0" | ${single} template1
      printf '%s\\n' "$3" | ${single} -c exit_on_error=on postgres
      [ ! -e ${COPY_FILE} ] || printf '%s\\n' "$4" | ${single} -c exit_on_error=on postgres; rm -f ${COPY_FILE}`;
    await this.shell(script, [this.data, configuration, CREATE_USER, DETACH_SUBSCRIPTIONS]);
    await this.#mark("whole");
  }

  /** The server must have been stopped in order. If it fails, the data are broken: a rewind cannot be repeated. */
  async rewind(connection: string, signal: AbortSignal): Promise<void> {
    const { checkpointTimeline, recoveryTimeline } = await this.control();
    // Version 15 takes the timeline of the last checkpoint for that of the data, and would miss later changes.
    if (this.version < 16 && recoveryTimeline > checkpointTimeline)
      throw new Error("it has no checkpoint on its last timeline");
    await keepUnarchived(this, "copy", signal);
    await this.#mark("rebuilding");
    const script = `rm -rf -- "$1/postgresql.auto.conf.tmp"
      exec pg_rewind --no-ensure-shutdown --target-pgdata "$1" --source-server "$2"`;
    await this.shell(script, [this.data, connection], signal);
    await this.#mark("whole");
  }

  /**
   * Outdated data are better than none, so they are kept until the copy has succeeded, if there is space for both.
   *
   * @param slot null = a temporary one
   */
  async copyFrom(connection: string, slot: string | null, sourceBytes: number, signal: AbortSignal): Promise<void> {
    const fresh = `${this.data}.new`;
    const version = String(this.version);
    // A copy puts each tablespace where the primary has it, so the old one must make way.
    const erase = (path: string): Promise<string> =>
      this.shell('rm -rf -- "$1"/pg_tblspc/*/PG_"$2"_* "$1"', [path, version]);
    const hasTablespaces = (await entriesOf(join(this.data, "pg_tblspc"))).length > 0;
    const claims = `${fresh}.tablespaces`;
    const eraseFresh = (): Promise<string> => erase(claims).then(() => erase(fresh));
    await eraseFresh();
    if (this.kind !== "whole" || hasTablespaces || (await this.space()).free < 1.2 * sourceBytes) {
      await this.#mark("rebuilding");
      await erase(this.data);
    }
    const options = ["--wal-method=stream", "--checkpoint=fast", "--no-manifest", "--no-password"];
    if (slot !== null) options.push(`--slot=${slot}`);
    try {
      await this.shell(CLAIM_TABLESPACES, [claims, connection], signal);
      await this.#run("pg_basebackup", ["-D", fresh, "-d", connection, ...options], signal);
    } catch (error) {
      await eraseFresh();
      throw new Error(explainCopyFailure(reasonOf(error), fresh), { cause: error });
    }
    await this.shell('rm -rf -- "$1"; sync "${1%/*}"', [claims]);
    await this.#mark("rebuilding");
    await erase(this.data);
    await this.shell('mv -T -- "$1" "$2"', [fresh, this.data]);
    await this.#mark("whole");
  }

  /** Marks the data as being rebuilt, so that they are never started again. */
  discard(): Promise<void> {
    return this.#mark("rebuilding");
  }

  /** @returns where they are now */
  async setAside(): Promise<string> {
    const path = `${this.data}.abandoned-${new Date().toISOString().replaceAll(/[-:]|\.\d+/g, "")}`;
    // The chosen history may have other records in segments of the same names.
    const script = `cd "$3"; [ ! -e ${UNARCHIVED} ] || mv -T ${UNARCHIVED} "$2.${UNARCHIVED}"
      mv -T -- "$1" "$2"; sync .`;
    await this.shell(script, [this.data, path, this.path]);
    await this.#inspect();
    return path;
  }

  async #mark(state: Mark["state"]): Promise<void> {
    if (state === "rebuilding" && this.kind === "whole") await keepUnarchived(this, "link");
    const system = state === "whole" ? (await this.control()).system : "";
    // From here on the old name is void, also if the file cannot be written.
    if (this.#contents.kind === "whole") this.#contents = { kind: "broken", mark: this.#contents.mark };
    await this.writeMark(this.path, state, system);
    await this.#inspect();
  }

  /** Gives the data in a directory a new name. @returns that name, as the ledger has it */
  async writeMark(directory: string, state: Mark["state"], system: string): Promise<string> {
    const id = randomBytes(6).toString("hex");
    const mark: Mark = { role: String(this.#context.values["DataId"]), state, id, system };
    const script = `cd "$1"; sync .; printf '%s\\n' "$3" > "$2.next"; sync "$2.next"; mv -T "$2.next" "$2"; sync .`;
    await this.shell(script, [directory, MARK_FILE, JSON.stringify(mark)]);
    return `${this.#context.nodeName}:${id}`;
  }

  /**
   * Moves the data of the version before an upgrade to a directory that the role could be given again.
   */
  async keepFormer(version: number): Promise<void> {
    const kept = formerDirectory(this.path, version);
    const script = `cd "$1"; mkdir -p "$2"; cp ${MARK_FILE} "$2"; sync "$2/${MARK_FILE}"
      [ ! -e ${UNARCHIVED} ] || mv -T --backup=numbered ${UNARCHIVED} "$2/${UNARCHIVED}"
      mv -T --backup=numbered data "$2/data"; sync . "$2"`;
    await this.shell(script, [this.path, kept]);
    this.#context.log(`its data of PostgreSQL ${version} stay in ${kept}`);
  }

  async #inspect(): Promise<void> {
    const contents = await inspectDirectory({
      ...this.#context.values,
      Directory: this.path,
      Programs: this.programs,
      Version: this.version,
    });
    if (contents.kind === "foreign") throw new Error(contents.problem);
    if (contents.kind === "former") await this.keepFormer(contents.version);
    this.#contents = contents.kind === "former" ? { kind: "none", mark: contents.mark } : contents;
  }

  /** Asks a server that answers no query. */
  async promote(): Promise<void> {
    await this.#run("pg_ctl", ["promote", "--no-wait", "-D", this.data]);
  }

  /** Runs a script as the server's user. @param signal for long work. @returns the end of its output */
  shell(script: string, args: readonly string[], signal?: AbortSignal): Promise<string> {
    return this.#run("sh", ["-ec", script, "sh", ...args], signal);
  }

  /** @throws Error with the program's own complaint */
  async #run(program: string, args: readonly string[], signal?: AbortSignal): Promise<string> {
    signal?.throwIfAborted();
    // Only long work has a signal. Short tools must also run while the server is at its limits.
    const isControl = signal === undefined;
    const child = this.#context.spawn(program, args, { ...this.place, main: false, isControl, capture: true });
    const kill = (): void => child.signalGroup("SIGKILL");
    signal?.addEventListener("abort", kill, { once: true });
    const { code } = await child.exited.finally(() => signal?.removeEventListener("abort", kill));
    const output = await child.output();
    signal?.throwIfAborted();
    if (code === 0) return output;
    const lines = output.trim().split("\n");
    throw new Error(lines.findLast((line) => /error:|FATAL|PANIC/.test(line)) ?? (lines.at(-1) || `${program} failed`));
  }
}

/** Files in the place of a tablespace are never erased: they may belong to abandoned data, or to another server. */
export function explainCopyFailure(complaint: string, target: string): string {
  const path = /directory "(.+)" exists but is not empty/.exec(complaint)?.[1];
  if (path === undefined || path === target) return complaint;
  const aside = `${path}.old`;
  return (
    `the directory of a tablespace is not empty. If no other server uses it, run on that node: ` +
    `${sh`mkdir ${aside} && mv ${path}/* ${aside}`} (the copy is repeated within a minute)`
  );
}

function timelinesOf(names: readonly string[], kind: RegExp): number[] {
  return names.filter((name) => kind.test(name)).map((name) => Number.parseInt(name.slice(0, 8), 16));
}
