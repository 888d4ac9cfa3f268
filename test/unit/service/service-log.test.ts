import assert from "node:assert/strict";
import { test } from "node:test";
import { parseServiceLog } from "../../../src/service/events/service-log.ts";

test("a line of the service's log without a time has that of the line before; a cut first line is left out", () => {
  const text =
    "f a line\n2027-01-04T02:13:00.123Z n1 stops: Error\n    at main\n\n2027-01-04T02:13:05.000Z n1 started\n";
  const atMs = Date.parse("2027-01-04T02:13:00.123Z");
  assert.deepEqual(
    parseServiceLog(text, "n1").map((line) => [line.atMs - atMs, line.text]),
    [
      [0, "stops: Error"],
      [0, "    at main"],
      [4_877, "started"],
    ],
  );
});
