import assert from "node:assert/strict";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { filterTable } from "../../src/nlb/filter/ruleset.ts";
import type { AffinityList, CommandForecast, Dismissal, HostConnections } from "../../src/nlb/host/facade.ts";
import { NLB_API_PORT, hostPaths } from "../../src/nlb/host/files.ts";
import { until } from "../support/until.ts";
import { CANNOT, Remote } from "../unit/network/test-network.ts";
import { Balanced } from "./support/balanced.ts";
import { FOUR, SIX, broken, byHost, sources } from "./support/traffic.ts";
import type { Outcome, Traffic } from "./support/traffic.ts";

const RULE = "80";
const MORE = "10.77.0.101";
const OTHER = "10.77.0.102";
const PLACE: Traffic = { address: FOUR, port: 80, sources: sources(4, 20, 10) };
const ALL = [1, 2, 3] as const;
/** Of /proc/PID/task/THREAD/stat, after the name: the scheduling policy. */
const POLICY_FIELD = 38;
const ROUND_ROBIN = "2";
/** Longer than two counts of connections take. */
const COUNTED_TWICE_MS = 3_000;

describe("what an administrator asks of a cluster of three hosts", { skip: CANNOT }, () => {
  let cluster: Balanced;
  before(async () => {
    cluster = await Balanced.form({ rules: false, ports: [80, 81] });
    cluster.muster(1, "rule", "create", "--ports", "80", "--protocol", "tcp", "--affinity", "none");
    cluster.muster(1, "rule", "create", "--ports", "81", "--protocol", "tcp", "--mode", "single");
    await cluster.settled();
  });
  after(() => cluster?.close());

  /** By rule, the owner of each part; of the map that a host is in. */
  const owners = async (number: number): Promise<readonly (readonly number[])[]> =>
    ((await cluster.snapshot(number)).map?.owners ?? []).map((parts) => [...parts]);
  const applied = (parts: readonly number[], { moves }: CommandForecast["rules"][number]): readonly number[] => {
    const next = [...parts];
    for (const { from, to, parts: moved } of moves) {
      for (const part of moved) {
        assert.equal(next[part], from);
        next[part] = to;
      }
    }
    return next;
  };

  test("status prints the health of the cluster first, and --check reports it to programs", async () => {
    assert.match(cluster.muster(2, "status", "--check=risk"), /^Cluster .* is healthy: 3 of 3 hosts are serving\./);
    cluster.muster(1, "host", "stop", "3");
    await until("the stop is known", async () => (await cluster.status(1)).hosts[2]?.state === "stopped");
    await cluster.settled([1, 2]);
    const { code, out } = cluster.tries(1, "status", "--check");
    assert.equal(code, 0);
    assert.match(out, /^Cluster .* is healthy: 2 of 3 .*In maintenance:.*Next: muster nlb host start 3/s);
    cluster.muster(1, "host", "stop", "--all");
    assert.equal(cluster.tries(1, "status", "--check").code, 1);
    assert.equal(cluster.tries(1, "status").code, 0);
    assert.match(cluster.muster(1, "events"), /^\d{4}-\d\d-\d\d /);
    cluster.muster(1, "host", "start", "--all");
    await cluster.settled();
  });

  describe("a dry run predicts what then happens", () => {
    const steps: readonly (readonly [args: readonly string[], asked: number, serving: readonly number[]])[] = [
      [["rule", "drain", RULE, "--host", "2"], 1, ALL],
      [["rule", "enable", RULE, "--host", "H2"], 3, ALL],
      [["rule", "disable", "81", "--host", "1"], 1, ALL],
      [["rule", "enable", "--host", "1"], 2, ALL],
      [["host", "stop", "1"], 1, [2, 3]],
      [["host", "start"], 1, ALL],
      [["host", "suspend", "h3"], 2, [1, 2]],
      [["host", "resume", "3"], 2, [1, 2]],
      [["host", "start", "3"], 1, ALL],
      [["host", "drain", "2"], 2, [1, 3]],
      [["host", "start", "2"], 3, ALL],
    ];
    for (const [args, asked, serving] of steps) {
      test(`${args.join(" ")}, asked of host ${asked}`, async () => {
        const maps = await Promise.all(
          serving.map(async (number) => ({ number, map: (await cluster.snapshot(number)).map })),
        );
        // It serves before and afterwards.
        const { number: observer, map } = maps.find((one) => one.map !== null)!;
        const former = await owners(observer);
        const forecast = JSON.parse(cluster.muster(asked, ...args, "--dry-run", "--json")) as CommandForecast;
        assert.deepEqual((await cluster.snapshot(observer)).map?.id, map!.id, "nothing was changed");
        const wanted = forecast.rules.map((one, position) => applied(former[position]!, one));
        const outcomes = JSON.parse(cluster.muster(asked, ...args, "--json")) as CommandForecast["hosts"];
        assert.deepEqual(outcomes, forecast.hosts);
        await until("the map is as it was foretold", async () =>
          JSON.stringify(await owners(observer)) === JSON.stringify(wanted) ? true : null,
        );
        await cluster.settled(serving);
        assert.deepEqual(await owners(observer), wanted);
        assert.equal((await cluster.snapshot(observer)).map?.defaultHost, forecast.defaultHost.after);
      });
    }

    test("for people: shares and moves; what would be refused is refused", () => {
      const text = cluster.muster(1, "host", "stop", "2", "--dry-run");
      assert.match(text, /^2 +Serving +done$/m);
      assert.match(text, /^tcp all:80-80 +2 +33\.3% +0\.0%$/m);
      assert.match(text, /'tcp all:80-80': 40 of 240 .*host 2 .*host 1 /);
      const refused = cluster.tries(1, "rule", "drain", "99", "--dry-run");
      assert.notEqual(refused.code, 0);
      assert.match(refused.error, /'99'/);
    });
  });

  test("an address comes: a client is answered there, by all; it goes: nothing of it is left", async () => {
    const addressesOf = (number: number): string => cluster.lab.on(number, ["ip", "addr", "show", "dev", "eth0"]);
    const before = cluster.muster(1, "show");
    assert.match(
      cluster.muster(1, "address", "add", MORE, "--dry-run"),
      new RegExp(`additionalAddresses: .*${SIX} -> ${SIX},${MORE}`),
    );
    assert.equal(cluster.muster(1, "show"), before);
    cluster.muster(2, "address", "add", `${MORE}/24`);
    await cluster.settled();
    assert.match(cluster.muster(3, "address", "list"), new RegExp(`^${MORE} +additional`, "m"));
    await until("all have the address", () => ALL.every((number) => addressesOf(number).includes(`${MORE}/32`)));
    const outcomes = await cluster.client.ask<Outcome[]>("burst", { ...PLACE, address: MORE, limitMs: 5_000 }, 200, 20);
    assert.deepEqual(broken(outcomes), []);
    assert.equal(Object.keys(byHost(outcomes)).length, 3, JSON.stringify(byHost(outcomes)));
    assert.deepEqual(cluster.doubleAnswers(), []);

    cluster.muster(1, "rule", "create", "--address", MORE, "--ports", "443", "--protocol", "tcp");
    const named = cluster.tries(1, "address", "remove", MORE);
    assert.notEqual(named.code, 0);
    assert.match(named.error, /muster nlb rule delete 'tcp 10\.77\.0\.101:443-443'/);
    for (const address of [FOUR, "10.77.0.99"])
      assert.notEqual(cluster.tries(1, "address", "remove", address).code, 0, address);
    assert.match(cluster.tries(1, "address", "add", "10.77.0.2").error, /host 2/);

    cluster.muster(1, "address", "set", MORE, "--to", OTHER);
    await cluster.settled();
    await until("the address was replaced", () =>
      ALL.every((number) => !addressesOf(number).includes(`${MORE}/32`) && addressesOf(number).includes(`${OTHER}/32`)),
    );
    assert.match(cluster.muster(2, "rule", "list"), /tcp 10\.77\.0\.102:443-443/);
    cluster.muster(1, "rule", "delete", "443");
    await cluster.client.ask("start", { ...PLACE, address: OTHER, limitMs: 300 }, 60);
    try {
      await sleep(300);
      cluster.muster(3, "address", "remove", OTHER);
      await cluster.settled();
    } finally {
      const meanwhile = await cluster.client.ask<Outcome[]>("stop");
      assert.ok(
        meanwhile.some(({ body }) => body !== null),
        "it was answered before",
      );
    }
    assert.deepEqual(cluster.doubleAnswers(), [], "while it went, it was filtered");
    await until("the address is gone", () => ALL.every((number) => !addressesOf(number).includes(OTHER)));
    const gone = await cluster.client.ask<Outcome[]>("burst", { ...PLACE, address: OTHER, limitMs: 300 }, 20, 20);
    assert.equal(broken(gone).length, 20);
    for (const number of ALL)
      assert.doesNotMatch(cluster.lab.on(number, ["nft", "list", "ruleset"]), /10\.77\.0\.10[12]/);
  });

  test("from any host, another host and its settings for rules are changed", async () => {
    cluster.muster(1, "rule", "set", RULE, "--host", "h2,3", "--weight", "20");
    await until("their shares are smaller", async () =>
      (await cluster.status(2)).rules
        .find(({ key }) => key === "tcp all:80-80")!
        .shares.every(({ host, weight }) => weight === (host === 1 ? null : 20))
        ? true
        : null,
    );
    const renamed = ["host", "set", "2", "--name", "web2", "--initial-state", "Stopped"];
    cluster.muster(3, ...renamed, "--dry-run");
    assert.match(cluster.muster(2, "host", "show"), /host name +h2\n/);
    cluster.muster(3, ...renamed);
    assert.match(cluster.muster(1, "host", "show", "2"), /host name +web2\n[^]*initial state +stopped\n/);
    cluster.muster(1, "host", "set", "2", "--name", "h2", "--initial-state", "started");
    cluster.muster(2, "rule", "set", RULE, "--host", "2,3", "--weight", "equal");
    await cluster.settled();
    assert.match(cluster.tries(1, "host", "start", "9").error, /'9' does not respond/);
    assert.match(
      cluster.tries(1, "rule", "set", RULE, "--host", "2", "--mode", "single").error,
      /--host: only --weight/,
    );
  });

  test("dedicated addresses are set and unset, and never those of the cluster", () => {
    cluster.muster(2, "host", "set", "--dedicated", "+10.77.0.2");
    assert.equal(cluster.muster(2, "host", "dedicated").trim(), "10.77.0.2");
    assert.notEqual(cluster.tries(2, "host", "set", "--dedicated", `+${FOUR}`).code, 0);
    assert.notEqual(cluster.tries(2, "host", "set", "--dedicated", "-10.77.0.9").code, 0);
    cluster.muster(2, "host", "set", "--dedicated", "-10.77.0.2");
    assert.match(cluster.muster(2, "host", "dedicated"), /adapter/);
  });

  test("connections are counted where they are, and shown", async () => {
    const downloads = Array.from({ length: 6 }, () =>
      cluster.client.ask<Outcome>("one", { ...PLACE, path: "/download/240", limitMs: 30_000 }),
    );
    const found = await until("all are open", async () => {
      const all = await cluster.api(1).get<HostConnections[]>("/v1/nlb/connections", { query: { limit: "100" } });
      return all.reduce((sum, { list }) => sum + (list?.open["tcp all:80-80"] ?? 0), 0) === 6 ? all : null;
    });
    assert.deepEqual(
      found.map(({ host, problem }) => [host, problem]),
      [
        [1, null],
        [2, null],
        [3, null],
      ],
    );
    for (const { list } of found)
      assert.equal(
        list!.connections.filter(
          ({ rule, address, port }) => rule === "tcp all:80-80" && address === FOUR && port === 80,
        ).length,
        list!.open["tcp all:80-80"],
      );
    const busy = found.filter(({ list }) => list!.open["tcp all:80-80"]! > 1);
    const limited = await cluster
      .api(2)
      .get<HostConnections[]>("/v1/nlb/connections", { query: { limit: "1", rule: "tcp all:80-80" } });
    for (const { host } of busy)
      assert.equal(
        limited.find((one) => one.host === host)!.list!.leftOut,
        found.find((one) => one.host === host)!.list!.open["tcp all:80-80"]! - 1,
      );
    assert.match(cluster.muster(3, "connections", "--rule", RULE), /^tcp all:80-80 +1 +\d+$/m);
    assert.match(
      cluster.muster(3, "connections", "--rule", RULE, "--list", "--limit", "1"),
      new RegExp(`^${busy[0]!.host} +tcp all:80-80 +10\\.78\\.[0-9.]+:\\d+ +${FOUR}:80`, "m"),
    );
    for (const { body, host } of (await Promise.all(downloads)).map(({ body }) => ({
      body,
      host: Number(body?.slice(1)),
    })))
      assert.ok(ALL.includes(host as 1), String(body));
  });

  test("open connections continue while their rule is changed, deleted and created again", async () => {
    const downloads = Array.from({ length: 12 }, (_, position) =>
      cluster.client.ask<Outcome>("one", {
        ...PLACE,
        ...(position % 2 === 0 ? {} : { address: SIX, sources: sources(6, 20, 10) }),
        path: "/download/240",
        limitMs: 30_000,
      }),
    );
    await until("all are open", async () => {
      const all = await cluster.api(1).get<HostConnections[]>("/v1/nlb/connections");
      return all.reduce((sum, { list }) => sum + (list?.open["tcp all:80-80"] ?? 0), 0) === downloads.length
        ? true
        : null;
    });
    for (const args of [
      ["rule", "set", RULE, "--affinity", "single"],
      ["rule", "set", RULE, "--mode", "single"],
      ["rule", "delete", RULE],
      ["rule", "create", "--ports", "70-80", "--protocol", "both"],
      ["rule", "create", "--address", FOUR, "--ports", "80", "--protocol", "tcp", "--affinity", "network"],
    ]) {
      cluster.muster(1, ...args);
      await cluster.settled();
    }
    assert.deepEqual(broken(await Promise.all(downloads)), []);
    cluster.muster(1, "rule", "delete", `tcp ${FOUR}:80-80`);
    cluster.muster(1, "rule", "delete", "70");
    cluster.muster(1, "rule", "create", "--ports", "80", "--protocol", "tcp", "--affinity", "none");
    await cluster.settled();
  });

  test("a connection that is passed on counts: draining waits for it", async () => {
    const inside = cluster.lab.behind(2, "inner", "10.88.0.2");
    const container = new Remote(inside, fileURLToPath(new URL("./support/server.ts", import.meta.url)), "");
    try {
      await container.ask("listen", 8_080, "inside");
      cluster.lab.on(2, [
        "nft",
        `table ip passing { chain to { type nat hook prerouting priority dstnat; ip daddr ${FOUR} tcp dport 90 ` +
          "dnat to 10.88.0.2:8080; }; }",
      ]);
      cluster.muster(2, "rule", "create", "--ports", "90", "--protocol", "tcp", "--mode", "single", "--priority", "1");
      cluster.muster(1, "rule", "set", "90", "--priority", "4");
      await until("host 2 has the rule", async () =>
        (await cluster.status()).rules.find(({ key }) => key === "tcp all:90-90")?.shares.find(({ host }) => host === 2)
          ?.parts === 1
          ? true
          : null,
      );
      await cluster.settled();
      const download = cluster.client.ask<Outcome>("one", {
        ...PLACE,
        port: 90,
        path: "/download/300",
        limitMs: 30_000,
      });
      await until("it is counted", async () =>
        (await cluster.status(2)).rules.find(({ key }) => key === "tcp all:90-90")?.openConnections === 1 ? true : null,
      );
      assert.match(cluster.muster(2, "connections", "--list", "--rule", "90"), /10\.88\.0\.2/);
      assert.match(cluster.muster(2, "status"), /connections/);
      cluster.muster(1, "host", "drain", "2", "--no-wait");
      await sleep(COUNTED_TWICE_MS);
      assert.equal((await cluster.status(1)).hosts.find(({ id }) => id === 2)?.state, "draining");
      assert.equal((await download).body, "inside");
      await cluster.state(1, 2, "stopped");
      cluster.muster(1, "host", "start", "2", "--no-wait");
      cluster.muster(1, "rule", "delete", "90");
      cluster.lab.on(2, ["nft", "delete", "table", "ip", "passing"]);
      await cluster.settled();
    } finally {
      container.kill();
      await container.exited;
    }
  });

  test("clients whom extended affinity keeps are listed, here and as others leave them alone", async () => {
    cluster.muster(1, "rule", "set", RULE, "--affinity", "single", "--affinity-timeout", "5m");
    await cluster.settled();
    const outcomes = await cluster.client.ask<Outcome[]>("burst", PLACE, 60, 10);
    assert.deepEqual(broken(outcomes), []);
    const expected = new Map(outcomes.map(({ from, body }) => [from, Number(body!.slice(1))]));
    for (const host of ALL) {
      const clients = [...expected]
        .filter(([, keeper]) => keeper === host)
        .map(([from]) => from)
        .sort();
      const { staying, stayingLeftOut } = JSON.parse(
        cluster.muster(2, "affinity", "list", "--host", `h${host}`, "--json"),
      ) as AffinityList;
      assert.deepEqual([staying.map(({ client }) => client).sort(), stayingLeftOut], [clients, 0]);
      assert.ok(
        staying.every(
          (one) => one.rule === "tcp all:80-80" && one.host === host && one.leftMs > 0 && one.leftMs <= 300_000,
        ),
      );
    }
    const here = [...expected.values()].filter((host) => host === 1).length;
    assert.match(cluster.muster(1, "affinity", "list", "--limit", "1"), new RegExp(`^${here - 1} more\\.$`, "m"));
    await until("host 1 leaves the clients of the others alone", async () => {
      const { away } = await cluster.api(1).get<AffinityList>("/v1/nlb/affinity/list");
      return away.length === expected.size - here && away.every(({ client, host }) => expected.get(client) === host)
        ? true
        : null;
    });
    cluster.muster(1, "rule", "set", RULE, "--affinity", "none", "--affinity-timeout", "0");
    await cluster.settled();
  });

  test("the thread that keeps the lease has priority over other programs, or the log explains why not", () => {
    const policies = cluster.processes(1).flatMap((id) =>
      readdirSync(`/proc/${id}/task`).map(
        (thread) =>
          readFileSync(`/proc/${id}/task/${thread}/stat`, "utf8")
            .replace(/^.*\) /, "")
            .split(" ")[POLICY_FIELD],
      ),
    );
    const log = readFileSync(hostPaths.log(cluster.directory(1)), "utf8");
    assert.ok(policies.includes(ROUND_ROBIN) || /real-time priority/.test(log), policies.join());
  });

  test("the cluster is destroyed: nothing is left; unreachable hosts are named, with a remedy", async () => {
    assert.match(cluster.tries(1, "destroy").error, /10\.77\.0\.100.*1, 2, 3/);
    const plan = JSON.parse(cluster.muster(1, "destroy", "--dry-run", "--json")) as Dismissal;
    assert.deepEqual(
      plan.hosts.map(({ host }) => host),
      [2, 3],
    );
    await cluster.settled();
    // Host 3 is heard, and its API cannot be reached.
    cluster.lab.on(3, [
      "nft",
      `table inet deaf { chain in { type filter hook input priority 0; tcp dport ${NLB_API_PORT} drop; }; }`,
    ]);
    const { code, error } = cluster.tries(1, "destroy", "--force");
    assert.equal(code, 0, error);
    assert.match(error, /muster nlb host remove.*host 3 h3/);
    await cluster.settled([3]);
    cluster.muster(3, "host", "remove");
    for (const number of ALL) {
      await until(`the process of host ${number} has ended`, () => cluster.processes(number).length === 0);
      assert.doesNotMatch(cluster.lab.on(number, ["nft", "list", "tables"]), new RegExp(filterTable("eth0")));
      assert.doesNotMatch(cluster.lab.on(number, ["ip", "addr", "show"]), new RegExp(`${FOUR}/|${SIX}/`));
      assert.doesNotMatch(cluster.lab.on(number, ["bridge", "fdb", "show", "dev", "eth0"]), /02:bf/);
      assert.deepEqual(readdirSync(cluster.directory(number)), ["agent.log"]);
      assert.ok(!existsSync(hostPaths.configuration(cluster.directory(number))));
    }
    const refused = await cluster.client.ask<Outcome[]>("burst", { ...PLACE, limitMs: 300 }, 10, 10);
    assert.equal(broken(refused).length, 10);
    assert.match(cluster.tries(1, "status").error, /not a host/);
  });
});
