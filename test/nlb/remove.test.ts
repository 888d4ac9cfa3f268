import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { filterTable } from "../../src/nlb/filter/ruleset.ts";
import type { NlbEvent } from "../../src/nlb/host/facade.ts";
import { hostPaths } from "../../src/nlb/host/files.ts";
import { until } from "../support/until.ts";
import { CANNOT } from "../unit/network/test-network.ts";
import { Balanced } from "./support/balanced.ts";
import { FOUR } from "./support/traffic.ts";

describe("a host that stopped without notice and is removed", { skip: CANNOT }, () => {
  let cluster: Balanced;
  before(async () => {
    cluster = await Balanced.form({ hosts: 2, spare: 1 });
  });
  after(() => cluster?.close());

  test("a dry run of joining and leaving changes nothing; the process logs its actions in JSON", async () => {
    const parse = (number: number, ...args: string[]): Record<string, unknown> =>
      JSON.parse(cluster.muster(number, ...args, "--json")) as Record<string, unknown>;
    const token = cluster.muster(1, "token").trim();
    const joining = parse(3, "join", token, "--adapter", "eth0", "--dry-run");
    assert.deepEqual([joining["dryRun"], joining["cluster"], joining["host"]], [true, "cluster.local", null]);
    assert.equal(existsSync(cluster.directory(3)), false);
    const leaving = parse(2, "host", "remove", "--dry-run");
    assert.deepEqual([leaving["host"], leaving["runs"], leaving["others"]], [2, true, [1]]);
    assert.match(cluster.muster(2, "host", "remove", "--dry-run"), /Host 2 /);
    await cluster.settled();
    assert.deepEqual(parse(2, "service", "stop"), { stopped: true, ran: true });
    assert.deepEqual(parse(2, "service", "stop"), { stopped: true, ran: false });
    assert.deepEqual(parse(2, "service", "start"), { host: 2, started: true });
    await cluster.settled();
    // The dry run has not used it.
    cluster.muster(3, "join", token, "--adapter", "eth0", "--name", "h3");
    await cluster.settled([1, 2, 3]);
    assert.deepEqual(parse(3, "host", "remove"), { removed: true, ran: true, host: 3, cluster: "cluster.local" });
    await cluster.settled();
  });

  test("from another host, it stops, forgets the cluster, and its process exits", async () => {
    // The ID that it had is kept for the machine whose token was used.
    cluster.join(3);
    await cluster.state(1, 4, "converged");
    cluster.muster(1, "host", "remove", "h3", "--dry-run");
    await cluster.state(2, 4, "converged");
    cluster.muster(1, "host", "remove", "h3");
    await until("its processes are gone", () => cluster.processes(3).length === 0);
    assert.equal(existsSync(hostPaths.configuration(cluster.directory(3))), false);
    assert.ok(!cluster.lab.on(3, ["nft", "list", "tables"]).includes(filterTable("eth0")));
    await cluster.settled();
    assert.match(cluster.tries(1, "host", "remove", "h3").error, /'h3' does not respond/);
  });

  const stateOn1 = async (host: number): Promise<string | undefined> =>
    (await cluster.status(1)).hosts.find(({ id }) => id === host)?.state;

  /** It stays in the list, with an event, and can be asked about. */
  async function untilMissed(host: number): Promise<void> {
    await until("host 1 misses it", async () => ((await stateOn1(host)) === "notHeard" ? true : null));
    assert.match(cluster.muster(1, "host", "list"), new RegExp(`^${host} +h${host} .*Not responding`, "m"));
    const events = await cluster.api(1).get<readonly NlbEvent[]>("/v1/nlb/events");
    assert.ok(events.some(({ name, level }) => name === "NlbHostNotHeard" && level === "warning"));
    assert.match(cluster.muster(1, "why", `h${host}`), new RegExp(`muster nlb host remove ${host}`));
  }

  const tables = (): string => cluster.lab.on(2, ["nft", "list", "tables"]);
  const addresses = (): string => cluster.lab.on(2, ["ip", "addr", "show", "dev", "eth0"]);

  test("leaves no table and no address, and the others continue", async () => {
    cluster.signal(2, "SIGKILL");
    await until("its processes are gone", async () => (cluster.processes(2).length === 0 ? true : null));
    await untilMissed(2);
    assert.ok(tables().includes(filterTable("eth0")));
    assert.ok(addresses().includes(`${FOUR}/`));
    cluster.muster(2, "host", "remove");
    assert.ok(!tables().includes(filterTable("eth0")));
    assert.ok(!addresses().includes(`${FOUR}/`));
    assert.equal(existsSync(hostPaths.configuration(cluster.directory(2))), false);
    await cluster.settled([1]);
    // It could not announce that it left.
    assert.equal(await stateOn1(2), "notHeard");
    cluster.muster(1, "host", "remove", "h2");
    assert.equal(await stateOn1(2), undefined);
  });
});
