import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { readYaml, writeYaml } from "../../src/cli/cluster-yaml.ts";
import { assumedEvents, splitSteps } from "../../src/cli/hypotheses.ts";
import { parseDependency } from "../../src/core/state/dependency.ts";
import { readProperties } from "../../src/model/commands/property-syntax.ts";
import { NO_TYPES, readCommands } from "../../src/model/commands/syntax.ts";
import { MusterError } from "../../src/model/errors.ts";
import { parseCommandLine } from "../../src/model/parsing/command-line.ts";
import { groupProperties } from "../../src/model/properties.ts";
import { closest } from "../../src/model/text/closest.ts";
import { quoteCommandLine } from "../../src/model/text/command-line.ts";
import { readDuration } from "../../src/model/text/durations.ts";
import { parseTime } from "../../src/platform/times.ts";
import * as fc from "../support/fast-check.ts";

/** Whatever people type or write in files: it is read, or refused with a sentence, soon. */

const options = { numRuns: Number(process.env["FUZZ_RUNS"] ?? 2_000), seed: Number(process.env["SEED"] ?? 31) };
/** A parser that rescans its input takes minutes. */
const LIMIT_MS = 2_000;

/** The processor time of this thread. The clock would also count the seconds in which other programs have the cores. */
function processorMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

const DOCUMENT = `name: office
properties: { QuarantineThreshold: 3 }
roles:
  web:
    preferredOwners: [n1, n2]
    properties:
      FailoverPeriod: 6h # a working day
    resources:
      program: { type: Generic Application, properties: { CommandLine: "/srv/web --port 80" } }
`;

const parsers: Readonly<Record<string, { readonly right: readonly string[]; read(text: string): unknown }>> = {
  "the configuration in YAML": { right: [DOCUMENT], read: readYaml },
  properties: {
    right: ["FailoverPeriod=6h Priority=high Description=web", "AutoFailbackType=allow"],
    read: (text) => readProperties(text.split(" "), groupProperties, "a role"),
  },
  "lengths of time": {
    right: ["5m", "90s", "2h", "1.5h", "3d"],
    read: (text) => readDuration(text),
  },
  times: { right: ["12h ago", "2026-05-04T02:00:30Z", "23:50"], read: (text) => parseTime(text, "--at") },
  "command lines": { right: [`/srv/web --name "a b" 'c d' \\"e`], read: parseCommandLine },
  dependencies: { right: ["[a] and ([b] or [c])"], read: parseDependency },
  commands: {
    right: ["role move web --to n2", "role set web Priority=high --preferred-owners n1,n2"],
    read: (text) => readCommands(text.split(" "), NO_TYPES),
  },
  "what if": {
    right: ["node n1,n2 down", "witness lost then role move web --to n3"],
    read: (text) => splitSteps(text.split(" ")).map(assumedEvents),
  },
};

const pieces = fc.oneof(
  fc.constantFrom(
    "=",
    ",",
    "[",
    "]",
    "(",
    ")",
    "{",
    "}",
    ":",
    "-",
    "#",
    "&a",
    "*a",
    "!!js",
    "|",
    ">",
    "\n",
    "\t",
    "\0",
  ),
  fc.constantFrom("'", '"', "\\", "%", "--", "__proto__", "constructor", "and", "or", "then", "9".repeat(40), "1e99"),
  fc.string({ maxLength: 8 }),
);
const edits = fc.array(fc.record({ at: fc.nat(), length: fc.nat(20), piece: pieces }), { maxLength: 4 });

describe("texts of people", () => {
  for (const [name, { right, read }] of Object.entries(parsers))
    test(`${name}: read, or refused with a sentence`, async () => {
      for (const text of right) read(text);
      await fc.assert(
        fc.property(fc.constantFrom(...right), edits, fc.boolean(), (valid, changes, isLong) => {
          const text = changes.reduce((sum, { at, length, piece }) => {
            const place = at % (sum.length + 1);
            return sum.slice(0, place) + (isLong ? piece.repeat(40) : piece) + sum.slice(place + length);
          }, valid);
          const startedMs = processorMs();
          try {
            read(text);
          } catch (error) {
            if (!(error instanceof MusterError)) throw error;
            assert.notEqual(error.message, "");
          }
          assert.ok(processorMs() - startedMs < LIMIT_MS, `${text.length} characters took too long`);
        }),
        options,
      );
      assert.equal(({} as Record<string, unknown>)["polluted"], undefined);
    });

  test("a word that is longer than any name is compared with none", () => {
    const name = "Priority".repeat(20);
    assert.deepEqual([closest(name, [name]), closest("Prioritty", ["Priority"])], [null, "Priority"]);
  });

  test("a small file that would become a huge document is refused", () => {
    const levels = Array.from(
      { length: 12 },
      (_, at) => `l${at}: &a${at} [${at === 0 ? "x" : `*a${at - 1},`.repeat(10)}]`,
    );
    assert.throws(() => readYaml(levels.join("\n")), MusterError);
  });

  test("what is written is read as it was", async () => {
    await fc.assert(
      fc.property(fc.array(fc.string({ minLength: 1, maxLength: 20 }), { minLength: 1, maxLength: 5 }), (args) => {
        assert.deepEqual(parseCommandLine(quoteCommandLine(args)), args);
        assert.deepEqual(readYaml(writeYaml({ words: args }, null)), { words: args });
      }),
      options,
    );
  });
});
