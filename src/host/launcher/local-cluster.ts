import { fork } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import {
  closeSync,
  existsSync,
  globSync,
  mkdirSync,
  openSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import type { Server } from "node:net";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { NodeProcessMessage, NodeProcessOptions } from "../../api/node-main.ts";
import { ClusterClient } from "../../client/cluster-client.ts";
import { demoRefusal } from "../../model/demo.ts";
import type { DemoRequest, DemoStatus } from "../../model/demo.ts";
import { MusterError } from "../../model/errors.ts";
import { monotonicMs, sleepMs } from "../../platform/clock.ts";
import { recordChildExit, removeExitNote } from "../../platform/last-run.ts";
import { LEAN_NODE_OPTIONS } from "../../platform/lean-process.ts";
import { isSource, packageUrl, programPath } from "../../platform/programs.ts";
import { checkClusterName, clusterPaths, createCluster, readCluster } from "../../service/directory/cluster-files.ts";
import type { ClusterConfiguration } from "../../service/directory/cluster-files.ts";
import {
  claimDirectory,
  forgetRuntimeRootIfEmpty,
  linkCluster,
  makeDirectory,
  runningFile,
  temporaryDirectory,
} from "./runtime-directory.ts";
import { exitedAtStart, followLog } from "./start-output.ts";

export interface LocalClusterOptions {
  readonly name: string;
  readonly nodes: number;
  /** Kept when the cluster stops; null = a temporary one that goes with it. */
  readonly directory: string | null;
  readonly workingDirectory: string;
  /** A module with a resource type that all nodes get; it stays where it is. Default: none. */
  readonly resourceType?: string;
  /** A node whose process exits is started again after this time; null = never. */
  readonly restartDelayMs: number | null;
  readonly onNotice: (text: string) => void;
}

interface NodeProcess {
  readonly name: string;
  child: ChildProcess | null;
  restart: NodeJS.Timeout | null;
  /** The node was crashed in the console, and stays down until it is started there. */
  isKeptDown: boolean;
  /** Why its last process exited. Only the start of the cluster reports it. */
  exit: MusterError | null;
}

const START_LIMIT_MS = 60_000;
/** A node may report a wait for a moment after the last of the others has joined. */
const WAITING_LIMIT_MS = 2_000;
/** Most starts are over before, and so cost only the queries to one node. */
const ASK_ALL_MS = 500;
const STOP_LIMIT_MS = 20_000;

/** A cluster of node processes on this machine, kept running until it is stopped. */
export class LocalCluster {
  readonly directory: string;
  readonly configuration: ClusterConfiguration;
  readonly #options: LocalClusterOptions;
  readonly #claim: Server;
  readonly #nodes: NodeProcess[];
  readonly #unlink: () => void;
  #hasStarted = false;
  #stopping = false;
  #shown: Omit<DemoStatus, "nodes"> = { url: null, lastOutage: null };

  private constructor(
    options: LocalClusterOptions,
    directory: string,
    configuration: ClusterConfiguration,
    claim: Server,
  ) {
    this.#options = options;
    this.directory = directory;
    this.configuration = configuration;
    this.#claim = claim;
    this.#nodes = configuration.nodes.map((node) => ({
      name: node.name,
      child: null,
      restart: null,
      isKeptDown: false,
      exit: null,
    }));
    this.#unlink = options.directory === null ? () => {} : linkCluster(configuration.clusterName, directory);
  }

  /**
   * Creates or continues the cluster of a directory. @throws MusterError when it cannot be; nothing is left running
   * then
   */
  static async start(options: LocalClusterOptions): Promise<LocalCluster> {
    checkClusterName(options.name);
    const wanted = options.directory ?? temporaryDirectory(options.name);
    try {
      makeDirectory(wanted);
    } catch (error) {
      throw new MusterError(
        "MUSTER_DATABASE_UNWRITABLE",
        { path: wanted, problem: (error as Error).message },
        { cause: error },
      );
    }
    const directory = realpathSync(wanted);
    const claim = await claimDirectory(directory);
    let cluster: LocalCluster | null = null;
    try {
      cluster = new LocalCluster(options, directory, prepare(directory, options), claim);
      cluster.takeResourceType();
      writeFileSync(runningFile(directory), `${JSON.stringify({ processId: process.pid })}\n`);
      const started = await Promise.allSettled(cluster.#nodes.map((node) => cluster!.#spawn(node)));
      const failed = started.find((result) => result.status === "rejected");
      if (failed !== undefined) throw failed.reason;
      await cluster.#untilActive();
      cluster.#hasStarted = true;
      return cluster;
    } catch (error) {
      if (cluster !== null) await cluster.stop();
      else {
        if (options.directory === null) rmSync(directory, { recursive: true, force: true });
        await new Promise((resolve) => claim.close(resolve));
        forgetRuntimeRootIfEmpty();
      }
      throw error;
    }
  }

  get nodeNames(): readonly string[] {
    return this.#nodes.map((node) => node.name);
  }

  /**
   * The client of a node that runs.
   *
   * @param avoided the name of a node that is only used if no other one runs
   * @throws MusterError MUSTER_NOT_REACHABLE
   */
  client(avoided: string | null = null): ClusterClient {
    const running = this.#nodes.filter(
      (candidate) => candidate.child !== null && existsSync(clusterPaths.socket(this.directory, candidate.name)),
    );
    const node = running.find(({ name }) => name !== avoided) ?? running[0];
    if (node === undefined)
      throw new MusterError("MUSTER_NOT_REACHABLE", { address: this.directory, problem: "no node is running" });
    return new ClusterClient({ socket: clusterPaths.socket(this.directory, node.name) });
  }

  /** The nodes find the module as it is now; those that run load it with the next reload. */
  takeResourceType(): void {
    const { resourceType: module } = this.#options;
    if (module === undefined) return;
    const types = clusterPaths.resourceTypes(this.directory);
    mkdirSync(types, { recursive: true });
    // A module is imported once for each address: one that was changed has another one.
    const address = `${pathToFileURL(module).href}?changed=${statSync(module).mtimeMs}`;
    writeFileSync(join(types, "own-type.mjs"), `export { default } from ${JSON.stringify(address)};\n`);
  }

  /** Sets what the console shows beside the nodes. */
  show(changes: Partial<Omit<DemoStatus, "nodes">>): void {
    this.#shown = { ...this.#shown, ...changes };
    this.#publish();
  }

  get #status(): DemoStatus {
    const nodes = this.#nodes.map(({ name, child, isKeptDown }) => ({
      name,
      isRunning: child !== null && !isKeptDown,
    }));
    return { ...this.#shown, nodes };
  }

  #publish(): void {
    // The callback takes the error of a node that has just exited.
    for (const { child } of this.#nodes) if (child?.connected === true) child.send(this.#status, () => undefined);
  }

  #onRequest(request: DemoRequest): void {
    // Two browsers may have asked at the same time.
    if (this.#stopping || demoRefusal(this.#status, request) !== null) return;
    const node = this.#nodes.find(({ name }) => name === request.node)!;
    node.isKeptDown = request.action === "crash";
    if (node.isKeptDown) node.child!.kill("SIGKILL");
    else if (node.child === null) this.#restart(node);
  }

  async #spawn(node: NodeProcess): Promise<void> {
    const options: NodeProcessOptions = {
      directory: this.directory,
      node: node.name,
      workingDirectory: this.#options.workingDirectory,
      listen: { host: "127.0.0.1", port: 0 },
      endWithParent: true,
    };
    const main = programPath("nodeProcess");
    // The built code starts quickly without the cache, which would stay in memory.
    const preloads = isSource ? ["--import", packageUrl("bin/compile-cache.js").href] : [];
    // A node whose directory was deleted has lost its copy, and fetches a new one.
    mkdirSync(clusterPaths.node(this.directory, node.name), { recursive: true, mode: 0o700 });
    const output = followLog(clusterPaths.serviceLog(this.directory, node.name));
    const log = openSync(clusterPaths.serviceLog(this.directory, node.name), "a", 0o600);
    // A session of its own: Ctrl-C reaches this process, which stops the nodes in order.
    const child = fork(main, [JSON.stringify(options)], {
      detached: true,
      execArgv: [...LEAN_NODE_OPTIONS, ...preloads],
      stdio: ["ignore", log, log, "ipc"],
    });
    closeSync(log);
    node.child = child;
    this.#publish();
    return new Promise((resolve, reject) => {
      const limit = setTimeout(
        () => reject(new MusterError("MUSTER_TIMEOUT", { timeoutMs: START_LIMIT_MS })),
        START_LIMIT_MS,
      );
      child.on("message", (message: NodeProcessMessage) => {
        if (message.kind === "demo") return this.#onRequest(message);
        clearTimeout(limit);
        if (message.kind === "started") resolve();
        else reject(MusterError.fromBody(message.error));
      });
      child.once("exit", (code, signal) => {
        clearTimeout(limit);
        node.child = null;
        recordChildExit(clusterPaths.lastRun(this.directory, node.name), code, signal);
        node.exit = exitedAtStart(`Node ${node.name}`, output, signal && `it got ${signal}`);
        reject(node.exit);
        this.#onExit(node, signal ?? String(code));
      });
    });
  }

  #onExit(node: NodeProcess, how: string): void {
    const { restartDelayMs, onNotice } = this.#options;
    // An exit during the start makes it fail, so no restart must be promised.
    if (this.#stopping || !this.#hasStarted) return;
    this.#publish();
    const what = `Node ${node.name} ${how === "SIGKILL" ? "has crashed" : `has exited (${how})`}.`;
    if (node.isKeptDown || restartDelayMs === null)
      return onNotice(`${what} It stays down until you bring it back in the console.`);
    onNotice(`${what} The demo starts it again in ${restartDelayMs / 1000} s.`);
    node.restart = setTimeout(() => this.#restart(node), restartDelayMs);
  }

  #restart(node: NodeProcess): void {
    if (node.restart !== null) clearTimeout(node.restart);
    node.restart = null;
    // The handler of the process's exit reports the failure, and tries again.
    this.#spawn(node).catch(() => undefined);
  }

  /** @throws MusterError as soon as it is certain that the nodes cannot form the cluster */
  async #untilActive(): Promise<void> {
    const deadlineMs = monotonicMs() + START_LIMIT_MS;
    let progressMs = monotonicMs();
    let askedAllMs = progressMs;
    const noticed = new Set<string>();
    for (;;) {
      const { isComplete } = await this.#statusOf(this.#nodes[0]!.name);
      const exit = this.#nodes.find((node) => node.exit !== null)?.exit;
      if (exit) throw exit;
      if (isComplete) return;
      await sleepMs(20);
      if (monotonicMs() - askedAllMs < ASK_ALL_MS) continue;
      const statuses = await Promise.all(this.#nodes.map(({ name }) => this.#statusOf(name)));
      askedAllMs = monotonicMs();
      if (statuses.some(({ phase }) => phase !== "waiting")) progressMs = monotonicMs();
      if (monotonicMs() - progressMs > WAITING_LIMIT_MS) throw copiesLost(this.directory);
      // A node that has left may join again, for example when its disk has space.
      for (const { phase, text } of statuses)
        if (phase === "left" && !noticed.has(text)) {
          noticed.add(text);
          this.#options.onNotice(`Node ${text}.`);
        }
      if (monotonicMs() > deadlineMs) {
        const outside = statuses.filter(({ phase }) => phase !== "active").map(({ text }) => text);
        const reason = [`not all nodes started within ${START_LIMIT_MS / 1000} s`, ...outside].join("; ");
        throw new MusterError("MUSTER_NO_QUORUM", { reason });
      }
    }
  }

  /** `isComplete`: the node is in a view with all others. */
  async #statusOf(name: string): Promise<{ phase: string; text: string; isComplete: boolean }> {
    const outside = (reason: unknown): string => `${name} is not in the cluster: ${String(reason)}`;
    try {
      const client = new ClusterClient({ socket: clusterPaths.socket(this.directory, name) });
      const { state, nodesUp, answeredBy } = await client.ask("cluster show");
      const isComplete = state === "Active" && nodesUp === this.#nodes.length;
      return { phase: answeredBy.phase, text: outside(answeredBy.reason), isComplete };
    } catch (error) {
      const { code, details, message } = MusterError.from(error);
      // Between two incarnations a node has no state to answer from.
      const phase = code === "MUSTER_NO_QUORUM" ? "left" : "silent";
      return { phase, text: outside(details["reason"] ?? message), isComplete: false };
    }
  }

  /** Stops every node with its roles, and deletes a temporary directory. */
  async stop(): Promise<void> {
    if (this.#stopping) return;
    this.#stopping = true;
    await Promise.all(this.#nodes.map((node) => endProcess(node)));
    rmSync(runningFile(this.directory), { force: true });
    this.#unlink();
    if (this.#options.directory === null) {
      for (const name of this.nodeNames) removeExitNote(clusterPaths.lastRun(this.directory, name));
      rmSync(this.directory, { recursive: true, force: true });
    }
    await new Promise((resolve) => this.#claim.close(resolve));
    forgetRuntimeRootIfEmpty();
  }
}

/** All nodes run and yet wait for a majority. A vote belongs to a copy of the database, so too many are gone. */
function copiesLost(directory: string): MusterError {
  const damaged = globSync(`${clusterPaths.database(".", "*")}.damaged-*[0-9]`, { cwd: directory }).sort();
  return new MusterError("MUSTER_NO_QUORUM", {
    reason:
      `all nodes run, but too many have lost their copy of the Cluster Database in ${directory}` +
      (damaged.length === 0 ? "" : `. These were damaged and set aside: ${damaged.join(", ")}`),
    next: "Restore that directory from a backup, or start a new cluster: muster try",
  });
}

async function endProcess(node: NodeProcess): Promise<void> {
  if (node.restart !== null) clearTimeout(node.restart);
  const { child } = node;
  if (child === null || child.exitCode !== null || child.signalCode !== null) return;
  const exited = new Promise<void>((resolve) => child.once("exit", () => resolve()));
  // All nodes stop together: roles must not be sent from one to the next.
  child.kill("SIGINT");
  // A stopped process gets its signal only when it continues.
  child.kill("SIGCONT");
  const limit = setTimeout(() => child.kill("SIGKILL"), STOP_LIMIT_MS);
  await exited;
  clearTimeout(limit);
}

function prepare(directory: string, options: LocalClusterOptions): ClusterConfiguration {
  const found = readCluster(directory);
  if (found === null)
    return createCluster(
      directory,
      options.name,
      Array.from({ length: options.nodes }, (_, position) => `n${position + 1}`),
    );
  if (found.clusterName !== options.name)
    throw new MusterError("MUSTER_DIRECTORY_OTHER_CLUSTER", {
      path: directory,
      found: found.clusterName,
      wanted: options.name,
    });
  return found;
}
