import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { LabHost } from "../../src/lab/lab.ts";
import { sh } from "../storage/rounds/commands.ts";
import { checkSafety } from "../support/safety.ts";

const PROGRAM = fileURLToPath(new URL("workload.py", import.meta.url));
const KINDS = ["file", "count", "row"];

interface Line {
  readonly host: string;
  readonly kind: string;
  readonly value: string;
  readonly atMs: number;
}

/** Checksummed writers, holders of one lock and SQLite on each host, and all that a volume has acknowledged to them. */
export class Workload {
  readonly lines: Line[] = [];
  readonly #path: string;
  readonly #children = new Map<string, ChildProcess>();
  #runs = 0;

  constructor(path: string) {
    this.#path = path;
  }

  /** Replaces the one that runs on the host. */
  start(host: LabHost): void {
    this.stop(host.name);
    const args = ["python3", PROGRAM, "run", this.#path, `${host.name}-${++this.#runs}`];
    const child = host.spawn(args, { stdio: ["ignore", "pipe", "inherit"] });
    this.#children.set(host.name, child);
    createInterface({ input: child.stdout! }).on("line", (line) => {
      const [kind = "", ...rest] = line.split(" ");
      this.lines.push({ host: host.name, kind, value: rest.join(" "), atMs: Date.now() });
    });
  }

  stop(host: string): void {
    this.#children.get(host)?.kill("SIGKILL");
  }

  /** Whether each kind of work has succeeded on the host since then. */
  worksOn(host: string, sinceMs: number): boolean {
    const own = this.#since(sinceMs).filter((line) => line.host === host);
    return KINDS.every((kind) => own.some((line) => line.kind === kind));
  }

  /** The longest time without a new file on the host. */
  pauseMs(host: string, sinceMs: number): number {
    const files = this.#since(sinceMs).filter((line) => line.host === host && line.kind === "file");
    return Math.max(...files.map(({ atMs }, at) => atMs - (files[at - 1]?.atMs ?? sinceMs)));
  }

  /** The transactions of SQLite that have failed since then, with their hosts. */
  failedTransactions(sinceMs: number): string[] {
    return this.#since(sinceMs).flatMap(({ host, kind, value }) => (kind === "retry" ? [`${host} ${value}`] : []));
  }

  /** For hosts that had no fault themselves. */
  checkNoErrors(hosts: readonly string[], sinceMs: number): void {
    const errors = this.#since(sinceMs).filter(({ host, kind }) => kind === "error" && hosts.includes(host));
    assert.deepEqual(errors, []);
  }

  /** No value of the counter was acknowledged twice, and every file and row is there. */
  async check(host: LabHost): Promise<void> {
    const counts = this.lines.filter(({ kind }) => kind === "count").map(({ value }) => value);
    const twice = counts.filter((value, at) => counts.indexOf(value) !== at);
    checkSafety("two owners", () => assert.deepEqual(twice, [], "two nodes have held the lock at once"));
    const wanted = this.lines.filter(({ kind }) => kind === "file" || kind === "row");
    const found = new Set((await sh(host, `python3 ${PROGRAM} read ${this.#path}`)).split("\n"));
    const lost = [...wanted.map(({ kind, value }) => `${kind} ${value}`), "integrity ok"].filter(
      (one) => !found.has(one),
    );
    checkSafety("lost write", () => assert.deepEqual(lost, []));
  }

  get summary(): string {
    const count = (kind: string): number => this.lines.filter((line) => line.kind === kind).length;
    return `${count("file")} files, ${count("count")} locks, ${count("row")} rows`;
  }

  #since(ms: number): Line[] {
    return this.lines.filter(({ atMs }) => atMs > ms);
  }
}
