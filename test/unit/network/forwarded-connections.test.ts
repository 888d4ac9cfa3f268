import assert from "node:assert/strict";
import { test } from "node:test";
import { asClientsSee, keyOfAddress } from "../../../src/platform/network/connections/records.ts";

const [ROLE, INSIDE, CLIENT] = ["10.0.0.60", "10.252.7.2", "10.0.0.9"];
const FORWARDING = {
  addresses: [{ outside: ROLE, inside: INSIDE }],
  ports: [
    { first: 80, last: 80, inside: 8_080 },
    { first: 81, last: 81, inside: 8_080 },
    { first: 5_000, last: 5_010, inside: 5_000 },
  ],
};

function record(address: string, port: number, client = CLIENT): Buffer {
  const rest = Buffer.from([0, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
  rest.writeUInt16LE(port);
  return Buffer.concat([keyOfAddress(address), keyOfAddress(client), rest]);
}

test("a connection of a container gets the role's address, and each port that leads to it", () => {
  assert.deepEqual(
    asClientsSee(Buffer.concat([record(INSIDE, 8_080), record(INSIDE, 5_010)]), FORWARDING),
    Buffer.concat([record(ROLE, 80), record(ROLE, 81), record(ROLE, 5_010)]),
  );
});

test("connections to other ports or addresses, and from the role's own containers, are left out", () => {
  const others = [record(INSIDE, 4_999), record(INSIDE, 5_011), record("10.252.8.2", 8_080)];
  const list = Buffer.concat([...others, record(INSIDE, 8_080, "10.252.7.3")]);
  assert.equal(asClientsSee(list, FORWARDING).length, 0);
});
