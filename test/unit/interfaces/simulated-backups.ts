import { mock } from "node:test";
import { backupTasks, describeDocument } from "../../../src/core/index.ts";
import { Repository } from "../../../src/drivers/backups/repository.ts";
import { taskKey } from "../../../src/model/backups/records.ts";
import type { Command } from "../../../src/model/commands/index.ts";
import type { FacadeOfCore } from "../api/facade.ts";

/** Backups without restic. Every repository has one backup, of the role `app` with its disk `data`. */

export const STORED = {
  id: "00c0ffee",
  target: "nas",
  clusterId: "c",
  job: "nightly",
  role: "app",
  atWallMs: 0,
  consistency: "crash",
  sizeBytes: 4_096,
} as const;

export const PASSWORD = "open sesame";

let current: FacadeOfCore;

mock.method(Repository.prototype, "contents", async () => ({
  catalogue: [{ ...STORED, backup: STORED, snapshots: [] }],
  unreadable: [],
}));
mock.method(Repository.prototype, "manifest", async () => ({
  format: 1,
  consistency: STORED.consistency,
  notes: [],
  parts: [{ kind: "files", resource: "data", name: "data", sizeBytes: STORED.sizeBytes }],
  role: { document: describeDocument(current.state(), true).roles![STORED.role], diskBytes: {} },
}));

/** A repository whose name ends in "old" exists, and has {@link PASSWORD}. */
export function simulateBackups(facade: FacadeOfCore, calls: string[]): void {
  current = facade;
  facade.jobs["backup.open"] = (_node, { target: { repository, password }, creates }) => {
    if (creates) calls.push(`create ${repository}`);
    if (!repository.endsWith("old")) return calls.includes(`create ${repository}`) ? "new" : null;
    if (facade.secrets.read(password) !== PASSWORD) throw new Error("restic failed: wrong password");
    return "old";
  };
  facade.jobs["backup.initiators"] = () => [];
  facade.jobs["backup.measure"] = () => [{ files: 1, sizeBytes: STORED.sizeBytes, usedBytes: STORED.sizeBytes }];
  facade.jobs["backup.replace"] = (node, { step }) => (calls.push(`${step} on ${node}`), null);
  facade.jobs["backup.extract"] = (node, { path }) => (calls.push(`extract on ${node}`), path);
}

/** Node n1 does all backups and verifications that are due. @param problem present = they fail */
export async function finishBackups(facade: FacadeOfCore, problem?: string): Promise<void> {
  const backup = { ...STORED, addedBytes: 0, note: "" };
  for (const { work, dueSinceWallMs } of backupTasks(facade.state())) {
    if (dueSinceWallMs === undefined || work.kind === "cleanup") continue;
    const attempt = { task: taskKey(work), id: STORED.id };
    const end: Command = {
      verb: "backup.finish",
      ...attempt,
      outcome: problem ? "failed" : "succeeded",
      problem,
      backup,
      restore: { backup: STORED.id, tookMs: 1_000, proofs: [{ resource: "data", kind: "read", text: "it has read" }] },
    };
    await facade.command({ verb: "backup.begin", ...attempt, node: "n1", incarnation: 1 });
    await facade.command(end);
  }
}

/** Node n1 repairs a target, and finds it sound. */
export async function finishRepair(facade: FacadeOfCore, target: string): Promise<void> {
  const attempt = { task: taskKey({ kind: "cleanup", target }), id: STORED.id };
  const findings = { repositoryId: "old", missing: [], incomplete: [], unrecorded: [] };
  await facade.command({ verb: "backup.begin", ...attempt, node: "n1", incarnation: 1 });
  await facade.command({ verb: "backup.finish", ...attempt, outcome: "succeeded", findings });
  await finishBackups(facade);
}
