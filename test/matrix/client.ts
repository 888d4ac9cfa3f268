import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { LabHost } from "../../src/lab/lab.ts";
import { PASSWORD } from "../files/smb.ts";
import { ASK_MS, until } from "../storage/rounds/commands.ts";
import { GAP_MS, gapsOf } from "./judge.ts";
import type { Write } from "./judge.ts";

const PROGRAM = fileURLToPath(new URL("programs/client.py", import.meta.url));
const READ_LIMIT_MS = 60_000;

export interface Endpoint {
  readonly protocol:
    | "ledger"
    | "guest"
    | "postgresql"
    | "postgresql-busy"
    | "postgresql-reader"
    | "mariadb"
    | "smb"
    | "iscsi";
  /** Several are separated by commas. For iSCSI: ADDRESS/IQN. */
  readonly address: string;
  /** It writes once a second and keeps its connection. Logins would otherwise take much of a slow host's processor. */
  readonly isPatient?: boolean;
}

/** Writes numbers to one role from outside the cluster, until its host is powered off. */
export class Client {
  /** The acknowledged ones, in order. */
  readonly writes: Write[] = [];
  lastError = "";
  readonly #host: LabHost;
  readonly #endpoint: Endpoint;

  constructor(host: LabHost, endpoint: Endpoint) {
    this.#host = host;
    this.#endpoint = endpoint;
    const child = host.spawn(this.#command("write"), { stdio: ["ignore", "pipe", "pipe"] });
    createInterface(child.stderr!).on("line", (line) => (this.lastError = line));
    createInterface(child.stdout!).on("line", (line) => {
      const [number, atMs, server = ""] = line.split(" ");
      this.writes.push({ number: Number(number), atMs: Number(atMs), server });
    });
  }

  /** The time since the last acknowledgement. */
  get waitingMs(): number {
    return Date.now() - (this.writes.at(-1)?.atMs ?? 0);
  }

  /** Whether it has been served without a gap for this long. */
  isServedFor(ms: number): boolean {
    const nowMs = Date.now();
    const fromMs = nowMs - ms - GAP_MS;
    const recent = this.writes.slice(this.writes.findLastIndex(({ atMs }) => atMs < fromMs) + 1);
    return gapsOf(recent, { fromMs, toMs: nowMs }).length === 0;
  }

  /** Reads everything back. @returns the acknowledged numbers that are missing @throws if the role does not answer */
  async lostWrites(): Promise<number[]> {
    if (this.#endpoint.protocol === "postgresql-reader") return [];
    const acknowledged = this.writes.map(({ number }) => number);
    let stored = new Set<number>();
    const read = async (): Promise<boolean> => {
      const { code, stdout } = await this.#host.run(this.#command("read"), { timeoutMs: READ_LIMIT_MS });
      stored = new Set(stdout.split(/\s+/).map(Number));
      return code === 0;
    };
    await until(`${this.#endpoint.address} returns its data`, read, { everyMs: ASK_MS });
    return acknowledged.filter((number) => !stored.has(number));
  }

  #command(verb: "read" | "write"): string[] {
    const { protocol, address, isPatient = false } = this.#endpoint;
    return ["/usr/bin/python3", PROGRAM, verb, protocol, address, PASSWORD, ...(isPatient ? ["patient"] : [])];
  }
}
