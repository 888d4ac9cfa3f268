import { execFile, spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { ClusterClient } from "../../src/client/cluster-client.ts";
import type { Command } from "../../src/model/commands/index.ts";
import { withoutCoreRoles } from "../../src/model/roles/core-roles.ts";
import { newRole, programPart } from "../../src/model/roles/new-role.ts";
import { PollLimit, sleepMs } from "../../src/platform/clock.ts";
import { clusterPaths } from "../../src/service/directory/cluster-files.ts";
import { Random } from "../../test/simulation/random.ts";
import { THIS_BUILD } from "../support/builds.ts";

export const PROGRAM = ["/bin/sleep", "100000"];
const MUSTER = join(THIS_BUILD.root, "bin", "muster.js");
const DEMO_ADDRESS = "127.0.99.2";
const LIMIT_MS = 600_000;
const CREATED_TOGETHER = 10;
const ERRORS_KEPT = 2_000;
const POLL_MS = { least: 20, most: 1_000 } as const;
/** Listing all roles takes about this part of the node's time while they start. */
const POLL_SHARE = 0.1;

/** A program, an address, both, or two programs of which one needs the other. Half of them have a priority. */
function drawRole(random: Random, at: number): readonly Command[] {
  const name = `role${at}`;
  const kind = random.integer(0, 3);
  const commands = newRole({
    name,
    properties: random.chance(0.5) ? { Priority: 1_000 * random.integer(1, 3) } : {},
    addresses: kind === 0 ? [] : [`127.9.${at >> 7}.${1 + (at & 127)}`],
    part: kind === 1 ? null : programPart(PROGRAM, "/"),
    port: null,
  });
  const worker: Command = {
    verb: "resource.create",
    name: `${name} worker`,
    group: name,
    type: "Generic Application",
    dependency: `[${name} program]`,
    privateProperties: { CommandLine: PROGRAM.join(" ") },
  };
  return [...commands, ...(kind === 3 ? [worker] : []), { verb: "group.online", group: name }];
}

/** The built demo with one node, and running roles. */
export class Site implements AsyncDisposable {
  readonly #directory = mkdtempSync(join(tmpdir(), "muster-bench-"));
  readonly #socket = clusterPaths.socket(this.#directory, "n1");
  readonly client = new ClusterClient({ socket: this.#socket });
  readonly address = `unix:${this.#socket}`;
  readonly #closers = new AsyncDisposableStack();
  #errors = "";
  #demo = this.#startDemo();

  private constructor() {
    this.#closers.defer(() => rmSync(this.#directory, { recursive: true, force: true }));
    this.#closers.defer(() => this.#stopDemo("SIGINT"));
  }

  static async start(roles: number, seed: number): Promise<Site> {
    await using onFailure = new AsyncDisposableStack();
    const site = onFailure.use(new Site());
    await site.#untilOnline();
    const random = new Random(seed);
    const drawn = Array.from({ length: roles }, (_, at) => drawRole(random, at)).values();
    const create = async (): Promise<void> => {
      for (const commands of drawn) for (const command of commands) await site.client.command(command);
    };
    await Promise.all(Array.from({ length: CREATED_TOGETHER }, create));
    await site.#untilOnline();
    onFailure.move();
    return site;
  }

  #startDemo(): ChildProcess {
    const args = ["try", "--nodes", "1", "--no-restart", "--address", DEMO_ADDRESS, "--directory", this.#directory];
    const demo = spawn(process.execPath, [MUSTER, ...args], { stdio: ["ignore", "ignore", "pipe"] });
    demo.stderr.on("data", (data: Buffer) => (this.#errors = `${this.#errors}${data}`.slice(-ERRORS_KEPT)));
    return demo;
  }

  async #stopDemo(signal: NodeJS.Signals): Promise<void> {
    if (this.#demo.kill(signal)) await once(this.#demo, "exit");
  }

  /** Runs the built command as a whole process. @throws Error if it fails */
  async muster(...args: readonly string[]): Promise<string> {
    const line = [MUSTER, ...args];
    return (await promisify(execFile)(process.execPath, line, { maxBuffer: Infinity })).stdout;
  }

  /** Kills the service, and waits until its successor runs all roles. */
  async crashAndRecover(): Promise<void> {
    process.kill((await this.client.ask("node show", "n1")).information!.processId, "SIGKILL");
    await this.#stopDemo("SIGKILL");
    this.#demo = this.#startDemo();
    await this.#untilOnline();
  }

  /** After a change, `status` waits for the new risks. */
  untilChecked(): Promise<void> {
    return until(
      "the risks are known",
      async () => (await this.client.ask("cluster show")).health.level !== "checking",
    );
  }

  /** It is closed before the cluster stops. */
  closesLater(close: () => Promise<void>): void {
    this.#closers.defer(close);
  }

  #untilOnline(): Promise<void> {
    return until("all roles are online", async () => {
      if (this.#demo.exitCode !== null) throw new Error(`The demo has exited: ${this.#errors}`);
      const roles = withoutCoreRoles(await this.client.ask("role list").catch(() => []));
      return roles.length > 0 && roles.every(({ state }) => state === "Online");
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#closers.disposeAsync();
  }
}

async function until(what: string, check: () => Promise<boolean>): Promise<void> {
  for (const limit = new PollLimit(LIMIT_MS); !limit.isOver;) {
    const askedMs = performance.now();
    if (await check()) return;
    await sleepMs(Math.min(POLL_MS.least + (performance.now() - askedMs) / POLL_SHARE, POLL_MS.most));
  }
  throw new Error(`Gave up waiting until ${what}.`);
}
