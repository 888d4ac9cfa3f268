import type { ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { LabHost } from "../../src/lab/lab.ts";
import { PASSWORD } from "../files/smb.ts";
import { ASK_MS, until } from "../storage/rounds/commands.ts";
import { SERVER_NAME } from "./certificate.ts";
import { GAP_MS, gapsOf } from "./judge.ts";
import type { Span, Write } from "./judge.ts";

const PROGRAM = fileURLToPath(new URL("programs/client.py", import.meta.url));
const READ_LIMIT_MS = 60_000;
/** More than a client can have used up without an acknowledgement. */
const NUMBERS_SKIPPED = 200;

export interface Endpoint {
  readonly protocol:
    | "ledger"
    | "balanced"
    | "guest"
    | "postgresql"
    | "postgresql-busy"
    | "postgresql-reader"
    | "mariadb"
    | "wiki"
    | "smb"
    | "nfs"
    | "iscsi";
  /** Several are separated by commas. For iSCSI: ADDRESS/IQN. */
  readonly address: string;
  /** Default: that of the protocol. */
  readonly port?: number;
  /** For SMB and NFS; default: docs. */
  readonly share?: string;
  /** For PostgreSQL; default: postgres. */
  readonly user?: string;
  /** For PostgreSQL: the file of the authority by which it verifies the server, as `sslmode=verify-full` does. */
  readonly authority?: string;
  /** It writes once a second and keeps its connection. Logins would otherwise take much of a slow host's processor. */
  readonly isPatient?: boolean;
}

/** Writes numbers to one role from outside the cluster, until its host is powered off. */
export class Client {
  /** The acknowledged ones, in order. */
  readonly writes: Write[] = [];
  lastError = "";
  readonly #host: LabHost;
  readonly #givenUp = new Set<number>();
  #endpoint: Endpoint;
  #child: ChildProcess;

  constructor(host: LabHost, endpoint: Endpoint) {
    this.#host = host;
    this.#endpoint = endpoint;
    this.#child = this.#start();
  }

  #start(): ChildProcess {
    const child = this.#host.spawn(this.#command("write"), { stdio: "pipe" });
    child.stdin!.on("error", () => undefined);
    createInterface(child.stderr!).on("line", (line) => (this.lastError = line));
    createInterface(child.stdout!).on("line", (line) => {
      const [number, atMs, server = ""] = line.split(" ");
      this.writes.push({ number: Number(number), atMs: Number(atMs), server });
    });
    return child;
  }

  stop(): void {
    this.#child.stdin!.end();
  }

  /** Continues at another address, port or share, where it expects the same data. */
  redirect(change: Partial<Endpoint>): void {
    this.stop();
    this.#endpoint = { ...this.#endpoint, ...change };
    this.#child = this.#start();
  }

  /** The writes of this time no longer count as lost, because an administrator has agreed to their loss. */
  giveUp({ fromMs, toMs }: Span): void {
    for (const { number, atMs } of this.writes) if (atMs >= fromMs && atMs <= toMs) this.#givenUp.add(number);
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
    const acknowledged = this.writes.map(({ number }) => number).filter((number) => !this.#givenUp.has(number));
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
    const { protocol, address, port = "", share = "", user = "", authority = "", isPatient = false } = this.#endpoint;
    const first = this.writes.length === 0 ? 1 : this.writes.at(-1)!.number + NUMBERS_SKIPPED;
    const login = [`DATABASE_USER=${user}`, `AUTHORITY=${authority}`, `SERVER_NAME=${SERVER_NAME}`];
    const python = ["env", `PORT=${port}`, `SHARE=${share}`, ...login, `FIRST_NUMBER=${first}`, "/usr/bin/python3"];
    return [...python, PROGRAM, verb, protocol, address, PASSWORD, ...(isPatient ? ["patient"] : [])];
  }
}
