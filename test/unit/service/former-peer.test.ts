import assert from "node:assert/strict";
import { test } from "node:test";
import { mayHaveFormerPeer } from "../../../src/service/storage/copy-keeper.ts";

test("a copy leaves its former peer, also if the address of the new one is not known", () => {
  const present = { local: "10.0.0.1:7000", remote: "10.0.0.2:7000" };
  const leaves = (endpoints: object | string, fresh: object[]): boolean =>
    mayHaveFormerPeer({ endpoints, peer: "n3:new", ledger: { fresh } } as never, present);
  assert.ok(leaves({ ...present, remote: "10.0.0.3:7000" }, []));
  assert.ok(leaves("n3 has no address", [{ copy: "n3:new" }]));
  assert.ok(!leaves("n3 has no address", []));
  assert.ok(!leaves(present, [{ copy: "n3:new" }]));
});
