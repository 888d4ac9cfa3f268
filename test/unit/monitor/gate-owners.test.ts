import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { GateOwners } from "../../../src/monitor/supervisor/gate-owners.ts";

test("a gate that cannot be changed is reported only for a lost monitor that had addresses", async () => {
  const complaints: string[] = [];
  const gate = { own: () => Promise.reject(new Error("it is gone")) };
  const owners = new GateOwners<string>(gate, (problem) => void complaints.push(problem));
  owners.lose("never ready");
  await nextTurn();
  assert.deepEqual(complaints, []);

  await owners.own("common", ["10.77.0.70"]);
  owners.lose("common");
  await nextTurn();
  assert.match(complaints.join("\n"), /^the gate still has addresses of a monitor that exited: .*it is gone$/);
});
