import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { fork, nextBackupTask, recordsOf, taskOf } from "../../src/core/index.ts";
import { manifestTags } from "../../src/model/backups/catalogue.ts";
import { DAY_MS, taskKey } from "../../src/model/backups/records.ts";
import type { StoredBackup } from "../../src/model/backups/views.ts";
import { sleepMs } from "../../src/platform/clock.ts";
import { sealCommand } from "../../src/service/admission/secret-values.ts";
import { runTask } from "../../src/service/backups/tasks.ts";
import { doPlainJob } from "../support/jobs.ts";
import { until } from "../support/until.ts";
import type { FacadeOfCore } from "../unit/api/facade.ts";
import { openInProcess } from "../unit/cli/in-process.ts";

/** What the commands report about a real repository. The cluster is in this process, and backs up its configuration. */

type Place = Awaited<ReturnType<typeof openPlace>>;

/** Does the work of a node until the signal. */
async function serve(facade: FacadeOfCore, signal: AbortSignal, onIdle: () => void): Promise<void> {
  const { directory, secrets, nodeName } = facade;
  const options = {
    directory,
    secrets,
    nodeName,
    clusterId: "c",
    pools: null,
    savedFiles: async () => null,
    state: () => fork(facade.state()),
  };
  const send = facade.command.bind(facade);
  facade.command = (command, ...rest) => send(sealCommand(facade.state(), secrets, command), ...rest);
  facade.answers.job = async (_node, { start }) => ({
    kind: "done",
    result: await doPlainJob(start!, options, { signal, progress: () => undefined }),
  });
  for (; !signal.aborted; await sleepMs(20)) {
    // On the clock of this cluster, no pause after a failure is ever over.
    const next = nextBackupTask(facade.state(), { name: nodeName, isOrderer: true }, 30_000);
    if (next === null) onIdle();
    if (next === null) continue;
    const attempt = { task: taskKey(next.work), id: randomBytes(4).toString("hex") };
    await send({ verb: "backup.begin", ...attempt, node: nodeName, incarnation: 1 });
    const result = await runTask(options, taskOf(facade.state(), next.work), signal, () => undefined);
    await send({ verb: "backup.finish", ...attempt, ...result });
  }
}

async function openPlace() {
  const directory = mkdtempSync(`${tmpdir()}/muster-records-`);
  const [repository, password] = [`${directory}/repository`, `--password-file=${directory}/password`];
  writeFileSync(`${directory}/password`, "open sesame");
  const [cluster, stop] = [await openInProcess(), new AbortController()];
  let isIdle = false;
  const serving = serve(Object.assign(cluster.facade, { directory }), stop.signal, () => (isIdle = true));
  const restic = (...args: string[]): string =>
    execFileSync("restic", ["--no-cache", `--repo=${repository}`, password, ...args], {
      input: "{}",
      encoding: "utf8",
    });
  return {
    repository,
    password,
    restic,
    ids: () => recordsOf(cluster.facade.state(), "nas").map(({ id }) => id),
    packs: () =>
      readdirSync(`${repository}/data`, { recursive: true, encoding: "utf8" }).filter((one) => one.length > 2),
    /** Runs a command, and then all tasks that are due. */
    async expect(line: string, pattern: RegExp): Promise<void> {
      const printed = await cluster.muster(line);
      if (process.env["VERBOSE"] !== undefined) console.error(`$ muster ${line}\n${printed}`);
      assert.match(printed.replaceAll(/\s+/g, " "), pattern);
      isIdle = false;
      await until("the tasks are done", () => isIdle);
    },
    /** Stores a backup with these tags, whose file has this time. */
    plant(given: Pick<StoredBackup, "id" | "atWallMs">, arrivalMs = given.atWallMs): void {
      const rest = { clusterId: "o", clusterName: "office", job: "nightly", role: null, sizeBytes: 2 };
      const tags = manifestTags({ ...rest, consistency: "crash", ...given }, 0);
      const before = readdirSync(`${repository}/snapshots`);
      restic("backup", "--stdin", `--tag=${tags.join()}`, `--time=${new Date(given.atWallMs).toLocaleString("sv")}`);
      const file = readdirSync(`${repository}/snapshots`).find((one) => !before.includes(one));
      utimesSync(`${repository}/snapshots/${file}`, arrivalMs / 1_000, arrivalMs / 1_000);
    },
    async [Symbol.asyncDispose](): Promise<void> {
      stop.abort();
      await Promise.all([serving, cluster.close()]);
      rmSync(directory, { recursive: true });
    },
  };
}

async function setUp({ expect, repository, password }: Place, options = ""): Promise<void> {
  await expect(`backup target add nas ${repository} ${password} --verify-days 0 ${options}`, /Added/);
  await expect("backup job add nightly --all --at none --keep-last 5", /nightly/);
  await expect("backup run", /Make the backup/);
}

test("removed snapshots fail the verification, and their data stay until the loss is accepted", async () => {
  await using place = await openPlace();
  const { expect, repository, packs } = place;
  await setUp(place);
  const [[id], data] = [place.ids(), packs()];
  renameSync(`${repository}/snapshots`, `${repository}/taken`);
  mkdirSync(`${repository}/snapshots`);
  await expect("backup verify", new RegExp(`\\(${id}\\) is missing.*muster backup target repair nas`));
  await expect("status", /Backup target 'nas' is damaged.*muster backup target repair nas/);
  await expect("backup status", /Backup target 'nas' is damaged/);
  await expect("backup list", new RegExp(`${id} .* missing .* whole`));
  await expect("backup run --dry-run", /Target 'nas' is damaged/);
  await expect("backup target repair nas --accept-loss --dry-run", new RegExp(`Give up the backup ${id}`));
  await expect(
    "backup target repair nas",
    new RegExp(`backup ${id} of the configuration .* is missing.*--accept-loss`),
  );
  assert.ok(data.every((one) => packs().includes(one)));
  await expect("backup target repair nas --accept-loss", /1 backup, no damage.*is sound/);
  assert.ok(!data.some((one) => packs().includes(one)));
});

for (const appendOnly of ["", "--append-only"])
  test(`a repair leads from lost data to a sound target ${appendOnly}`, async () => {
    await using place = await openPlace();
    const { expect, repository, password } = place;
    await setUp(place, appendOnly);
    const [id] = place.ids();
    const index = JSON.parse(place.restic("cat", "index", "--quiet", readdirSync(`${repository}/index`)[0]!));
    const { id: pack } = index.packs.find(({ blobs }: { blobs: { type: string }[] }) => blobs[0]!.type === "data");
    rmSync(`${repository}/data/${pack.slice(0, 2)}/${pack}`);
    await expect("backup run", /Make the backup/);
    await expect("status", new RegExp(`is damaged: 1 backup \\(${id}\\).*muster backup target repair nas`));
    if (appendOnly) {
      await expect(`backup prune ${repository} ${password} --keep-last 1`, /Nothing expires/);
      await expect(`backup prune ${repository} ${password} --repair`, /Repaired/);
    }
    await expect("backup target repair nas", new RegExp(`backup ${id} .* is damaged: .*manifest.json.*--accept-loss`));
    if (appendOnly) await expect(`backup prune ${repository} ${password} --delete ${id}`, /Removed: 1/);
    await expect("backup target repair nas --accept-loss", new RegExp(`Give up the backup ${id}.*is sound`));
    await expect("backup status", /^(?!.*(damaged|failed))/);
  });

test("another cluster's backup is named, and own ones are adopted after their target was added again", async () => {
  await using place = await openPlace();
  const { expect, repository, password } = place;
  await setUp(place);
  const ids = place.ids();
  place.plant({ id: "a0000001", atWallMs: DAY_MS });
  await expect("backup list", /a0000001 .* whole, inherited nas nightly of cluster 'office'/);
  await expect("backup delete a0000001", /is a backup of cluster 'office'.* --from-cluster office/);
  await expect("backup job remove nightly", /nightly/);
  await expect("backup target remove nas", /Forget/);
  await expect(`backup target add nas ${repository} ${password}`, /Added/);
  await expect("backup target adopt nas", /several clusters/);
  await expect("backup delete a0000001 --from-cluster office", /Have the next cleanup/);
  await expect("status", /in the name of this cluster/);
  await expect("backup target adopt nas", /Adopted 1 backup/);
  await expect("backup status", /^(?!.*in the name)/);
  assert.deepEqual(place.ids(), ids);
});

test("the server dates backups by its own files", async () => {
  await using place = await openPlace();
  const now = Date.now();
  place.restic("init");
  for (const age of [5, 4, 3]) place.plant({ id: `a000000${age}`, atWallMs: now - age * DAY_MS });
  place.plant({ id: "f0000001", atWallMs: now + 9 * DAY_MS }, now - 2 * DAY_MS);
  place.plant({ id: "a0000003", atWallMs: now - 99 * DAY_MS }, now - 2 * DAY_MS);
  const line = `backup prune ${place.repository} ${place.password} --keep-daily 2`;
  await place.expect(`${line} --dry-run`, /a0000005 .* Would remove: 1. Kept: 3/);
  await place.expect(line, /a0000005 .* Removed: 1.* were added to backup a0000003.* f0000001 claims to be from/);
  assert.equal(readdirSync(`${place.repository}/snapshots`).length, 4);
});

test("a lock that could not be removed while the target was away is removed at the next backup", async (t) => {
  await using place = await openPlace();
  const { expect, repository, password } = place;
  // This target has no cleanup. One on the same node would remove the lock too, but one on another node cannot.
  await setUp(place, "--append-only");
  const locks = (): string[] => readdirSync(`${repository}/locks`).filter((name) => /^[\da-f]{64}$/.test(name));
  const killed = spawn("restic", ["--no-cache", `--repo=${repository}`, password, "backup", "--stdin"]);
  t.after(() => killed.kill("SIGKILL"));
  await until("restic has its lock", () => locks().length > 0);
  killed.kill("SIGKILL");
  await once(killed, "exit");
  renameSync(repository, `${repository}.away`);
  await expect("backup run --no-wait", /backup/);
  await expect("backup status", /Failed/);
  renameSync(`${repository}.away`, repository);
  await expect("backup run", /Make the backup/);
  await until("the lock is gone", () => locks().length === 0, { limitMs: 30_000 });
});
