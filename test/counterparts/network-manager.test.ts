import assert from "node:assert/strict";
import { test } from "node:test";
import type { LabHost } from "../../src/lab/lab.ts";
import { nowMs } from "../lab/support/clock.ts";
import { ADDRESS, Scene } from "../lab/support/scene.ts";
import { shWith } from "../support/sh.ts";
import { untilWith } from "../support/until.ts";
import { CANNOT } from "../unit/network/test-network.ts";
import { addPackages, startBus, startServer, writeFiles } from "./packages.ts";

/** NetworkManager owns the adapters of the nodes, and removes what its profiles do not have. */

const sh = shWith({ stopsAtError: true });
const until = untilWith({ everyMs: 300 });

const REAPPLY = "nmcli connection modify front +ipv4.routes 192.0.2.0/24; nmcli device reapply eth0";
const GATEWAY = "10.77.0.250";
/** Without udev, it manages adapters only if /sys is read-only. */
const COMMAND = "unshare --mount sh -c 'mount -o remount,bind,ro /sys; exec NetworkManager --debug'";

async function startManager(host: LabHost): Promise<void> {
  await startServer(host, "network-manager", COMMAND);
  const states = () => sh(host, "nmcli --terse --fields name,state connection show --active | sort | xargs");
  const isActive = async () => /front:activated .*rear:activated/.test(await states());
  await until(`${host.name} has activated its profiles`, isActive, { ignoresErrors: true });
}

async function configure(host: LabHost): Promise<void> {
  const profiles = host.addresses.map(({ device, ipv4, ipv6 }, cable) => [
    `/etc/NetworkManager/system-connections/${device}.nmconnection`,
    `[connection]\nid=${["front", "rear"][cable]}\ntype=ethernet\ninterface-name=${device}
[ipv4]\nmethod=manual\naddress1=${ipv4}/24\n[ipv6]\nmethod=manual\naddress1=${ipv6}/64`,
  ]);
  await writeFiles(host, {
    ...Object.fromEntries(profiles),
    "/etc/NetworkManager/NetworkManager.conf": `[main]\nplugins=keyfile\ndns=none\nhostname-mode=none\nauth-polkit=false
[connectivity]\nenabled=false\n[device]\nkeep-configuration=no`,
  });
  await sh(host, "chmod 600 /etc/NetworkManager/system-connections/*");
  await startBus(host);
  await startManager(host);
}

/** Runs the script, and checks that the kernel has reported the removal. */
async function removes(host: LabHost, script: string, removed: string): Promise<void> {
  const monitor = host.spawn(["ip", "monitor", "address"]);
  let output = "";
  monitor.stdout!.on("data", (piece) => (output += piece));
  try {
    await sh(host, script);
    const isRemoved = () => output.split("\n").some((line) => line.startsWith("Deleted") && line.includes(removed));
    await until(() => `${removed} is removed: ${output}`, isRemoved);
  } finally {
    monitor.kill();
  }
}

test("NetworkManager manages the adapters of the nodes", { skip: CANNOT }, (t) =>
  Scene.with({ hosts: 3, profile: "slow" }, async (scene) => {
    const { lab, cluster } = scene;
    const holders = async (): Promise<string[]> => {
      const shown = await Promise.all(lab.hosts.map((host) => sh(host, `ip -o address show to ${ADDRESS}`)));
      return scene.names.filter((_name, index) => shown[index] !== "");
    };
    /** The client is served again, and only the owner has the address. */
    const step = (title: string, body: (owner: LabHost) => Promise<unknown>) =>
      t.test(title, async () => {
        await body(lab.host(await scene.owner()));
        await scene.untilServed({ sinceMs: nowMs() });
        await scene.untilWhole();
        const owner = await scene.owner();
        assert.deepEqual(await holders(), [owner]);
        const isHealthy = async () => (await cluster.view(owner))?.problems.length === 0;
        await until("no problem is left", isHealthy);
      });
    await addPackages(lab.hosts, "network-manager");

    await step("it takes over adapters that are in use", async () => {
      for (const host of lab.hosts) await configure(host);
    });
    await step("its restart leaves the role alone, and stores no address of a role", async (owner) => {
      const { generation } = scene.client.lastReply!;
      await lab.kill(owner.name, /^NetworkManager/, "SIGTERM");
      await until("it has exited", () => owner.processId(/^NetworkManager/) === null);
      await startManager(owner);
      await scene.owner();
      assert.equal(scene.client.lastReply!.generation, generation);
      await scene.moveTo(scene.others(owner.name)[0]!);
      await sh(owner, "nmcli connection up front");
    });
    await step("a profile is activated again, which removes the role's address", (owner) =>
      removes(owner, "nmcli connection up front", `inet ${ADDRESS}/`),
    );
    await step("a changed profile is applied to the running adapter, which removes it too", (owner) =>
      removes(owner, REAPPLY, `inet ${ADDRESS}/`),
    );
    await step("it removes the node's own addresses from an adapter without a carrier", async (owner) => {
      await lab.cut(owner.name, { network: "net0", unplug: true });
      await until("they are gone", async () => (await sh(owner, "ip -4 -o address show dev eth0")) === "");
      assert.notEqual(await scene.owner(), owner.name);
      await lab.heal();
      const canHost = async () => (await cluster.try(owner.name, "role", "move", "web", "--to", owner.name)).code === 0;
      await until("the role can return", canHost);
      assert.equal(await scene.owner(), owner.name);
    });
    await step("the gateway of an address returns after the adapter has lost all addresses", async () => {
      await cluster.muster("n1", "resource", "set", "address", `Gateway=${GATEWAY}`);
      await cluster.muster("n1", "role", "restart", "web");
      const route = async () => sh(lab.host(await scene.owner()), `ip route get 198.51.100.1 from ${ADDRESS} || :`);
      assert.match(await route(), RegExp(`via ${GATEWAY}`));
      await removes(lab.host(await scene.owner()), "nmcli connection up front", `inet ${ADDRESS}/`);
      await until("the route is there", async () => (await route()).includes(`via ${GATEWAY}`));
    });
  }),
);
