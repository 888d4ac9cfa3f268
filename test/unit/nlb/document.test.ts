import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterOf, differences, documentOf, hostRulesOf, refuseUnknownHosts } from "../../../src/nlb/core/document.ts";
import { DEFAULT_RULE, defaultHostRule, HEARTBEAT_PROFILES, ruleKey } from "../../../src/nlb/core/parameters.ts";
import type { ClusterParameters, PortRule } from "../../../src/nlb/core/parameters.ts";
import { Random } from "../../simulation/random.ts";
import { SEED } from "../../support/seed.ts";

const CLUSTER: ClusterParameters = {
  primaryAddress: "192.0.2.10",
  subnetMask: "255.255.255.0",
  name: "www.example.com",
  additionalAddresses: ["192.0.2.11"],
  operationMode: "unicast",
  ...HEARTBEAT_PROFILES.default,
  filtersIcmp: false,
  rules: [DEFAULT_RULE],
};

function randomRule(random: Random, port: number): PortRule {
  const { affinityScope: _scope, ...former } = DEFAULT_RULE;
  return {
    ...(random.next() < 0.3 ? former : DEFAULT_RULE),
    virtualAddress: [null, "192.0.2.11", "2001:db8::9"][Math.floor(random.next() * 3)]!,
    startPort: port,
    endPort: port + 1,
    protocol: (["tcp", "udp", "both"] as const)[Math.floor(random.next() * 3)]!,
    affinity: (["none", "single", "network"] as const)[Math.floor(random.next() * 3)]!,
    timeoutMinutes: Math.floor(random.next() * 3),
    probe: random.next() < 0.5 ? null : { kind: "tcp", port, intervalMs: 1_000, timeoutMs: 500 },
  };
}

test("applying a cluster's own file changes nothing", () => {
  const random = new Random(SEED);
  for (let world = 0; world < 200; world++) {
    const rules = Array.from({ length: 4 }, (_, place) => randomRule(random, 80 + 2 * place));
    const cluster = { ...CLUSTER, rules, filtersIcmp: random.next() < 0.5, heartbeatPeriodMs: 500 };
    const host = {
      id: 2,
      name: "lb2",
      rules: { [ruleKey(rules[0]!)]: { ...defaultHostRule(2), weight: 70 }, [ruleKey(rules[1]!)]: defaultHostRule(2) },
    };
    const document = JSON.parse(JSON.stringify(documentOf(cluster, [host]))) as ReturnType<typeof documentOf>;
    const after = clusterOf(document, { ...CLUSTER, rules: [] });
    assert.deepEqual(differences(documentOf(after, []), documentOf(cluster, [])), []);
    assert.deepEqual(document.hosts, { lb2: { [ruleKey(rules[0]!)]: { weight: 70 } } });
    assert.equal(hostRulesOf(document.hosts["lb2"], after, 2)[ruleKey(rules[0]!)]?.weight, 70);
  }
});

test("differences are reported, and invalid values are refused with their position", () => {
  const document = documentOf(CLUSTER, []);
  assert.deepEqual(document.rules, { "both all:0-65535": {} });
  const wanted = { ...document, rules: { "TCP all:80-80": { affinity: "none" as const } } };
  assert.deepEqual(differences(document, documentOf(clusterOf(wanted, CLUSTER), [])), [
    "rules.both all:0-65535: {} -> (default)",
    'rules.tcp all:80-80: (default) -> {"affinity":"none"}',
  ]);
  assert.throws(() => clusterOf({ primaryAddress: "192.0.2.99" }, CLUSTER), /primaryAddress: the cluster here is/);
  assert.throws(() => clusterOf({ ...document, rules: { "port 80": {} } }, CLUSTER), /rules.port 80: write it as/);
  assert.throws(() => hostRulesOf({ "tcp all:1-1": {} }, CLUSTER, 1), /no rule 'tcp all:1-1'/);
});

test("settings of a mistyped host, or under a mistyped name, are refused", () => {
  const own = { [ruleKey(DEFAULT_RULE)]: { wieght: 3 } as object };
  assert.throws(() => hostRulesOf(own, CLUSTER, 1), /wieght/);
  assert.throws(() => refuseUnknownHosts({ primaryAddress: "192.0.2.10", hosts: { wbe1: {} } }, ["web1"]), /wbe1/);
});
