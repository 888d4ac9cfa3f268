import { join } from "node:path";
import type { ClusterView, GroupView } from "../../src/model/views.ts";
import { pollUntil, sleepMs } from "../../src/platform/clock.ts";
import { checkExits } from "../lab/support/exits.ts";
import { Random } from "../simulation/random.ts";
import { SafetyViolation } from "../support/safety.ts";
import { matches } from "./cells.ts";
import type { Cell } from "./cells.ts";
import type { Injection, Repair } from "./faults.ts";
import type { Problem } from "./judge.ts";
import { keepLogs } from "./runner.ts";
import type { RunOptions } from "./runner.ts";
import { Site } from "./site.ts";
import type { Deployment } from "./site.ts";
import type { Part } from "./victims.ts";

/**
 * `npm run matrix -- --faults`: many short faults of a replicated role, drawn by seed. After each round every member
 * must become complete without help, and every row that was ever acknowledged must be there. Times are not judged.
 */

export interface SeriesOptions extends RunOptions {
  readonly seed: number;
  readonly count: number;
}

const RECOVERY_LIMIT_MS = 120_000;
/** A round waits this long for the moment of its second fault, and then injects it anyway. */
const MOMENT = { everyMs: 30, limitMs: 8_000 };
/** Longer than HangTimeout. */
const LONG_FAULT_MS = 22_000;
const KINDS = [
  "single",
  "single",
  "single",
  "pair",
  "pair",
  "failover",
  "failover",
  "return",
  "return",
  "all",
] as const;
/** After these another node is promoted, and the old primary may need a rewind. */
const DEPOSING = ["*/owner/power-off", "*/owner/unplug", "*/owner/pause", "*/owner-postmaster/kill"];

/** A failed round gets a new lab, and is not repeated. */
export async function runSeries(deployment: Deployment, cells: readonly Cell[], options: SeriesOptions): Promise<void> {
  const seeds = new Random(options.seed);
  let [faults, rounds, rows] = [0, 0, 0];
  while (faults < options.count) {
    let problems: Problem[] = [];
    await Site.with({ ...deployment, profile: "standard" }, options.build, async (site) => {
      const unready = await whyNotRecovered(site);
      if (unready !== null) throw new Error(`before the first fault: ${unready}`);
      while (faults < options.count && problems.length === 0) {
        const [round, startMs] = [new Round(site, cells, new Random(seeds.integer(1, 1e9))), Date.now()];
        problems = await round.run();
        faults += round.names.length;
        const name = `${deployment.name} #${++rounds} ${round.names.join(" + ")}`;
        const directory = join(options.logsTo, `${deployment.name}-${options.seed}-${rounds}`);
        if (problems.length > 0) await keepLogs(site, directory, startMs, null);
        options.report(name, { roles: [], problems }, Date.now() - startMs);
      }
      rows += site.clients.get(deployment.workloads[0]!.role)!.writes.length;
    }).catch((error: unknown) => {
      // The lab reports the unasked exit of the last round once more.
      if (!(problems.length > 0 && error instanceof SafetyViolation)) throw error;
    });
  }
  console.error(`${deployment.name}: ${faults} faults in ${rounds} rounds, ${rows} acknowledged rows.`);
}

class Round {
  /** Of the faults that were injected. */
  readonly names: string[] = [];
  readonly #site: Site;
  readonly #cells: readonly Cell[];
  readonly #random: Random;
  readonly #repairs: Repair[] = [];

  constructor(site: Site, cells: readonly Cell[], random: Random) {
    this.#site = site;
    this.#cells = cells;
    this.#random = random;
  }

  async run(): Promise<Problem[]> {
    const site = this.#site;
    const problems: Problem[] = [];
    try {
      await this.#break(this.#random.pick(KINDS));
      await this.#repair();
      const unhealthy = await whyNotRecovered(site);
      if (unhealthy !== null) problems.push({ rule: "recovery", text: `after the repair: ${unhealthy}` });
      for (const [role, client] of site.clients) {
        const lost = await client.lostWrites();
        if (lost.length > 0)
          problems.push({ rule: "lost write", text: `${role} lost ${lost.length}, from number ${lost[0]}` });
      }
      checkExits(site.lab);
    } catch (error) {
      const rule = error instanceof SafetyViolation ? "unasked exit" : problems.length > 0 ? "recovery" : "harness";
      problems.push({ rule, text: (error as Error).message.replaceAll(/\s+/g, " ") });
    }
    return problems;
  }

  async #break(kind: (typeof KINDS)[number]): Promise<void> {
    const [site, random] = [this.#site, this.#random];
    const among = (...patterns: string[]): Cell[] =>
      this.#cells.filter(({ name }) => patterns.some((pattern) => matches(name, pattern)));
    // An erased copy and a second fault can leave no copy of a commit, which is beyond any promise.
    const keeping = this.#cells.filter(({ fault }) => fault.erases !== true);
    if (kind === "all") return this.#cutAllPower(keeping);
    if (kind === "single") await this.#inject(this.#cells);
    else if (kind === "pair") {
      await this.#inject(keeping);
      await sleepMs(random.integer(0, 3_000));
      await this.#inject(keeping);
    } else {
      const { owner } = (await site.placement()).hosts;
      await this.#inject(kind === "return" ? among(...DEPOSING, "*/standby-data") : among(...DEPOSING));
      const hasMoved = await pollUntil(async () => ![owner, null].includes(await primaryOf(site)), {
        ...MOMENT,
        limitMs: 4_000,
      });
      if (kind === "failover") {
        await sleepMs(random.integer(0, 100));
        await this.#inject(among(...DEPOSING), hasMoved ? " during the failover" : "");
      } else {
        await sleepMs(random.integer(0, 1_000));
        const [isRebuilding] = await Promise.all([pollUntil(() => this.#isRebuilding(), MOMENT), this.#repair()]);
        await this.#inject(
          among(...DEPOSING, "*/standby/power-off", "*/standby-links"),
          isRebuilding ? " during a rewind or copy" : "",
        );
      }
    }
    await sleepMs(random.chance(0.05) ? LONG_FAULT_MS : random.integer(200, 4_000));
  }

  #isRebuilding(): boolean {
    const { lab, runningNodes } = this.#site;
    return runningNodes.some((node) => lab.host(node).processId(/^pg_(rewind|basebackup) /) !== null);
  }

  /** Half of the time an earlier fault has made the copies differ. */
  async #cutAllPower(cells: readonly Cell[]): Promise<void> {
    const [site, random] = [this.#site, this.#random];
    if (random.chance(0.5)) {
      await this.#inject(cells.filter(({ victim }) => victim.part.kind === "link" || victim.part.kind === "cable"));
      await sleepMs(random.integer(0, 4_000));
    }
    const order = random.shuffle(site.lab.hosts.map(({ name }) => name));
    await site.powerOff(...order);
    this.names.push(`all/power-off, boot ${order.join(" ")}`);
    await this.#repair();
    for (const host of order) {
      await site.boot(host);
      await sleepMs(random.integer(0, 2_000));
    }
  }

  /** Takes the first of the drawn cells whose victim is there. */
  async #inject(cells: readonly Cell[], remark = ""): Promise<void> {
    const site = this.#site;
    const { hosts } = await site.placement();
    for (const { victim, fault } of this.#random.shuffle(cells)) {
      const [host, { part }] = [site.lab.host(hosts[victim.at]), victim];
      if (!host.isOn || host.isPaused || (part.kind === "daemon" && host.processId(part.pattern) === null)) continue;
      if (["address", "memberDisk", "databaseRole"].includes(part.kind) && site.faulty.size > 0) continue;
      site.faulty.add(host.name);
      const injection = fault.on[part.kind] as Injection<Part>;
      this.#repairs.unshift(await injection({ site, host: host.name, hosts }, part));
      this.names.push(`${victim.name}/${fault.name} on ${host.name}${remark}`);
      return;
    }
  }

  async #repair(): Promise<void> {
    for (const repair of this.#repairs.splice(0)) await repair();
    this.#site.faulty.clear();
  }
}

async function primaryOf(site: Site): Promise<string | null> {
  const group = await site.ask<GroupView>(`/groups/${site.deployment.workloads[0]!.role}%23primary`);
  return group?.ownerNode ?? null;
}

/** @returns null when all nodes are up, each could be promoted, and all clients are served */
async function whyNotRecovered(site: Site): Promise<string | null> {
  const path = `/groups/${site.deployment.workloads[0]!.role}%23primary/why`;
  const whyNot = async (): Promise<string | null> => {
    const sinceMs = Date.now();
    await sleepMs(400);
    const view = await site.ask<ClusterView>("/cluster");
    const why = await site.ask<{ nodes: { node: string; canHost: boolean }[] }>(path);
    const problems = view?.problems.join(" ");
    if (view?.nodesUp !== site.nodes.length) return `a node is not up. ${problems}`;
    const behind = why?.nodes.filter(({ canHost }) => !canHost);
    if (behind?.length !== 0) return `not every member is complete: ${JSON.stringify(behind)} ${problems}`;
    const waiting = [...site.clients].find(([, { writes }]) => (writes.at(-1)?.atMs ?? 0) < sinceMs);
    return waiting === undefined ? null : `${waiting[0]} is not served (${waiting[1].lastError}). ${problems}`;
  };
  let why: string | null = null;
  // Twice, because the cluster may not have noticed a short fault yet.
  await pollUntil(async () => (why = (await whyNot()) ?? (await whyNot())) === null, {
    everyMs: 0,
    limitMs: RECOVERY_LIMIT_MS,
  });
  return why;
}
