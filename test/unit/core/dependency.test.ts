import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { parseDependency } from "../../../src/core/state/dependency.ts";
import { failsWith } from "../../support/errors.ts";
import { Driver } from "./driver.ts";

test("expressions that are understood", () => {
  const cases: [string, string[][]][] = [
    ["", []],
    ["  ", []],
    ["[a]", [["a"]]],
    ["[a b]", [["a b"]]],
    ["[ a ]", [["a"]]],
    ["([a])", [["a"]]],
    ["[a] and [b]", [["a"], ["b"]]],
    ["[a] AND ([b] OR [c])", [["a"], ["b", "c"]]],
    [
      "([a] or [b]) and ([c] or [d] or [e])",
      [
        ["a", "b"],
        ["c", "d", "e"],
      ],
    ],
    ["\t[r1.2]and[b]", [["r1.2"], ["b"]]],
  ];
  for (const [text, expected] of cases) assert.deepEqual(core.parseDependency(text), expected, text);
});

test("invalid expressions: each error gives the position", () => {
  // The text and the character that is named.
  const cases: [string, RegExp][] = [
    ["a", /'a' .*\b1\b/],
    ["[a] [b]", /'and' .*\b5\b.*'\[b\]'/],
    ["[a] and", /./],
    ["[a] or [b] and [c]", /parentheses/],
    ["[a] [b]", /'and' .*\b5\b/],
    ["([a] or [b]", /'or'.*'\)'/],
    ["([a] and [b])", /'or'.*'\)' .*\b6\b.*'and'/],
    ["(([a]))", /\b2\b/],
    ["[]", /'\[\]' .*\b1\b/],
    ["[a] & [b]", /'&' .*\b5\b/],
    ["not [a]", /'not' .*\b1\b/],
    ["[a", /'\[' .*\b1\b/],
  ];
  for (const [text, problem] of cases) {
    assert.throws(
      () => core.parseDependency(text),
      failsWith("MUSTER_DEPENDENCY_SYNTAX", { field: "dependency", problem }),
      text,
    );
  }
});

test("names and ids are resolved, printed back, and doubled ones dropped", () => {
  const driver = Driver.started(1);
  driver.do({ verb: "group.create", name: "g" });
  for (const name of ["a", "B c", "d"]) driver.program(name, "g");
  const id = core.describeResource(driver.state, "d").id;
  driver.program("top", "g", {}, undefined, `([A] or [b C] or [a]) and [${id}] and ([b c] or [a])`);
  assert.equal(core.describeResource(driver.state, "top").dependency, "([a] or [B c]) and [d]");
});

test("cycles, other groups and unknown names are refused and change nothing", () => {
  const driver = Driver.started(1);
  for (const group of ["g", "h"]) driver.do({ verb: "group.create", name: group });
  driver.program("a", "g");
  driver.program("b", "g", {}, undefined, "[a]");
  driver.program("c", "g", {}, undefined, "[b]");
  driver.program("far", "h");
  const before = driver.everything();
  const cycle = driver.refused(
    { verb: "resource.depend", resource: "a", dependency: "[c]" },
    "MUSTER_DEPENDENCY_CYCLE",
  );
  assert.match(cycle.outcome?.error?.message ?? "", /a → c → b → a/);
  driver.refused({ verb: "resource.depend", resource: "a", dependency: "[a]" }, "MUSTER_DEPENDENCY_CYCLE");
  driver.refused({ verb: "resource.depend", resource: "a", dependency: "[far]" }, "MUSTER_DEPENDENCY_OUTSIDE_GROUP");
  driver.refused({ verb: "resource.depend", resource: "a", dependency: "[nobody]" }, "MUSTER_RESOURCE_NOT_FOUND");
  assert.equal(driver.everything(), before);
});

test("alternatives alone need no parentheses", () => {
  assert.deepEqual(parseDependency("[a] or [b] OR [c]"), [["a", "b", "c"]]);
});
