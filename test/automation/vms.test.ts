import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { promisify } from "node:util";
import { Cluster } from "../../src/automation/index.ts";
import { describeVms } from "../../src/core/index.ts";
import { simulateQemu } from "../unit/api/simulated-qemu.ts";
import { openOffice, TOKEN } from "./cluster.ts";

/** The same steps with a virtual machine in both languages. The nodes' part is simulated; test/vms has QEMU. */

const GIB = 1024 ** 3;

async function open(context: TestContext) {
  const { api, url, facade } = await openOffice();
  context.after(() => api.close());
  const done: string[] = [];
  simulateQemu(facade);
  const { "vm.snapshot": snapshot } = facade.jobs;
  const note = (what: string, isRunning: boolean): null => (
    done.push(`${what} ${isRunning ? "running" : "stopped"}`),
    null
  );
  facade.jobs["vm.snapshot"] = (node, order, control) => (
    note(order.action, order.isRunning),
    snapshot!(node, order, control)
  );
  facade.jobs["vm.resize"] = (_node, { isRunning }) => note("resize", isRunning);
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
