import { spawn, spawnSync } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Balanced } from "../test/nlb/support/balanced.ts";
import { whenInterrupted } from "../test/support/interrupted.ts";
import { ENGINES } from "./nlb-figures.ts";
import type { Contender, Engine, Kind, Turn } from "./nlb-figures.ts";
import { processorWatch } from "./support/cost.ts";
import { printNote } from "./support/options.ts";

/**
 * How much a client gets: by way of the balanced hosts, of one server alone, and of dispatchers in front of three
 * servers.
 */

export const DISPATCHER = 4;
export const SERVERS = [5, 6, 7] as const;
const HOSTS = [1, 2, 3] as const;
const WEB_PORT = 90;
const HAPROXY_PORT = 91;
const NGINX_PORT = 92;
const FILE_BYTES = 1_048_576;
const STREAM_MODULE = "/usr/lib/nginx/modules/ngx_stream_module.so";
const START_LIMIT_MS = 15_000;
/** The kernel carries a packet to its receivers on the sender's time, so a single thread would be the limit. */
const CLIENT_THREADS = Math.min(8, availableParallelism());
/** The children of kthreadd. */
const KERNEL_THREADS = "/proc/2/task/2/children";

type Outcome = Omit<Turn, "engine" | "kind" | "contender">;

/** Web servers and dispatchers; they stop with {@link Stage.close}. */
export class Stage {
  readonly #contenders: readonly (readonly [name: Contender, address: string])[];
  readonly #cluster: Balanced;
  readonly #services: readonly number[];
  readonly #children: ChildProcess[] = [];
  readonly #directory = mkdtempSync(join(tmpdir(), "muster-nlb-bench-"));
  readonly #forget = whenInterrupted(() => this.close());

  /** @param withPeers false = only the hosts and one server are measured */
  constructor(cluster: Balanced, virtual: string, withPeers: boolean) {
    this.#cluster = cluster;
    this.#services = HOSTS.flatMap((number) => cluster.processes(number));
    const dispatcher = cluster.lab.host(DISPATCHER).address;
    const peers = [
      ["haproxy", `${dispatcher}:${HAPROXY_PORT}`],
      ...(existsSync(STREAM_MODULE) ? [["nginx", `${dispatcher}:${NGINX_PORT}`] as const] : []),
    ] as const;
    this.#contenders = [
      ["one server", `${cluster.lab.host(SERVERS[0]).address}:${WEB_PORT}`],
      ["3 hosts", `${virtual}:${WEB_PORT}`],
      ...(withPeers ? peers : []),
    ];
  }

  async start(): Promise<void> {
    const { lab, clientNumber } = this.#cluster;
    lab.on(clientNumber, ["sysctl", "-qw", "net.ipv4.ip_local_port_range=1024 65000"]);
    lab.on(DISPATCHER, ["sysctl", "-qw", "net.ipv4.ip_local_port_range=1024 65000"]);
    // Frames for the cluster are for its hosts: an administrator keeps them from the ports of others.
    for (const number of [DISPATCHER, ...SERVERS, clientNumber])
      this.#cluster.onSwitch(["bridge", "link", "set", "dev", `p${number}`, "flood", "off"]);
    writeFileSync(join(this.#directory, "file"), Buffer.alloc(FILE_BYTES, "x"));
    for (const number of [...HOSTS, ...SERVERS])
      this.#nginx(
        number,
        `http { access_log off; keepalive_requests 1000000; sendfile on; server { listen ${WEB_PORT} ` +
          `backlog=4096; root ${this.#directory}; location = / { return 200 "ok\\n"; } } }`,
      );
    const servers = SERVERS.map((number) => `${lab.host(number).address}:${WEB_PORT}`);
    if (existsSync(STREAM_MODULE))
      this.#nginx(
        DISPATCHER,
        `stream { upstream web { ${servers.map((server) => `server ${server};`).join(" ")} } server { listen ` +
          `${NGINX_PORT} backlog=4096; proxy_pass web; } }`,
        `load_module ${STREAM_MODULE};`,
      );
    const configuration = join(this.#directory, "haproxy.cfg");
    writeFileSync(
      configuration,
      "global\n  maxconn 4000\ndefaults\n  mode tcp\n  timeout connect 5s\n  timeout client 30s\n  timeout " +
        `server 30s\nlisten web\n  bind :${HAPROXY_PORT} backlog 4096\n  balance ` +
        `roundrobin\n${servers.map((server, position) => `  server s${position} ${server}\n`).join("")}`,
    );
    this.#spawn(DISPATCHER, ["haproxy", "-db", "-q", "-f", configuration]);
    for (const [name, address] of this.#contenders) await this.#answers(name, address);
  }

  #nginx(number: number, server: string, first = ""): void {
    const prefix = join(this.#directory, `${number}-${this.#children.length}`);
    mkdirSync(join(prefix, "temporary"), { recursive: true });
    const temporary = server.startsWith("http")
      ? server.replace(
          "http {",
          "http { " +
            ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
              .map((kind) => `${kind}_temp_path ${prefix}/temporary/${kind};`)
              .join(" "),
        )
      : server;
    writeFileSync(
      join(prefix, "nginx.conf"),
      `${first}\nuser root;\ndaemon off;\nmaster_process off;\npid ${prefix}/pid;\nerror_log ` +
        `${prefix}/error.log crit;\nworker_rlimit_nofile 65536;\nevents { worker_connections 8192; ` +
        `}\n${temporary}\n`,
    );
    this.#spawn(number, ["nginx", "-p", prefix, "-e", `${prefix}/error.log`, "-c", join(prefix, "nginx.conf")]);
  }

  #spawn(number: number, args: readonly string[]): void {
    this.#children.push(
      spawn("ip", ["netns", "exec", this.#cluster.lab.host(number).namespace, ...args], {
        stdio: ["ignore", "ignore", "inherit"],
      }),
    );
  }

  async #answers(name: Contender, address: string): Promise<void> {
    const deadlineMs = performance.now() + START_LIMIT_MS;
    while (this.#wrk(address, "kept", 1).perSecond === 0) {
      if (performance.now() > deadlineMs) throw new Error(`${name} does not answer at ${address}`);
      await sleep(100);
    }
  }

  /** The hosts filter with this from now on. */
  async #use(name: Engine): Promise<void> {
    const engine = name.toLowerCase();
    for (const number of HOSTS) {
      await this.#cluster.api(number).send("PATCH", "/v1/nlb/host", { body: { engine } });
      const deadlineMs = performance.now() + START_LIMIT_MS;
      while (!(await this.#cluster.status(number)).engine.toLowerCase().startsWith(engine)) {
        if (performance.now() > deadlineMs) throw new Error(`host ${number} does not filter with ${engine}`);
        await sleep(100);
      }
    }
    await this.#cluster.settled();
  }

  #wrk(address: string, kind: Kind, seconds: number): Outcome {
    const path = kind === "bytes" ? "file" : "";
    const args = [
      "wrk",
      `-t${CLIENT_THREADS}`,
      `-c${kind === "bytes" ? 8 : 64}`,
      `-d${seconds}s`,
      "--timeout",
      "5s",
      ...(kind === "new" ? ["-H", "Connection: close"] : []),
      `http://${address}/${path}`,
    ];
    // The client counts as a child of this process that has exited.
    const traffic = processorWatch([process.pid, ...this.#children.map((child) => child.pid!), ...kernelThreads()]);
    const services = processorWatch(this.#services);
    const { stdout, stderr } = spawnSync(
      "ip",
      ["netns", "exec", this.#cluster.lab.host(this.#cluster.clientNumber).namespace, ...args],
      { encoding: "utf8", timeout: (seconds + 15) * 1_000 },
    );
    const perSecond = Number(/Requests\/sec:\s+([\d.]+)/.exec(stdout)?.[1] ?? 0);
    const errors = [
      .../(?:connect|read|write|timeout) (\d+)/g[Symbol.matchAll](/Socket errors:.*/.exec(stdout)?.[0] ?? ""),
    ].reduce((sum, [, count]) => sum + Number(count), 0);
    // Nothing is listening, which counts as a missing answer.
    if (stdout === "" && stderr !== "" && !stderr.includes("Connection refused")) throw new Error(stderr);
    const requests = Number(/(\d+) requests in/.exec(stdout)?.[1] ?? 0);
    return { requests, perSecond, errors, servicesUs: services(), trafficUs: traffic() };
  }

  /** All contenders in turn, so often: what disturbs the machine disturbs all of them. */
  async measure(kinds: readonly Kind[], rounds: number, seconds: number): Promise<readonly Turn[]> {
    const turns: Turn[] = [];
    for (const engine of ENGINES) {
      await this.#use(engine);
      for (let round = 1; round <= rounds; round++) {
        printNote(`rates with ${engine}: round ${round} of ${rounds}`);
        // Vary the order, because the kernel is still clearing the previous contender's connections.
        const order = round % 2 === 1 ? this.#contenders : this.#contenders.toReversed();
        for (const kind of kinds)
          for (const [contender, address] of order) {
            // The client blocks this process, which handles Ctrl-C only between two turns.
            await sleep(1);
            const outcome = this.#wrk(address, kind, seconds);
            if (outcome.requests === 0) throw new Error(`${contender}: no request was answered`);
            turns.push({ engine, kind, contender, ...outcome });
          }
      }
    }
    return turns;
  }

  async close(): Promise<void> {
    this.#forget();
    await Promise.all(
      this.#children.map((child) =>
        child.exitCode !== null || child.signalCode !== null
          ? null
          : new Promise((resolve) => (child.once("exit", resolve), child.kill("SIGKILL"))),
      ),
    );
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

/** They do what the kernel puts off. In a container they cannot be seen. */
function kernelThreads(): number[] {
  return existsSync(KERNEL_THREADS) ? readFileSync(KERNEL_THREADS, "latin1").trim().split(" ").map(Number) : [];
}
