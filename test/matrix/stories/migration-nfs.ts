import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import type { DiskView } from "../../../src/model/disks.ts";
import type { ProcedureOutcome } from "../../../src/model/procedures/declaration.ts";
import type { ResourceView } from "../../../src/model/views.ts";
import { vmSpecOf } from "../../../src/model/vms.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { ask, sh } from "../../storage/rounds/commands.ts";
import { checkSafety } from "../../support/safety.ts";
import { Copy, Patterns } from "../../vms/support/patterns.ts";
import { VOLUME } from "../../volumes/rig.ts";

/**
 * A machine without an operating system migrates between two hosts with their own
 * kernel. Its qcow2 image is on a Shared Volume with the NFS engine, and grows after the target has opened it. A target
 * that trusts a cached size or cached data would lose those writes. With --pool, the volume is that of a pool, on DRBD.
 */

const VM = "vm1";
const RESOURCE = `${VM} machine`;
const COMMAND_LIMIT_MS = 360_000;
const GIB = 1024 ** 3;
const BLOCKS_PER_STEP = 4;
/** The service cannot create its socket in a directory that an emulated host gets through 9p. */
const OWN_STATE_SCRIPT = "mkdir -p /srv/state; mount --bind /srv/state /var/lib/muster";

interface Vm {
  readonly uuid: string;
  readonly image: string;
  readonly patterns: Patterns;
}

/** Runs the command with the time that an emulated host needs. */
async function muster(host: LabHost, ...args: readonly string[]): Promise<string> {
  const takesTimeout = args[0] !== "cluster" && args[0] !== "node";
  const command = [...host.musterCommand, ...args, ...(takesTimeout ? ["--timeout", "5m"] : [])];
  const { code, stdout, stderr } = await host.run(command, { timeoutMs: COMMAND_LIMIT_MS });
  assert.equal(code, 0, `${host.name}$ muster ${args.join(" ")}\n${stderr}`);
  return stdout;
}

function report(text: string): void {
  console.log(`${Math.round(performance.now() / 1_000)} s: ${text}`);
}

async function setUp(lab: Lab): Promise<void> {
  const [first, second] = [lab.host("n1"), lab.host("n2")];
  await Promise.all(lab.hosts.map((host) => sh(host, OWN_STATE_SCRIPT)));
  await muster(first, "cluster", "create", "lab", "--profile", "slow");
  const { token } = JSON.parse(await muster(first, "node", "token", "--json")) as { readonly token: string };
  await muster(second, "node", "join", token);
  report("the cluster has formed");
  if (values.pool) await createInPool(first);
  else {
    await muster(first, "disk", "add", VOLUME, lab.storage!.disks[0]!.device);
    await muster(first, "volume", "add", VOLUME);
    report("the volume is online");
    await muster(first, "vm", "create", VM, "--volume", VOLUME, "--size", "64G", "--memory", "64M");
  }
  // The switch is held while the source writes, and must not be given up meanwhile.
  await muster(first, "resource", "set", RESOURCE, "MigrationDowntime=1m");
}

/** The first guest creates the pool's volume, and each further disk makes it grow. */
async function createInPool(host: LabHost): Promise<void> {
  await muster(host, "pool", "create", "main", "--device", "n1:/dev/ubdb", "--device", "n2:/dev/ubdb");
  const small = ["vm", "create", "small", "--size", "100M", "--memory", "64M", "--no-start"];
  const preview = JSON.parse(await muster(host, ...small, "--dry-run", "--json")) as ProcedureOutcome;
  assert.match(preview.warnings.join(" "), /If its coordinator is lost, all of them pause/);
  await muster(host, ...small);
  const volumeBytes = async (): Promise<number> => (await ask<DiskView[]>(host, "/v1/disks"))![0]!.sizeBytes!;
  assert.ok((await volumeBytes()) < GIB);
  await muster(host, "vm", "resize", "small", "--size", "1G");
  await muster(host, "vm", "set", "small", "--add-disk", "1G");
  assert.ok((await volumeBytes()) > 2 * GIB);
  await assert.rejects(muster(host, "vm", "create", VM, "--size", "500G"), /can promise only/);
  await muster(host, "vm", "create", VM, "--size", "64G", "--memory", "64M");
  assert.ok((await volumeBytes()) > 66 * GIB);
  report("the volume has grown with its guests");
}

/** @returns by how many bytes the image grew while the target had it open */
async function migrate(vm: Vm, number: number, source: LabHost, target: LabHost): Promise<number> {
  const { uuid, image, patterns } = vm;
  const fileBytes = async (): Promise<number> => Number(await sh(source, `stat --format=%s ${image}`));
  let grownBytes = 0;
  await Copy.with(source, uuid, async (copy) => {
    const append = async (step: number): Promise<void> => {
      for (let at = 0; at < BLOCKS_PER_STEP; at++) await patterns.write(copy, number, step * BLOCKS_PER_STEP + at);
    };
    const write = async (): Promise<void> => {
      // The target listens by now, so it has opened the image.
      await copy.untilMigration((status) => ["setup", "active", "pre-switchover"].includes(status));
      const before = await fileBytes();
      await append(0);
      await copy.untilMigration((status) => status === "pre-switchover");
      await append(1);
      // The target has read this block when it last ran the machine.
      await patterns.write(copy, 0, 0);
      grownBytes = (await fileBytes()) - before;
      await copy.execute("migrate-continue", { state: "pre-switchover" });
    };
    const capabilities = [{ capability: "pause-before-switchover", state: true }];
    await copy.execute("migrate-set-capabilities", { capabilities });
    await Promise.all([write(), muster(source, "role", "move", VM, "--to", target.name, "--migration", "live")]);
  });
  await Copy.with(target, uuid, async (copy) => {
    // With a stale size or stale reference counts, this would allocate a cluster that the source has used.
    await patterns.write(copy, 0, number);
    await patterns.checkThrough(copy);
  });
  return grownBytes;
}

async function run(lab: Lab, count: number): Promise<void> {
  const resource = (await ask<ResourceView>(lab.host("n1"), `/v1/resources/${encodeURIComponent(RESOURCE)}`))!;
  const { uuid, disks } = vmSpecOf(resource.privateProperties);
  const vm = { uuid, image: disks[0]!.source, patterns: new Patterns() };
  let source = lab.host(resource.ownerNode!);
  report(`${VM} runs on ${source.name}`);
  for (let number = 1; number <= count; number++) {
    const target = lab.hosts.find(({ name }) => name !== source.name)!;
    const grownBytes = await migrate(vm, number, source, target);
    assert.ok(grownBytes > 0, "the image did not grow");
    report(`migration ${number}, to ${target.name}: the image grew by ${grownBytes / 1024} KiB meanwhile`);
    source = target;
  }
  await muster(source, "vm", "stop", VM, "--turn-off");
  for (const host of lab.hosts) {
    await vm.patterns.check(host, "qcow2", vm.image);
    const { code, stdout, stderr } = await host.run(["qemu-img", "check", vm.image], {
      timeoutMs: COMMAND_LIMIT_MS,
    });
    checkSafety("lost write", () => assert.equal(code, 0, stdout + stderr));
  }
  report(`${count} migrations, ${vm.patterns.summary}: nothing was lost, and qemu-img finds no error or leak.`);
}

const { values } = parseArgs({ options: { migrations: { type: "string", default: "10" }, pool: { type: "boolean" } } });
if (!/^[1-9]\d?$/.test(values.migrations)) {
  console.log("Usage: migration-nfs.ts [--migrations 10] [--pool]");
  process.exit(2);
}
const storage = values.pool
  ? ({ storage: "drbd", disks: [128 * GIB] } as const)
  : ({ storage: "iscsi", disks: [GIB] } as const);
const kernel = { ...storage, memoryMb: 2_048, needsGate: true };
await withLab({ hosts: ["n1", "n2"], kernel }, async (lab) => {
  await setUp(lab);
  await run(lab, Number(values.migrations));
});
