import assert from "node:assert/strict";
import { after, afterEach, before, describe, test } from "node:test";
import { checkSafety } from "../support/safety.ts";
import { CANNOT } from "../unit/network/test-network.ts";
import { Balanced } from "./support/balanced.ts";
import { CHI_SQUARE_MAX, FOUR, SIX, broken, byHost, chiSquare, sources } from "./support/traffic.ts";
import type { Outcome, Traffic } from "./support/traffic.ts";

const WORKERS = 6;
const PLACES: readonly Traffic[] = [
  { address: FOUR, port: 80, sources: sources(4, 20, 10) },
  { address: SIX, port: 80, sources: sources(6, 20, 10) },
];

/** The one balanced service that every run of the tests sees. */
describe("a service of three hosts", { skip: CANNOT }, () => {
  let cluster: Balanced;
  before(async () => {
    cluster = await Balanced.form({ rules: false });
    cluster.muster(1, "rule", "create", "--ports", "80", "--protocol", "tcp", "--affinity", "none");
    await cluster.settled();
  });
  after(() => cluster?.close());
  afterEach(() => {
    const doubles = cluster.doubleAnswers();
    cluster.forgetAnswers();
    checkSafety("two owners", () => assert.deepEqual(doubles, []));
  });

  test("every connection is answered by one host, all hosts answer, in equal parts", async () => {
    for (const place of PLACES) {
      const outcomes = await cluster.client.ask<Outcome[]>("burst", place, 900, 20);
      assert.deepEqual(broken(outcomes), []);
      const counts = byHost(outcomes);
      const parts = ["h1", "h2", "h3"].map((host) => counts[host] ?? 0);
      assert.ok(
        chiSquare(parts, [1 / 3, 1 / 3, 1 / 3]) < CHI_SQUARE_MAX[2],
        `${place.address}: ${JSON.stringify(counts)}`,
      );
      const hostsOf = new Map<string, Set<string | null>>();
      for (const { from, body } of outcomes) hostsOf.set(from, (hostsOf.get(from) ?? new Set()).add(body));
      assert.ok(
        [...hostsOf.values()].some((hosts) => hosts.size > 1),
        "connections of one client go to several hosts",
      );
    }
  });

  test("a host is dead at once: the others answer its clients", async (context) => {
    await cluster.client.ask("start", { ...PLACES[0], pauseMs: 5 }, WORKERS);
    let meanwhile: readonly Outcome[] = [];
    try {
      cluster.cut(3);
      cluster.signal(3, "SIGKILL");
      await cluster.settled([1, 2]);
    } finally {
      meanwhile = await cluster.client.ask<Outcome[]>("stop");
    }
    context.diagnostic(
      `${broken(meanwhile).length} of ${meanwhile.length} broke; the longest wait was ` +
        `${Math.max(...meanwhile.map(({ tookMs }) => tookMs))} ms`,
    );
    for (const place of PLACES) {
      const outcomes = await cluster.client.ask<Outcome[]>("burst", place, 300, 20);
      assert.deepEqual(broken(outcomes), []);
      assert.deepEqual(Object.keys(byHost(outcomes)).sort(), ["h1", "h2"]);
    }
  });
});
