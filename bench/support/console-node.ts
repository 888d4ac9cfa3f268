import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createApi } from "../../src/api/server.ts";
import type { Risks } from "../../src/model/health.ts";
import { FacadeOfCore } from "../../test/unit/api/facade.ts";

/**
 * The node of `bench -- console`: the real core and API, without programs. It has a process of its own, because the one
 * that drives the browser is notified of every message that a page gets. NODES ROLES TOKEN
 */
const [nodes = "", roles = "", token = ""] = process.argv.slice(2);

/** A service keeps what losses would do, and works it out between its other work: that is measured elsewhere. */
class Facade extends FacadeOfCore {
  override risks(): Risks {
    return { risks: [], accepted: 0 };
  }
}

const directory = mkdtempSync(join(tmpdir(), "muster-bench-"));
mkdirSync(join(directory, "nodes", "n1"), { recursive: true });
const facade = new Facade({ nodes: Number(nodes), directory });
for (let number = 0; number < Number(roles); number++) {
  const group = `role-${number}`;
  facade.commit({ verb: "group.create", name: group });
  const program = { name: `${group}-program`, group, type: "Generic Application" };
  facade.commit({ verb: "resource.create", ...program, privateProperties: { CommandLine: "/srv/program" } });
  facade.commit({ verb: "group.online", group });
}

let isOnline = true;
/** Some roles change at the same time, and are as they were the next time. @returns how many are offline */
async function change(count: number): Promise<number> {
  isOnline = !isOnline;
  for (let number = 0; number < count; number++)
    facade.commit({ verb: isOnline ? "group.online" : "group.offline", group: `role-${number}` });
  return isOnline ? 0 : count;
}

/** @returns how many changes were sent */
async function churn(count: number, least: number): Promise<number> {
  let reported = 0;
  const stop = facade.changes.listen((one) => (reported += one.changes.length));
  while (reported < least) {
    await change(count);
    // The page gets its turn, as in a cluster.
    await sleep(5);
  }
  stop();
  return reported;
}

/** Per cent of a core that this process takes while one role changes each second. */
async function load(forMs: number): Promise<number> {
  const before = process.cpuUsage();
  const startedMs = performance.now();
  while (performance.now() - startedMs < forMs) {
    await change(1);
    await sleep(1_000);
  }
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 10 / (performance.now() - startedMs);
}

const jobs = { change, churn, load };
export type Jobs = typeof jobs;

process.on("message", ([job, ...values]: [keyof Jobs, number, number]) => {
  void jobs[job](...values).then((answer) => process.send!(answer));
});
process.on("disconnect", () => {
  rmSync(directory, { recursive: true, force: true });
  process.exit();
});
const api = await createApi(facade, { token });
process.send!(await api.listen({ host: "127.0.0.1", port: 0 }));
