import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { gateTable } from "../../../src/platform/network/gate-rules.ts";
import { ADDRESS_PROTOCOL } from "../../../src/platform/network/netlink-messages.ts";
import type { LinkAddress } from "../../../src/platform/network/netlink-messages.ts";
import { hostAddresses } from "../../../src/platform/network/own-addresses.ts";
import { until } from "../../support/until.ts";
import type { Remote } from "./test-network.ts";
import { CANNOT, TestNetwork } from "./test-network.ts";

const TABLE = gateTable("GATED");
const ROLE = "10.77.0.50";

test("what no role brought is the machine's own, where the kernel shows who put an address there", () => {
  const at = (address: string, protocol: number): LinkAddress => ({
    link: 1,
    address,
    prefixLength: 24,
    flags: 0,
    protocol,
  });
  const own = at("10.0.0.1", 0);
  assert.deepEqual(hostAddresses([own, at("10.0.0.50", ADDRESS_PROTOCOL), at("fe80::1", 3)]), ["10.0.0.1", "fe80::1"]);
  assert.deepEqual(hostAddresses([own, at("10.0.0.50", 0)]), [], "either may be a role's");
});

describe("the gate never shuts what keeps a machine reachable", { skip: CANNOT }, () => {
  let lab: TestNetwork;
  let node: Remote;
  before(async () => {
    lab = new TestNetwork(2);
    node = lab.remote(1, new URL("./gated-node.ts", import.meta.url));
    await node.ask("open", [lab.host(1).address]);
    await node.ask("begin", TABLE);
  });
  after(() => lab.close());

  const clustered = (): Promise<readonly string[]> => node.ask("clustered");

  test("a role with the address of its node, of either version, shuts neither", async () => {
    const { address, address6 } = lab.host(1);
    await node.ask("create", "right", ROLE);
    await node.ask("create", "typo", address);
    await node.ask("create", "typo 6", "FD77:0::0001");
    await node.ask("follow");
    assert.deepEqual(await clustered(), [ROLE]);
    assert.ok(lab.pings(2, address) && lab.pings(2, address6));
    assert.deepEqual(await node.ask("adapters"), [`${address}/24`, `${address6}/64`]);
  });

  test("an address that the machine gets later opens, and is shut again when it has gone", async () => {
    lab.on(1, ["ip", "addr", "add", `${ROLE}/24`, "dev", "eth0"]);
    await until("the gate to spare it", async () => (await clustered()).length === 0);
    assert.ok(lab.pings(2, ROLE));
    assert.ok((await node.ask<string[]>("adapters")).includes(`${ROLE}/24`));
    lab.on(1, ["ip", "addr", "del", `${ROLE}/24`, "dev", "eth0"]);
    await until("the gate to be for it", async () => (await clustered()).length === 1);
  });

  test("an address that Muster added stays behind the gate, and is not reported as the host's", async () => {
    const holder = lab.remote(1, new URL("./table-node.ts", import.meta.url));
    await holder.ask("add", ROLE, 24);
    assert.deepEqual(await clustered(), [ROLE]);
    assert.equal(lab.pings(2, ROLE), false);
    assert.ok(!(await node.ask<string[]>("adapters")).includes(`${ROLE}/24`));
    assert.equal(await node.ask("isAnyLeft"), true);
    await holder.ask("remove", ROLE);
    await until("nothing to be left", async () => !(await node.ask<boolean>("isAnyLeft")));
    holder.kill();
    await holder.exited;
  });

  test("a gate of a former release that shuts the machine's address is opened by the next start alone", async () => {
    const { address } = lab.host(1);
    lab.on(1, [
      "nft",
      `add element inet ${TABLE} clustered4 { ${address} }; add element arp ${TABLE} clustered4 { ${address} }`,
    ]);
    assert.equal(lab.pings(2, address), false);
    await node.ask("begin", TABLE);
    assert.deepEqual(await clustered(), [ROLE]);
    assert.ok(lab.pings(2, address));
  });

  test("a role that was deleted while the node was away leaves nothing once the node is back", async () => {
    await node.ask("delete", "right");
    await node.ask("begin", TABLE);
    assert.deepEqual(await clustered(), [ROLE], "it cannot know yet");
    await node.ask("follow");
    assert.deepEqual(await clustered(), []);
  });
});
