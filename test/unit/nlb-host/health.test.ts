import assert from "node:assert/strict";
import { test } from "node:test";
import { statusText } from "../../../src/cli/commands/nlb/texts.ts";
import type { HostView, NlbStatus, RuleView } from "../../../src/nlb/host/facade.ts";
import { nlbHealth } from "../../../src/nlb/host/health.ts";
import { cluster, rule } from "../nlb/support.ts";

/** The health summary of a load balancing cluster. */

const healthy = (id: number, change: Partial<HostView> = {}): HostView => ({
  id,
  name: `web${id}`,
  address: null,
  state: id === 1 ? "default" : "converged",
  code: 7,
  reason: "none",
  why: null,
  heardAgoMs: null,
  isMember: true,
  ...change,
});

type Share = RuleView["shares"][number];

const share = (host: number, change: Partial<Share> = {}): Share => ({
  host,
  parts: 120,
  of: 240,
  weight: null,
  handlingPriority: host,
  state: "enabled",
  isHealthy: true,
  capacity: 100,
  ...change,
});

function status(hosts: readonly HostView[], shares: readonly Share[] = hosts.map(({ id }) => share(id))): NlbStatus {
  return {
    cluster: cluster(),
    self: 1,
    hosts,
    rules: [{ key: "tcp all:80-80", rule: rule(), shares, health: { reason: null }, openConnections: 0, taken: 0 }],
    map: "7 by 1 (3f2a)",
    engine: "nftables",
    counted: "connections",
  } as unknown as NlbStatus;
}

const STOPPED: Partial<HostView> = {
  state: "stopped",
  isMember: false,
  why: { text: "It was stopped.", next: "muster nlb host start 2" },
};

const rows: readonly (readonly [what: string, seen: NlbStatus, level: string, command: string | null])[] = [
  ["two hosts", status([healthy(1), healthy(2)]), "well", null],
  ["one host", status([healthy(1)]), "atRisk", "muster nlb token"],
  ["a host was stopped", status([healthy(1), healthy(2, STOPPED)], [share(1)]), "atRisk", "muster nlb host start 2"],
  [
    "one of three hosts is draining",
    status([healthy(1), healthy(2, { ...STOPPED, state: "draining" }), healthy(3)]),
    "well",
    null,
  ],
  ["all hosts are stopped", { ...status([healthy(2, STOPPED)], []), map: null }, "broken", "muster nlb host start 2"],
  [
    "a host does not respond",
    status([healthy(1), healthy(2, { ...STOPPED, state: "notHeard" }), healthy(3)]),
    "broken",
    "muster nlb host start 2",
  ],
  ["the hosts agree on their shares", status([healthy(1), healthy(2, { state: "converging" })]), "checking", null],
  [
    "a probe fails",
    status([healthy(1), healthy(2)], [share(1), share(2, { isHealthy: false, parts: 0 })]),
    "broken",
    "muster nlb why 'tcp all:80-80'",
  ],
  [
    "nobody serves a rule",
    status([healthy(1), healthy(2)], [share(1, { parts: 0 }), share(2, { parts: 0 })]),
    "broken",
    "muster nlb why 'tcp all:80-80'",
  ],
  [
    "only one host takes part in a rule",
    status([healthy(1), healthy(2)], [share(1), share(2, { weight: 0, parts: 0 })]),
    "atRisk",
    "muster nlb rule show 'tcp all:80-80'",
  ],
];

for (const [what, seen, level, command] of rows)
  test(`${what}: ${level}`, () => {
    const health = nlbHealth(seen);
    assert.equal(health.level, level);
    assert.equal([...health.broken, ...health.risks][0]?.command ?? null, command);
  });

test("people read it first, and what helps last", () => {
  const lines = statusText(status([healthy(1), healthy(2, STOPPED)], [share(1)])).split("\n");
  assert.equal(lines[0], "Cluster web.example.org is at risk: 1 of 2 hosts are serving.");
  assert.deepEqual(lines.slice(lines.indexOf("At risk:")), [
    "At risk:",
    "  If web1 is lost, the cluster stops responding: no other host is serving.",
    "    Next: muster nlb host start 2",
    "",
    "In maintenance:",
    "  Host web2 is stopped: It was stopped.",
    "    Next: muster nlb host start 2",
  ]);
});
