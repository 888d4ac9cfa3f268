import assert from "node:assert/strict";
import childProcess from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { Hooks } from "../../../src/drivers/backups/hooks.ts";
import { Server } from "../../../src/drivers/postgresql/server.ts";
import { transfer } from "../../../src/drivers/qemu/migration.ts";
import { growFileSystem } from "../../../src/drivers/storage/grow.ts";
import { cephRemove, cephUsage } from "../../../src/drivers/storage/pools/ceph.ts";
import { unmountEverywhere } from "../../../src/drivers/storage/unmount.ts";
import { Daemon } from "../../../src/host/daemon.ts";
import type { MusterError } from "../../../src/model/errors.ts";
import { pollUntil, sleepMs } from "../../../src/platform/clock.ts";
import { runTool } from "../../../src/platform/run.ts";
import { provideFile } from "../../../src/resources/iscsi-target/disk-files.ts";
import { listBackups } from "../../../src/service/backups/listing.ts";
import { POOL_TOOLS } from "../../../src/service/pools/controllers.ts";
import { PoolKeeper } from "../../../src/service/pools/keeper.ts";
import { runTest } from "../../../src/service/program-control.ts";
import { LONG } from "../../support/sample.ts";
import { fakeTools, HANGS, hurry, interceptFiles, MOVES_DATA, slowly, WAITS } from "../../support/slow-tools.ts";
import { until } from "../../support/until.ts";
import { Driver } from "../core/driver.ts";

/** Each limit by progress (docs/reference/time-limits.md), with a tool that is slow, and one that hangs. */

/** @param work resolves with its problem, or rejects with it; null or undefined = it has succeeded */
function limited(
  title: string,
  limitMs: number,
  stalled: RegExp,
  work: (context: TestContext, isSlow: boolean) => Promise<unknown>,
): void {
  for (const isSlow of [true, false])
    test(`${title} ${isSlow ? "may be slow" : "is given up when it hangs"}`, LONG, async (context) => {
      hurry(context, limitMs);
      const problem = await work(context, isSlow).catch(String);
      if (isSlow) assert.equal(problem ?? null, null);
      else assert.match(String(problem), stalled);
    });
}

/** Every block device keeps writing, or none does. */
function fakeDevices(context: TestContext, writes: boolean, files: Readonly<Record<string, string>> = {}): void {
  let sectors = 0;
  interceptFiles(context, "readFileSync", (path) =>
    /^\/sys\/dev\/block\/\d+:\d+\/stat$/.test(path)
      ? `  1 0 8 0 1 0 ${writes ? (sectors += 8) : 0} 0 1 0 0\n`
      : files[path],
  );
}

limited("listing a repository", 25_000, /restic has made no progress for 25 s/, async (context, isSlow) => {
  const directory = fakeTools(context, { restic: isSlow ? `${MOVES_DATA}; echo []` : HANGS });
  const { state } = Driver.started(1, true);
  const access = { directory, nodeName: "n1", secrets: { read: String } as never, state: () => state };
  const target = { name: "vault", repository: "/vault", password: "p", bandwidth: 0, verifyDays: 0 };
  return (await listBackups(access, [target])).problems[0];
});

limited("an unmount", 60_000, /cannot be unmounted \(it has made no progress for 60 s/, async (context, isSlow) => {
  fakeTools(context, { fsfreeze: "", umount: isSlow ? WAITS : HANGS });
  fakeDevices(context, isSlow, { "/proc/self/mountinfo": "1 1 4000:1 / /no/such/disk rw - ext4 /dev/none rw\n" });
  let reports = 0;
  const problem = await unmountEverywhere("4000:1", null, String, () => reports++);
  return problem ?? (reports > 0 ? null : "PendingTimeout was not restarted");
});

limited("growing a file system", 110_000, /no progress for 110 s/, async (context, isSlow) => {
  const mountPoint = fakeTools(context, { mountpoint: "echo 4000:1", resize2fs: isSlow ? WAITS : HANGS });
  fakeDevices(context, isSlow, { "/sys/block/null/dev": "4000:1", "/sys/block/null/size": "8" });
  interceptFiles(context, "readdirSync", (path) => (path === "/sys/block" ? ["null"] : undefined));
  const disk = { id: "/dev/null", driver: "plain", settings: {} } as const;
  return (await growFileSystem({ disk, fileSystem: "ext4", mountPoint })).problem;
});

limited("allocating a virtual disk", 120_000, /cannot be allocated.*no progress for 120 s/, (context, isSlow) => {
  const directory = fakeTools(context, { fallocate: isSlow ? WAITS : HANGS });
  fakeDevices(context, isSlow);
  return provideFile(`${directory}/disk`, { sizeBytes: 1_024, isThin: false } as never);
});

const IMAGE = { id: "rbd:pool/image", settings: {} };

limited("removing a Ceph image", 800_000, /ceph --id muster status/, async (context, isSlow) => {
  const removal = isSlow ? slowly(String.raw`printf '\rRemoving image: %s%% complete...' $i >&2; sleep 0.02`) : HANGS;
  fakeTools(context, { rbd: `case $3 in status) echo '{"watchers":[]}';; remove) ${removal};; esac` });
  let done = 0;
  await cephRemove(IMAGE, { progress: (fraction) => (done = fraction) });
  assert.equal(done, 0.3);
});

limited("listing a pool of Ceph", 45_000, /ceph --id muster status/, async (context, isSlow) => {
  const ceph = `echo '{"pools":[{"name":"pool","stats":{"stored":1,"max_avail":2}}]}'`;
  fakeTools(context, { rbd: isSlow ? `${MOVES_DATA}; echo []` : HANGS, rados: "", ceph });
  await cephUsage(IMAGE);
});

limited("the command of --before", 600_000, /--before has made no progress for 600 s/, async (context, isSlow) => {
  const mark = `${fakeTools(context, {})}/after`;
  const dump = slowly("head -c 1M /dev/zero > /dev/null");
  const hooks = new Hooks({ before: isSlow ? `${dump}; ${dump}` : HANGS, after: `touch ${mark}` }, {});
  await hooks.before(new AbortController().signal).finally(async () => {
    await hooks.after();
    assert.ok(existsSync(mark));
  });
});

test("a hook that hangs after the service has died is stopped, and --after runs", LONG, async (context) => {
  // The time of the first command passes at once, and that of the second never does.
  const directory = fakeTools(context, {
    sleep: "echo >> $0.calls; [ $(wc -l < $0.calls) -le 60 ] || exec /bin/sleep 600",
  });
  const commands = { before: `touch ${directory}/before; exec /bin/sleep 600`, after: `touch ${directory}/after` };
  const spawned = context.mock.method(childProcess.ChildProcess.prototype, "emit");
  const stop = new AbortController();
  const before = new Hooks(commands, {}).before(stop.signal).catch(String);
  await until("it runs", () => existsSync(`${directory}/before`));
  const shell = spawned.mock.calls.findLast((call) => call.arguments[0] === "spawn")!.this as ChildProcess;
  for (const descriptor of [0, 3, 4]) shell.stdio[descriptor]!.destroy();
  assert.match(String(await before), /exited with 124/);
  await until("--after has run", () => existsSync(`${directory}/after`));
});

limited("the test of a configuration", 5_000, /no progress/, (_context, isSlow) =>
  runTest({ command: ["sh", "-c", isSlow ? MOVES_DATA : HANGS] }, { User: "", CurrentDirectory: "" }),
);

limited("LVM", 30_000, /LVM has not answered for 30 s/, async (context, isSlow) => {
  const report = `echo '{"report":[]}'`;
  // The first survey has a longer limit.
  fakeTools(context, { thin_check: "", lvm: `if ! mkdir $0.once; then ${isSlow ? MOVES_DATA : HANGS}; fi; ${report}` });
  const problems: unknown[] = [];
  let nowMs = 0;
  const keeper = new PoolKeeper({
    poolName: "main",
    tools: POOL_TOOLS,
    nowMs: () => nowMs,
    start: (_key, work) => Boolean(work(new AbortController().signal)),
    send: async (state) => problems.push(state?.problem),
    log: String,
  });
  const plan = {
    member: { id: "00c0ffee", node: "n1", devices: ["gone"] },
    volumes: [],
    erasures: [],
    dissolves: false,
  };
  for (; problems.length < 2; await sleepMs(2_000)) keeper.follow(plan, undefined, (nowMs += 2_000));
  return problems[1] === problems[0] ? null : problems[1];
});

/**
 * A server whose checkpointer runs the script. It exits with 0 after SIGINT and its checkpoint, and with 1 after
 * SIGQUIT.
 */
async function fakeServer(context: TestContext, checkpoint: string) {
  const folder = fakeTools(context, {
    checkpointer: `touch $0.runs; read -r _; ${checkpoint}`,
    postgres: `trap : INT; trap 'exit 1' QUIT; exec 3<&0
      bash -c 'exec -a "postgres: checkpointer" sh "$0"' "\${0%/*}/checkpointer" <&3 &
      wait; wait`,
  });
  const child = childProcess.spawn("postgres", [], {});
  const exited = once(child, "exit").then(([code]) => ({ code, signal: null }));
  const values = { Port: 5432, Directory: folder, Settings: [], AccessRules: [], UserMaps: [] };
  const resource = {
    values,
    replication: {},
    lastOutputLine: () => null,
    spawn: () => ({ processId: child.pid, exited }),
  };
  const directory = {
    data: folder,
    programs: folder,
    control: async () => ({ matched: {} }),
    space: async () => ({}),
    prepareStart: String,
    lockHolder: () => child.pid,
  };
  const server = new Server(resource as never, {} as never, directory as never, String);
  context.mock.method(server, "write", String);
  await server.start();
  await pollUntil(() => existsSync(`${folder}/checkpointer.runs`), { everyMs: 1_000, limitMs: Infinity });
  // The checkpoint begins after the caller has found its process.
  setImmediate(() => child.stdin.end());
  return { server, exited };
}

limited("PostgreSQL's checkpoint before a switchover", 120_000, /stall/, async (context, isSlow) => {
  const { server, exited } = await fakeServer(context, isSlow ? MOVES_DATA : HANGS);
  const watch = server.watchCheckpoint(120_000);
  return Promise.race([watch.exceeded, exited.then(() => null)]).finally(watch.stop);
});

limited("PostgreSQL's shutdown", 30_000, /immediate/, async (context, isSlow) => {
  const { server, exited } = await fakeServer(context, isSlow ? MOVES_DATA : HANGS);
  // What other programs write does not count.
  fakeDevices(context, true);
  await server.stop({ stallMs: 30_000 });
  return (await exited).code === 0 ? null : "immediate";
});

limited("the start of a service", 60_000, /still starting.*service\.log/, async (context, isSlow) => {
  const directory = fakeTools(context, {});
  const socket = `${directory}/socket`;
  const unit = { name: "The service", kind: "service", unit: "muster.service", unitDirectory: "/nonexistent" };
  const daemon = new Daemon({
    ...unit,
    lastRun: `${directory}/last-run`,
    directory,
    socket,
    log: `${directory}/service.log`,
    processId: () => null,
  });
  // It has a session of its own, so it must exit by itself.
  const waits = `setInterval(() => fs.existsSync("${directory}") || process.exit(), 500);`;
  const loads = `setInterval(() => fs.readFileSync("/bin/sh"), 20);
    setTimeout(() => net.createServer().listen("${socket}"), 700)`;
  return daemon.start(["-e", waits + (isSlow ? loads : "")]).catch(({ next }: MusterError) => next);
});

limited("the switch of a migration", 5_000, /accepted nothing for 5 s/, async (context, isSlow) => {
  fakeTools(context, {});
  const qemu = childProcess.spawn("sh", ["-c", isSlow ? "while :; do :; done" : HANGS], {});
  let listener = (_name: string): void => undefined;
  let switched: Promise<void> | undefined;
  const qmp = {
    onEvent: (given: typeof listener) => ((listener = given), String),
    async execute(command: string) {
      if (command === "migrate") listener("STOP");
      if (command === "query-migrate") await (switched ??= isSlow ? sleepMs(12_000) : new Promise(String));
      return { status: command === "query-status" ? "postmigrate" : "completed" };
    },
  };
  const { signal } = new AbortController();
  await transfer(qmp as never, {
    uri: "",
    processId: qemu.pid!,
    downtimeMs: 0,
    bandwidthMibPerS: 0,
    signal,
    progress: String,
  });
});

test("a program that only waits for a processor is not stalled, but its total time is bounded", async (context) => {
  const waiting = `1 (sleep) R ${"0 ".repeat(40)}`;
  interceptFiles(context, "readFileSync", (path) => (/task\/\d+\/stat$/.test(path) ? waiting : undefined));
  const { errors } = await runTool("sleep", ["600"], { stallMs: 40, totalMs: 200 });
  assert.equal(errors, "it did not finish within 0.2 s");
});

test("a hook that only prints while it waits is stopped", async (context) => {
  hurry(context, 600_000);
  const hooks = new Hooks({ before: "for i in $(seq 100); do printf %5000s waiting; sleep 0.1; done", after: "" }, {});
  await assert.rejects(
    hooks.before(new AbortController().signal).finally(() => hooks.after()),
    /no progress/,
  );
});

test("a hook is stopped if its backup is cancelled while it starts", async () => {
  const stop = new AbortController();
  const hooks = new Hooks({ before: "sleep 10", after: "" }, {});
  const before = hooks.before(stop.signal);
  stop.abort(new Error("cancelled"));
  await assert.rejects(
    before.finally(() => hooks.after()),
    /cancelled/,
  );
});
