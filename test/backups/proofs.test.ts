import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { chmodSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { test } from "node:test";
import type { TestContext } from "node:test";
import type { MadeBackup } from "../../src/drivers/backups/attempt.ts";
import { script } from "../../src/drivers/backups/programs.ts";
import { Repository } from "../../src/drivers/backups/repository.ts";
import { replace } from "../../src/drivers/backups/restore.ts";
import { CannotTestHere, prepareSandbox, runInSandbox } from "../../src/drivers/backups/sandbox.ts";
import { qemuCapabilities } from "../../src/drivers/qemu/capabilities.ts";
import { memoryOfTestBytes, TEST_PROCESS_FILE } from "../../src/drivers/qemu/spare-memory.ts";
import type { BackupSource } from "../../src/model/backups/contents.ts";
import type { ResourceDocument } from "../../src/model/cluster-document.ts";
import { POSTGRESQL_ROOT } from "../../src/model/properties/database.ts";
import type { PropertyBag } from "../../src/model/properties/definition.ts";
import { VIRTUAL_MACHINE, vmSpecOf } from "../../src/model/vms/spec.ts";
import { proveBackup } from "../../src/service/backups/restore-test.ts";
import type { TestOptions } from "../../src/service/backups/restore-test.ts";
import { until } from "../support/until.ts";
import { Driver } from "../unit/core/driver.ts";
import { bootableGuest, GUEST_MEMORY, guestArguments, testGuest } from "../vms/support/guest.ts";
import { Bench } from "./support/bench.ts";

/** What the test of a backup proves, with real servers and guests, and without a cluster. */

const GIB = 1024 ** 3;
const programs = `${POSTGRESQL_ROOT}/${readdirSync(POSTGRESQL_ROOT).at(-1)}/bin`;
const AS_USER = `runuser -u postgres -- ${programs}`;
const { state } = Driver.started(1);

function backUp(bench: Bench, source: BackupSource, resource: ResourceDocument): Promise<MadeBackup> {
  const document = { online: false as const, resources: { [source.resource]: resource } };
  return bench.backUp({ sources: [source], settings: { role: { document, diskBytes: {} } } });
}

async function open(bench: Bench, { id, snapshots }: MadeBackup) {
  const manifest = await bench.repository.manifest({ id, snapshots, clusterId: "c1", backup: null });
  return { manifest, backup: { target: bench.target, id, parts: manifest.parts, snapshots: snapshots.slice(0, -1) } };
}

/** @returns the proofs, as "KIND: TEXT" */
async function prove(bench: Bench, made: MadeBackup, more: Partial<TestOptions> & { hasAgent?: boolean } = {}) {
  const spool = mkdtempSync(`${bench.top}/spool-`);
  chmodSync(spool, 0o711);
  const proofs = await proveBackup(
    state,
    { ...(await open(bench, made)), hasAgent: more.hasAgent ?? false },
    {
      open: (signal) => new Repository({ target: bench.target, cacheDirectory: `${bench.top}/cache`, signal }),
      spool,
      signal: bench.signal,
      onProgress: () => undefined,
      ...more,
    },
  );
  return proofs.map(({ kind, text }) => `${kind}: ${text}`).join("\n");
}

test("a copy reaches no network, process or file of its node, and a signal kills all its processes", async (t) => {
  const bench = await Bench.open(t);
  const directory = mkdtempSync(`${bench.top}/copy-`);
  await prepareSandbox(directory);
  const inside = async (text: string, signal = bench.signal): Promise<string> =>
    (await runInSandbox(directory, { command: script(text) }, signal)).trim();
  assert.equal(await inside("ip -o link show up; ls /var; grep -c /disk /proc/self/mountinfo || :"), "tmp\n0");
  await assert.rejects(inside(`ls ${bench.top}`), /No such file/);
  await assert.rejects(inside("touch /etc/muster-test"), /Read-only file system/);
  await assert.rejects(inside(`kill -0 ${process.pid}`), /No such process/);
  await inside("umask 0; echo > /tmp/socket");
  chmodSync(directory, 0o711);
  await bench.sh(`cat $(find ${directory} -name socket)`);
  await assert.rejects(bench.sh(`setpriv --reuid=1 cat $(find ${directory} -name socket)`), /Permission denied/);

  const stop = new AbortController();
  const marker = `muster-${randomUUID()}`;
  const hog = `text=$(head -c 40M /dev/zero | tr '\\0' x); sleep 1000; : ${marker}`;
  const running = inside(`setpriv --reuid=1 setsid bash -c '${hog.replaceAll("'", '"')}' & wait`, stop.signal);
  await until("its memory counts as free for a guest", () => memoryOfTestBytes() > 40 * 1024 ** 2);
  stop.abort(new Error("stopped"));
  await assert.rejects(running, /stopped/);
  await until("its processes are gone", async () => (await bench.sh(`pgrep -fc '[m]${marker.slice(1)}' || :`)) === "0");
  assert.equal(memoryOfTestBytes(), 0);
});

test("the processes of a copy die with the service, also those of another user", async (t) => {
  const bench = await Bench.open(t);
  const directory = mkdtempSync(`${bench.top}/copy-`);
  await prepareSandbox(directory);
  const command = ["setpriv", "--reuid=1", "sleep", `1000.${process.pid}`];
  const code = `const { runInSandbox } = await import("${import.meta.resolve("../../src/drivers/backups/sandbox.ts")}");
    await runInSandbox("${directory}", { command: ${JSON.stringify(command)} }, new AbortController().signal);`;
  const service = spawn(process.execPath, ["--input-type=module", "--eval", code], { stdio: "inherit" });
  t.after(() => (service.kill("SIGKILL"), rmSync(TEST_PROCESS_FILE, { force: true })));
  const count = () => bench.sh(`pgrep -cxf 'sleep 1000.${process.pid}' || :`);
  await until("the copy runs", async () => (await count()) === "1");
  service.kill("SIGKILL");
  await until("it is gone", async () => (await count()) === "0");
});

test("files are read without being stored, and a damaged piece fails the test", async (t) => {
  const bench = await Bench.open(t);
  await bench.sh(
    "mkdir disk/a; head -c 20M /dev/urandom > disk/a/large; echo text > disk/small; ln -s small disk/link",
  );
  const made = await backUp(bench, bench.files(), { type: "Physical Disk" });
  const spare = async () => ({ memoryBytes: GIB, spaceBytes: 4_096 });
  assert.equal(await prove(bench, made, { spare }), "read: it has read 2 files with 20 MiB");
  await bench.sh(`pack=$(ls -S repo/data/*/* | head -n 1); chmod u+w $pack
    dd if=/dev/zero of=$pack bs=1k seek=1000 count=1 conv=notrunc status=none`);
  await assert.rejects(prove(bench, made), /'data' of backup 00000001: backup 00000001 is damaged/);
});

async function postgresql(t: TestContext, initialization: string) {
  const bench = await Bench.open(
    t,
    `for one in data publisher copy; do ${AS_USER}/pg_ctl -D $one -m immediate stop || :; done`,
  );
  const control = (name: string, port: number, action: string) =>
    bench.sh(`${AS_USER}/pg_ctl -D ${name} -l socket/${name}.log -o "-h '' -k $PWD/socket -p ${port}" ${action}`);
  const sql = (text: string, port = 5544) => bench.sh(`${AS_USER}/psql -XAtq -h $PWD/socket -p ${port} -c "${text}"`);
  const create = (name: string) =>
    bench.sh(`install -d -o postgres ${name} socket
      ${AS_USER}/initdb --no-sync --auth-local=peer ${initialization} ${name}
      printf '%s\\n' "fsync = off" "wal_level = logical" >> ${name}/postgresql.conf`);
  await create("data");
  const directory = `${bench.top}/data`;
  // None of these may be used by a copy.
  await bench.sh(`cat >> data/postgresql.conf <<< "external_pid_file = '$PWD/socket/pid'
    archive_mode = on
    archive_command = 'echo \\$PWD >> $PWD/socket/archived'
    shared_preload_libraries = 'pg_stat_statements'"`);
  await control("data", 5544, "start");
  const properties = { CommandLine: `${programs}/postgres`, DataDirectory: directory, DatabaseServer: "postgresql" };
  const socket = { host: `${bench.top}/socket`, port: 5544 };
  const source = {
    kind: "postgresql",
    resource: "db",
    isReplicated: false,
    directory,
    programs,
    user: "postgres",
  } as const;
  const save = () => backUp(bench, { ...source, socket }, { type: "Generic Application", properties });
  return { bench, control, sql, create, save };
}

for (const [initialization, passed, found] of [
  ["--data-checksums", /^checked: .* passed pg_checksums and pg_amcheck$/, /pg_checksums has found damage: .*block 3/],
  ["", /^checked: .* passed (pg_checksums and )?pg_amcheck/, /(pg_amcheck|pg_checksums) has found damage: .*block 3/],
] as const)
  test(`PostgreSQL passes, and fails with a page damaged before the backup ${initialization}`, async (t) => {
    const { bench, control, sql, save } = await postgresql(t, initialization);
    await sql("create table orders as select n, md5(n::text) from generate_series(1, 5000) n");
    const sound = await save();
    assert.match(await prove(bench, sound), passed);

    const tight = (memoryBytes: number, spaceBytes: number) => ({ spare: async () => ({ memoryBytes, spaceBytes }) });
    const refusal = (reason: RegExp) => (error: Error) => error instanceof CannotTestHere && reason.test(error.message);
    await assert.rejects(prove(bench, sound, tight(GIB / 2, GIB)), refusal(/needs 1(\.0)? GiB of free memory/));
    await assert.rejects(prove(bench, sound, tight(2 * GIB, GIB / 20)), refusal(/more than half of the 51 MiB/));
    let calls = 0;
    const spare = async () => ({ memoryBytes: calls++ === 0 ? 2 * GIB : 0, spaceBytes: GIB });
    await assert.rejects(prove(bench, sound, { spare }), refusal(/the node needed its memory/));

    const file = await sql("select pg_relation_filepath('orders')");
    await control("data", 5544, "stop");
    // pg_basebackup takes a page with such a header for a new one, and does not check it.
    await bench.sh(
      `head -c 512 /dev/zero | tr '\\0' '\\377' | dd of=data/${file} bs=8192 seek=3 conv=notrunc status=none`,
    );
    await control("data", 5544, "start");
    await assert.rejects(prove(bench, await save()), found);
  });

test("neither a test nor a restored copy of PostgreSQL uses the original's slot or archive", async (t) => {
  const { bench, control, sql, create, save } = await postgresql(t, "");
  await create("publisher");
  await control("publisher", 5545, "start");
  await sql("create table orders (n int); create publication shop for table orders", 5545);
  await sql("create table orders (n int)");
  await sql(`create subscription shop connection 'host=$PWD/socket port=5545' publication shop`);
  const rows = (port: number) => sql("select count(*) from orders", port);
  await sql("insert into orders values (1)", 5545);
  await until("the original subscribes", async () => (await rows(5544)) === "1");
  const made = await save();
  await control("data", 5544, "stop");
  await sql("insert into orders values (2)", 5545);

  assert.match(await prove(bench, made), /^checked/);
  const place = { directory: `${bench.top}/copy`, programs, user: "postgres", part: 0, log: 1 };
  const replacements = [{ kind: "database", server: "postgresql", ...place, isCopy: true }] as const;
  const order = { backup: (await open(bench, made)).backup, replacements, token: "former", staged: "new" };
  for (const step of ["stage", "commit"] as const)
    await replace(bench.repository, { ...order, step }, { signal: bench.signal, progress: () => undefined });
  await control("copy", 5546, "start");
  assert.equal(await sql("select count(*) from pg_stat_activity where backend_type ~ 'logical|archiver'", 5546), "0");
  await control("data", 5544, "start");
  await until("the original gets the change", async () => (await rows(5544)) === "2");
  assert.equal(await rows(5546), "1");
  await control("data", 5544, "stop");
  await sql("drop subscription shop", 5546);
  assert.equal(await sql("select slot_name from pg_replication_slots where slot_name = 'shop'", 5545), "shop");
  assert.equal(await bench.sh("sort -u socket/archived"), `${bench.top}/data`);
});

test("MariaDB passes its check, fails with a damaged page, and its copy does not replicate", async (t) => {
  const client = "--no-defaults --socket=$PWD/data/mariadb.sock";
  const bench = await Bench.open(t, `mariadb-admin ${client} shutdown`);
  const directory = `${bench.top}/data`;
  const sql = (text: string) => bench.sh(`mariadb ${client} -Ne "${text}"`);
  await bench.sh(`install -d -o mysql data
    mariadb-install-db --no-defaults --skip-test-db --user=mysql --auth-root-socket-user=mysql --datadir=$PWD/data
    printf '%s\\n' [mariadbd] datadir=$PWD/data log-error=$PWD/data/log innodb-log-file-size=8M > data/my.cnf
    setsid -f mariadbd --defaults-file=$PWD/data/my.cnf --user=mysql --socket=$PWD/data/mariadb.sock \
      --skip-networking &> /dev/null
    until mariadb-admin ${client} ping 2> /dev/null; do sleep 0.1; done`);
  await sql(`create database shop; use shop; create table orders select seq from seq_1_to_5000;
    create table notes (n int primary key, text text) engine myisam select seq n, md5(seq) text from seq_1_to_5000`);
  const place = { directory, programs: "/usr/sbin", user: "mysql" };
  const properties = {
    CommandLine: "/usr/sbin/mariadbd",
    DataDirectory: directory,
    DatabaseServer: "mariadb",
    User: "mysql",
  };
  const save = () =>
    backUp(
      bench,
      { kind: "mariadb", resource: "db", isReplicated: false, ...place },
      { type: "Generic Application", properties },
    );
  const sound = await save();
  assert.equal(await prove(bench, sound), "checked: MariaDB has started, and passed mariadb-check");

  const copy = {
    kind: "database",
    server: "mariadb",
    ...place,
    directory: `${bench.top}/copy`,
    part: 0,
    log: null,
    isCopy: true,
  } as const;
  const order = {
    step: "stage",
    backup: (await open(bench, sound)).backup,
    replacements: [copy],
    token: "former",
    staged: "new",
  } as const;
  await replace(bench.repository, order, { signal: bench.signal, progress: () => undefined });
  assert.match(
    await bench.sh("mariadbd --defaults-file=$(echo $PWD/copy.*/my.cnf) --print-defaults"),
    /--skip-slave-start/,
  );

  // mariadb-backup itself refuses a damaged page of InnoDB or Aria.
  await sql("flush tables");
  await bench.sh("dd if=/dev/urandom of=data/shop/notes.MYD bs=1k seek=33 count=2 conv=notrunc status=none");
  await assert.rejects(prove(bench, await save()), /mariadb-check has found damage: .*shop\.notes/);
});

async function backUpGuest(bench: Bench, more: PropertyBag): Promise<MadeBackup> {
  const properties = {
    Uuid: randomUUID(),
    Memory: GUEST_MEMORY,
    MachineType: (await qemuCapabilities()).machineTypes.find((type) => type.startsWith("pc-q35-"))!,
    StateDirectory: bench.top,
    Disks: [
      `disk0 source=${bench.top}/disk0.qcow2 format=qcow2 slot=8`,
      "shared source=iscsi://10.0.0.1/iqn.2026-01.test:a/0 slot=10",
      "installer source=/nowhere.iso media=cdrom slot=11",
    ],
    Networks: ["net0 bridge=absent mac=52:54:00:00:00:01 slot=9"],
    ...more,
  };
  const source = { kind: "guest", resource: "vm", spec: vmSpecOf(properties), isRunning: false } as const;
  return backUp(bench, source, { type: VIRTUAL_MACHINE, properties });
}

test("a guest boots until its agent answers, and fails once its boot loader is erased", async (t) => {
  const bench = await Bench.open(t);
  await bench.sh(`cp ${await bootableGuest("10.77.0.80")} disk0.qcow2`);
  assert.match(await prove(bench, await backUpGuest(bench, {})), /^booted/);
  await bench.sh("qemu-io -c 'write -z 0 440' disk0.qcow2");
  const bootLimits = { unloadedMs: 3_000 };
  await assert.rejects(
    prove(bench, await backUpGuest(bench, {}), { bootLimits }),
    /its boot sector has loaded nothing/,
  );
  await bench.sh("qemu-io -c 'write -z 0 512' disk0.qcow2");
  await assert.rejects(prove(bench, await backUpGuest(bench, {})), /it has no bootable disk/);
});

test("a guest boots with UEFI, a TPM and a direct kernel, and without an agent the proof is weaker", async (t) => {
  const bench = await Bench.open(t);
  const { kernel, initrd } = await testGuest();
  await bench.sh(`qemu-img create -f qcow2 disk0.qcow2 8M; cp /usr/share/OVMF/OVMF_VARS_4M.fd uefi-variables.fd`);
  const direct = { Kernel: kernel, Initrd: initrd, KernelArguments: guestArguments() };
  assert.match(
    await prove(bench, await backUpGuest(bench, { ...direct, Firmware: "uefi", Tpm: 1, Memory: 256 })),
    /^booted/,
  );

  const silent = await backUpGuest(bench, {
    ...direct,
    KernelArguments: guestArguments("rdinit=/bin/busybox -- sleep 1000"),
  });
  const bootLimits = { quietMs: 2_000 };
  assert.match(
    await prove(bench, silent, { bootLimits }),
    /^started: .*Only an answer of qemu-guest-agent would prove/,
  );
  await assert.rejects(prove(bench, silent, { bootLimits, hasAgent: true }), /its agent has not answered/);
  await assert.rejects(prove(bench, await backUpGuest(bench, { Kernel: "/nowhere" })), CannotTestHere);
});

test("a guest with UEFI and without an agent fails if its firmware finds no boot loader", async (t) => {
  const bench = await Bench.open(t);
  await bench.sh("qemu-img create -f qcow2 disk0.qcow2 8M");
  // With Secure Boot the firmware gives up. Without it, it starts its shell.
  for (const SecureBoot of [0, 1]) {
    const made = await backUpGuest(bench, { Firmware: "uefi", SecureBoot, Memory: 256 });
    const bootLimits = { unloadedMs: 2_000, quietMs: 45_000 };
    await assert.rejects(prove(bench, made, { bootLimits }), /its firmware has found no boot loader/);
  }
});
