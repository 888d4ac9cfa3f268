import assert from "node:assert/strict";
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { EVENT_LEVELS } from "../../../src/model/event-levels.ts";
import type { ClusterEvent } from "../../../src/model/events.ts";
import { EVENT_LIMITS } from "../../../src/service/history/contract.ts";
import { EventFile } from "../../../src/service/history/event-file.ts";
import { mergeEvents, ownEventId, selectEvents } from "../../../src/service/history/events.ts";
import type { EventQuery } from "../../../src/service/history/events.ts";

function event(id: string, wallTimeMs: number, more: Partial<ClusterEvent> = {}): ClusterEvent {
  const names = { node: null, group: null, resource: null };
  return {
    id,
    code: 20_001,
    level: "information",
    cause: null,
    wallTimeMs,
    clusterTimeMs: 0,
    ...names,
    text: `event ${id}`,
    next: null,
    ...more,
  };
}

const ids = (events: readonly ClusterEvent[]): string[] => events.map(({ id }) => id);

/** Always the same numbers below `most`. */
function numbers(): (most: number) => number {
  let state = 12_345;
  return (most) => {
    state = (state * 1_103_515_245 + 12_345) % 2 ** 31;
    return Math.floor((state / 2 ** 31) * most);
  };
}

describe("what happened", () => {
  let directory: string;
  before(() => {
    directory = mkdtempSync(join(tmpdir(), "muster-events-"));
  });
  after(() => rmSync(directory, { recursive: true }));

  test("a file finds what the same question finds among the events themselves", () => {
    const random = numbers();
    const pick = <Value>(...values: readonly Value[]): Value => values[random(values.length)]!;
    const all: ClusterEvent[] = [];
    for (let epoch = 1; epoch <= 6; epoch++)
      for (let index = 0; index < 30; index++)
        for (let number = 1; number <= 1 + random(2); number++) {
          // The clock of each view's orderer is another one.
          const wallTimeMs = 10_000 + epoch * 300 + index * 10 + (epoch % 2) * 15;
          const level = pick(...EVENT_LEVELS);
          const more = { level, code: 1_000 + random(4), node: pick("n1", "n2", null), group: pick("Web", "db", null) };
          const idFields = { ...pick({}, { groupId: pick("g1.1", "g1.2") }), ...pick({}, { resourceId: "r1.3" }) };
          all.push(
            event(`${epoch}.${index}.${number}`, wallTimeMs, { ...more, ...idFields, resource: pick("disk", null) }),
          );
        }
    for (let time = 10_400; time < 12_000; time += 130)
      all.push(event(ownEventId(3, time), time, { level: "critical", node: "n3" }));
    const file = new EventFile(join(directory, "same.sqlite"), EVENT_LIMITS);
    file.record(all);
    for (let round = 0; round < 500; round++) {
      const query: EventQuery = {
        limit: pick(1, 7, 1_000),
        ...pick({}, { level: pick(...EVENT_LEVELS) }),
        ...pick({}, {}, { code: 1_000 + random(4) }),
        ...pick({}, {}, { node: pick("N1", "n3") }),
        ...pick({}, {}, { group: pick("web", "DB") }),
        ...pick({}, {}, {}, { resource: "disk" }),
        ...pick({}, {}, { groupId: pick("g1.1", null) }),
        ...pick({}, {}, {}, { resourceId: pick("r1.3", null) }),
        ...pick({}, {}, {}, { isOwn: true as const }),
        ...pick({}, { sinceMs: 10_000 + random(2_000) }),
        ...pick({}, { untilMs: 10_000 + random(2_000) }),
        ...pick({}, {}, { after: pick(...all) }, { before: pick(...all) }),
      };
      const wanted = selectEvents(all, { ...query, limit: 10_000 });
      const found = file.select(query);
      assert.equal(found.length, Math.min(query.limit, wanted.length), JSON.stringify(query));
      assert.ok(found.every((one) => ids(wanted).includes(one.id)));
      if (query.limit === 1_000) assert.deepEqual(ids(found), ids(wanted));
    }
    file.close();
  });

  test("the log keeps its order when clocks differ, and a node's own events stand at their time", () => {
    const log = [event("5.9.1", 1_000), event("6.0.1", 990), event("6.4.1", 5_000)];
    const own = [event(ownEventId(3, 1_200), 1_200), event(ownEventId(3, 4_000), 4_000)];
    const merged = mergeEvents([[log[0]!, ...own], log], { limit: 10 });
    assert.deepEqual(ids(merged), ["5.9.1", "6.0.1", "0.3.1200", "0.3.4000", "6.4.1"]);
    assert.deepEqual(ids(mergeEvents([own, log], { limit: 2 })), ["0.3.4000", "6.4.1"]);
  });

  test("page by page, in both directions, no event is repeated or left out", () => {
    const all = Array.from({ length: 95 }, (_, number) =>
      number % 5 === 0 ? event(ownEventId(2, number * 3), number * 3) : event(`1.${number}.1`, number * 3),
    );
    const file = new EventFile(join(directory, "pages.sqlite"), EVENT_LIMITS);
    file.record(all);
    const back: ClusterEvent[] = [];
    for (let page = file.select({ limit: 10 }); page.length > 0; page = file.select({ limit: 10, before: back[0]! }))
      back.unshift(...page);
    assert.deepEqual(ids(back), ids(all));
    const forth = [all[0]!];
    for (;;) {
      const page = file.select({ limit: 10, after: forth.at(-1)! });
      // What a node wrote down in the same moment is sent again rather than left out.
      const fresh = page.filter(({ id }) => !ids(forth).includes(id));
      if (fresh.length === 0) break;
      forth.push(...fresh);
    }
    assert.deepEqual(ids(forth), ids(all));
    file.close();
  });

  test("known events are kept unchanged; a file begins where the last one stopped, within its limits", () => {
    const path = join(directory, "kept.sqlite");
    const first = new EventFile(path, EVENT_LIMITS);
    first.record([event("1.1.1", 10, { text: "as it was" }), event("1.1.2", 10)]);
    first.close();
    const second = new EventFile(path, { ageMsMax: 1_000, bytesMax: 200_000 });
    second.record([event("1.1.1", 10, { text: "read again" }), event("1.1.3", 10)]);
    assert.deepEqual(
      second.select({ limit: 10 }).map(({ text }) => text),
      ["as it was", "event 1.1.2"],
    );
    for (let number = 0; number < 3_000; number++)
      second.record([event(`2.${number}.1`, 2_000 + Math.floor(number / 10))]);
    const kept = second.select({ limit: 10_000 });
    assert.equal(kept.at(-1)?.id, "2.2999.1", "the newest stays");
    assert.ok(kept.length > 100 && kept.length < 3_000, `${kept.length}`);
    second.close();
    assert.ok(statSync(path).size < 1_000_000, `${statSync(path).size} bytes`);
  });
});
