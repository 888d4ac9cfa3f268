import assert from "node:assert/strict";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { whyCannotRun } from "../../../src/drivers/qemu/capabilities.ts";
import { CommandRefused, joined, JsonLines } from "../../../src/drivers/qemu/json-lines.ts";
import { DoesNotConverge, requireProgress } from "../../../src/drivers/qemu/migration.ts";
import { whyDifferent } from "../../../src/resources/vms/ticket.ts";
import { overlapOf } from "../../vms/support/copy-watch.ts";

test("a processor model can run if every feature that it keeps or adds is there", () => {
  const qemu = {
    version: "7.2.0",
    hasKvm: true,
    machineTypes: ["pc-q35-7.2"],
    cpuModels: [{ name: "Haswell", missingFeatures: ["hle", "rtm"] }],
    cpuFeatures: ["aes"],
    blockDrivers: [],
    deprecatedMachineTypes: [],
  };
  const why = (cpuModel: string): string | null => whyCannotRun(qemu, { machineType: "pc-q35-7.2", cpuModel });
  assert.match(why("Haswell,-hle,+sgx")!, /lacks rtm, sgx,/);
  assert.equal(why("Haswell,-hle,-rtm,+aes"), null);
  assert.match(why("Future")!, /no model Future/);
});

test("a migration is given up when it fails, stalls or does not converge", () => {
  const ram = { transferred: 150, remaining: 10, total: 100, "dirty-sync-count": 3, mbps: 80 };
  const active = { status: "active", ram, "expected-downtime": 900 };
  requireProgress(active);
  assert.throws(() => requireProgress({ status: "failed", "error-desc": "reset" }), /failed: reset/);
  for (const more of [{ transferred: 501 }, { "dirty-sync-count": 31 }])
    assert.throws(() => requireProgress({ ...active, ram: { ...ram, ...more } }), DoesNotConverge);
});

test("a target with other hardware, disks or accelerator is refused", () => {
  const source = { spec: "a", sizes: "b", hasKvm: true };
  assert.equal(whyDifferent(source, { ...source }, "web"), null);
  assert.match(whyDifferent(source, { ...source, spec: "x" }, "web")!, /hardware was changed/);
  assert.match(whyDifferent(source, { ...source, sizes: "x" }, "web")!, /disks of other sizes/);
  assert.match(whyDifferent(source, { ...source, hasKvm: false }, "web")!, /KVM/);
});

test("answers are matched by id, whatever else QEMU sends", async () => {
  const [readable, writable] = [new PassThrough(), new PassThrough()];
  const lines = new JsonLines(joined(readable, writable), "QEMU");
  writable.on("data", (text) => {
    const { id, execute } = JSON.parse(String(text)) as Record<string, string>;
    const answer = execute === "good" ? { return: 7 } : { error: { desc: "no" } };
    readable.write(`{"event":"RESET"}\n{"id":"old","return":1}\n`);
    if (execute !== "silent") readable.write(`${JSON.stringify({ id, ...answer })}\n`);
  });
  assert.equal(await lines.request("execute", "good", undefined, 60_000), 7);
  await assert.rejects(lines.request("execute", "bad", undefined, 60_000), CommandRefused);
  await assert.rejects(lines.request("execute", "silent", undefined, 10), /did not answer silent/);
  const waiting = lines.request("execute", "silent", undefined, 60_000);
  lines.close();
  await assert.rejects(waiting, /closed/);
});

test("the lab's checker finds two copies that ran at once", () => {
  const run = (host: string, fromMs: number, toMs: number) => ({ host, fromMs, toMs });
  assert.equal(overlapOf([run("n2", 5, 9), run("n1", 0, 5)]), null);
  assert.notEqual(overlapOf([run("n2", 5, 9), run("n1", 0, 6)]), null);
  assert.notEqual(overlapOf([run("n1", 0, Infinity), run("n2", 5, 9)]), null);
});
