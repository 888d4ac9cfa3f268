import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { promisify } from "node:util";
import { Cluster } from "../../src/automation/index.ts";
import { describeVms } from "../../src/core/index.ts";
import type { VmOrder } from "../../src/model/vms/requests.ts";
import { openOffice, TOKEN } from "./cluster.ts";

/** The same steps with a virtual machine in both languages. The nodes' part is simulated; test/vms has QEMU. */

const GIB = 1024 ** 3;

async function open(context: TestContext) {
  const { api, url, facade } = await openOffice();
  context.after(() => api.close());
  const done: string[] = [];
  const snapshots: object[] = [];
  facade.answers.examine = () => ({ before: null, after: null });
  facade.answers.machineQuery = facade.answers.machineChange = async (_node, { name, order }) => {
    const { isRunning, action, name: snapshot } = order as VmOrder<"snapshot">;
    if (name === "snapshot" || name === "resize") done.push(`${action ?? name} ${isRunning ? "running" : "stopped"}`);
    if (action === "create") snapshots.push({ name: snapshot, atMs: 0, disks: ["disk0"] });
    const support = { hasKvm: true, machineTypes: ["pc-q35-7.2"], cpuModels: ["Nehalem"] };
    return { result: name === "support" ? support : name === "snapshots" ? snapshots : null } as never;
  };
  const check = (): void => {
    assert.deepEqual(done, ["create running", "resize running", "revert stopped"]);
    assert.deepEqual(describeVms(facade.state()), []);
  };
  return { url, check };
}

test("in JavaScript, with the metrics", async (context) => {
  const { url, check } = await open(context);
  const cluster = await Cluster.Open(url, { token: TOKEN });
  await cluster.Run("vm create", { name: "vm1", rbdPool: "p", sizeBytes: GIB, bridges: ["br0"] });
  const vm = cluster.VirtualMachines["vm1"]!;
  await vm.SetHardware(2_048);
  assert.equal((await vm.Hardware)!.memoryMib, 2_048);
  await vm.Start();
  const metrics = await (await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${TOKEN}` } })).text();
  assert.match(metrics, /^muster_vm_running\{.*role="vm1"\} 1$/m);
  assert.match(metrics, /^muster_vm_memory_bytes\{.*\} 2147483648$/m);
  await vm.CreateSnapshot("first");
  await vm.ResizeDisk(2 * GIB);
  await assert.rejects(vm.RevertToSnapshot("first"), /must be stopped/);
  await vm.Stop("turnOff");
  await vm.RevertToSnapshot((await vm.GetSnapshots())[0]!.name);
  assert.match((await vm.Export()).xml, /<name>vm1</);
  await vm.Delete(true);
  check();
});

test("in Python", async (context) => {
  const { url, check } = await open(context);
  const script = `
import muster
cluster = muster.Cluster.Open("${url}", token="${TOKEN}")
machine = cluster.VirtualMachines.CreateItem("vm1", rbdPool="p", sizeBytes=${GIB}, bridges=["br0"])
machine.SetHardware(memoryMib=2048)
machine.Start()
machine.CreateSnapshot("first")
machine.ResizeDisk(${2 * GIB})
machine.Stop("turnOff")
machine.RevertToSnapshot(machine.GetSnapshots()[0]["name"])
print(machine.Hardware["memoryMib"], machine.State, "<name>vm1<" in machine.Export()["xml"])
machine.Delete(True)`;
  const env = { ...process.env, PYTHONPATH: join(import.meta.dirname, "../../packaging/python") };
  const { stdout } = await promisify(execFile)("python3", ["-B", "-c", script], { env });
  assert.equal(stdout, "2048 Offline True\n");
  check();
});
