import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { NodeUsage, UsageSample, UsageView } from "../../src/model/usage.ts";
import { Launcher } from "./support/launcher.ts";
import { kill } from "./support/processes.ts";
import { Sandbox } from "./support/sandbox.ts";
import { until } from "./support/until.ts";

/** What nodes and roles use, with a sample every second. */

const ADDRESS = "127.0.47.1";
const STEP_MS = 1_000;
const HELD_BYTES = 200 * 1024 ** 2;
/** A quarter of a processor, in a child of the role's program. */
const BURNER = `globalThis.held = Buffer.alloc(${HELD_BYTES}, 1);
setInterval(() => { for (const since = process.cpuUsage(); process.cpuUsage(since).user < 25_000; ); }, 100);`;

const sandbox = new Sandbox(ADDRESS);
let launcher: Launcher;

const usageOf = (role: string): Promise<UsageView> => launcher.get(`/v1/groups/${role}/usage`);
const isBusy = ({ processors, memoryBytes }: UsageSample): boolean => processors! > 0.1 && memoryBytes! > HELD_BYTES;

function busyOn(node: string): Promise<UsageView> {
  return until(`the role is busy on ${node}`, async () => {
    const view = await usageOf("burner");
    return view.samples.some((sample) => sample.node === node && isBusy(sample)) && view;
  });
}

before(async () => {
  launcher = await Launcher.start(sandbox, {
    options: ["--address", ADDRESS, "--port", "18479"],
    environment: { MUSTER_USAGE_STEP_MS: String(STEP_MS) },
  });
});

after(() => sandbox.dispose());

test("every node reports its capacity and usage", async () => {
  const nodes = await until("all have a sample", async () => {
    const all = await launcher.get<NodeUsage[]>("/v1/usage");
    return all.every(({ latest }) => typeof latest?.diskUsedBytes === "number") && all;
  });
  assert.deepEqual(
    nodes.map(({ latest }) => latest!.node),
    launcher.nodeNames,
  );
  for (const { latest, processors, memoryBytes, diskBytes } of nodes) {
    assert.ok(latest!.processors !== null && latest!.processors < 1.5 * processors!);
    assert.ok(latest!.memoryBytes! > 0 && latest!.memoryBytes! < memoryBytes!);
    assert.ok(latest!.diskUsedBytes! > 0 && latest!.diskUsedBytes! < diskBytes!);
  }
  await assert.rejects(usageOf("nothing"), /nothing/);
});

test("a role shows its processor time and memory, and keeps its history after a move", async () => {
  const program = ["sh", "-c", '"$0" -e "$1"; exit 1', process.execPath, BURNER];
  const args = ["role", "create", "burner", "--directory", launcher.directory];
  const created = await sandbox.muster([...args, "--", ...program]);
  assert.equal(created.exitCode, 0, created.stderr);
  const from = (await launcher.group("burner")).ownerNode!;
  const earlier = (await busyOn(from)).samples;
  const to = launcher.nodeNames.find((node) => node !== from)!;
  await launcher.json("role", "move", "burner", "--to", to);

  const { samples, missing, processors, diskBytes } = await busyOn(to);
  assert.deepEqual(samples.slice(0, earlier.length), earlier);
  assert.deepEqual([missing, processors, diskBytes], [[], null, null]);
  for (const sample of samples) {
    assert.deepEqual([sample.atMs % STEP_MS, sample.diskUsedBytes], [0, null]);
    assert.ok(sample.processors! < 1.5 && sample.memoryBytes! < 1.5 * HELD_BYTES, JSON.stringify(sample));
  }
  const other = (await usageOf("web")).samples;
  assert.ok(other.length > 0 && other.every(({ memoryBytes }) => memoryBytes! < HELD_BYTES));

  kill((await launcher.node(from)).information!.processId, "SIGSTOP");
  const without = await launcher.client(to).get<UsageView>("/v1/groups/burner/usage");
  assert.ok(without.missing.includes(from));
  assert.ok(without.samples.some(isBusy));
});
