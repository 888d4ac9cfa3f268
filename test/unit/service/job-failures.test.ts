import assert from "node:assert/strict";
import { test } from "node:test";
import { isFailure, orderOn } from "../../../src/api/procedures/backups/nodes.ts";
import { doJob } from "../../../src/service/job-handlers.ts";
import type { JobReply } from "../../../src/service/peers/jobs.ts";

const input = {
  step: "check",
  token: "0123abcd",
  staged: "4567cdef",
  replacements: [{ kind: "file", part: 0, path: "/etc/passwd" }],
} as never;
const job = { name: "backup.replace", input } as const;

function errorOf(reply: JobReply): Promise<unknown> {
  const work = { on: async () => reply, throwIfCancelled: () => undefined };
  return orderOn(work as never, "n1", job.name, input).catch((error: unknown) => error);
}

test("a procedure learns the kind of a node's failure, and not from its wording", async () => {
  const reply = await doJob(job, {} as never);
  assert.ok(isFailure(await errorOf(reply), "exists"), reply.problem);
  assert.ok(!isFailure(await errorOf({ problem: "/srv/what is damaged cannot be read" }), "damaged"));
});
