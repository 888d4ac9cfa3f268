import assert from "node:assert/strict";
import { test } from "node:test";
import { labPaths, readProcess } from "../../src/lab/record.ts";
import { Switch } from "../../src/lab/switch.ts";
import { nowMs } from "../lab/support/clock.ts";
import { ADDRESS, Scene } from "../lab/support/scene.ts";
import { sh } from "../support/sh.ts";
import { untilWith } from "../support/until.ts";
import { CANNOT } from "../unit/network/test-network.ts";

/**
 * The clients' switch runs the spanning tree of Linux, so a port has a carrier long before it forwards. The client
 * keeps a neighbour for four hours, as many routers do: only an announcement that arrives changes its table.
 */

const until = untilWith({ everyMs: 200 });

/** In hundredths of a second. A port listens and learns for this time each. */
const FORWARD_DELAY = 1_000;
const NEIGHBOUR_MS = 4 * 3_600_000;

test("a switch with spanning tree, and a client with the table of a router", { skip: CANNOT }, (t) =>
  Scene.with({ hosts: 3, profile: "slow" }, async (scene) => {
    const { lab, cluster } = scene;
    const lan = new Switch(readProcess(labPaths.switchProcess(lab.name))!.processId, []);
    const portState = async (name: string): Promise<string> =>
      /state (\w+)/.exec(await lan.run(["bridge", "link", "show", "dev", lab.host(name).addresses[0]!.port]))![1]!;
    const replug = async (name: string, whileOut: () => Promise<unknown>): Promise<void> => {
      await lab.cut(name, { network: "net0", unplug: true });
      await whileOut();
      await lab.heal(name);
      await until(`the port of ${name} listens`, async () => (await portState(name)) === "listening");
    };
    const untilSettled = async (name: string): Promise<string> => {
      await until(`the port of ${name} forwards`, async () => (await portState(name)) === "forwarding");
      await scene.untilServed({ sinceMs: nowMs() });
      await scene.untilWhole();
      const owner = await scene.owner();
      assert.match(await sh(lab.client, `ip neighbour show ${ADDRESS}`), RegExp(lab.host(owner).addresses[0]!.mac));
      return owner;
    };
    await lan.run(`ip link set net0 type bridge forward_delay ${FORWARD_DELAY} stp_state 1`.split(" "));
    await sh(lab.client, `sysctl net.ipv4.neigh.eth0.base_reachable_time_ms=${NEIGHBOUR_MS}`);
    await scene.untilWhole();

    await t.test("the role leaves an owner whose cable was out for a moment", async () => {
      const owner = await scene.owner();
      await replug(owner, async () => undefined);
      assert.notEqual(await untilSettled(owner), owner);
    });

    await t.test("clients follow a role that is moved to a node as soon as it has a carrier", async () => {
      const [target] = scene.others(await scene.owner()) as [string];
      const move = (...more: string[]) => cluster.try(target, "role", "move", "web", "--to", target, ...more);
      await replug(target, () => until("the move is refused", async () => (await move("--dry-run")).code !== 0));
      await until("the move is accepted", async () => (await move()).code === 0);
      t.diagnostic(`the port was ${await portState(target)} after the move`);
      await untilSettled(target);
    });

    await t.test("clients follow a role that starts while all ports still listen", async () => {
      const former = await scene.owner();
      await Promise.all(scene.names.map((name) => replug(name, async () => undefined)));
      await lab.powerOff(former);
      const [other] = scene.others(former) as [string];
      const { ownerNode } = await cluster.untilOnline(other, "web", { notOn: former });
      assert.notEqual(await portState(ownerNode!), "forwarding");
      await scene.untilServed({ sinceMs: nowMs() });
    });
  }),
);
