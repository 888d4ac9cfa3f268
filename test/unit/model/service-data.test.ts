import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeWithData } from "../../../src/model/roles/service-data.ts";

const MIB = 2 ** 20;
const sizesOf = (...all: number[]) => all.map((bytes, at) => ({ node: `n${at + 1}`, bytes }));

test("a database with one small table wins over the fresh ones that a package has left", () => {
  assert.equal(nodeWithData(sizesOf(38 * MIB, 38 * MIB + 8192, 38 * MIB), ["n1"]), "n2");
});

test("among equal copies, the first favoured node is taken", () => {
  assert.equal(nodeWithData(sizesOf(0, 89, 89, 89), ["n1", "N3", "n2"]), "n3");
  assert.equal(nodeWithData(sizesOf(0, 0), ["n1"]), null);
});
