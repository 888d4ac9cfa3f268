import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { isLike, parseQuery } from "../../../src/cim/core/wql.ts";
import type { CimClass, CimValue } from "../../../src/cim/schema/definition.ts";

type View = Readonly<Record<string, CimValue>>;

const of: CimClass<View> = {
  name: "Thing",
  about: "",
  properties: [
    { name: "Name", type: "string", isKey: true, about: "", read: ({ Name }) => Name! },
    { name: "State", type: "uint32", words: { Online: 0, Failed: 2 }, about: "", read: ({ State }) => State! },
    { name: "IsCore", type: "boolean", about: "", read: ({ IsCore }) => IsCore! },
    { name: "Nodes", type: "string", isArray: true, about: "", read: ({ Nodes }) => Nodes! },
  ],
};
const all: readonly View[] = [
  { Name: "web", State: 0, IsCore: false, Nodes: ["n1", "n2"] },
  { Name: 'web\'s \\ "twin"', State: 2, IsCore: false, Nodes: [] },
  { Name: "shop", State: 10, IsCore: true, Nodes: null },
];

function find(where: string): number[] {
  const fits = parseQuery(`select * from Thing where ${where}`).filterFor(of as CimClass);
  return all.flatMap((view, position) => (fits({ of: of as CimClass, view }) ? [position] : []));
}

describe("queries of management tools", () => {
  test("comparisons", () => {
    for (const [where, found] of [
      ["Name = 'WEB'", [0]],
      ['name="web"', [0]],
      ["'web' = Name", [0]],
      ["Name <> 'web'", [1, 2]],
      ["Name = 'web''s \\\\ \"twin\"'", [1]],
      ['Name = "web\'s \\\\ \\"twin\\""', [1]],
      ["State > 1", [1, 2]],
      ["2 >= State", [0, 1]],
      ["State = '10'", [2]],
      ["State = 'failed'", [1]],
      ["IsCore = TRUE", [2]],
      ["IsCore != true", [0, 1]],
      ["Nodes = 'n2'", [0]],
      ["Nodes is null", [2]],
      ["State is not null", [0, 1, 2]],
      ["Name like 'web%'", [0, 1]],
      ["Name like '_h%p'", [2]],
      ["not Name like 'web%' or State = 2 and IsCore = false", [1, 2]],
      ["not (Name like 'web%' or State = 2)", [2]],
    ] as const)
      assert.deepEqual(find(where), found, where);
  });

  test("what is wanted of them", () => {
    assert.deepEqual(parseQuery("SELECT Name, State FROM Thing").properties, ["Name", "State"]);
    assert.equal(parseQuery(" select * from Thing ").properties, null);
    assert.throws(() => find("Colour = 1"), /Colour: there is no such property of Thing/);
  });

  test("what is no query is refused with the place", () => {
    for (const [text, problem] of [
      ["", /'select' is missing/],
      ["select * from", /a class is missing at the end/],
      ["select * from Thing where", /a property|a value/],
      ["select * from Thing where Name", /a comparison is missing at the end/],
      ["select * from Thing where Name = web", /'web' is not a value/],
      ["select * from Thing where (Name = 'x'", /'\)' is missing/],
      ["select * from Thing where Name = 'x' and", /missing/],
      ["select * from Thing; drop", /'; drop' is unexpected/],
      ["select * from Thing where Name = 'x", /is unexpected/],
      [`select * from Thing where ${"(".repeat(99)}`, /nested/],
      [`select * from Thing where Name = '${"x".repeat(9_000)}'`, /longer/],
    ] as const)
      assert.throws(() => parseQuery(text), problem, text.slice(0, 60));
  });

  test("patterns that others take forever for", () => {
    assert.equal(isLike("a".repeat(3_000), `${"%a".repeat(500)}b`), false);
    assert.equal(isLike("", "%"), true);
    assert.equal(isLike("ab", "a"), false);
  });
});
