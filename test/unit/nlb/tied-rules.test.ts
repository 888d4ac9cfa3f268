import assert from "node:assert/strict";
import { test } from "node:test";
import type { RuleReport } from "../../../src/nlb/core/assignment.ts";
import { EQUAL_SHARE } from "../../../src/nlb/core/assignment.ts";
import { whoTakes } from "../../../src/nlb/core/explain.ts";
import { proposeMap } from "../../../src/nlb/core/map.ts";
import type { NlbMap } from "../../../src/nlb/core/map.ts";
import type { HostId, PortRule } from "../../../src/nlb/core/parameters.ts";
import { rule } from "./support.ts";

/** A shop keeps baskets in the memory of a host: its clients need the same host on ports 80 and 443. */

const ADDRESS = "10.77.0.200";
const CLIENTS = Array.from({ length: 200 }, (_, number) => `10.1.${number}.${(number * 7) % 250}`);
const HEALTHY: RuleReport = { value: EQUAL_SHARE, capacity: 100, isHealthy: true, state: "enabled" };

const web = (port: number, change: Partial<PortRule> = {}): PortRule =>
  rule({ startPort: port, endPort: port, affinity: "single", affinityScope: "cluster", ...change });

interface Step {
  readonly rules: readonly PortRule[];
  readonly map: NlbMap;
}

/** @param report what a host reports for a rule */
function next(
  rules: readonly PortRule[],
  base: Step | null = null,
  report: (host: HostId, port: number) => RuleReport = () => HEALTHY,
): Step {
  const members = [1, 2, 3].map((host) => ({
    host,
    incarnation: 1,
    isDraining: false,
    reports: rules.map(({ startPort }) => report(host, startPort)),
  }));
  const map = proposeMap({ counter: 1, proposer: 1, parameters: "0123456789abcdef", rules, members, base });
  return { rules, map };
}

function hosts({ rules, map }: Step, port: number): readonly (HostId | null)[] {
  const cluster = { primaryAddress: ADDRESS, additionalAddresses: [], rules } as unknown as Parameters<
    typeof whoTakes
  >[1];
  return CLIENTS.map(
    (client) => whoTakes({ client, clientPort: 40_000, address: ADDRESS, port, protocol: "tcp" }, cluster, map).host,
  );
}

test("a client has the same host in all rules of equal affinity and weights", () => {
  const shop = next([web(443), web(80)]);
  assert.deepEqual(hosts(shop, 80), hosts(shop, 443));
  assert.deepEqual(new Set(hosts(shop, 80)), new Set([1, 2, 3]));
  const apart = next([web(443, { affinityScope: "rule" }), web(80, { affinityScope: "rule" })]);
  assert.notDeepEqual(hosts(apart, 80), hosts(apart, 443));
});

test("a rule that is new follows those that are there, whose clients stay", () => {
  const uneven = next([web(80)], null, (host) => ({ ...HEALTHY, value: host * 10 }));
  const before = next([web(80)], uneven);
  const after = next([web(443), web(80)], before);
  assert.deepEqual(hosts(after, 80), hosts(before, 80));
  assert.deepEqual(hosts(after, 443), hosts(before, 80));
});

test("a host that fails in one rule loses its clients there alone, and gets the same ones back", () => {
  const rules = [web(443), web(80)];
  const before = next(rules);
  const failed = next(rules, before, (host, port) => ({ ...HEALTHY, isHealthy: host !== 2 || port !== 443 }));
  assert.deepEqual(hosts(failed, 80), hosts(before, 80));
  assert.ok(!hosts(failed, 443).includes(2));
  const after = next(rules, failed);
  for (const port of [80, 443]) assert.deepEqual(hosts(after, port), hosts(before, 80));
});
