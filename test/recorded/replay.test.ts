import assert from "node:assert/strict";
import { test } from "node:test";
import { genesisRows, LeveledStateMachine } from "../../src/consensus/node/leveled-state-machine.ts";
import type { Row } from "../../src/consensus/node/state-machine.ts";
import * as core from "../../src/core/index.ts";
import type { CoreInput } from "../../src/model/inputs.ts";
import { PROTOCOL_VERSION } from "../../src/model/version.ts";
import { carriedCore } from "../../src/service/directory/carried-core.ts";
import { storedLog } from "./stored.ts";

/** A log of the previous release must give its database here, or nodes of two releases would part during an upgrade. */

const { genesis, entries, rows } = storedLog();

const byKey = (all: readonly Row[]) => new Map(all.map(({ table, key, value }) => [`${table} ${key}`, value]));

/** The history leaves out what programs write with `kv`. */
const withoutKeys = (all: readonly Row[]) => byKey(all.filter(({ table }) => table !== "keys"));

function replayed(steps: typeof entries): LeveledStateMachine {
  const stateMachine = new LeveledStateMachine(genesisRows(genesis, carriedCore), null, carriedCore);
  for (const { stamp, input } of steps) stateMachine.step(stamp, JSON.stringify(input));
  return stateMachine;
}

test("the log of the previous release gives the database that it stored", () => {
  assert.equal(core.levelOfRows(rows), PROTOCOL_VERSION - 1, "record the last release: test/recorded/README.md");
  assert.deepEqual(withoutKeys(replayed(entries).rows()), withoutKeys(rows));
});

test("and so it does without the run-time state, as a node that catches up replays it", () => {
  const durable = entries.filter(({ input }) => input.kind === "command" || input.kind === "weights");
  assert.deepEqual(withoutKeys(replayed(durable).rows()), withoutKeys(rows));
});

test("the raise keeps every record of that database", () => {
  const stateMachine = new LeveledStateMachine(rows, null, carriedCore);
  const { stamp } = entries.at(-1)!;
  const checked = { level: PROTOCOL_VERSION, epoch: stamp.epoch, nodes: stateMachine.state.nodeIds() };
  const requestId = { node: 1, incarnation: Number.MAX_SAFE_INTEGER, number: 1 };
  const input: CoreInput = { kind: "command", requestId, command: { verb: "cluster.upgrade", checked } };
  stateMachine.step({ ...stamp, index: stamp.index + 1 }, JSON.stringify(input));
  assert.equal(core.levelOf(stateMachine.state), PROTOCOL_VERSION);
  assert.deepEqual(new Set(byKey(stateMachine.rows()).keys()), new Set(byKey(rows).keys()));
});
