import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { connectWithin, JsonLines } from "../../../src/drivers/qemu/json-lines.ts";
import type { Message } from "../../../src/drivers/qemu/json-lines.ts";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { vmSockets } from "../../../src/model/vms/spec.ts";
import { withinMs } from "../../../src/platform/clock.ts";
import { checkSafety } from "../../support/safety.ts";

const POLL_MS = 20;
const LIMIT_MS = 120_000;

/** A time in which a copy of the guest ran, in milliseconds since 1970. */
export interface Run {
  readonly host: string;
  readonly fromMs: number;
  toMs: number;
}

/** @param runs in any order @returns two runs that overlap; null = there are none */
export function overlapOf(runs: readonly Run[]): readonly [Run, Run] | null {
  const sorted = runs.toSorted((one, other) => one.fromMs - other.fromMs);
  const at = sorted.findIndex((run, index) => index > 0 && run.fromMs < sorted[index - 1]!.toMs);
  return at < 0 ? null : [sorted[at - 1]!, sorted[at]!];
}

type Listener = (host: string, name: string, data: Message) => void;

/**
 * Records when each QEMU of a machine runs the guest, by QEMU's own events and time stamps; the hosts share one clock.
 * It occupies the control socket.
 */
export class CopyWatch {
  readonly runs: Run[] = [];
  readonly #socket: string;
  readonly #copies = new Map<string, JsonLines | "connecting">();
  readonly #listeners = new Set<Listener>();
  readonly #timer: NodeJS.Timeout;
  #isClosed = false;

  constructor(lab: Lab, uuid: string) {
    this.#socket = vmSockets(uuid).control;
    this.#timer = setInterval(() => lab.hosts.forEach((host) => void this.#follow(host)), POLL_MS);
  }

  /** The hosts that have a QEMU of the machine. */
  get hosts(): string[] {
    return [...this.#copies].filter(([, copy]) => copy !== "connecting").map(([host]) => host);
  }

  /** How long the guest stood still before it last began to run. */
  get lastStandstillMs(): number {
    const [before, last] = this.runs.toSorted((one, other) => one.fromMs - other.fromMs).slice(-2);
    return last!.fromMs - before!.toMs;
  }

  execute<Answer>(host: string, command: string, args?: object): Promise<Answer> {
    return (this.#copies.get(host) as JsonLines).request("execute", command, args, LIMIT_MS);
  }

  /** Waits for the next event of this name. @param status of the event MIGRATION */
  async event(host: string, name: string, status?: string): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<true>();
    const listener: Listener = (from, event, data) =>
      void (from === host && event === name && (status === undefined || data["status"] === status) && resolve(true));
    this.#listeners.add(listener);
    const hasCome = await withinMs(promise, LIMIT_MS, false);
    this.#listeners.delete(listener);
    assert.ok(hasCome, `QEMU on ${host} has not reported ${name} ${status ?? ""}`);
  }

  /** The copy on a frozen host has stopped without an event. What it does when it wakes up is for the storage fence. */
  frozen(host: string): void {
    this.#stopped(host, Date.now());
  }

  check(): void {
    checkSafety("two owners", () => assert.equal(overlapOf(this.runs), null, JSON.stringify(overlapOf(this.runs))));
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
    for (const copy of this.#copies.values()) if (copy !== "connecting") copy.close();
  }

  async #follow(host: LabHost): Promise<void> {
    const { name } = host;
    if (this.#copies.has(name) || !host.isOn) return;
    this.#copies.set(name, "connecting");
    try {
      const path = `/proc/${host.initProcessId}/root${this.#socket}`;
      if (!existsSync(path)) return;
      const socket = await connectWithin(path, 0);
      const closed = new Promise((resolve) => socket.once("close", resolve));
      const lines = new JsonLines(socket, `QEMU on ${name}`, (message) => this.#hear(name, message));
      if (this.#isClosed) return lines.close();
      await lines.request("execute", "qmp_capabilities", undefined, LIMIT_MS);
      this.#copies.set(name, lines);
      const askedMs = Date.now();
      const heard = this.runs.length;
      const { running } = await this.execute<{ running: boolean }>(name, "query-status");
      if (running && !this.runs.slice(heard).some((run) => run.host === name)) this.#started(name, askedMs);
      await closed;
    } catch {
      // QEMU has exited, or its host is off.
    } finally {
      this.#stopped(name, Date.now());
      this.#copies.delete(name);
    }
  }

  #hear(host: string, { event, timestamp, data = {} }: Message): void {
    if (typeof event !== "string") return;
    const { seconds, microseconds } = timestamp as Record<"seconds" | "microseconds", number>;
    const atMs = seconds * 1_000 + microseconds / 1_000;
    if (event === "RESUME") this.#started(host, atMs);
    if (event === "STOP") this.#stopped(host, atMs);
    for (const listener of this.#listeners) listener(host, event, data as Message);
  }

  #started(host: string, fromMs: number): void {
    if (!this.runs.some((run) => run.host === host && run.toMs === Infinity))
      this.runs.push({ host, fromMs, toMs: Infinity });
  }

  #stopped(host: string, atMs: number): void {
    for (const run of this.runs) if (run.host === host && run.toMs === Infinity) run.toMs = atMs;
  }
}
