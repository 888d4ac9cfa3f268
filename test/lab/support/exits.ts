import assert from "node:assert/strict";
import { readFileSync, readdirSync, statSync } from "node:fs";
import { uptime } from "node:os";
import { join } from "node:path";
import { KernelHost } from "../../../src/lab/kernel/host.ts";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { recordedExit } from "../../../src/platform/last-run.ts";
import { TICK_MS } from "../../../src/platform/process-table.ts";
import { checkSafety } from "../../support/safety.ts";
import { beforeEachCall } from "./calls.ts";

/**
 * Finds Cluster Services that exit although no test asked for it. A service that stops in good order removes its
 * `endpoint.json`, so one that is gone while that file names it has crashed or given up. The loss of power and
 * `kill` of the lab are asked for. Any other fault that makes a service exit calls {@link expectExit} first.
 */

export const SERVICE_PATTERN = "service run";
const POLL_MS = 250;
/** Among the fields of proc_pid_stat(5) that follow the name. */
const START_TICKS_INDEX = 19;
const NOT_FATAL: readonly NodeJS.Signals[] = ["SIGSTOP", "SIGCONT"];
/** What a service logs when it gives up. This also finds exits during the start, and in hosts with own kernels. */
const FINAL_MESSAGE = /^(muster: node .* the service stops|\S+Z \S+ fatal: .*)$/gm;
const LOGGED_REASON = /\S+Z \S+ the previous service exited unexpectedly: .*(\s+.* {4}at .*)*/g;

/** What systemd logs in a whole machine when a service of Muster has crashed, or was killed because it hung. */
const UNIT_FAILURE = /muster(-\w+)?\.service: Failed with result '[\w-]+'/g;
const KILLED_UNIT = "muster.service: Failed with result 'signal'";

interface Service {
  /** The host's /proc. It is gone with the host's power. */
  readonly proc: string;
  /** In the host. */
  readonly processId: number;
  readonly endpoint: string;
  isExitExpected: boolean;
}

const watches = new WeakMap<LabHost, HostWatch>();

class HostWatch {
  readonly #host: LabHost;
  readonly #exits = new Set<string>();
  /** In a whole machine: the positions, among the failures of its units, of the kills that a test has announced. */
  readonly #expectedKills = new Set<number>();
  #service: Service | null = null;
  /** The root directory of the host, when it was last on. */
  #root = "";

  constructor(host: LabHost) {
    this.#host = host;
  }

  poll(): void {
    const service = this.#service;
    if (service !== null && runs(service)) return;
    const isUnasked = service !== null && !service.isExitExpected && namedIn(service.endpoint) === service.processId;
    if (isUnasked && read(`${service.proc}/1/stat`) !== "") {
      this.#exits.add(`process ${service.processId} was gone at ${new Date().toISOString()}`);
      this.#addRecordedReasons();
    }
    this.#service = this.#find();
  }

  /** @param pattern only if the command line of the service has it */
  expectExit(pattern: string | RegExp = ""): void {
    this.poll();
    if (pattern === "") this.#expectedKills.add(this.#unitFailures().length);
    if (this.#service === null) return;
    const line = commandLineOf(this.#service);
    if (typeof pattern === "string" ? line.includes(pattern) : pattern.test(line)) this.#service.isExitExpected = true;
  }

  /** One sentence for each sign of an unasked exit so far. */
  exits(): readonly string[] {
    this.poll();
    for (const directory of this.#nodeDirectories())
      for (const [line] of read(join(directory, "service.log")).matchAll(FINAL_MESSAGE)) this.#exits.add(line);
    for (const [position, line] of this.#unitFailures().entries())
      if (line !== KILLED_UNIT || !this.#expectedKills.has(position)) this.#exits.add(line);
    if (this.#exits.size > 0) this.#addRecordedReasons();
    return [...this.#exits].map((exit) => `the service of ${this.#host.name}: ${exit}`);
  }

  #unitFailures(): readonly string[] {
    const host = this.#host;
    return (host instanceof KernelHost && host.isWhole && host.consoleOfAllBoots.match(UNIT_FAILURE)) || [];
  }

  /** Adds the reason of the last exit, and those that later starts have logged. */
  #addRecordedReasons(): void {
    for (const directory of this.#nodeDirectories()) {
      const reason = recordedExit(join(directory, "last-run"), this.#root);
      if (reason !== null) this.#exits.add(`recorded reason: ${reason}`);
    }
    const logs = this.#nodeDirectories().map((directory) => read(join(directory, "service.log")));
    if (this.#host instanceof KernelHost && this.#host.isWhole) logs.push(this.#host.consoleOfAllBoots);
    for (const [lines] of logs.join("\n").matchAll(LOGGED_REASON)) this.#exits.add(lines);
  }

  #find(): Service | null {
    // The processes of another kernel are not visible from outside.
    if (this.#host instanceof KernelHost) return null;
    try {
      this.#root = `/proc/${this.#host.initProcessId}/root`;
      const proc = `${this.#root}/proc`;
      const services = this.#nodeDirectories()
        .map((directory) => join(directory, "endpoint.json"))
        .map((endpoint) => ({ proc, endpoint, processId: namedIn(endpoint), isExitExpected: false }));
      return services.find((service) => runs(service) && hasWrittenEndpoint(service)) ?? null;
    } catch {
      // The host is off, or the service has just stopped.
      return null;
    }
  }

  #nodeDirectories(): readonly string[] {
    try {
      const nodes = join(this.#host.stateDirectory, "nodes");
      return readdirSync(nodes).map((node) => join(nodes, node));
    } catch {
      // It is not a node, or the lab is gone.
      return [];
    }
  }
}

/** Watches the services of all hosts. @returns a function that stops it */
export function watchExits(lab: Lab): () => void {
  for (const host of lab.hosts) {
    const watch = new HostWatch(host);
    watches.set(host, watch);
    beforeEachCall(host, "kill", (pattern, signal) => {
      if (!NOT_FATAL.includes(signal)) watch.expectExit(pattern);
    });
  }
  const timer = setInterval(() => lab.hosts.forEach((host) => watches.get(host)!.poll()), POLL_MS).unref();
  return () => clearInterval(timer);
}

/** Declares that the test is about to kill the service that now runs on this host. Its successor is watched again. */
export function expectExit(host: LabHost): void {
  watches.get(host)!.expectExit();
}

/** @throws SafetyViolation if a service of the lab has exited unasked */
export function checkExits(lab: Lab): void {
  const exits = lab.hosts.flatMap((host) => watches.get(host)!.exits());
  checkSafety("unasked exit", () => assert.ok(exits.length === 0, exits.join("; ")));
}

function runs(service: Service): boolean {
  return commandLineOf(service).includes(SERVICE_PATTERN);
}

/** An older file is a leftover: after a power-on, the next service often gets the same number. */
function hasWrittenEndpoint({ proc, processId, endpoint }: Service): boolean {
  const startTicks = Number(read(`${proc}/${processId}/stat`).split(") ").at(-1)!.split(" ")[START_TICKS_INDEX]);
  return statSync(endpoint).mtimeMs > Date.now() - uptime() * 1_000 + startTicks * TICK_MS;
}

function commandLineOf({ proc, processId }: Service): string {
  return read(`${proc}/${processId}/cmdline`).replaceAll("\0", " ");
}

/** The process that an endpoint file names; 0 = none. */
function namedIn(endpoint: string): number {
  return Number(/"processId":(\d+)/.exec(read(endpoint))?.[1] ?? 0);
}

/** Empty if the file cannot be read. */
function read(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}
