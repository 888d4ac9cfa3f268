import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { after, before, test } from "node:test";
import type { LinkState } from "../../../../src/consensus/engine/corosync/engine.ts";
import { TestNetwork, whyNot } from "./network.ts";
import type { TestHost } from "./network.ts";
import { clock, pause, startMember, startSupervisor } from "./process.ts";
import type { TestProcess } from "./process.ts";

/** The first link is one of IPv6: however it is lost, the second one carries the membership. */

const skip = whyNot();
let network: TestNetwork;
let hosts: TestHost[] = [];
let members: TestProcess[] = [];

before(() => {
  if (skip !== false) return;
  network = new TestNetwork({ links: 2, hosts: 2 });
  hosts = network.hosts;
  const nodes = hosts.map((one) => ({ id: one.node, name: one.name, addresses: one.addresses.toReversed() }));
  for (const host of hosts) startSupervisor(host, { configuration: network.configuration(host, undefined, { nodes }) });
  members = hosts.map((host) => startMember(host));
});
after(async () => {
  if (skip === false) await network.end();
});

async function untilConnected(connected: string): Promise<void> {
  const until = clock() + 20_000;
  for (;;) {
    const found = (await members[1]!.ask({ do: "links" }, "links"))["links"] as LinkState[];
    if (found.map((link) => Number(link.isConnected)).join("") === connected) return;
    assert.ok(clock() < until, JSON.stringify(found));
    await pause(100);
  }
}

const OWN = "fd77:1::2/64";
const LOSSES: readonly (readonly [name: string, breaks: string, repairs: readonly string[]])[] = [
  ["the adapter is taken down", "link set eth1 down", ["link set eth1 up", `address add ${OWN} dev eth1 nodad`]],
  ["its address is deleted", `address delete ${OWN} dev eth1`, [`address add ${OWN} dev eth1 nodad`]],
  ["its route is deleted", "-6 route delete fd77:1::/64 dev eth1", ["-6 route add fd77:1::/64 dev eth1"]],
];

test("two nodes form", { skip }, async () => {
  await Promise.all(members.map((member) => member.membership([1, 2])));
  await untilConnected("11");
});

async function loses(breaks: () => void, repairs: () => void): Promise<void> {
  const marks = members.map((member) => member.mark);
  breaks();
  await untilConnected("01");
  // The token is lost sooner than the link is reported as down.
  await pause(1_000);
  repairs();
  await untilConnected("11");
  for (const [place, member] of members.entries())
    assert.deepEqual(
      member.events.slice(marks[place]).filter((event) => event.event === "members"),
      [],
    );
}

test("packets are lost in silence: no membership change", { skip }, () =>
  loses(
    () => network.cut(hosts[1]!, 1),
    () => network.heal(hosts[1]!, 1),
  ),
);

for (const [name, breaks, repairs] of LOSSES)
  test(`it is lost on this machine, because ${name}: no membership change`, { skip }, () => {
    const ip = (text: string): void => void execFileSync("ip", ["-n", hosts[1]!.namespace, ...text.split(" ")]);
    return loses(
      () => ip(breaks),
      () => repairs.forEach(ip),
    );
  });
