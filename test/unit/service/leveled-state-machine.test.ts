import assert from "node:assert/strict";
import { test } from "node:test";
import { CoreStateMachine } from "../../../src/consensus/node/core-state-machine.ts";
import { frozenCore } from "../../../src/consensus/node/frozen-core.ts";
import {
  genesisRows,
  LeveledStateMachine,
  refuseAboveLevel,
} from "../../../src/consensus/node/leveled-state-machine.ts";
import type { CarriedCore } from "../../../src/consensus/node/leveled-state-machine.ts";
import type { Row } from "../../../src/consensus/node/state-machine.ts";
import * as core from "../../../src/core/index.ts";
import type { CoreInput } from "../../../src/model/inputs.ts";
import { PROTOCOL_VERSION as LEVEL } from "../../../src/model/version.ts";
import { storedLog } from "../../recorded/stored.ts";

/** This release's core stands in for the previous one. test/lab/upgrade.test.ts has two that really differ. */

const GONE: Row = { table: "gone", key: "-", value: "{}" };

/** It has a table that this release has dropped. */
class PreviousStateMachine extends CoreStateMachine {
  override rows(): readonly Row[] {
    return [...super.rows(), GONE];
  }

  override snapshot(): string {
    return super.snapshot().replace(`"level":${LEVEL}`, `"level":${LEVEL - 1}`);
  }

  override hash(): string {
    return `previous ${super.hash()}`;
  }
}

const carried: CarriedCore = (level) =>
  level !== LEVEL - 1
    ? null
    : {
        ...frozenCore,
        machine: (rows, tokenMs) => new PreviousStateMachine(rows, tokenMs),
        fieldsOf: (verb) =>
          verb === "cluster.stop" ? null : frozenCore.fieldsOf(verb)!.filter((one) => one !== "why"),
      };

const { genesis, entries } = storedLog();
const rowsAt = (level: number): readonly Row[] => genesisRows({ ...genesis, level }, carried);

function prepared(): LeveledStateMachine {
  const stateMachine = new LeveledStateMachine(rowsAt(LEVEL - 1), null, carried);
  for (const { stamp, input } of entries) stateMachine.step(stamp, JSON.stringify(input));
  return stateMachine;
}

function raise(stateMachine: LeveledStateMachine, level: number): ReturnType<LeveledStateMachine["step"]> {
  const { stamp } = entries.at(-1)!;
  const checked = { level, epoch: stamp.epoch, nodes: stateMachine.state.nodeIds() };
  const requestId = { node: 1, incarnation: Number.MAX_SAFE_INTEGER, number: 1 };
  const input: CoreInput = { kind: "command", requestId, command: { verb: "cluster.upgrade", checked } };
  return stateMachine.step({ ...stamp, index: stamp.index + 1 }, JSON.stringify(input));
}

test("below its level, the previous core hashes and stores, and the state for answers follows it", () => {
  const stateMachine = new LeveledStateMachine(rowsAt(LEVEL - 1), null, carried);
  const old = new PreviousStateMachine(rowsAt(LEVEL - 1));
  for (const { stamp, input } of entries) {
    assert.deepEqual(stateMachine.step(stamp, JSON.stringify(input)), old.step(stamp, JSON.stringify(input)));
    assert.equal(stateMachine.hash(), old.hash());
    assert.equal(core.stateHash(stateMachine.state), core.stateHash(core.restore(old.snapshot())));
    assert.equal(core.nextDeadline(stateMachine.state), old.nextDeadline());
  }
  assert.deepEqual(core.describeGroups(stateMachine.state), core.describeGroups(old.state));
  assert.deepEqual([stateMachine.snapshot(), stateMachine.rows()], [old.snapshot(), old.rows()]);
});

test("the raise gives equal states and rows, however a node came by its copy", () => {
  const [stepped, fetched] = [prepared(), new LeveledStateMachine(rowsAt(LEVEL - 1), null, carried)];
  fetched.restore(stepped.snapshot());
  const started = new LeveledStateMachine(rowsAt(LEVEL - 1), null, carried);
  started.load(stepped.rows().filter((row) => row !== GONE));
  for (const stateMachine of [stepped, fetched, started]) {
    const disk = new Map(stateMachine.rows().map(({ table, key, value }) => [`${table} ${key}`, value]));
    for (const { table, key, value } of raise(stateMachine, LEVEL).changes)
      if (value === null) disk.delete(`${table} ${key}`);
      else disk.set(`${table} ${key}`, value);
    assert.deepEqual(disk, new Map(stepped.rows().map(({ table, key, value }) => [`${table} ${key}`, value])));
    assert.equal(stateMachine.hash(), core.stateHash(stateMachine.state));
    assert.equal(core.levelOfSnapshot(stateMachine.snapshot()), LEVEL);
  }
  assert.equal(fetched.hash(), stepped.hash());

  const wasDown = new LeveledStateMachine(rowsAt(LEVEL - 1), null, carried);
  wasDown.restore(stepped.snapshot());
  assert.deepEqual([wasDown.hash(), wasDown.unsupported], [stepped.hash(), null]);
});

test("a level without a core is reported, whether it comes in an entry, in rows or in a snapshot", () => {
  const stateMachine = new LeveledStateMachine(rowsAt(LEVEL));
  const text = stateMachine.snapshot();
  const tooHigh = new RegExp(`^the cluster is at functional level ${LEVEL + 1}, and build .* Install a release`);
  raise(stateMachine, LEVEL + 1);
  assert.match(stateMachine.unsupported!, tooHigh);
  assert.match(new LeveledStateMachine([...rowsAt(LEVEL + 1), GONE]).unsupported!, tooHigh);

  const behind = new LeveledStateMachine([...rowsAt(LEVEL - 2), GONE], null, carried);
  assert.match(behind.unsupported!, new RegExp(`functional level ${LEVEL - 2},`));
  assert.ok(behind.rows().includes(GONE));
  behind.restore(text);
  assert.equal(behind.unsupported, null);
  behind.restore(text.replace(`"level":${LEVEL}`, `"level":${LEVEL + 1}`));
  assert.match(behind.unsupported!, tooHigh);
});

test("commands and fields that the previous core lacks are refused until the raise", () => {
  const stateMachine = prepared();
  refuseAboveLevel(stateMachine.state, { verb: "cluster.hold", lastsMs: 1 }, carried);
  assert.throws(() => refuseAboveLevel(stateMachine.state, { verb: "cluster.stop" }, carried), {
    message: `The command 'cluster stop' needs functional level ${LEVEL}, and the cluster is at level ${LEVEL - 1}.`,
    next: /muster cluster upgrade$/,
  });
  assert.throws(() => refuseAboveLevel(stateMachine.state, { verb: "cluster.hold", why: "x" }, carried), /field 'why'/);
  raise(stateMachine, LEVEL);
  refuseAboveLevel(stateMachine.state, { verb: "cluster.stop" }, carried);
});
