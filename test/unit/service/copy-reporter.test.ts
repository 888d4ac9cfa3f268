import assert from "node:assert/strict";
import { test } from "node:test";
import { changeLedger, EMPTY_LEDGER, UNKNOWN_COPIES } from "../../../src/model/storage/disk-ledger.ts";
import type { CopyReport, DiskLedger } from "../../../src/model/storage/disk-ledger.ts";
import { CopyReporter } from "../../../src/service/storage/copy-reporter.ts";

/** @returns the records that were committed in one minute, each with its second */
async function committed(reportAt: (second: number) => Partial<CopyReport>): Promise<string[]> {
  let ledger: DiskLedger = { ...EMPTY_LEDGER, copies: { ...UNKNOWN_COPIES, complete: ["n1:a"] } };
  let second = 0;
  const entries: string[] = [];
  const reporter = new CopyReporter(
    () => ({ content: "whole", percent: null, fault: null, ...reportAt(second) }),
    async (change) => {
      ({ ledger } = changeLedger(ledger, { node: "n2", lineage: 0 }, change, ["n1:a", "n2:b"]));
      entries.push(`${second} ${Object.values(ledger.copies!.records!["n2:b"]!).join()}`);
    },
  );
  for (; second < 60; second++) {
    reporter.tick(ledger.copies!, "n2:b", 1_000 * second);
    await new Promise(setImmediate);
  }
  return entries;
}

test("a copy that does not change is not reported, and progress only every 5 s", async () => {
  assert.deepEqual(await committed(() => ({})), []);
  const entries = await committed((second) => (second < 12 ? { content: "partial", percent: second } : {}));
  assert.deepEqual(entries, ["0 0", "5 5", "10 10", "12 "]);
});

test("a link is reported down only after it has had time to connect", async () => {
  const entries = await committed((second) => (second < 3 || second >= 10 ? { fault: "disconnected" } : {}));
  assert.deepEqual(entries, ["14 disconnected"]);
});
