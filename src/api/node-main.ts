import { chmodSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { Server } from "node:http";
import type { AddressInfo, ListenOptions } from "node:net";
import { dirname } from "node:path";
import { indicationOf } from "../cim/indication.ts";
import type { DemoRequest, DemoStatus } from "../model/demo.ts";
import { MusterError } from "../model/errors.ts";
import { limitConnections } from "../platform/connection-limits.ts";
import { noteExit } from "../platform/exit-note.ts";
import { returnFreeMemory } from "../platform/free-memory.ts";
import { collectWhenCalm } from "../platform/garbage.ts";
import { createLocalServer, createPublicServer } from "../platform/http/http-server.ts";
import type { ApiServer } from "../platform/http/http-server.ts";
import { listen } from "../platform/http/listeners.ts";
import { routeUpgrades } from "../platform/http/upgrades.ts";
import { beginRun, finishRun } from "../platform/last-run.ts";
import { LineWriter } from "../platform/line-writer.ts";
import { peerUser } from "../platform/peer-user.ts";
import { preferThisProcess } from "../platform/priority.ts";
import { keepRoleScope } from "../platform/role-scope.ts";
import { rawStack } from "../platform/stacks.ts";
import { keptCertificate } from "../service/admission/secret-values.ts";
import { clusterPaths, PUBLIC_SOCKET, readCluster } from "../service/directory/cluster-files.ts";
import { readToken } from "../service/directory/key-files.ts";
import type { ServiceFacade } from "../service/facade.ts";
import { isRestartWithKeptRoles, leaveInGoodOrder, untilEmpty } from "../service/leaving.ts";
import { ClusterService } from "../service/service.ts";
import { disconnectCopiesAtShutdown } from "../service/storage/shutdown.ts";
import type { DemoLauncher } from "./routes/demo.ts";
import { createSecureServer } from "./secure-server.ts";
import type { SecureServer } from "./secure-server.ts";
import { createApi } from "./server.ts";
import { StandbyKeeper } from "./standby/keeper.ts";

/** Reports progress to the process supervisor. Never throws. */
export interface NodeObserver {
  /** The API answers. */
  ready(service: Pick<ServiceFacade, "status" | "onChange"> & { readonly isOnHold: boolean | null }): void;
  /** The process is about to exit. Its roles move away first where possible. */
  stopping(reason: string): void;
}

export interface NodeProcessOptions {
  readonly directory: string;
  readonly node: string;
  readonly workingDirectory: string;
  /** TCP address for the API beside the Unix socket, without TLS; port 0 = any. null = none. */
  readonly listen: { readonly host: string; readonly port: number } | null;
  readonly endWithParent: boolean;
  /** "force": the operator states that the others are down; "prevent": join, never form (Windows: forced start). */
  readonly start?: "force" | "prevent";
  readonly observer?: NodeObserver;
}

/** Messages from the process to its parent over IPC. */
export type NodeProcessMessage =
  | { readonly kind: "started"; readonly url: string | null; readonly socket: string }
  | ({ readonly kind: "demo" } & DemoRequest)
  | { readonly kind: "failed"; readonly error: ReturnType<MusterError["toBody"]> };

/**
 * Runs a node in this process: the Cluster Service and the API. On SIGTERM, roles move to other nodes first. They stop
 * with the node on SIGINT, and when the parent exits while `endWithParent` is set.
 */
export async function runNode(options: NodeProcessOptions): Promise<void> {
  preferThisProcess();
  returnFreeMemory();
  collectWhenCalm();
  await keepRoleScope((text) => console.error(`muster: ${options.node}: ${text}`));
  const node = new NodeProcess(options);
  try {
    await node.start();
  } catch (error) {
    node.fail(MusterError.from(error));
  }
}

class NodeProcess {
  readonly #options: NodeProcessOptions;
  readonly #servers: Server[] = [];
  readonly #lines = new LineWriter(process.stdout.fd);
  #service: ClusterService | null = null;
  #stopping = false;
  #leaving = false;
  #keepVms = false;

  constructor(options: NodeProcessOptions) {
    this.#options = options;
    // Stops this node after moving its roles to the others. A second request stops it at once.
    process.on("SIGTERM", () => void this.#leave("the node was asked to stop"));
    // All nodes are stopping, so roles have nowhere to move.
    process.on("SIGINT", () => void this.#stop("the node was interrupted"));
    if (options.endWithParent)
      process.on("disconnect", () => void this.#stop("the process that started this node has exited"));
  }

  async start(): Promise<void> {
    const { directory, node, workingDirectory, listen: tcp, start } = this.#options;
    const configuration = readCluster(directory);
    if (configuration === null) throw new MusterError("MUSTER_NOT_MEMBER", { path: directory });
    const lastExit = beginRun(clusterPaths.lastRun(directory, node), (line) => this.#log(line));
    this.#service = new ClusterService({
      directory,
      configuration,
      node,
      workingDirectory,
      log: (line) => this.#log(line),
      indicationOf,
      tasksOfApi: (facade) => [new StandbyKeeper(facade)],
      onEvicted: () => void this.#goForGood(),
      ...(start === undefined ? {} : { start }),
    });
    const { keys } = this.#service;
    const token = keys === null ? readToken(directory) : () => keys.current.token;
    const socket = clusterPaths.socket(directory, node);
    // This holds the main loop: once the service is a member, the others could take it for silent.
    const isOfDemo = configuration.host === undefined && process.connected;
    const api = await createApi(this.#service, { token, launcher: isOfDemo ? parentAsLauncher() : undefined });
    await api.ready();
    await this.#service.start(lastExit);
    // Only now is it known that no other process is this node: what lies here is a leftover.
    rmSync(socket, { force: true });
    // One API, several listeners.
    await this.#listen(createLocalServer(api), { path: socket });
    chmodSync(socket, 0o600);
    let url: string | null = null;
    if (tcp !== null) {
      const { address, port } = (
        await this.#listen(limitConnections(createServer(api.routing)), tcp)
      ).address() as AddressInfo;
      url = `http://${address}:${port}`;
    }
    if (configuration.host !== undefined) {
      await this.#listenForUsers(api);
      const secure = createSecureServer(directory, api.routing);
      this.#followCertificate(this.#service, secure);
      await this.#listen(secure.server, { port: configuration.host.apiPort });
      url = `https://${node}:${configuration.host.apiPort}`;
    }
    writeFileSync(
      clusterPaths.endpoint(directory, node),
      `${JSON.stringify({ node, socket, url, processId: process.pid })}\n`,
      { mode: 0o600 },
    );
    this.#log(`started; API at ${socket}${url === null ? "" : ` and ${url}`}`);
    send({ kind: "started", url, socket });
    this.#options.observer?.ready(this.#service);
  }

  fail(error: MusterError): never {
    noteExit(
      `it could not start: ${error.code === "MUSTER_INTERNAL" ? rawStack(error.cause ?? error) : error.message}`,
    );
    this.#log(`cannot start: ${error.message} ${error.next}`);
    send({ kind: "failed", error: error.toBody() });
    process.exitCode = error.exitCode;
    process.disconnect?.();
    process.exit();
  }

  #listen(server: Server, where: ListenOptions): Promise<Server> {
    this.#servers.push(server);
    return listen(routeUpgrades(server), where, "listen");
  }

  /** A new certificate is shown from the next connection on. */
  #followCertificate(service: ClusterService, secure: SecureServer): void {
    let shown = "";
    const follow = (): void => {
      try {
        const kept = keptCertificate(service.state());
        if (kept === shown) return;
        shown = kept;
        secure.show(service.secrets.read(kept));
      } catch (error) {
        // Between two incarnations, the last one stays.
        if (MusterError.from(error).code !== "MUSTER_NO_QUORUM") this.#log(`the certificate: ${String(error)}`);
      }
    };
    follow();
    service.onChange(follow);
    service.keys?.onChange(() => secure.reload());
  }

  /** Users of this machine, root or not: what each may do, the cluster knows. */
  async #listenForUsers(api: ApiServer): Promise<void> {
    mkdirSync(dirname(PUBLIC_SOCKET), { recursive: true, mode: 0o755 });
    rmSync(PUBLIC_SOCKET, { force: true });
    await this.#listen(createPublicServer(api, peerUser), { path: PUBLIC_SOCKET });
    chmodSync(PUBLIC_SOCKET, 0o666);
  }

  #log(line: string): void {
    this.#lines.line(`${new Date().toISOString()} ${this.#options.node} ${line}`);
  }

  async #leave(reason: string): Promise<void> {
    if (this.#leaving) return this.#stop(reason);
    this.#leaving = true;
    this.#options.observer?.stopping(reason);
    this.#log(`leaves: ${reason}`);
    this.#keepVms = this.#service !== null && (await isRestartWithKeptRoles(this.#service));
    if (this.#service !== null)
      await leaveInGoodOrder(
        this.#service,
        () => this.#stopping,
        (line) => this.#log(line),
        this.#keepVms,
      );
    await this.#stop(reason);
  }

  /** Evicted: its roles leave, and with its service goes what made this machine a node. */
  async #goForGood(): Promise<void> {
    const { directory, node } = this.#options;
    if (this.#service !== null) await untilEmpty(this.#service, () => this.#stopping);
    const configuration = readCluster(directory);
    if (configuration?.host === undefined) return this.#stop("the node was evicted");
    const { forgetNode } = await import("../service/directory/forget-node.ts");
    await this.#stop("the node was evicted", () =>
      forgetNode(directory, configuration, node, (text) => this.#log(text)),
    );
  }

  async #stop(reason: string, last: () => Promise<void> = async () => undefined): Promise<void> {
    if (this.#stopping) return;
    this.#stopping = true;
    if (!this.#leaving) this.#options.observer?.stopping(reason);
    this.#log(`stops: ${reason}`);
    await this.#service?.stop(reason, this.#keepVms);
    if (this.#service !== null) await disconnectCopiesAtShutdown((line) => this.#log(line));
    for (const server of this.#servers) {
      server.close();
      server.closeAllConnections();
    }
    const { directory, node } = this.#options;
    // Without listeners of its own, those that are here belong to another process.
    if (this.#servers.length > 0)
      for (const path of [clusterPaths.endpoint(directory, node), clusterPaths.socket(directory, node)])
        rmSync(path, { force: true });
    finishRun(clusterPaths.lastRun(directory, node));
    await last();
    process.exit(0);
  }
}

function parentAsLauncher(): DemoLauncher {
  let status: DemoStatus | null = null;
  process.on("message", (message: DemoStatus) => (status = message));
  return { status: () => status, ask: ({ action, node }) => send({ kind: "demo", action, node }) };
}

function send(message: NodeProcessMessage): void {
  if (process.send !== undefined && process.connected) process.send(message);
}
