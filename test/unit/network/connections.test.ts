import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { RECORD_BYTES } from "../../../src/platform/network/connections/records.ts";
import { until } from "../../support/until.ts";
import type { Remote } from "./test-network.ts";
import { CANNOT, TestNetwork } from "./test-network.ts";

const PROGRAM = new URL("./connections-node.ts", import.meta.url);
const ADDRESSES = ["10.77.0.50", "fd77::50"];
const CLIENTS = 60;

describe("clients that wait for a machine that is gone", { skip: CANNOT }, () => {
  let lab: TestNetwork;
  let owner: Remote;
  let taker: Remote;
  let client: Remote;
  before(async () => {
    lab = new TestNetwork(3);
    [owner, taker, client] = [1, 2, 3].map((number) => lab.remote(number, PROGRAM)) as [Remote, Remote, Remote];
    give(1);
    await owner.ask("listen");
  });
  after(() => lab.close());

  const give = (host: number): void => {
    lab.on(host, ["ip", "addr", "add", `${ADDRESSES[0]}/24`, "dev", "eth0"]);
    lab.on(host, ["ip", "addr", "add", `${ADDRESSES[1]}/64`, "dev", "eth0", "nodad"]);
  };

  test("are known by their connections, and are freed by who has the address now", async () => {
    for (const address of ADDRESSES) await client.ask("ask", address, CLIENTS / 2);
    const records = await owner.ask<string>("list", ...ADDRESSES);
    assert.equal(Buffer.from(records, "base64").length, CLIENTS * RECORD_BYTES);
    assert.equal(await owner.ask<string>("list", "10.77.0.51"), "", "of other addresses nothing is known");

    lab.on(1, ["ip", "link", "set", "eth0", "down"]);
    give(2);
    lab.on(3, ["ip", "neigh", "flush", "dev", "eth0"]);
    assert.deepEqual(await client.ask("ends"), []);
    assert.equal(await taker.ask("probe", records), CLIENTS);
    await until("all to be freed", async () => (await client.ask<string[]>("ends")).length === CLIENTS);
    assert.deepEqual(new Set(await client.ask<string[]>("ends")), new Set(["ECONNRESET"]));
  });
});
