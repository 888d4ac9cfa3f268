import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { gunzipSync } from "node:zlib";
import * as core from "../../src/core/index.ts";
import type { Genesis } from "../../src/core/index.ts";
import type { ErrorBody } from "../../src/model/errors.ts";
import type { CoreInput, Stamp } from "../../src/model/inputs.ts";
import { FIRST_LEVEL } from "../../src/model/version.ts";

/**
 * The recorded inputs and resulting database of an earlier release: a log that was written by it must give the same
 * database here, or nodes of two releases would part in the middle of an upgrade. What *runs* may be decided otherwise
 * by a later release: that is what the functional level is for.
 */

const directory = dirname(fileURLToPath(import.meta.url));

interface Line {
  readonly stamp: Stamp;
  readonly input: CoreInput;
  readonly durableHash: string;
}

/** Refusals were durable with their words. Here they get the words of then, so that all else can be compared. */
function stepAsRecorded(
  state: core.ClusterState,
  input: CoreInput,
  refusals: Readonly<Record<string, ErrorBody>>,
): void {
  if (input.kind !== "command") return;
  const { node, incarnation, number } = input.requestId;
  const body = refusals[`${node}.${incarnation}.${number}`];
  const row = state.tables.requests.get(String(node));
  const last = row?.failures.at(-1);
  assert.equal(last?.[0] === number ? last[1].code : undefined, body?.code, "another answer than then");
  if (row === undefined || body === undefined) return;
  state.begin("configure");
  state.tables.requests.put(String(node), { ...row, failures: [...row.failures.slice(0, -1), [number, body]] });
  state.commit();
}

for (const file of globSync(join(directory, "*.jsonl.gz")).sort()) {
  const [first = "", ...rest] = gunzipSync(readFileSync(file)).toString().split("\n");
  const { genesis } = JSON.parse(first) as { readonly genesis: Genesis };
  const lines = rest.map((line) => JSON.parse(line) as Line);
  const text = readFileSync(file.replace(".jsonl.gz", ".refusals.json"), "utf8");
  const refusals = JSON.parse(text) as Readonly<Record<string, ErrorBody>>;

  test(
    `a log of release ${file.slice(directory.length + 1, -9)} gives the same database, entry by entry ` +
      `(${lines.length})`,
    () => {
      const state = core.createState({ ...genesis, level: FIRST_LEVEL });
      for (const { stamp, input, durableHash } of lines) {
        const { fault } = core.step(state, stamp, input);
        stepAsRecorded(state, input, refusals);
        assert.equal(fault, null, `${stamp.epoch}.${stamp.index}: ${fault?.message}`);
        assert.equal(
          core.durableHash(state),
          durableHash,
          `the databases part at ${stamp.epoch}.${stamp.index}: ${JSON.stringify(input)}`,
        );
      }
    },
  );

  test("and so it does without the run-time state, as a node that catches up replays it", () => {
    const state = core.createState({ ...genesis, level: FIRST_LEVEL });
    for (const { stamp, input } of lines) {
      if (input.kind !== "command") continue;
      core.step(state, stamp, input);
      stepAsRecorded(state, input, refusals);
    }
    assert.equal(core.durableHash(state), lines.at(-1)?.durableHash);
  });
}
