import assert from "node:assert/strict";
import { test } from "node:test";
import { readProperties } from "../../../src/model/commands/property-syntax.ts";
import { readCommands } from "../../../src/model/commands/syntax.ts";
import type { KnownTypes } from "../../../src/model/commands/syntax.ts";
import { MusterError } from "../../../src/model/errors.ts";
import { groupProperties, resourceProperties } from "../../../src/model/properties.ts";
import { programLimitProperties } from "../../../src/model/properties/program-limits.ts";
import { builtInResourceTypes } from "../../../src/model/resource-types.ts";
import { UNSET } from "../../../src/model/states.ts";

const types: KnownTypes = {
  privateProperties: (type) => builtInResourceTypes.find((one) => one.name === type)?.privateProperties,
  typeOf: () => "Generic Application",
};
const read = (line: string): unknown[] => readCommands(line.split(" "), types);

/** The code, field and message of a refusal. */
function refusal(work: () => unknown): { readonly code: string; readonly field: unknown; readonly text: string } {
  try {
    work();
  } catch (error) {
    assert.ok(error instanceof MusterError);
    return { code: error.code, field: error.details["field"], text: `${error.message} ${error.next}` };
  }
  throw new assert.AssertionError({ message: "it was not refused" });
}

test("a line becomes one command for each name, in the words of the log", () => {
  assert.deepEqual(read("role move web shop --to n2 --ignore-locked"), [
    { verb: "group.move", group: "web", node: "n2", ignoreLocked: true },
    { verb: "group.move", group: "shop", node: "n2", ignoreLocked: true },
  ]);
  assert.deepEqual(read("node drain n2"), [{ verb: "node.pause", node: "n2", drain: true }]);
  assert.deepEqual(read("rule create apart --type different-node --roles web,shop --hard"), [
    { verb: "affinity.create", name: "apart", type: "DifferentNode", groups: ["web", "shop"], soft: false },
  ]);
  assert.deepEqual(read("resource create db --role web --type x --needs disk,address"), [
    { verb: "resource.create", name: "db", group: "web", type: "x", dependency: "[disk] and [address]" },
  ]);
  assert.deepEqual(read("node set n1 --site none"), [{ verb: "node.set", node: "n1", faultDomain: null }]);
  assert.deepEqual(read("cluster set DynamicQuorum=no"), [{ verb: "cluster.set", properties: { DynamicQuorum: 0 } }]);
});

test("common and private properties of a resource may be mixed", () => {
  assert.deepEqual(read("resource set db restartdelay=2s commandline=true"), [
    {
      verb: "resource.set",
      resource: "db",
      properties: { RestartDelay: 2_000 },
      privateProperties: { CommandLine: "true" },
    },
  ]);
});

test("what is wrong is named, with what was probably meant", () => {
  const moved = refusal(() => read("role mvoe web"));
  assert.equal(moved.code, "MUSTER_INVALID_ARGUMENT");
  assert.match(moved.text, /role move/);
  assert.match(refusal(() => read("role move web --too n2")).text, /--too.*did you mean 'to'/);
  assert.match(refusal(() => read("node pause n1 --to n2")).text, /--to/, "roles leave a node that is drained");
  assert.equal(refusal(() => read("role move")).field, "role");
  assert.equal(refusal(() => read("resource create db --role web")).field, "--type");
  assert.match(refusal(() => read("rule create a --type same-nod")).text, /did you mean same-node/);
  const property = refusal(() => read("role set web Priorty=1"));
  assert.deepEqual([property.code, property.field], ["MUSTER_UNKNOWN_PROPERTY", "Priorty"]);
  assert.match(property.text, /Priority is the closest/);
});

test("values as people write them: words, lengths of time, yes and no", () => {
  const cases: readonly (readonly [string, unknown])[] = [
    ["Priority=high", 3_000],
    ["priority=2500", 2_500],
    ["FailoverPeriod=12h", 12],
    ["AutoFailbackType=yes", 1],
    ["FailoverThreshold=unset", UNSET],
    ["AntiAffinityClassNames=a, b", ["a", "b"]],
    // What is not understood is passed through: the cluster answers with what is allowed.
    ["FailoverPeriod=soon", "soon"],
    ["FailoverPeriod=90min", "90min"],
  ];
  for (const [word, value] of cases)
    assert.deepEqual(Object.values(readProperties([word], groupProperties, "a role")), [value], word);
  assert.deepEqual(readProperties(["RestartPeriod=15m", "Description=a=b c"], resourceProperties, "a resource"), {
    RestartPeriod: 900_000,
    Description: "a=b c",
  });
  const sizes = [
    "MemoryMax=512M",
    "memorymax=1GiB",
    "MemoryMax=2000000",
    "CPUQuota=150%",
    "CPUQuota=50",
    "TasksMax=12",
  ];
  assert.deepEqual(
    sizes.flatMap((word) => Object.values(readProperties([word], programLimitProperties, "a program"))),
    [536_870_912, 1_073_741_824, 2_000_000, 150, 50, 12],
  );
  assert.equal(refusal(() => readProperties(["Priority"], groupProperties, "a role")).field, "Priority");
});
