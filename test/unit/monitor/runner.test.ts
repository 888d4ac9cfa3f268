import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { ResourceRecord } from "../../../src/model/objects.ts";
import type { MonitorReport } from "../../../src/monitor/contract.ts";
import type { Guard } from "../../../src/monitor/processes/guard.ts";
import type { ResourceType } from "../../../src/monitor/resource-type.ts";
import { OwnedAddresses } from "../../../src/monitor/runtime/owned-addresses.ts";
import { ReplicaLinks } from "../../../src/monitor/runtime/replica-links.ts";
import { ResourceRunner } from "../../../src/monitor/runtime/resource-runner.ts";

/** The orders of one resource, with a type that is slow to stop. */

const END_MS = 250;
const RESOURCE: ResourceRecord = {
  id: "r1",
  name: "r1",
  group: "g",
  type: "Slow",
  dependencies: [],
  possibleOwners: null,
  properties: {},
  privateProperties: {},
};

describe("a resource that is slow to stop", () => {
  let directory: string;
  let copies: number;
  let output: {
    readonly state: string;
    readonly effect: string | null;
    readonly copies: number;
    readonly permitEnded: boolean;
  }[];
  let warnings: string[];
  let changes: number;
  let runner: ResourceRunner;

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), "muster-runner-"));
    for (const name of ["locks", "output"]) mkdirSync(join(directory, name));
    [copies, changes, output, warnings] = [0, 0, [], []];
    const type: ResourceType = {
      name: "Slow",
      properties: {},
      privateProperties: [],
      online: () => void copies++,
      changed: () => void changes++,
      async offline(context: { warn(text: string): void }) {
        await sleep(1);
        context.warn("it is turned off");
      },
      async terminate() {
        await sleep(END_MS);
        copies--;
      },
    } as unknown as ResourceType;
    const guard = { expect: () => undefined, add: () => undefined, remove: () => undefined } as unknown as Guard;
    runner = new ResourceRunner({
      resource: "r1",
      report: (report: MonitorReport) => {
        if (report.kind !== "state") return;
        output.push({ state: report.state, effect: report.effect, copies, permitEnded: report.permitEnded === true });
        if (report.status?.warning !== undefined) warnings.push(`${report.state}: ${report.status.warning.text}`);
      },
      lifecycleOptions: (order) => {
        if (order.resource.type !== "Slow") throw new Error("no such type");
        const monitor = {
          directory,
          clusterId: "c",
          clusterName: "c",
          nodeId: 1,
          nodeName: "n1",
          incarnation: 1,
          token: "c:1:1:1",
          isCommon: true,
          staleAddresses: null,
          hasJournal: false,
          workingDirectory: directory,
          resourceTypeDirectory: null,
          isGated: false,
          release: null,
        };
        return {
          monitor,
          type,
          resource: order.resource,
          providers: [],
          instance: null,
          groupName: "g",
          generation: order.generation,
          isHandover: false,
          reason: order.reason,
          guard,
          freezeWatch: null,
          addresses: new OwnedAddresses(false, () => undefined),
          notes: { make: (_entry, call) => call(), over: () => undefined },
          replicas: new ReplicaLinks(() => undefined),
          isOnHold: () => false,
          hasLease: () => true,
          storageVerdict: () => null,
          incoming: null,
          memo: null,
          startGeneration: 0,
          diskConsent: {},
          changeDiskLedger: () => Promise.reject(new Error("not a disk")),
          refusal: () => null,
          onDeadlock: () => undefined,
        };
      },
    });
  });
  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  const start = (effect: string, generation: number, resource: ResourceRecord = RESOURCE): void => {
    runner.isOvertaken(effect);
    runner.online({
      kind: "online",
      effect,
      generation,
      resource,
      groupName: "g",
      reason: effect,
      startBeforeMs: Number.MAX_VALUE,
    });
  };
  const end = (effect: string, generation: number): void => {
    runner.isOvertaken(effect);
    runner.offline(false, generation, effect, effect);
  };
  const reaches = async (state: string): Promise<void> => {
    for (let checks = 0; runner.state !== state; checks++) {
      assert.ok(checks < 1_000, `it is ${runner.state}, not ${state}`);
      await sleep(5);
    }
  };

  test("its type is notified of a change during the start once it is online", async () => {
    start("1.1", 1);
    runner.update(RESOURCE);
    await reaches("online");
    end("2.1", 1);
    await runner.settled();
    assert.equal(changes, 1);
  });

  test("a warning during a stop is reported, and is not repeated by the next start", async () => {
    start("1.1", 1);
    await reaches("online");
    runner.isOvertaken("2.1");
    runner.offline(true, 1, "2.1", "stop");
    await reaches("offline");
    start("3.1", 2);
    await reaches("online");
    end("4.1", 2);
    await reaches("offline");
    assert.deepEqual(warnings, ["offlinePending: it is turned off"]);
  });

  test("a stop by order is reported as that order's outcome, even when the permit expires meanwhile", async () => {
    start("1.10.1", 1);
    await reaches("online");
    end("1.20.1", 1);
    await sleep(20);
    runner.endWithPermit("the permit ran out");
    await runner.settled();
    assert.deepEqual(output.at(-1), { state: "offline", effect: "1.20.1", copies: 0, permitEnded: true });
    runner.reportLevel();
    assert.equal(output.at(-1)!.effect, "1.20.1");
  });

  test("a stop at the expiry of the permit is reported as the outcome of the start order", async () => {
    start("1.10.1", 1);
    await reaches("online");
    runner.endWithPermit("the permit ran out");
    await runner.settled();
    assert.deepEqual(output.at(-1), { state: "offline", effect: "1.10.1", copies: 0, permitEnded: true });
    start("1.20.1", 1);
    await reaches("online");
    assert.equal(output.at(-1)!.permitEnded, false);
    end("1.30.1", 1);
    await runner.settled();
  });

  test("a start that is cancelled while it waits for its predecessor is not gone before that one is", async () => {
    start("1.10.1", 1);
    await reaches("online");
    start("1.20.1", 2);
    end("1.21.1", 2);
    await runner.settled();
    assert.equal(copies, 0);
    for (const { state, copies: left } of output)
      assert.ok((state !== "offline" && state !== "failed") || left === 0, JSON.stringify(output));
  });

  test("a start of a type that is not known fails when its predecessor is gone", async () => {
    start("1.10.1", 1);
    await reaches("online");
    start("1.20.1", 2, { ...RESOURCE, type: "Nothing" });
    await reaches("failed");
    assert.deepEqual(output.at(-1), { state: "failed", effect: "1.20.1", copies: 0, permitEnded: false });
  });
});
