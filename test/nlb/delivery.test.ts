import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import type { OperationMode } from "../../src/nlb/core/filter-contract.ts";
import { clusterHardware } from "../../src/nlb/core/hardware-address.ts";
import { until } from "../support/until.ts";
import { CANNOT } from "../unit/network/test-network.ts";
import { Balanced } from "./support/balanced.ts";
import { FOUR, SIX, broken, byHost, sources } from "./support/traffic.ts";
import type { Outcome } from "./support/traffic.ts";

const MODES = ["multicast", "igmpMulticast", "unicast"] as const;
const COUNT = 150;

/** The four ways in which every host gets every frame, on a bridge that floods and on one that does IGMP snooping. */
describe("delivery", { skip: CANNOT }, () => {
  let cluster: Balanced;
  before(async () => {
    cluster = await Balanced.form({ rules: false });
    cluster.muster(1, "rule", "create", "--ports", "80", "--protocol", "tcp", "--affinity", "none");
    await cluster.settled();
  });
  after(() => cluster?.close());

  const places = [
    { address: FOUR, sources: sources(4, 5, 10), port: 80 },
    { address: SIX, sources: sources(6, 5, 10), port: 80 },
  ];

  const allAnswer = async (what: string): Promise<void> => {
    cluster.lab.forgetNeighbours(cluster.clientNumber);
    cluster.forgetAnswers();
    for (const place of places) {
      const outcomes = await cluster.client.ask<Outcome[]>("burst", { ...place, limitMs: 5_000 }, COUNT, 15);
      assert.deepEqual(
        broken(outcomes).slice(0, 3),
        [],
        `${what}, ${place.address}: ${JSON.stringify(byHost(outcomes))}`,
      );
      assert.equal(Object.keys(byHost(outcomes)).length, 3, `${what}, ${place.address}`);
    }
    assert.deepEqual(cluster.doubleAnswers(), [], what);
  };

  const mode = async (operationMode: OperationMode): Promise<void> => {
    cluster.muster(1, "set", "--mode", operationMode);
    await until("all have the mode", async () =>
      (await Promise.all([1, 2, 3].map((number) => cluster.status(number)))).every(
        (status) => status.cluster.operationMode === operationMode,
      ),
    );
    await cluster.settled();
  };

  for (const operationMode of MODES) {
    test(`${operationMode}, on a bridge that floods`, async () => {
      await mode(operationMode);
      await allAnswer(operationMode);
      const known = cluster.lab.neighbour(cluster.clientNumber, FOUR);
      assert.equal(known, clusterHardware(FOUR, operationMode, 1).hardwareAddress);
    });
  }

  test("a client that has cached another hardware address gets the cluster's without asking", async () => {
    const former = "02:00:00:00:00:99";
    const cached = (): (string | null)[] => [FOUR, SIX].map((one) => cluster.lab.neighbour(cluster.clientNumber, one));
    for (const address of [FOUR, SIX])
      cluster.lab.on(cluster.clientNumber, [
        "ip",
        "neigh",
        "replace",
        address,
        "lladdr",
        former,
        "dev",
        "eth0",
        "nud",
        "stale",
      ]);
    await mode("multicast");
    const { hardwareAddress } = clusterHardware(FOUR, "multicast", 1);
    await until("the client has the new address", () => cached().every((one) => one === hardwareAddress));
    // A switch that had learned the address would send the cluster's frames to one host only.
    await mode("unicast");
    const unicast = clusterHardware(FOUR, "unicast", 1).hardwareAddress;
    await until("the client has the unicast address", () => cached().every((one) => one === unicast));
    assert.ok(!cluster.onSwitch(["bridge", "fdb", "show"]).includes(unicast));
  });

  test("a bridge with multicast snooping and without a querier floods", async () => {
    cluster.onSwitch(["ip", "link", "set", "br0", "type", "bridge", "mcast_snooping", "1"]);
    for (const operationMode of ["multicast", "igmpMulticast", "unicast"] as const) {
      await mode(operationMode);
      await allAnswer(`snooping, ${operationMode}`);
    }
  });

  test("with a querier, the ports of hosts get everything once they are marked as router ports", async () => {
    cluster.onSwitch(["ip", "link", "set", "br0", "type", "bridge", "mcast_querier", "1"]);
    for (const number of [1, 2, 3])
      cluster.onSwitch(["ip", "link", "set", `p${number}`, "type", "bridge_slave", "mcast_router", "2"]);
    for (const operationMode of ["multicast", "igmpMulticast"] as const) {
      await mode(operationMode);
      await allAnswer(`querier, ${operationMode}`);
    }
  });

  // The last one: as in Windows, hosts cannot reach each other over the adapter then, and so cannot instruct each other
  // to leave the mode.
  test("windowsUnicast", async () => {
    await mode("windowsUnicast");
    await allAnswer("windowsUnicast");
    assert.equal(
      cluster.lab.neighbour(cluster.clientNumber, FOUR),
      clusterHardware(FOUR, "windowsUnicast", 1).hardwareAddress,
    );
  });
});
