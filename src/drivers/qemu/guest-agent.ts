import type { Duplex } from "node:stream";
import { addressText, isVersion6, parseAddress } from "../../model/networks/addresses.ts";
import { fieldsOf, parseFields, printable } from "../../model/text/untrusted.ts";
import { HangTimer, PollLimit, sleepMs } from "../../platform/clock.ts";
import { CommandRefused, connectWithin, requestIds } from "./json-lines.ts";

const LIMIT_MS = 3_000;
const RUN_LIMIT_MS = 10_000;
const POLL_MS = 100;
/** For each request. An agent that was stopped first answers the few hundred requests that the port has buffered. */
const LINES_MAX = 1_024;
const KIB_MAX = 128;
const ADDRESSES_MAX = 8;

/** The guest has sent what no qemu-ga would. The message contains nothing that the guest has chosen. */
export class AgentViolation extends Error {
  constructor(what: string) {
    super(`the guest agent sent ${what}`);
  }
}

/**
 * A client of qemu-ga. It keeps one connection: the agent executes the requests of a client that has left, and gives
 * their answers to the next.
 *
 * The guest controls every byte. So the port is read only while a request waits, and at most one line is parsed for
 * each request. At other times QEMU makes a guest that writes wait.
 */
export class GuestAgent {
  readonly #port: Duplex;
  readonly #onViolation: (violation: AgentViolation) => void;
  readonly #nextId = requestIds();

  /** @param onViolation is called before the request fails with that error */
  constructor(port: Duplex, onViolation: (violation: AgentViolation) => void) {
    this.#port = port.pause().on("error", () => port.destroy());
    this.#onViolation = onViolation;
  }

  /** Connects to QEMU's socket. The agent need not run yet. */
  static async connect(socketPath: string, onViolation: (violation: AgentViolation) => void): Promise<GuestAgent> {
    return new GuestAgent(await connectWithin(socketPath, LIMIT_MS), onViolation);
  }

  /** Whether the agent answers within 3 s. That proves only that the guest's kernel runs. */
  ping(): Promise<boolean> {
    return this.#execute("guest-ping", undefined, () => true).catch(() => false);
  }

  /** Sets the guest's clock to this node's. @throws Error */
  async setTime(): Promise<void> {
    await this.#execute("guest-set-time", { time: Date.now() * 1e6 }, () => true);
  }

  /** The guest's addresses on the adapters with these MAC addresses, but for link-local ones. @throws Error */
  addresses(macs: readonly string[]): Promise<string[]> {
    return this.#execute("guest-network-get-interfaces", undefined, (_fields, result) => addressesIn(result, macs));
  }

  /** Runs a program in the guest. @returns its output, whatever its exit code @throws Error after 10 s */
  async run(path: string, args: readonly string[]): Promise<string> {
    const pid = await this.#execute("guest-exec", { path, arg: args, "capture-output": true }, processIdIn);
    for (const limit = new PollLimit(RUN_LIMIT_MS); !limit.isOver;) {
      await sleepMs(POLL_MS);
      const { exited, output } = await this.#execute("guest-exec-status", { pid }, statusIn);
      if (exited) return output;
    }
    throw new Error(`${path} did not exit within ${RUN_LIMIT_MS / 1_000} s`);
  }

  /** Starts a program in the guest, and does not wait for it. @returns its process id @throws Error */
  start(path: string, args: readonly string[]): Promise<number> {
    return this.#execute("guest-exec", { path, arg: args }, processIdIn);
  }

  /** @returns the number of file systems that it has frozen @throws Error */
  freeze(limitMs: number): Promise<number> {
    return this.#execute("guest-fsfreeze-freeze", undefined, countIn, limitMs);
  }

  /** @returns the number of file systems that were still frozen @throws Error */
  thaw(limitMs: number): Promise<number> {
    return this.#execute("guest-fsfreeze-thaw", undefined, countIn, limitMs);
  }

  /** A request that waits is rejected. */
  close(): void {
    this.#port.destroy();
  }

  /** @param check returns null for a result that has not the fields of this command */
  async #execute<Result>(
    command: string,
    args: object | undefined,
    check: (fields: Readonly<Record<string, unknown>>, result: unknown) => Result | null,
    limitMs = LIMIT_MS,
  ): Promise<Result> {
    try {
      const id = this.#nextId();
      const answer = parseFields(await this.#exchange(command, args, id, limitMs));
      if (answer?.["id"] === id) {
        const result = "return" in answer ? check(fieldsOf(answer["return"]), answer["return"]) : null;
        if (result !== null) return result;
        const { desc } = fieldsOf(answer["error"]);
        if (typeof desc === "string")
          throw new CommandRefused(`the guest agent refused ${command}: ${printable(desc)}`);
      }
      throw new AgentViolation(`an invalid answer to ${command}`);
    } catch (error) {
      if (error instanceof AgentViolation) this.#onViolation(error);
      throw error;
    }
  }

  /** @returns the first line that contains the id */
  #exchange(command: string, args: object | undefined, id: string, limitMs: number): Promise<string> {
    const port = this.#port;
    return new Promise((resolve, reject) => {
      const search = new AnswerSearch(JSON.stringify(id));
      const settle = (outcome: string | Error | null): void => {
        if (outcome === null) return;
        timer.stop();
        port.off("data", take).off("close", closed);
        if (port.listenerCount("data") === 0) port.pause();
        if (outcome instanceof Error) reject(outcome);
        else resolve(outcome);
      };
      const take = (chunk: Buffer): void => settle(search.add(chunk));
      const closed = (): void => settle(new Error("the connection to the guest agent is closed"));
      const late = (): void =>
        settle(new Error(`the guest agent did not answer ${command} within ${limitMs / 1_000} s`));
      const timer = new HangTimer(late, limitMs);
      if (port.destroyed) return closed();
      port.on("data", take).on("close", closed).resume();
      // Requests that the guest does not read must not collect in this process.
      if (port.writableLength === 0) port.write(`${JSON.stringify({ execute: command, arguments: args, id })}\n`);
    });
  }
}

/** Finds the answer to one request in what arrives while it waits. */
class AnswerSearch {
  readonly #mark: string;
  readonly #decoder = new TextDecoder();
  #bytes = 0;
  #lines = 0;
  #rest = "";

  constructor(mark: string) {
    this.#mark = mark;
  }

  /** @returns the line with the mark; null = it has not arrived yet */
  add(chunk: Buffer): string | AgentViolation | null {
    this.#bytes += chunk.length;
    if (this.#bytes > KIB_MAX * 1024) return new AgentViolation(`more than ${KIB_MAX} KiB for one request`);
    const text = this.#decoder.decode(chunk, { stream: true });
    let start = 0;
    for (let end = text.indexOf("\n"); end >= 0; start = end + 1, end = text.indexOf("\n", start)) {
      if (++this.#lines > LINES_MAX) return new AgentViolation(`more than ${LINES_MAX} lines for one request`);
      const line = this.#rest + text.slice(start, end);
      if (line.includes(this.#mark)) return line;
      this.#rest = "";
    }
    this.#rest += text.slice(start);
    return null;
  }
}

function processIdIn({ pid }: Readonly<Record<string, unknown>>): number | null {
  return Number.isSafeInteger(pid) ? (pid as number) : null;
}

function addressesIn(result: unknown, macs: readonly string[]): string[] | null {
  if (!Array.isArray(result)) return null;
  const own = result.map(fieldsOf).filter(({ "hardware-address": mac }) => macs.some((one) => one === mac));
  const texts = own
    .flatMap(({ "ip-addresses": list }) => (Array.isArray(list) ? list : []))
    .map((one) => fieldsOf(one)["ip-address"]);
  const found = texts.flatMap((text) => (typeof text === "string" && !text.includes("%") && parseAddress(text)) || []);
  const shown = found
    .filter((one) => one.range() !== "linkLocal")
    .map((one) => addressText(Uint8Array.from(one.toByteArray())));
  return [...new Set(shown)].sort((a, b) => Number(isVersion6(a)) - Number(isVersion6(b))).slice(0, ADDRESSES_MAX);
}

function countIn(_fields: object, result: unknown): number | null {
  return Number.isSafeInteger(result) ? (result as number) : null;
}

function statusIn(result: Readonly<Record<string, unknown>>): { exited: boolean; output: string } | null {
  const { exited, "out-data": data = "" } = result;
  if (typeof exited !== "boolean" || typeof data !== "string") return null;
  return { exited, output: Buffer.from(data, "base64").toString() };
}
