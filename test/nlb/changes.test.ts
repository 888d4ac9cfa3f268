import assert from "node:assert/strict";
import { after, afterEach, before, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { BUCKETS } from "../../src/nlb/core/filter-contract.ts";
import { PATIENCE_MS } from "../support/patience.ts";
import { checkSafety } from "../support/safety.ts";
import { until } from "../support/until.ts";
import { CANNOT } from "../unit/network/test-network.ts";
import { Balanced } from "./support/balanced.ts";
import { FOUR, SIX, broken, byHost, sources } from "./support/traffic.ts";
import type { Outcome, Traffic } from "./support/traffic.ts";

const RULE = "80";
const WORKERS = 6;
const PLACE: Traffic = { address: FOUR, port: 80, sources: sources(4, 20, 10), pauseMs: 5 };
const PLACE_6: Traffic = { ...PLACE, address: SIX, sources: sources(6, 20, 10) };
/** After a host is gone: silence, agreement and the hold of its lease, and the rest for a noisy machine. */
const RESPREAD_MS = 3_000;
/** Until who was asked in vain asks again, by the rules of TCP. */
const RETRY_MS = 1_100;

describe("hosts and rules change while clients ask", { skip: CANNOT }, () => {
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

  /** What became of connections while something was done. */
  const during = async (action: () => Promise<void>, place: Traffic = PLACE): Promise<readonly Outcome[]> => {
    await cluster.client.ask("start", place, WORKERS);
    let outcomes: Outcome[] = [];
    try {
      await sleep(200);
      await action();
      await sleep(200);
    } finally {
      outcomes = await cluster.client.ask<Outcome[]>("stop");
    }
    assert.ok(outcomes.length > 50, `${outcomes.length} connections`);
    return outcomes;
  };
  const partsOf = async (number: number): Promise<number> =>
    (await cluster.status(number === 1 ? 2 : 1)).rules[0]?.shares.find(({ host }) => host === number)?.parts ?? 0;

  test("weights, affinities and rules change: no connection breaks", async (context) => {
    for (const place of [PLACE, PLACE_6]) {
      const outcomes = await during(async () => {
        cluster.muster(1, "rule", "set", RULE, "--weight", "90");
        await cluster.settled();
        cluster.muster(2, "rule", "set", RULE, "--affinity", "single");
        await cluster.settled();
        cluster.muster(3, "rule", "create", "--ports", "8000-8010", "--mode", "single");
        await cluster.settled();
        cluster.muster(3, "rule", "delete", "8005");
        cluster.muster(2, "rule", "set", RULE, "--affinity", "none");
        cluster.muster(1, "rule", "set", RULE, "--weight", "equal");
        await cluster.settled();
      }, place);
      assert.deepEqual(broken(outcomes), []);
      context.diagnostic(
        `${place.address}: ${outcomes.length} connections, ` +
          `${outcomes.filter(({ connectMs }) => connectMs! > RETRY_MS - 200).length} had to ask twice`,
      );
    }
  });

  test("a host that stays busy stops tracking the buckets that it lost, except those of its downloads", async () => {
    const droppedEarly = (): number => {
      const rules = cluster.lab.on(1, ["nft", "list table netdev muster_nlb_eth0"]);
      const parts = /jhash ip saddr .* seed \w+ (.*) counter/.exec(rules)?.[1] ?? "";
      const ranges = [...parts.matchAll(/(\d+)(?:-(\d+))?/g)];
      return ranges.reduce((sum, [, first, last = first]) => sum + Number(last) - Number(first) + 1, 0);
    };
    // Who asks for the status makes a host count.
    const dropsMore = (buckets: number): Promise<unknown> =>
      until(`more than ${buckets} buckets to be dropped early`, async () => {
        await cluster.status(1);
        return droppedEarly() > buckets ? true : null;
      });
    await dropsMore(BUCKETS / 2);
    const before = droppedEarly();
    const downloads = Array.from({ length: 24 }, () =>
      cluster.client.ask<Outcome>("one", { ...PLACE, path: "/download/500", limitMs: PATIENCE_MS }),
    );
    let isBusy = true;
    void Promise.race(downloads).then(() => (isBusy = false));
    await sleep(300);
    cluster.muster(1, "rule", "set", RULE, "--weight", "1");
    await dropsMore(before);
    assert.ok(isBusy, "not only when the downloads have ended");
    assert.deepEqual(broken(await Promise.all(downloads)), []);
    cluster.muster(1, "rule", "set", RULE, "--weight", "equal");
    await cluster.settled();
  });

  test("drainstop: an open download completes, no client is refused, and then the host stops", async () => {
    // One that host 3 serves.
    let started: Promise<Outcome> | null = null;
    for (const from of PLACE.sources) {
      cluster.muster(1, "rule", "set", RULE, "--affinity", "single");
      await cluster.settled();
      const { host } = await cluster
        .api(1)
        .get<{ host: number }>("/v1/nlb/who", { query: { client: from, address: FOUR, port: "80", protocol: "tcp" } });
      if (host !== 3) continue;
      started = cluster.client.ask<Outcome>("one", {
        ...PLACE,
        sources: [from],
        path: "/download/80",
        limitMs: 20_000,
      });
      break;
    }
    assert.ok(started !== null, "host 3 has a client");
    await sleep(300);
    const outcomes = await during(async () => {
      cluster.muster(1, "host", "drain", "3", "--no-wait");
      await until("host 3 takes nothing new", async () => ((await partsOf(3)) === 0 ? true : null));
      assert.equal((await cluster.status(3)).hosts.find(({ id }) => id === 3)?.state, "draining");
      await sleep(300);
    });
    assert.deepEqual(broken(outcomes), []);
    const download = await started;
    assert.equal(download.body, "h3", JSON.stringify(download));
    assert.ok(download.bytes > 80 * 16 * 1_024);
    await cluster.state(1, 3, "stopped");
    cluster.muster(1, "host", "start", "3", "--no-wait");
    cluster.muster(1, "rule", "set", RULE, "--affinity", "none");
    await cluster.settled();
  });

  test("suspend takes no command but resume", async () => {
    cluster.muster(1, "host", "suspend", "2", "--no-wait");
    await cluster.state(1, 2, "suspended");
    await cluster.settled([1, 3]);
    const refused = cluster.tries(1, "host", "start", "2", "--no-wait");
    assert.notEqual(refused.code, 0);
    assert.match(refused.error, /suspended/);
    const outcomes = await during(async () => {
      cluster.muster(1, "host", "resume", "2", "--no-wait");
      cluster.muster(1, "host", "start", "2", "--no-wait");
      await cluster.settled();
    });
    assert.deepEqual(broken(outcomes), []);
    assert.equal(Object.keys(byHost(outcomes)).length, 3);
  });

  test("a host is stopped in good order and started again: no connection breaks but its own", async () => {
    const outcomes = await during(async () => {
      cluster.muster(2, "service", "stop");
      await cluster.settled([1, 3]);
      cluster.muster(2, "service", "start");
      await cluster.settled();
    });
    // Its open connections are dropped.
    assert.ok(broken(outcomes).length <= WORKERS, JSON.stringify(broken(outcomes)));
  });

  test("a host is killed, its kernel lives: what is left there serves not for long, and no client twice", async () => {
    let killedMs = 0;
    const outcomes = await during(async () => {
      killedMs = Date.now();
      cluster.signal(1, "SIGKILL");
      await cluster.settled([2, 3]);
      await sleep(RETRY_MS);
    });
    assert.deepEqual(broken(outcomes), []);
    assert.ok(outcomes.every(({ body, startedMs }) => body !== "h1" || startedMs < killedMs + RESPREAD_MS));
    cluster.muster(1, "service", "start");
    await cluster.settled();
  });

  test("a host is paused and resumed: no client is answered twice, no connection breaks", async () => {
    const outcomes = await during(async () => {
      cluster.signal(2, "SIGSTOP");
      await cluster.settled([1, 3]);
      cluster.signal(2, "SIGCONT");
      await cluster.settled();
    }, PLACE_6);
    assert.deepEqual(broken(outcomes), []);
  });

  test(
    "the tables of a host are flushed: they are restored at once, whether it takes part or not, and " +
      "no client is answered twice",
    async () => {
      const losesTables = async (): Promise<void> => {
        cluster.lab.on(2, ["nft", "flush", "ruleset"]);
        await until("the tables", () =>
          ["inet", "arp", "netdev"].every((family) =>
            cluster.lab.on(2, ["nft", "list", "tables"]).includes(`table ${family} muster_nlb_eth0`),
          ),
        );
      };
      await during(async () => {
        await losesTables();
        await cluster.settled();
      });
      // Nothing filtered what it answered for a moment.
      cluster.forgetAnswers();
      const outcomes = await cluster.client.ask<Outcome[]>("burst", PLACE, 200, 10);
      assert.deepEqual(broken(outcomes), []);
      assert.equal(Object.keys(byHost(outcomes)).length, 3);
      cluster.muster(1, "host", "stop", "2", "--no-wait");
      await cluster.settled([1, 3]);
      await losesTables();
      cluster.forgetAnswers();
      const others = await cluster.client.ask<Outcome[]>("burst", PLACE, 200, 10);
      assert.deepEqual([broken(others), byHost(others)["h2"]], [[], undefined]);
      cluster.muster(1, "host", "start", "2", "--no-wait");
      await cluster.settled();
    },
  );

  test(
    "a host is cut off and comes back: both sides serve until they have heard each other, one cluster serves " +
      "afterwards",
    async (context) => {
      const outcomes = await during(async () => {
        cluster.cut(3);
        await cluster.settled([1, 2]);
        await cluster.settled([3]);
        cluster.heal();
        await cluster.settled();
      });
      // Between the moment in which the cable is whole and the one in which a heartbeat has passed it, both are there.
      const doubles = cluster.doubleAnswers().length;
      context.diagnostic(`${doubles} of ${outcomes.length} were answered by both sides`);
      cluster.forgetAnswers();
      // What was open on the host that could not be reached may have been given up; who is answered twice may be reset.
      assert.ok(broken(outcomes).length <= doubles + WORKERS, JSON.stringify(broken(outcomes)));
      assert.equal(Object.keys(byHost(await cluster.client.ask<Outcome[]>("burst", PLACE, 200, 10))).length, 3);
    },
  );

  test("the pace of heartbeats changes: no connection breaks", async () => {
    const outcomes = await during(async () => {
      cluster.muster(1, "set", "--period", "200ms", "--tolerance", "6");
      await cluster.settled();
      cluster.muster(1, "set", "--period", "100ms", "--tolerance", "5");
      await cluster.settled();
    });
    assert.deepEqual(broken(outcomes), []);
  });
});
