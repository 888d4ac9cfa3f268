import type { ChildProcess } from "node:child_process";
import { spawn, spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { whenInterrupted } from "../../support/interrupted.ts";
import { PATIENCE_MS } from "../../support/patience.ts";

/** Namespaces need root; without it these tests are skipped. */
export const CANNOT =
  process.getuid?.() === 0 && spawnSync("ip", ["netns", "list"]).status === 0
    ? false
    : "needs root, iproute2 and network namespaces";

const SOCKET_TABLE_SIZE = "/proc/sys/net/ipv4/tcp_ehash_entries";

let counter = 0;

/** Runs a program; its output in one text. @throws Error with its error output, unless `allowed` takes its code */
export function run(args: readonly string[], allowed: (code: number | null) => boolean = (code) => code === 0): string {
  const [program = "", ...rest] = args;
  const { status, stdout, stderr, error } = spawnSync(program, rest, {
    encoding: "utf8",
    timeout: PATIENCE_MS,
    killSignal: "SIGKILL",
  });
  if (error !== undefined) throw error;
  if (!allowed(status)) throw new Error(`${args.join(" ")}: code ${status}: ${stderr}${stdout}`);
  return `${stdout}${stderr}`;
}

/** Removes namespaces of tests, with all that runs in them. Their names show which process they belong to. */
export function removeOf(isOver: (owner: number) => boolean): void {
  for (const [namespace, owner] of run(["ip", "netns", "list"]).matchAll(/^mt(\d+)x\w+/gm)) {
    if (!isOver(Number(owner))) continue;
    // Another test may be doing the same.
    const processes = run(["ip", "netns", "pids", namespace], () => true).match(/^\d+$/gm);
    if (processes !== null) run(["sh", "-c", `kill -KILL ${processes.join(" ")}`], () => true);
    run(["ip", "netns", "del", namespace], () => true);
  }
}

export interface TestHost {
  readonly namespace: string;
  readonly address: string;
  readonly address6: string;
  readonly hardwareAddress: string;
}

/**
 * A switch and some machines, each a network namespace with `eth0` in 10.77.0.0/24 and fd77::/64. Machine n (from 1)
 * has 10.77.0.n and fd77::n. The loopback device is up.
 */
export class TestNetwork {
  readonly hosts: readonly TestHost[];
  readonly #prefix = `mt${process.pid}x${++counter}`;
  readonly #remotes: Remote[] = [];
  readonly #behind: string[] = [];

  constructor(hosts: number) {
    if (counter === 1) {
      // Nothing else would ever remove those of a test that was killed.
      removeOf((owner) => !existsSync(`/proc/${owner}`));
      whenInterrupted(() => removeOf((owner) => owner === process.pid));
    }
    this.hosts = Array.from({ length: hosts }, (_, position) => {
      const number = position + 1;
      return {
        namespace: `${this.#prefix}n${number}`,
        address: `10.77.0.${number}`,
        address6: `fd77::${number}`,
        hardwareAddress: `0a:00:00:00:00:0${number}`,
      };
    });
    try {
      this.#make();
    } catch (error) {
      this.#removeNamespaces();
      throw error;
    }
  }

  #make(): void {
    const bridge = this.#switch;
    run(["ip", "netns", "add", bridge]);
    run(["ip", "-n", bridge, "link", "add", "br0", "type", "bridge", "mcast_snooping", "0"]);
    run(["ip", "-n", bridge, "link", "set", "br0", "up"]);
    // Each machine has a table of TCP sockets to itself, as large as that of this one (since Linux 6.1). With a shared
    // table, a host that lists its connections also walks through those of all clients and servers.
    const inSwitch = ["nsenter", `--net=/run/netns/${bridge}`];
    if (existsSync(SOCKET_TABLE_SIZE)) {
      const size = Math.abs(Number(readFileSync(SOCKET_TABLE_SIZE, "latin1")));
      run([...inSwitch, "sysctl", "-qw", `net.ipv4.tcp_child_ehash_entries=${size}`]);
    }
    for (const [position, { namespace, address, address6, hardwareAddress }] of this.hosts.entries()) {
      run([...inSwitch, "ip", "netns", "add", namespace]);
      run(["ip", "-n", namespace, "link", "set", "lo", "up"]);
      run([
        "ip",
        "-n",
        bridge,
        "link",
        "add",
        `p${position + 1}`,
        "type",
        "veth",
        "peer",
        "name",
        "eth0",
        "netns",
        namespace,
        "address",
        hardwareAddress,
      ]);
      run(["ip", "-n", bridge, "link", "set", `p${position + 1}`, "master", "br0", "up"]);
      run(["ip", "-n", namespace, "addr", "add", `${address}/24`, "dev", "eth0"]);
      run(["ip", "-n", namespace, "addr", "add", `${address6}/64`, "dev", "eth0", "nodad"]);
      run(["ip", "-n", namespace, "link", "set", "eth0", "up"]);
    }
  }

  get #switch(): string {
    return `${this.#prefix}sw`;
  }

  host(number: number): TestHost {
    const host = this.hosts[number - 1];
    if (host === undefined) throw new Error(`there is no machine ${number}`);
    return host;
  }

  /** A program on a machine. */
  on(number: number, args: readonly string[], allowed?: (code: number | null) => boolean): string {
    return run(["ip", "netns", "exec", this.host(number).namespace, ...args], allowed);
  }

  succeeds(number: number, args: readonly string[]): boolean {
    let code: number | null = null;
    this.on(number, args, (status) => {
      code = status;
      return true;
    });
    return code === 0;
  }

  /** One echo request; no name look-ups. */
  pings(number: number, address: string): boolean {
    return this.succeeds(number, ["ping", "-n", "-c", "1", "-W", "1", address]);
  }

  /** What the machine has learned of an address; empty = nothing that could be used. */
  neighbour(number: number, address: string): string {
    const line = run(["ip", "-n", this.host(number).namespace, "neigh", "show", address, "dev", "eth0"]);
    return /lladdr (\S+)/.exec(line)?.[1] ?? "";
  }

  forgetNeighbours(number: number): void {
    for (const family of ["-4", "-6"]) run(["ip", "-n", this.host(number).namespace, family, "neigh", "flush", "all"]);
  }

  /** Pulls the cable of a machine, or plugs it in. */
  cable(number: number, plugged: boolean): void {
    run(["ip", "-n", this.#switch, "link", "set", `p${number}`, plugged ? "up" : "down"]);
  }

  /**
   * A namespace behind a machine, which routes for it: `device` of the machine has .1, `eth0` inside has `inside`, both
   * of a /24.
   */
  behind(number: number, device: string, inside: string): string {
    const { namespace } = this.host(number);
    const name = `${this.#prefix}b${this.#behind.length}`;
    run(["ip", "netns", "add", name]);
    this.#behind.push(name);
    const gateway = inside.replace(/[0-9]+$/, "1");
    run(["ip", "-n", namespace, "link", "add", device, "type", "veth", "peer", "name", "eth0", "netns", name]);
    run(["ip", "-n", namespace, "addr", "add", `${gateway}/24`, "dev", device]);
    run(["ip", "-n", namespace, "link", "set", device, "up"]);
    run(["ip", "-n", name, "addr", "add", `${inside}/24`, "dev", "eth0"]);
    run(["ip", "-n", name, "link", "set", "eth0", "up"]);
    run(["ip", "-n", name, "route", "add", "default", "via", gateway]);
    this.on(number, ["sysctl", "-qw", "net.ipv4.ip_forward=1"]);
    return name;
  }

  /** A process of the machine that does what it is asked. */
  remote(number: number, script = new URL("./remote.ts", import.meta.url), argument = ""): Remote {
    const remote = new Remote(this.host(number).namespace, fileURLToPath(script), argument);
    this.#remotes.push(remote);
    return remote;
  }

  async close(): Promise<void> {
    for (const remote of this.#remotes) remote.kill();
    await Promise.all(this.#remotes.map((remote) => remote.exited));
    this.#removeNamespaces();
  }

  #removeNamespaces(): void {
    for (const name of [...this.#behind, ...this.hosts.map((host) => host.namespace), this.#switch])
      run(["ip", "netns", "del", name], () => true);
  }
}

type Answer = { readonly number: number; readonly result?: unknown; readonly problem?: string };

/** The test's side of a process in a namespace: it asks, the process answers. */
export class Remote {
  readonly child: ChildProcess;
  readonly exited: Promise<number | string | null>;
  /** Unsolicited messages from the process. */
  readonly reported: { readonly kind: string; readonly [field: string]: unknown }[] = [];
  readonly #waiting = new Map<number, { resolve: (result: unknown) => void; reject: (error: Error) => void }>();
  #number = 0;

  constructor(namespace: string, script: string, argument: string) {
    this.child = spawn(
      "ip",
      ["netns", "exec", namespace, process.execPath, "--disable-warning=ExperimentalWarning", script, argument],
      { stdio: ["ignore", "inherit", "inherit", "ipc"] },
    );
    this.exited = new Promise((resolve) => {
      this.child.once("exit", (code, signal) => resolve(code ?? signal));
      this.child.once("error", () => resolve("not started"));
    });
    this.child.on("message", (message: Answer | { kind: string }) => {
      if ("kind" in message) this.reported.push(message);
      else this.#answered(message);
    });
    void this.exited.then((code) => {
      for (const { reject } of this.#waiting.values()) reject(new Error(`the process ended: ${code}`));
      this.#waiting.clear();
    });
  }

  #answered({ number, result, problem }: Answer): void {
    const waiting = this.#waiting.get(number);
    this.#waiting.delete(number);
    if (problem === undefined) waiting?.resolve(result);
    else waiting?.reject(new Error(problem));
  }

  ask<Result = void>(verb: string, ...args: readonly unknown[]): Promise<Result> {
    return new Promise((resolve, reject) => {
      const number = ++this.#number;
      this.#waiting.set(number, { resolve: resolve as (result: unknown) => void, reject });
      this.child.send({ number, verb, args }, (error) => {
        if (error !== null) this.#answered({ number, problem: error.message });
      });
    });
  }

  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }

  kill(): void {
    this.child.kill("SIGKILL");
  }
}

/** The process's side: answers what it is asked, and exits with the test. */
export function serve(verbs: Readonly<Record<string, (...args: never[]) => unknown>>): void {
  process.on("message", (request: { number: number; verb: string; args: never[] }) => {
    void (async () => {
      try {
        process.send?.({ number: request.number, result: await verbs[request.verb]?.(...request.args) });
      } catch (error) {
        process.send?.({ number: request.number, problem: error instanceof Error ? error.message : String(error) });
      }
    })();
  });
  process.on("disconnect", () => process.exit(0));
}
