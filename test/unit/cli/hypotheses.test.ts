import assert from "node:assert/strict";
import { after, test } from "node:test";
import { parseHypotheses } from "../../../src/cli/hypotheses.ts";
import { createProgram } from "../../../src/cli/program.ts";
import { MusterError } from "../../../src/model/errors.ts";
import { openInProcess } from "./in-process.ts";

const { muster, close } = await openInProcess();
after(close);

const parse = (line: string) => parseHypotheses(line.split(" "), { create: createProgram, options: {} });

test("what may be assumed, in words", async () => {
  assert.deepEqual(await parse("node n1 down then nodes n2,n3 down then node n1 up"), [
    { what: "nodeDown", node: "n1" },
    { what: "nodesDown", nodes: ["n2", "n3"] },
    { what: "nodeUp", node: "n1" },
  ]);
  assert.deepEqual(await parse("nodes n1,n2 cut"), [{ what: "networkCut", nodes: ["n1", "n2"] }]);
  assert.deepEqual(await parse("witness lost"), [{ what: "witness", state: "lost" }]);
  assert.deepEqual(await parse("cable n1 eth0 cut then path n1 d lost then storage d lost then storage d lost on n2"), [
    { what: "cableCut", node: "n1", network: "eth0" },
    { what: "pathLost", node: "n1", disk: "d" },
    { what: "storageLost", storage: "d" },
    { what: "storageLost", storage: "d", node: "n2" },
  ]);
  assert.deepEqual(await parse("resource r fails"), [{ what: "resourceFails", resource: "r" }]);
  const commands: readonly (readonly [string, object])[] = [
    ["group move g", { verb: "group.move", group: "g" }],
    ["group move g --to n2", { verb: "group.move", group: "g", node: "n2" }],
    ["role move g --to=n2", { verb: "group.move", group: "g", node: "n2" }],
    ["node drain n1", { verb: "node.pause", node: "n1", drain: true }],
    ["group set g Priority=3000", { verb: "group.set", group: "g", properties: { Priority: 3_000 } }],
    ["cluster set DynamicQuorum=0", { verb: "cluster.set", properties: { DynamicQuorum: 0 } }],
    ["witness remove", { verb: "quorum.set", witness: null }],
  ];
  for (const [line, command] of commands) assert.deepEqual(await parse(line), [{ what: "command", command }], line);
});

test("what is not understood is refused as a whole", async () => {
  const lines = ["node n1", "node n1 sideways", "group g online n1", "then", "node n1 down then", "set group g"];
  for (const line of [...lines, "set moon Full=1", "witness gone", "role list", "role move g --to"])
    await assert.rejects(parse(line), MusterError, line);
});

test("role create is one role with its program, as it is without what-if", async () => {
  const rolesOf = async (line: string): Promise<unknown> =>
    JSON.parse(await muster(`what-if --json ${line}`)).groups.map(({ group }: { group: string }) => group);
  assert.deepEqual(await rolesOf("role create x -- sleep 5"), ["x"]);
  assert.deepEqual(await rolesOf("role create x --address 127.0.0.9 -- sleep 5 then node n1 down"), ["x"]);
  assert.equal(await muster("role list -o name"), "");
});
