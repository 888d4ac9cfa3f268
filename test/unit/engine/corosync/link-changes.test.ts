import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { hostname } from "node:os";
import { after, before, test } from "node:test";
import type { LinkState } from "../../../../src/consensus/engine/corosync/engine.ts";
import { TestNetwork, whyNot } from "./network.ts";
import type { TestHost } from "./network.ts";
import { clock, pause, startMember, startSupervisor } from "./process.ts";
import type { TestProcess } from "./process.ts";

/** Links come, go and get other addresses while corosync runs: the membership never changes. */

const skip = whyNot();
let network: TestNetwork;
let hosts: TestHost[] = [];
let members: TestProcess[] = [];
let supervisors: TestProcess[] = [];

type Links = Readonly<Record<number, (host: TestHost) => string>>;

const first = (host: TestHost): string => host.addresses[0]!;
const second = (host: TestHost): string => host.addresses[1]!;
/** The second machine has another address in the same subnet. */
const renumbered = (host: TestHost): string => (host.node === 2 ? "10.77.0.22" : first(host));

function configurationWith(host: TestHost, links: Links): string {
  return network.configuration(host, undefined, {
    machine: { id: host.node, hostName: hostname() },
    nodes: hosts.map((one) => ({
      id: one.node,
      name: one.name,
      addresses: Object.values(links).map((addressOf) => addressOf(one)),
      links: Object.keys(links).map(Number),
    })),
  });
}

before(() => {
  if (skip !== false) return;
  network = new TestNetwork({ links: 2, hosts: 3 });
  hosts = network.hosts;
  supervisors = hosts.map((host) => startSupervisor(host, { configuration: configurationWith(host, { 0: first }) }));
  members = hosts.map((host) => startMember(host));
});
after(async () => {
  if (skip === false) await network.end();
});

/** All nodes take it, one after the other, as they do when each follows the log. */
async function change(links: Links): Promise<void> {
  const marks = members.map((member) => member.mark);
  for (const [place, supervisor] of supervisors.entries()) {
    const mark = supervisor.mark;
    supervisor.send({ do: "apply", configuration: configurationWith(hosts[place]!, links) });
    const answer = await supervisor.event(({ event }) => event === "applied" || event === "notApplied", mark);
    assert.equal(answer.event, "applied", String(answer["message"]));
  }
  const wanted = Object.keys(links).join();
  for (const member of members) {
    const until = clock() + 20_000;
    for (;;) {
      const found = (await member.ask({ do: "links" }, "links"))["links"] as LinkState[];
      const connected = [1, 2, 3].map((node) =>
        found
          .filter((link) => link.node === node && link.isConnected)
          .map((link) => link.link)
          .join(),
      );
      if (connected.filter((one) => one === wanted).length === 2) break;
      assert.ok(clock() < until, `wanted ${wanted}: ${JSON.stringify(found)}`);
      await pause(100);
    }
  }
  await pause(1_500);
  for (const [place, member] of members.entries())
    assert.deepEqual(
      member.events.slice(marks[place]).filter((event) => event.event === "members"),
      [],
    );
}

test("a second link comes, and takes over when the first is cut", { skip }, async () => {
  await Promise.all(members.map((member) => member.membership([1, 2, 3])));
  await change({ 0: first, 1: second });
  const marks = members.map((member) => member.mark);
  network.cut(hosts[1]!, 0);
  await pause(3_000);
  network.heal(hosts[1]!, 0);
  for (const [place, member] of members.entries())
    assert.deepEqual(
      member.events.slice(marks[place]).filter((event) => event.event === "members"),
      [],
    );
});

test("the first link goes", { skip }, () => change({ 1: second }));

test("the only link is replaced: the new one comes before the old one goes", { skip }, async () => {
  await change({ 1: second, 2: first });
  await change({ 2: first });
  execFileSync("ip", ["-n", hosts[1]!.namespace, "address", "add", "10.77.0.22/24", "dev", "eth0"]);
  await change({ 2: first, 3: renumbered });
  await change({ 3: renumbered });
});
