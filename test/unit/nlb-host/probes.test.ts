import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { ruleKey } from "../../../src/nlb/core/parameters.ts";
import type { Health } from "../../../src/nlb/core/views.ts";
import { Probes, problemOf } from "../../../src/nlb/host/probes.ts";
import { cluster, rule } from "../nlb/support.ts";

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

test("what a probe finds after it was taken away counts no more", async () => {
  const waiting: ServerResponse[] = [];
  const server = createServer((_request, response) => {
    waiting.push(response);
    server.emit("asked");
  });
  const reported: Health[] = [];
  const probes = new Probes((_rule, health) => reported.push(health));
  try {
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = server.address() as AddressInfo;
    const probed = rule({
      probe: { kind: "http", port, path: "/", expectedStatus: 200, intervalMs: 1, timeoutMs: 20_000 },
    });
    const answer = async (status: number): Promise<void> => {
      const response = waiting.shift()!;
      response.writeHead(status).end();
      await once(response, "close");
    };
    const asked = (): Promise<unknown> => once(server, "asked", { signal: AbortSignal.timeout(20_000) });
    let next = asked();
    probes.use(cluster([probed]));
    await next;
    next = asked();
    await answer(500);
    await next;
    // The second refusal, which would make it ill, is on its way.
    probes.use(cluster([rule()]));
    await answer(500);
    await pause(100);
    assert.deepEqual(reported, []);
    assert.equal(probes.health(ruleKey(probed)).isHealthy, true);
  } finally {
    probes.stop();
    server.closeAllConnections();
    server.close();
  }
});

test("a balancer that starts later receives the known results", async () => {
  const reported: (readonly [string, boolean])[] = [];
  const probed = rule({ probe: { kind: "command", command: "exit 1", intervalMs: 1, timeoutMs: 20_000 } });
  const probes = new Probes((key, { isHealthy }) => reported.push([key, isHealthy]));
  try {
    probes.use(cluster([probed]));
    for (let checks = 0; reported.length === 0 && checks < 500; checks++) await pause(20);
    probes.repeat();
    assert.deepEqual(reported, [
      [ruleKey(probed), false],
      [ruleKey(probed), false],
    ]);
  } finally {
    probes.stop();
  }
});

test("a command that does not finish is killed with the processes that it has started", async () => {
  const directory = mkdtempSync(join(tmpdir(), "muster-probe-"));
  const path = join(directory, "process");
  const isThere = (): boolean => {
    try {
      // A zombie counts as gone too.
      return !readFileSync(`/proc/${readFileSync(path, "utf8").trim()}/stat`, "utf8").includes(") Z ");
    } catch {
      return false;
    }
  };
  try {
    const problem = await problemOf({
      kind: "command",
      command: `sleep 60 & echo $! > ${path}; wait`,
      intervalMs: 1_000,
      timeoutMs: 1_000,
    });
    assert.match(problem!, /1000 ms/);
    assert.ok(existsSync(path));
    for (let checks = 0; isThere() && checks < 200; checks++) await pause(20);
    assert.equal(isThere(), false);
  } finally {
    try {
      if (isThere()) process.kill(Number(readFileSync(path, "utf8")), "SIGKILL");
    } catch {
      // The process has exited.
    }
    rmSync(directory, { recursive: true });
  }
});

test("the exit status of a command gives the health, and its first line the reason", async () => {
  const check = (command: string): Promise<string | null> =>
    problemOf({ kind: "command", command, intervalMs: 1_000, timeoutMs: 20_000 });
  assert.equal(await check("echo all is healthy"), null);
  assert.equal(
    await check("echo no disk; echo more; exit 3"),
    "'echo no disk; echo more; exit 3' exited with 3: no disk",
  );
  assert.match((await check("yes"))!, /4096 .*: y$/);
});
