import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { LinkState } from "../../../../src/consensus/engine/corosync/engine.ts";
import { TestAuthority } from "./certificates.ts";
import { TestNetwork, whyNot } from "./network.ts";
import type { TestHost } from "./network.ts";
import { clock, pause, startMember, startSupervisor } from "./process.ts";
import type { TestProcess } from "./process.ts";

/** Two links, one of IPv4 and one of IPv6: what a cut of one of them does, and transfer over both. */

const skip = whyNot();
const PORT = 5_420;
let network: TestNetwork;
let hosts: TestHost[] = [];
let members: TestProcess[] = [];
let supervisors: TestProcess[] = [];
let authority: TestAuthority;

before(() => {
  if (skip !== false) return;
  authority = new TestAuthority();
  network = new TestNetwork({ links: 2, hosts: 2 });
  hosts = network.hosts;
  supervisors = hosts.map((host) => startSupervisor(host));
});
after(async () => {
  if (skip !== false) return;
  authority.end();
  await network.end();
});

async function links(member: TestProcess): Promise<readonly LinkState[]> {
  return (await member.ask({ do: "links" }, "links"))["links"] as LinkState[];
}

async function untilLinks(
  member: TestProcess,
  holds: (links: readonly LinkState[]) => boolean,
): Promise<readonly LinkState[]> {
  const until = clock() + 20_000;
  for (;;) {
    const found = await links(member);
    if (holds(found)) return found;
    assert.ok(clock() < until, `links: ${JSON.stringify(found)}`);
    await pause(100);
  }
}

test("two nodes form over two links, whose states are reported", { skip }, async () => {
  const peers = Object.fromEntries(
    hosts.map((host) => [host.node, { name: host.name, addresses: [...host.addresses] }]),
  );
  members = hosts.map((host) =>
    startMember(host, {
      transfer: { ...authority.issue(host.name), port: PORT, listenAddresses: host.addresses, peers },
    }),
  );
  await Promise.all(members.map((member) => member.membership([1, 2])));
  const found = await untilLinks(members[0]!, (all) => all.length === 2 && all.every((link) => link.isConnected));
  assert.deepEqual(
    found.map(({ node, link }) => [node, link]),
    [
      [2, 0],
      [2, 1],
    ],
  );
  assert.match(readFileSync(join(hosts[0]!.directory, "corosync.conf"), "utf8"), /link_mode: active/);
});

test("one link is cut: no membership change, its state is reported; fetch takes the other one", { skip }, async (t) => {
  const marks = members.map((member) => member.mark);
  const cutAt = clock();
  network.cut(hosts[1]!, 0);
  members[1]!.send({ do: "multicast", text: "over the other link" });
  await members[0]!.event((event) => event.event === "message" && event["text"] === "over the other link", marks[0]);
  const found = await untilLinks(members[0]!, (all) => all.some((link) => !link.isConnected));
  t.diagnostic(`link told as down after ${(clock() - cutAt).toFixed(0)} ms`);
  assert.deepEqual(
    found.map((link) => link.isConnected),
    [false, true],
  );

  const to = { node: 2, incarnation: incarnationOf(2) };
  const fetched = await members[0]!.ask({ do: "fetch", from: to, request: "hello" }, "fetched");
  assert.match(String(fetched["tail"]), /to node 1: hello$/);
  t.diagnostic(`fetch past the dead first address: ${Number(fetched["tookMs"]).toFixed(0)} ms`);

  network.heal(hosts[1]!, 0);
  await untilLinks(members[0]!, (all) => all.every((link) => link.isConnected));
  for (const [position, member] of members.entries())
    assert.equal(
      member.events.slice(marks[position]).some((event) => event.event === "members"),
      false,
      "no membership change",
    );
  const big = await members[0]!.ask({ do: "fetch", from: to, request: "big", timeoutMs: 15_000 }, "fetched");
  assert.equal(big["bytes"], 20 * 1024 * 1024);
  t.diagnostic(`20 MiB in ${Number(big["tookMs"]).toFixed(0)} ms`);
});

/** What a machine may do to its own first link: the kernel refuses what is sent there, instead of losing it. */
const REFUSALS: readonly (readonly [name: string, breaks: readonly string[], repairs: readonly string[]])[] = [
  ["the adapter is taken down", ["link", "set", "eth0", "down"], ["link", "set", "eth0", "up"]],
  [
    "its address is deleted",
    ["address", "delete", "10.77.0.2/24", "dev", "eth0"],
    ["address", "add", "10.77.0.2/24", "dev", "eth0"],
  ],
  [
    "its route is deleted",
    ["route", "delete", "10.77.0.0/24", "dev", "eth0"],
    ["route", "add", "10.77.0.0/24", "dev", "eth0", "src", "10.77.0.2"],
  ],
];

for (const [name, breaks, repairs] of REFUSALS) {
  test(`the first link is lost on this machine, because ${name}: no membership change`, { skip }, async () => {
    const marks = members.map((member) => member.mark);
    const onSecond = (...args: readonly string[]): void =>
      void execFileSync("ip", ["-n", hosts[1]!.namespace, ...args]);
    onSecond(...breaks);
    await untilLinks(members[1]!, (all) => all.some((link) => !link.isConnected));
    // The token is lost sooner than the link is reported as down.
    await pause(1_000);
    onSecond(...repairs);
    await untilLinks(members[1]!, (all) => all.every((link) => link.isConnected));
    for (const [position, member] of members.entries())
      assert.deepEqual(
        member.events.slice(marks[position]).filter((event) => event.event === "members"),
        [],
      );
  });
}

test("a node with the certificate of another cluster can fetch nothing", { skip }, async () => {
  const stranger = new TestAuthority();
  try {
    const peers = Object.fromEntries(
      hosts.map((host) => [host.node, { name: host.name, addresses: [...host.addresses] }]),
    );
    await members[1]!.ask({ do: "stop" }, "stopped");
    members[1] = startMember(hosts[1]!, {
      transfer: { ...stranger.issue("n2"), port: PORT, listenAddresses: hosts[1]!.addresses, peers },
    });
    await Promise.all(members.map((member) => member.membership([1, 2])));
    for (const [asker, to] of [
      [members[0]!, 2],
      [members[1]!, 1],
    ] as const) {
      const failed = await asker.ask(
        { do: "fetch", from: { node: to, incarnation: incarnationOf(to) }, request: "hello" },
        "fetchFailed",
      );
      assert.equal(failed["code"], "MUSTER_NOT_REACHABLE");
      assert.match(String(failed["message"]), /certificate/);
    }
  } finally {
    stranger.end();
  }
});

test(
  "a link that is added while another program holds its port: corosync is started again when it is free",
  { skip },
  async () => {
    const host = hosts[1]!;
    const supervisor = supervisors[1]!;
    // First to one link, on all nodes.
    for (const [position, one] of supervisors.entries()) {
      const text = network.configuration(hosts[position]!, 2, {
        nodes: hosts.map(({ node, name, addresses }) => ({ id: node, name, addresses: addresses.slice(0, 1) })),
      });
      assert.equal((await one.ask({ do: "apply", configuration: text }, "applied")).event, "applied");
    }
    await untilLinks(members[0]!, (all) => all.every((link) => link.link === 0));
    const holder = host.run(process.execPath, [
      "-e",
      `require("node:dgram").createSocket("udp6").bind(5406, "${host.addresses[1]}", () => console.log("held"))`,
    ]);
    await new Promise((resolve) => holder.stdout?.once("data", resolve));
    const mark = supervisor.mark;
    supervisor.send({ do: "apply", configuration: network.configuration(host) });
    await supervisor.event((event) => event.event === "notice", mark);
    await supervisor.event(
      (event) => event.event === "state" && String(event["reason"]).includes("5406 of fd77:1::2"),
      mark,
    );
    holder.kill("SIGKILL");
    await supervisor.event((event) => event.event === "state" && event["state"] === "running", mark);
    await supervisors[0]!.ask({ do: "apply", configuration: network.configuration(hosts[0]!) }, "applied");
    await Promise.all(members.map((member) => member.membership([1, 2])));
    await untilLinks(members[0]!, (all) => all.length === 2 && all.every((link) => link.isConnected));
  },
);

function incarnationOf(node: number): number {
  return (
    members[0]!.events.findLast((event) => event.event === "members")?.members?.find((one) => one.node === node)
      ?.incarnation ?? Number.NaN
  );
}
