import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, get } from "node:http";
import type { AddressInfo } from "node:net";
import { after, beforeEach, describe, test } from "node:test";
import { createApi } from "../../../src/api/server.ts";
import { ClusterClient } from "../../../src/client/cluster-client.ts";
import { followChanges } from "../../../src/client/follow.ts";
import type { ChangeFilter, ClusterChange } from "../../../src/model/changes.ts";
import type { Command } from "../../../src/model/inputs.ts";
import { openEventStream } from "../../../src/platform/http/event-stream.ts";
import type { ApiServer } from "../../../src/platform/http/http-server.ts";
import { ChangeLog } from "../../../src/service/events/change-log.ts";
import { FacadeOfCore } from "./facade.ts";

const TOKEN = "a-token";
const program = (name: string, group: string): Command => ({
  verb: "resource.create",
  name,
  group,
  type: "Generic Application",
  privateProperties: { CommandLine: "true" },
});
const BEGIN: readonly Command[] = [{ verb: "group.create", name: "web" }, program("site", "web")];

interface NodeApi {
  readonly facade: FacadeOfCore;
  readonly api: ApiServer;
  readonly client: ClusterClient;
}

/** "role web state Online" */
const summariesOf = (changes: readonly ClusterChange[]): string[] =>
  changes.flatMap((one) =>
    one.changes.map(({ object, name, what, value }) => `${object} ${name} ${what}${value === null ? "" : ` ${value}`}`),
  );

describe("changes of objects", () => {
  /** Both handle the same commands, as the log makes them do. */
  let nodes: NodeApi[] = [];
  const opened: ApiServer[] = [];
  beforeEach(async () => {
    nodes = await Promise.all(
      [1, 2].map(async () => {
        const facade = new FacadeOfCore();
        const api = await createApi(facade, { token: TOKEN });
        opened.push(api);
        const url = await api.listen({ host: "127.0.0.1", port: 0 });
        return { facade, api, client: new ClusterClient({ url, token: TOKEN }) };
      }),
    );
    for (const command of BEGIN) await run(command);
  });
  after(() => Promise.all(opened.map((api) => (api.server.closeAllConnections(), api.close()))));

  async function run(command: Command): Promise<void> {
    for (const { facade } of nodes) await facade.command(command);
  }

  /** Reads until enough changes have come; `then` is what happens after the reader has begun. */
  async function read(filter: ChangeFilter, count: number, then: () => Promise<void>): Promise<ClusterChange[]> {
    const end = new AbortController();
    const found: ClusterChange[] = [];
    const begun = nodes[0]!.facade.changes.newest;
    const stream = followChanges(
      nodes.map(({ client }) => client),
      filter,
      { after: begun, signal: end.signal },
    );
    const happened = then();
    for await (const change of stream) {
      found.push(change);
      if (summariesOf(found).length >= count) break;
    }
    end.abort();
    await happened;
    return found;
  }

  test("of everything, in order: states, owners, properties, names, new ones and deleted ones", async () => {
    const found = await read({}, 15, async () => {
      await run({ verb: "group.online", group: "web", node: "n2" });
      await run({ verb: "group.set", group: "web", properties: { Priority: 3000 } });
      await run({ verb: "group.offline", group: "web" });
      await run({ verb: "group.set", group: "web", name: "shop" });
      await run({ verb: "group.delete", group: "shop" });
    });
    assert.deepEqual(summariesOf(found), [
      // It is to be online from now on, whatever happens.
      "role web properties",
      "role web owner n2",
      "resource site state OnlinePending",
      "role web state Pending",
      "resource site state Online",
      "role web state Online",
      "role web properties",
      "role web properties",
      "resource site state OfflinePending",
      "role web state Pending",
      "resource site state Offline",
      "role web state Offline",
      "role shop name",
      "role shop deleted",
      "resource site deleted",
    ]);
  });

  test("of some objects, kinds and names alone", async () => {
    const happens = async (): Promise<void> => {
      await run({ verb: "group.create", name: "db" });
      await run(program("engine", "db"));
      await run({ verb: "group.online", group: "web" });
      await run({ verb: "group.online", group: "db" });
    };
    const found = await read({ objects: ["role"], what: ["state"], name: "DB" }, 3, happens);
    assert.deepEqual(summariesOf(found), ["role db state Offline", "role db state Pending", "role db state Online"]);
    const refused = nodes[0]!.client.changes({ objects: ["role", "car" as "role"] }).next();
    await assert.rejects(refused, { code: "MUSTER_INVALID_ARGUMENT", message: /objects/ });
  });

  test("the loss of a node loses no change: the next node continues after the last one", async () => {
    const count = 60;
    const found = await read({ objects: ["role"], what: ["added"] }, count, async () => {
      for (let number = 0; number < count; number++) {
        await run({ verb: "group.create", name: `role-${number}` });
        if (number === 20) nodes[0]!.api.server.closeAllConnections();
        if (number === 40) {
          const gone = nodes[0]!.api;
          gone.server.closeAllConnections();
          void gone.close();
        }
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
    });
    assert.deepEqual(
      summariesOf(found),
      Array.from({ length: count }, (_, number) => `role role-${number} added`),
    );
    assert.ok(found.every(({ readAgain }) => !readAgain));
  });

  test("a subscriber that returns too late is asked to read again", () => {
    const { facade } = nodes[0]!;
    assert.equal(facade.changes.since("1.0")[0]?.readAgain, false);
    const other = new ChangeLog();
    other.onEntry({ epoch: 3, index: 9 }, facade.state(), false);
    assert.deepEqual(other.since("3.7"), [{ id: "3.9", changes: [], readAgain: true }]);
    assert.deepEqual(other.since("3.9"), []);
  });
});

test("a reader that does not read is cut off, and does not fill the memory", async () => {
  let writtenBytes = 0;
  const server = createServer((_, response) =>
    openEventStream(response, ({ write }) => {
      const text = "x".repeat(65_536);
      const writing = setInterval(() => {
        write(text);
        writtenBytes += text.length;
      }, 1);
      return () => {
        clearInterval(writing);
        server.close();
      };
    }),
  ).listen(0, "127.0.0.1");
  await once(server, "listening");
  get({ port: (server.address() as AddressInfo).port }, (response) => response.pause()).on("error", () => undefined);
  await once(server, "close");
  assert.ok(writtenBytes < 64 * 1_048_576, `${writtenBytes}`);
});
