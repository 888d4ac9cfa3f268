import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { breakDisk, freezeDisk } from "./support/disks.ts";
import * as faults from "./support/faults.ts";
import { Scene } from "./support/scene.ts";

const DISK_BYTES = 96 * 1024 * 1024;
const DISK_TIMEOUT_MS = 4_000;
/** Beyond DiskTimeout: that it is noticed, that the lease runs out, and the start elsewhere; and a busy machine. */
const OTHERWISE_MS = 10_000;

describe("a disk stands still", () => {
  test("three nodes, each with its own disk", async (context) => {
    await Scene.with({ hosts: 3, diskBytes: DISK_BYTES }, async (scene) => {
      await context.test("what makes a machine a node survives a power cut right after it has joined", async () => {
        const repair = await breakDisk(scene.lab, scene.names.at(-1)!);
        await repair();
        await scene.untilWhole();
      });

      await scene.cluster.muster("n1", "cluster", "set", `DiskTimeout=${DISK_TIMEOUT_MS}ms`);

      await context.test("of the owner: the role is served elsewhere, and never twice", async (inner) => {
        const { outageMs } = await scene.scenario(inner, {
          name: "the disk of the owner stands still",
          on: "owner",
          fault: faults.diskHangs,
          expect: "moves",
        });
        assert.ok(outageMs < DISK_TIMEOUT_MS + OTHERWISE_MS, `${outageMs} ms`);
      });

      await context.test("and takes no writes after an error: the same", async (inner) => {
        const { outageMs } = await scene.scenario(inner, {
          name: "the disk of the owner has errors",
          on: "owner",
          fault: faults.diskHasErrors,
          expect: "moves",
        });
        assert.ok(outageMs < DISK_TIMEOUT_MS + OTHERWISE_MS, `${outageMs} ms`);
      });

      await context.test("for half a second again and again: slow is not dead, and the role stays", async (inner) => {
        await scene.scenario(inner, {
          name: "the disk of the owner is slow",
          on: "owner",
          fault: faults.diskIsSlow,
          expect: "stays",
          watchMs: 2.5 * DISK_TIMEOUT_MS,
        });
      });

      await context.test("of all nodes, as with shared underlying storage: no role is stopped", async (inner) => {
        await scene.scenario(inner, {
          name: "all disks stand still",
          on: "other",
          fault: async ({ lab, names }) => {
            const thaws = await Promise.all(names.map((name) => freezeDisk(lab, name)));
            return () => Promise.all(thaws.map((thaw) => thaw())).then(() => undefined);
          },
          expect: "stays",
          watchMs: 2.5 * DISK_TIMEOUT_MS,
        });
      });
    });
  });
});
