import assert from "node:assert/strict";
import { test } from "node:test";
import type { LabHost } from "../../src/lab/lab.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { shWith } from "../support/sh.ts";
import { untilWith } from "../support/until.ts";
import { CANNOT } from "../unit/network/test-network.ts";
import { addPackages, SERVER_LOGS, startBus, startServer } from "./packages.ts";

/** firewalld rejects with ICMP where a hand-written rule drops, and rebuilds its rules at each reload. */

const sh = shWith({ stopsAtError: true });
const until = untilWith({ everyMs: 500 });

/** Those of docs/how-to/firewall.md. */
const PORTS = ["3343-3344/tcp", "3343-3346/udp", "5405-5412/udp"];
const POLICY = "/usr/share/polkit-1/actions/org.fedoraproject.FirewallD1";
const ADDRESS = "10.77.0.100";

async function startFirewall(host: LabHost): Promise<void> {
  // The package's script chooses one of its policies.
  await sh(host, `ln -s ${POLICY}.server.policy.choice ${POLICY}.policy`);
  await startBus(host);
  await startServer(host, "firewalld", "firewalld --nofork --nopid --log-target console");
  await until("firewalld runs", () => sh(host, "firewall-cmd --state"), { ignoresErrors: true });
}

function open(host: LabHost, ...ports: readonly string[]): Promise<string> {
  const options = ports.map((port) => `--add-port=${port}`).join(" ");
  return sh(host, `firewall-cmd --permanent ${options}; firewall-cmd --reload`);
}

test("the nodes run firewalld", { skip: CANNOT }, (t) =>
  withLab({ hosts: 2, logs: [SERVER_LOGS, "/var/lib/muster/nodes/*/service.log"] }, async (lab) => {
    await addPackages(lab.hosts, "firewalld");
    await Promise.all(lab.hosts.map(startFirewall));
    const cluster = await LabCluster.create(lab, { profile: "slow", nodes: ["n1"] });
    const muster = (line: string) => cluster.muster("n1", ...line.split(" "));
    const status = async () => (await cluster.try("n1", "status")).stdout;
    const fetched = () => sh(lab.client, `curl -sm 3 -o /dev/null -w '%{http_code}' http://${ADDRESS}:8080/ || :`);
    const untilChecked = (state: string) =>
      until(`web is ${state}`, async () => (await cluster.group("n1", "web")).clientCheck?.state === state);

    await t.test("a join that its default zone rejects names the port to open", async () => {
      const { token } = await cluster.json<{ readonly token: string }>("n1", "node", "token");
      const { code, stderr } = await cluster.try("n2", "node", "join", token);
      assert.notEqual(code, 0);
      assert.match(stderr, /EHOSTUNREACH.*\nCheck that TCP port 3343 of the nodes is open/);
    });

    await t.test("the documented ports are enough", async () => {
      for (const host of lab.hosts) await open(host, ...PORTS, "8080/tcp");
      await cluster.join("n1", "n2");
      await cluster.untilUp("n1", 2);
      const program = `python3 -m http.server --directory /run/lock --bind ${ADDRESS} 8080`;
      await muster(`role create web --address ${ADDRESS} --port 8080 --preferred-owners n1,n2 -- ${program}`);
      await untilChecked("reachable");
      assert.equal(await fetched(), "200");
      assert.deepEqual((await cluster.view("n1"))!.problems, []);
    });

    await t.test("reloads keep Muster's tables, the view and the role", async () => {
      const state = async () => [
        await sh(lab.host("n1"), "nft --handle list ruleset | grep '^table.* muster'"),
        (await cluster.view("n1"))!.epoch,
        (await cluster.group("n1", "web")).generation,
      ];
      const before = await state();
      for (const how of ["reload", "complete-reload"])
        for (const host of lab.hosts) await sh(host, `firewall-cmd --${how}`);
      assert.equal(await fetched(), "200");
      assert.deepEqual(await state(), before);
    });

    await t.test("a port that was opened without --permanent is reported after the next reload", async () => {
      await sh(lab.host("n1"), "firewall-cmd --permanent --remove-port=8080/tcp; firewall-cmd --reload");
      assert.equal(await fetched(), "000");
      await untilChecked("unreachable");
      assert.match(await status(), RegExp(`n2 can no longer connect to ${ADDRESS}:8080`));
      await muster("role move web --to n2");
      await untilChecked("reachable");
      assert.equal(await fetched(), "200");
    });
  }),
);
