import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, mkdtempSync } from "node:fs";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { after } from "node:test";
import { sourcesOf } from "../../../src/api/support/sources.ts";
import type { DurableState } from "../../../src/consensus/database/contract.ts";
import type { LogEntry } from "../../../src/consensus/log/types.ts";
import type { Handled } from "../../../src/consensus/node/core-state-machine.ts";
import type { LeveledStateMachine } from "../../../src/consensus/node/leveled-state-machine.ts";
import { describeResources, durableRows, snapshot } from "../../../src/core/index.ts";
import { clusterPaths } from "../../../src/service/directory/cluster-files.ts";
import { ServiceHistory } from "../../../src/service/events/history.ts";
import { directory } from "./rows.ts";
import { TOKEN } from "./site.ts";
import type { Site } from "./site.ts";

/** The outputs of a site that need more than its API: the history, and a support bundle. */

export type Outputs = [place: string, text: string][];

export async function answerOf({ url }: Site, path: string): Promise<string> {
  return (await fetch(url + path, { headers: { authorization: `Bearer ${TOKEN}` } })).text();
}

/** From now on, the site has the history of a real node. */
export async function keepHistory({ facade }: Site): Promise<void> {
  const history = new ServiceHistory({
    path: join(mkdtempSync(join(directory, "history-")), "history.sqlite"),
    log: assert.fail,
    self: () => ({ id: 1, name: "n1" }),
    state: () => facade.state(),
    rpc: facade.rpc,
  });
  await history.open();
  after(() => history.close());
  const stateMachine = { state: facade.state(), snapshot: () => snapshot(facade.state()) } as LeveledStateMachine;
  facade.onStep = (stamp, input, result) => {
    const entry = { ...stamp, body: { type: "input", payload: JSON.stringify(input) } } as LogEntry;
    history.onEntry(entry, { input, result } as Handled, stateMachine, false);
  };
  Object.assign(facade.history, {
    list: history.list.bind(history),
    find: history.find.bind(history),
    at: history.at.bind(history),
  });
}

/** What `history list`, `history show` and `why --at` print. */
export async function historyOf(site: Site): Promise<Outputs> {
  const list = await answerOf(site, "/v1/history?limit=1000");
  const lines = JSON.parse(list) as { id: string; wallTimeMs: number }[];
  const outputs: Outputs = [["history list", list]];
  const entries = await Promise.all(lines.map(({ id }) => site.facade.history.find(id)));
  for (const entry of entries) outputs.push([`history show ${entry.id}`, JSON.stringify(entry)]);
  const resources = describeResources(site.facade.state());
  for (const about of new Set(["n1", ...resources.flatMap(({ group, name }) => [group, name])])) {
    const query = new URLSearchParams({ atMs: String(lines.at(-1)!.wallTimeMs), about });
    const past = await answerOf(site, `/v1/history/at?${query}`);
    assert.match(past, /^\{"atMs":/);
    outputs.push([`why ${about} --at`, past]);
  }
  return outputs;
}

/** The parts of a bundle that come from the cluster, before their redaction. Those of this machine are not read. */
export async function bundleOf(site: Site): Promise<Outputs> {
  const order = { directory: mkdtempSync(join(directory, "b")), node: "n1", clusterId: "c", sinceMs: 0 };
  const socket = clusterPaths.socket(order.directory, "n1");
  mkdirSync(dirname(socket), { recursive: true });
  const relay = createServer(({ url }, response) => void answerOf(site, url!).then((text) => response.end(text)));
  await once(relay.listen(socket), "listening");
  const database = async () => ({ rows: durableRows(site.facade.state()) }) as unknown as DurableState;
  const sources = sourcesOf({ ...order, roleOutput: false, dryRun: false }, database).filter(
    ({ name, source }) => source.startsWith("GET ") || name === "configuration.json",
  );
  assert.ok(sources.some(({ name }) => name === "history.jsonl"));
  try {
    return await Promise.all(
      sources.map(async ({ name, read }): Promise<Outputs[number]> => [`bundle ${name}`, JSON.stringify(await read())]),
    );
  } finally {
    relay.closeAllConnections();
    relay.close();
  }
}
