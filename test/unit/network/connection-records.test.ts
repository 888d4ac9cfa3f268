import assert from "node:assert/strict";
import { describe, test } from "node:test";
import {
  KnownConnections,
  RECORD_BYTES,
  ReportedConnections,
  keyOfAddress,
} from "../../../src/platform/network/connections/records.ts";

/** As the kernel lists a connection. */
function connection(address: string, port: number, next: number): Buffer {
  const record = Buffer.alloc(RECORD_BYTES);
  keyOfAddress(address).copy(record, 0);
  keyOfAddress("10.0.0.9").copy(record, 16);
  record.writeUInt16LE(port, 34);
  record.writeUInt32LE(next, 36);
  return record;
}

const count = (datagrams: readonly Buffer[]): number =>
  datagrams.reduce((sum, { length }) => sum + (length - 1) / RECORD_BYTES, 0);

describe("the records that a host sends about its connections", () => {
  test("to who may take its address: what is new or has gone on far, and all of it again later", () => {
    const reported = new ReportedConnections("changed");
    const at = (ms: number, next: number): number => count(reported.changes(connection("10.0.0.1", 1, next), ms));
    assert.deepEqual(
      [at(0, 5), at(1_000, 6), at(2_000, 50_000), at(3_000, 50_000), at(12_000, 50_000)],
      [1, 0, 1, 0, 1],
    );
  });

  test("to a peer that would reset them with true numbers: only idle ones", () => {
    const reported = new ReportedConnections("still");
    const at = (ms: number, next: number): number => count(reported.changes(connection("10.0.0.1", 1, next), ms));
    assert.deepEqual(
      [at(0, 5), at(1_000, 6), at(2_000, 6), at(3_000, 6), at(4_000, 7), at(5_000, 7)],
      [0, 0, 1, 0, 0, 1],
    );
    assert.equal(at(15_000, 7), 1);
  });

  test("of one address or of all is taken out once", () => {
    const reported = new ReportedConnections("changed");
    const known = new KnownConnections();
    const list = Buffer.concat(["10.0.0.1", "10.0.0.2", "fd00::1"].map((address) => connection(address, 1, 0)));
    for (const datagram of reported.changes(list, 0)) known.learn(datagram, 0);
    assert.equal(known.take("10.0.0.2").length, RECORD_BYTES);
    assert.equal(known.take("10.0.0.2").length, 0);
    assert.equal(known.take(null).length, 2 * RECORD_BYTES);
  });
});
