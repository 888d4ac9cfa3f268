import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, realpathSync, rmdirSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { INIT_SCRIPT } from "../../../src/lab/scripts.ts";
import { SYSTEMD_BOOT_SCRIPT, SYSTEMD_SCRIPT, UNTIL_BOOTED, groupOf, removeGroups } from "../../../src/lab/systemd.ts";
import type { PluginChoice, UpdateTask, UpdateTaskResult, UpdateWork } from "../../../src/model/updates/tasks.ts";
import { SYSTEM_PATH } from "../../../src/platform/executables.ts";
import { localShell, sh } from "../../support/sh.ts";
import { until } from "../../support/until.ts";
import type { Request } from "./service-main.ts";

/** A machine made of namespaces whose root is an overlay in memory, with empty package databases and no network. */

/** The runner stops a suite that makes no progress for this long. */
const SCRIPT_LIMIT_MS = 600_000;
const ROOT = join(import.meta.dirname, "../../..");
const SOCKET = "/run/service.socket";
const SERVICE = `${process.execPath} ${import.meta.dirname}/service-main.ts ${SOCKET}`;

/** Keeps the overlay while the machine is off, until its input is closed. */
const DISK = `
set -eu
mount -n -t tmpfs -o mode=0755 updating "$STAGE"
cd "$STAGE"
mkdir upper work root
for empty in var/lib/dpkg var/lib/apt var/cache/apt var/lib/muster \\
    etc/apt etc/dpkg etc/dnf etc/yum.repos.d root boot srv; do
  mkdir -p "upper/$empty"
  python3 -c 'import os, sys; os.setxattr(sys.argv[1], "trusted.overlay.opaque", b"y")' "upper/$empty"
done
mount -n -t overlay -o lowerdir=/,upperdir=upper,workdir=work updating root
cd root
mkdir -p var/lib/dpkg/updates var/lib/dpkg/info var/lib/apt/lists/partial var/cache/apt/archives/partial \\
  etc/apt/apt.conf.d etc/apt/preferences.d etc/apt/sources.list.d
: > var/lib/dpkg/status
rm -f usr/sbin/policy-rc.d
echo ready
read -r line || true
`;

const BOOT = `
set -eu
ip link set lo up
cd "$STAGE/root"
for directory in run tmp; do mount -n -t tmpfs -o mode=0755 updating $directory; done
chmod 1777 tmp
for directory in dev proc sys; do mount -n --rbind /$directory $directory; done
mount -n -t tmpfs updating dev/shm
echo "$VISIBLE" | while read -r directory; do
  mkdir -p ".$directory"
  mount -n --bind -o ro "$directory" ".$directory"
done
mkdir run/old
pivot_root . run/old
cd /
umount -n -l /run/old
exec setpriv --pdeathsig KILL unshare --pid --fork --kill-child sh -c "$INIT"
`;

export class TestHost {
  readonly #stage = mkdtempSync(join(tmpdir(), "muster-updating-"));
  readonly #hasSystemd: boolean;
  #disk: ChildProcess | null = null;
  #power: Promise<unknown> = Promise.resolve();
  #init = 0;
  #tasks = 0;

  constructor(hasSystemd = false) {
    this.#hasSystemd = hasSystemd;
  }

  async create(): Promise<void> {
    const env = { PATH: SYSTEM_PATH, STAGE: this.#stage };
    this.#disk = spawn("unshare", ["--mount", "sh", "-c", DISK], { env, stdio: ["pipe", "pipe", "pipe"] });
    await ready(this.#disk, this.#disk.stdout!);
    await this.boot();
  }

  async boot(): Promise<void> {
    const env = {
      PATH: SYSTEM_PATH,
      STAGE: this.#stage,
      VISIBLE: [ROOT, realpathSync(join(ROOT, "node_modules")), dirname(process.execPath)].join("\n"),
      INIT: this.#hasSystemd ? SYSTEMD_SCRIPT : INIT_SCRIPT,
      SYSTEMD: SYSTEMD_BOOT_SCRIPT,
      GROUP: groupOf("updating", String(process.pid)),
      MUSTER_LAB: "updating",
      OWN_ROOT: "",
    };
    const args = [`--mount=/proc/${this.#disk!.pid}/ns/mnt`, "unshare", "--mount", "--net", "--uts", "--ipc"];
    const child = spawn("nsenter", [...args, "sh", "-c", BOOT], { env, stdio: ["ignore", "ignore", "pipe", "pipe"] });
    this.#power = once(child, "exit").then(() => (this.#init = 0));
    this.#init = Number((await ready(child, child.stdio[3]!)).split(" ")[1]);
    if (this.#hasSystemd) {
      await this.sh(UNTIL_BOOTED);
      const unit = `[Service]\nExecStart=${SERVICE}\n[Install]\nWantedBy=multi-user.target\n`;
      this.write("/etc/systemd/system/muster.service", unit);
      await this.sh("systemctl enable --now muster.service");
    }
    await this.startService();
  }

  async startService(): Promise<void> {
    if (!this.#hasSystemd) await this.sh(`setsid ${SERVICE} >/dev/null 2>&1 &`);
    await eventually(() => this.ask({ call: "pid" }).then(Boolean, () => false));
  }

  async restartService(): Promise<void> {
    if (this.#hasSystemd) await this.sh("systemctl restart muster.service");
    else await this.sh(`kill -9 ${await this.ask<number>({ call: "pid" })}; rm ${SOCKET}`);
    await this.startService();
  }

  async powerOff(): Promise<void> {
    if (this.#init !== 0) process.kill(this.#init, "SIGKILL");
    await this.untilOff();
  }

  async untilOff(): Promise<void> {
    await this.#power;
    await removeGroups("updating", String(process.pid));
  }

  async remove(): Promise<void> {
    await this.powerOff();
    if (this.#disk?.exitCode === null) await once(this.#disk.stdin!.end() && this.#disk, "exit");
    rmdirSync(this.#stage);
  }

  /** Runs a script in the machine, and fails the test if it fails. */
  sh(script: string): Promise<string> {
    assert.notEqual(this.#init, 0, "the machine is off");
    const shell = localShell({ PATH: SYSTEM_PATH, HOME: "/root" }, [
      "nsenter",
      "--target",
      String(this.#init),
      "--all",
    ]);
    return sh(shell, script, { limitMs: SCRIPT_LIMIT_MS, stopsAtError: true });
  }

  write(path: string, content: string, mode = 0o644): void {
    const outside = `/proc/${this.#init}/root${path}`;
    mkdirSync(dirname(outside), { recursive: true, mode: 0o755 });
    writeFileSync(outside, content, { mode });
  }

  untilExists(path: string): Promise<void> {
    return eventually(async () => (await this.sh(`ls ${path} 2>/dev/null || true`)) !== "");
  }

  async ask<T>(request: Request): Promise<T> {
    return JSON.parse(await text(connect(`/proc/${this.#init}/root${SOCKET}`).end(JSON.stringify(request)))) as T;
  }

  task(work: UpdateWork, more: Partial<Pick<UpdateTask, "limitMs" | "mountPoints">> = {}): UpdateTask {
    return { ...work, id: `task-${++this.#tasks}`, limitMs: 120_000, mountPoints: [], ...more };
  }

  run(task: UpdateTask, waitMs?: number): Promise<UpdateTaskResult> {
    return this.ask({ call: "run", task, ...(waitMs === undefined ? {} : { waitMs }) });
  }

  /** Runs a task that must succeed. */
  async succeeds(kind: Kind, ...plugins: readonly string[]): Promise<UpdateTaskResult> {
    const result = await this.run(this.task(work(kind, ...plugins)));
    assert.equal(result.error, null);
    return result;
  }

  /** Runs a task that must fail with this message. */
  async fails(message: RegExp, kind: Kind, ...plugins: readonly string[]): Promise<void> {
    assert.match((await this.run(this.task(work(kind, ...plugins)))).error ?? "no error", message);
  }
}

type Kind = "scan" | "download" | "install";

/** @param plugins each as `NAME` or `NAME:ARGUMENT` */
export function work(kind: Kind, ...plugins: readonly string[]): UpdateWork {
  const choices = plugins.map((plugin) => plugin.split(":"));
  return { kind, plugins: choices.map(([name, argument = null]) => ({ name, argument }) as PluginChoice) };
}

/** The updates of a result, each as `NAME FROM TO`. */
export function listed({ updates }: UpdateTaskResult): string[] {
  return updates.map(({ name, from, to }) => `${name} ${from ?? "-"} ${to}`).sort();
}

export async function eventually(isTrue: () => Promise<boolean>): Promise<void> {
  await until(String(isTrue), isTrue, { limitMs: 60_000, everyMs: 30 });
}

function ready(child: ChildProcess, stream: NodeJS.EventEmitter): Promise<string> {
  return new Promise((resolve, reject) => {
    stream.once("data", (line) => resolve(String(line)));
    let errors = "";
    child.stderr!.on("data", (line) => (errors += String(line)));
    child.once("exit", () =>
      reject(new Error(`The test machine needs root and overlayfs, and did not start: ${errors}`)),
    );
  });
}
