import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, test } from "node:test";
import type { Worker } from "node:worker_threads";
import type { ClusterState } from "../../../src/core/index.ts";
import * as core from "../../../src/core/index.ts";
import { MusterError } from "../../../src/model/errors.ts";
import type { CoreInput } from "../../../src/model/inputs.ts";
import { finish } from "../../../src/model/sliced.ts";
import { sleepMs } from "../../../src/platform/clock.ts";
import { HISTORY_LIMITS } from "../../../src/service/history/contract.ts";
import type { HistoryStore } from "../../../src/service/history/contract.ts";
import { HistoryFile } from "../../../src/service/history/file.ts";
import { HistoryRecorder } from "../../../src/service/history/recorder.ts";
import { replay } from "../../../src/service/history/replay.ts";
import { createHistory } from "../../../src/service/history/store.ts";
import { PATIENCE_MS } from "../../support/patience.ts";
import { Driver } from "../core/driver.ts";

function inDirectory(run: (directory: string) => Promise<void> | void): () => Promise<void> {
  return async () => {
    const directory = mkdtempSync(join(tmpdir(), "muster-history-"));
    try {
      await run(directory);
    } finally {
      rmSync(directory, { recursive: true });
    }
  };
}

/** A driver whose steps are remembered. */
class Remembering extends Driver {
  recorder: HistoryRecorder | null = null;
  /** What the state was, by wall time. */
  readonly past: { readonly wallTimeMs: number; readonly snapshot: string }[] = [];

  override step(input: CoreInput): ReturnType<Driver["step"]> {
    this.now += 7;
    const result = super.step(input);
    const stamp = { epoch: this.epoch, index: this.index, clusterTimeMs: this.now, wallTimeMs: this.now };
    this.recorder?.onEntry(stamp, { input, payload: JSON.stringify(input) }, result, this.state);
    this.past.push({ wallTimeMs: this.now, snapshot: core.snapshot(this.state) });
    return result;
  }
}

function run(driver: Remembering): void {
  driver.view();
  driver.role("web", { preferred: ["node1"] });
  driver.role("mail");
  driver.fails("web-program");
  driver.wait(1_000);
  driver.down(1);
  driver.settle();
  driver.do({ verb: "group.move", group: "mail" });
}

describe("history", () => {
  test(
    "its thread exits when there is no work, and nothing is lost that comes before, while or after it does",
    inDirectory(async (directory) => {
      const threads: Promise<unknown>[] = [];
      const count = (worker: Worker): number => threads.push(once(worker, "exit"));
      process.on("worker", count);
      const path = join(directory, "history.sqlite");
      const store = createHistory({
        path,
        restMs: 1,
        closeMs: PATIENCE_MS,
        onFailure: (problem) => assert.fail(problem),
      });
      await store.open();
      await threads[0];
      const driver = new Remembering();
      driver.recorder = new HistoryRecorder(store);
      driver.view();
      const answers = [];
      for (let number = 0; number < 20; number++) {
        driver.do({ verb: "group.create", name: `role${number}` });
        const id = `${driver.epoch}.${driver.index}`;
        answers.push(store.lastEntry(driver.now).then((last) => assert.equal(last, id)));
        await sleepMs(number);
      }
      await Promise.all(answers);
      driver.do({ verb: "group.create", name: "last" });
      await store.close();
      process.off("worker", count);
      assert.ok(threads.length > 2, `${threads.length} threads`);
      const file = new HistoryFile(path, HISTORY_LIMITS);
      assert.equal(core.snapshot(finish(replay(file.replayable(driver.now)!))), core.snapshot(driver.state));
      file.close();
    }),
  );

  test(
    "no file is mapped into memory, where a disk that hangs would block every thread",
    inDirectory(async (directory) => {
      const store = createHistory({ path: join(directory, "history.sqlite"), onFailure: assert.fail });
      await store.open();
      const mappings = readFileSync("/proc/self/maps", "utf8").split("\n");
      await store.close();
      assert.deepEqual(
        mappings.filter((line) => line.includes(directory)),
        [],
      );
    }),
  );

  test(
    "the limits hold for a file that is closed after every entry",
    inDirectory((directory) => {
      const decision = { events: [], orders: [], moves: [], request: null, refusal: null };
      for (let index = 1; index <= 3; index++) {
        const file = new HistoryFile(join(directory, "history.sqlite"), { ...HISTORY_LIMITS, ageMsMax: 1_000 });
        const stamp = { epoch: 1, index, clusterTimeMs: index, wallTimeMs: index * 10_000 };
        file.record([{ id: `1.${index}`, stamp, kind: "due", input: "", decision }], null);
        assert.equal(file.find(`1.${index - 1}`), null);
        file.close();
      }
    }),
  );

  test(
    "a replay gives the original state, at any moment",
    inDirectory(async (directory) => {
      const store = createHistory({
        path: join(directory, "history.sqlite"),
        onFailure: (problem) => assert.fail(problem),
      });
      await store.open();
      const driver = new Remembering();
      driver.recorder = new HistoryRecorder(store);
      run(driver);
      for (const { wallTimeMs, snapshot } of driver.past) {
        const from = await store.replayable(wallTimeMs);
        assert.ok(from !== null, `nothing is known of ${wallTimeMs}`);
        assert.equal(core.snapshot(finish(replay(from))), snapshot);
      }
      assert.equal(await store.replayable(1), null, "before the beginning there is nothing");
      await store.close();
    }),
  );

  test(
    "a state that does not follow from the entries before it is kept at once",
    inDirectory(async (directory) => {
      const store = createHistory({
        path: join(directory, "history.sqlite"),
        onFailure: (problem) => assert.fail(problem),
      });
      await store.open();
      const driver = new Remembering();
      driver.recorder = new HistoryRecorder(store);
      run(driver);
      // Fetched from another node: the entries between are unknown here.
      const elsewhere: ClusterState = core.restore(core.snapshot(driver.state));
      driver.recorder = null;
      const recorder = new HistoryRecorder(store);
      driver.do({ verb: "group.offline", group: "web" });
      driver.state = core.restore(core.snapshot(driver.state));
      driver.recorder = recorder;
      driver.do({ verb: "group.online", group: "web" });
      const last = driver.past.at(-1);
      const from = await store.replayable(last?.wallTimeMs ?? 0);
      assert.ok(from !== null && last !== undefined);
      assert.equal(core.snapshot(finish(replay(from))), last.snapshot);
      assert.notEqual(core.snapshot(elsewhere), last.snapshot);
      await store.close();
    }),
  );

  test(
    "the list finds the entries about a role, and an entry shows what was decided",
    inDirectory(async (directory) => {
      const store = createHistory({
        path: join(directory, "history.sqlite"),
        onFailure: (problem) => assert.fail(problem),
      });
      await store.open();
      const driver = new Remembering();
      driver.recorder = new HistoryRecorder(store);
      run(driver);
      const all = await store.list({ sinceMs: null, untilMs: null, about: null, limit: 1_000 });
      const ofMail = await store.list({ sinceMs: null, untilMs: null, about: "mail", limit: 1_000 });
      assert.equal(all.length, driver.past.length);
      assert.ok(ofMail.length > 0 && ofMail.length < all.length);
      assert.ok(
        ofMail.every((line) => !line.text.includes("'web")),
        JSON.stringify(ofMail),
      );
      const loss = all.find((line) => line.kind === "view" && line.id.startsWith("2."));
      const entry = await store.find(loss?.id ?? "");
      assert.ok(entry?.decision.events.some((event) => event.code === 1135));
      assert.ok(entry?.decision.orders.some((order) => order.action === "online" && order.resource === "web-program"));
      assert.equal(await store.find("99.99"), null);
      const last = all.at(-1)?.wallTimeMs ?? 0;
      assert.equal((await store.list({ sinceMs: last, untilMs: null, about: null, limit: 10 })).length, 1);
      assert.deepEqual(await store.list({ sinceMs: null, untilMs: 5, about: null, limit: 10 }), []);
      await store.close();
    }),
  );

  test(
    "writes to the free part of the database push nothing out",
    inDirectory(async (directory) => {
      const store = createHistory({
        path: join(directory, "history.sqlite"),
        onFailure: (problem) => assert.fail(problem),
      });
      await store.open();
      const driver = new Remembering();
      driver.recorder = new HistoryRecorder(store);
      driver.view();
      const before = driver.past.length;
      for (let number = 0; number < 50; number++)
        driver.do({
          verb: "database.batch",
          operations: [{ operation: "set", key: `k${number}`, value: { type: "number", value: number } }],
        });
      assert.equal((await store.list({ sinceMs: null, untilMs: null, about: null, limit: 1_000 })).length, before);
      await store.close();
    }),
  );

  test(
    "the file stays within its limits and keeps a state for every entry it keeps",
    inDirectory((directory) => {
      const path = join(directory, "history.sqlite");
      const file = new HistoryFile(path, { ...HISTORY_LIMITS, bytesMax: 400_000 });
      const filler = "x".repeat(2_000);
      for (let number = 1; number <= 1_000; number++) {
        const stamp = { epoch: 1, index: number, clusterTimeMs: number, wallTimeMs: number };
        const decision = { events: [], orders: [], moves: [], request: null, refusal: null };
        file.record(
          [{ id: `1.${number}`, stamp, kind: "due", input: JSON.stringify({ kind: "due", filler }), decision }],
          number % 100 === 0 ? `state ${number}` : null,
        );
      }
      const kept = file.list({ sinceMs: null, untilMs: null, about: null, limit: 1_000 });
      assert.ok(kept.length > 20 && kept.length < 400, `${kept.length} entries`);
      assert.equal(kept.at(-1)?.id, "1.1000", "the newest stays");
      for (const line of kept)
        assert.ok(file.replayable(line.wallTimeMs) !== null, `${line.id} cannot be played again`);
      file.close();
      assert.ok(statSync(path).size < 1_500_000, `${statSync(path).size} bytes`);
    }),
  );

  test(
    "what is older than the limit goes",
    inDirectory((directory) => {
      const file = new HistoryFile(join(directory, "history.sqlite"), { ...HISTORY_LIMITS, ageMsMax: 1_000 });
      for (let number = 1; number <= 601; number++) {
        const stamp = { epoch: 1, index: number, clusterTimeMs: number, wallTimeMs: number * 10 };
        file.record(
          [
            {
              id: `1.${number}`,
              stamp,
              kind: "due",
              input: '{"kind":"due"}',
              decision: { events: [], orders: [], moves: [], request: null, refusal: null },
            },
          ],
          null,
        );
      }
      const [first] = file.list({ sinceMs: null, untilMs: null, about: null, limit: 1_000 });
      assert.ok(Number(first?.id.slice(2)) >= 400, first?.id);
      file.close();
    }),
  );

  test(
    "a file that cannot be used costs the history and nothing else",
    inDirectory(async (directory) => {
      const path = join(directory, "history.sqlite");
      mkdirSync(path);
      const problems: string[] = [];
      const retryMs = 1_000;
      const store: HistoryStore = createHistory({ path, retryMs, onFailure: (problem) => problems.push(problem) });
      await store.open();
      const driver = new Remembering();
      driver.recorder = new HistoryRecorder(store);
      run(driver);
      assert.equal(problems.length, 1);
      await assert.rejects(
        store.list({ sinceMs: null, untilMs: null, about: null, limit: 1 }),
        (error: unknown) => error instanceof MusterError && error.code === "MUSTER_HISTORY_UNAVAILABLE",
      );
      // What was in the way is gone: it continues with the next state that is kept.
      rmSync(path, { recursive: true });
      await sleepMs(retryMs);
      driver.do({ verb: "group.create", name: "lost" });
      driver.state = core.restore(core.snapshot(driver.state));
      driver.do({ verb: "group.create", name: "kept" });
      const last = driver.past.at(-1);
      const from = await store.replayable(last?.wallTimeMs ?? 0);
      assert.equal(from === null ? null : core.snapshot(finish(replay(from))), last?.snapshot);
      await store.close();
    }),
  );
});
