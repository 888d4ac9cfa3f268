import assert from "node:assert/strict";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import type { ResourceView } from "../../../src/model/views.ts";
import { vmSpecOf } from "../../../src/model/vms/spec.ts";
import { ask, sh } from "../../storage/rounds/commands.ts";
import { checkSafety } from "../../support/safety.ts";
import { Copy, Patterns } from "../../vms/support/patterns.ts";

/** A machine without an operating system migrates between n1 and n2, while its qcow2 image grows. */

export const VM = "vm1";
const RESOURCE = `${VM} machine`;
const COMMAND_LIMIT_MS = 360_000;
const BLOCKS_PER_STEP = 4;
/** The service cannot create its socket in a directory that an emulated host gets through 9p. */
const OWN_STATE_SCRIPT = "mkdir -p /srv/state; mount --bind /srv/state /var/lib/muster";

interface Vm {
  readonly uuid: string;
  readonly image: string;
  readonly patterns: Patterns;
}

/** Runs the command with the time that an emulated host needs. */
export async function muster(host: LabHost, ...args: readonly string[]): Promise<string> {
  const takesTimeout = args[0] !== "cluster" && args[0] !== "node";
  const command = [...host.musterCommand, ...args, ...(takesTimeout ? ["--timeout", "5m"] : [])];
  const { code, stdout, stderr } = await host.run(command, { timeoutMs: COMMAND_LIMIT_MS });
  assert.equal(code, 0, `${host.name}$ muster ${args.join(" ")}\n${stderr}`);
  return stdout;
}

export function report(text: string): void {
  console.log(`${Math.round(performance.now() / 1_000)} s: ${text}`);
}

function nodesOf(lab: Lab): readonly [LabHost, LabHost] {
  return [lab.host("n1"), lab.host("n2")];
}

export async function formCluster(lab: Lab): Promise<void> {
  const [first, second] = nodesOf(lab);
  await Promise.all(nodesOf(lab).map((host) => sh(host, OWN_STATE_SCRIPT)));
  await muster(first, "cluster", "create", "lab", "--profile", "slow");
  const { token } = JSON.parse(await muster(first, "node", "token", "--json")) as { readonly token: string };
  await muster(second, "node", "join", token);
  report("the cluster has formed");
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

/** Leaves the machine turned off. */
export async function migrateOften(lab: Lab, count: number): Promise<void> {
  // The switch is held while the source writes, and must not be given up meanwhile.
  await muster(lab.host("n1"), "resource", "set", RESOURCE, "MigrationDowntime=1m");
  const resource = (await ask<ResourceView>(lab.host("n1"), `/v1/resources/${encodeURIComponent(RESOURCE)}`))!;
  const { uuid, disks } = vmSpecOf(resource.privateProperties);
  const vm = { uuid, image: disks[0]!.source, patterns: new Patterns() };
  let source = lab.host(resource.ownerNode!);
  report(`${VM} runs on ${source.name}`);
  for (let number = 1; number <= count; number++) {
    const target = nodesOf(lab).find(({ name }) => name !== source.name)!;
    const grownBytes = await migrate(vm, number, source, target);
    assert.ok(grownBytes > 0, "the image did not grow");
    report(`migration ${number}, to ${target.name}: the image grew by ${grownBytes / 1024} KiB meanwhile`);
    source = target;
  }
  await muster(source, "vm", "stop", VM, "--turn-off");
  for (const host of nodesOf(lab)) {
    await vm.patterns.check(host, "qcow2", vm.image);
    const { code, stdout, stderr } = await host.run(["qemu-img", "check", vm.image], {
      timeoutMs: COMMAND_LIMIT_MS,
    });
    checkSafety("lost write", () => assert.equal(code, 0, stdout + stderr));
  }
  report(`${count} migrations, ${vm.patterns.summary}: nothing was lost, and qemu-img finds no error or leak.`);
}
