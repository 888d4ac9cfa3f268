import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../support/until.ts";
import { CANNOT } from "../unit/network/test-network.ts";
import { Balanced } from "./support/balanced.ts";
import { FOUR, SIX, sources } from "./support/traffic.ts";

const CLIENTS_EACH = 60;
/** Hosts exchange every second the connections that were idle for a second, and a busy machine takes longer. */
const NOTIFIED_MS = 5_000;
const LOST = 3;

type Ended = readonly (readonly [string, { readonly endedMs: number; readonly how: string }])[];

describe("clients that had sent their request to a balancing host", { skip: CANNOT }, () => {
  let cluster: Balanced;
  before(async () => {
    cluster = await Balanced.form({ rules: false });
    cluster.muster(1, "rule", "create", "--ports", "80", "--protocol", "tcp", "--affinity", "none");
    await cluster.settled();
  });
  after(() => cluster?.close());

  test("are freed when it is dead, and those of the others wait on", async (context) => {
    for (const [address, family] of [
      [FOUR, 4],
      [SIX, 6],
    ] as const)
      await cluster.client.ask("wait", { address, port: 80, sources: sources(family, 20, 10) }, CLIENTS_EACH);
    await sleep(NOTIFIED_MS);
    const accepted = await cluster.servers[LOST]!.ask<readonly (readonly [string, number])[]>("accepted");
    const its = accepted.map(([client]) => client.replace("::ffff:", "")).sort();
    assert.ok(its.length > 0 && its.length < 2 * CLIENTS_EACH);
    assert.deepEqual(await cluster.client.ask<Ended>("ended"), []);

    cluster.cut(LOST);
    cluster.signal(LOST, "SIGKILL");
    await cluster.settled([1, 2]);
    const settledMs = Date.now();
    let ended: Ended = [];
    await until("its clients are told", async () => {
      ended = await cluster.client.ask<Ended>("ended");
      return ended.length >= its.length;
    });
    assert.deepEqual(ended.map(([client]) => client).sort(), its);
    assert.deepEqual([...new Set(ended.map(([, { how }]) => how))], ["ECONNRESET"]);
    const lastMs = Math.max(...ended.map(([, { endedMs }]) => endedMs));
    context.diagnostic(`${its.length} clients were free ${lastMs - settledMs} ms after the others had its share`);
  });
});
