import assert from "node:assert/strict";
import { test } from "node:test";
import { utcText } from "../../../src/model/text/utc.ts";

test("a wall time is written as Date would write it", () => {
  const edges = ["2000-02-29T23:59:59.999Z", "2026-12-31T23:59:59Z", "2100-03-01T00:00:00Z", "2400-02-29T01:02:03Z"];
  for (const wallMs of [...edges.map(Date.parse), ...Array.from({ length: 500 }, (_, at) => at * 7_654_321_987)])
    assert.equal(utcText(wallMs), `${new Date(wallMs).toISOString().slice(0, 19).replace("T", " ")} UTC`);
});
