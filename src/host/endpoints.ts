import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import type { Endpoint, Trust } from "../client/endpoint.ts";
import { MusterError } from "../model/errors.ts";
import { endpointsOfConnection, findConnection } from "./connections.ts";
import { knownAuthority, otherNodes, ownDirectory, ownToken, PUBLIC_SOCKET } from "./credentials.ts";
import { runningClusters } from "./launcher/runtime-directory.ts";

/** How a command finds the cluster it speaks to. */
export interface ConnectOptions {
  readonly connect?: string;
  readonly directory?: string;
  readonly cluster?: string;
}

/**
 * The endpoints of the selected cluster; empty = there is none on this machine.
 *
 * @throws MusterError for an invalid address, and when several clusters could be meant
 */
export function findEndpoints(options: ConnectOptions): Endpoint[] {
  const address = options.connect ?? process.env["MUSTER_CONNECT"];
  if (address !== undefined) return isAddress(address) ? [parseAddress(address)] : namedEndpoints(address);
  if (options.directory !== undefined) return socketsIn(options.directory);
  const running = runningClusters();
  if (options.cluster !== undefined) {
    const named = running.find((cluster) => cluster.name === options.cluster);
    if (named === undefined)
      throw new MusterError("MUSTER_NOT_REACHABLE", {
        address: `cluster '${options.cluster}'`,
        problem: "no such cluster runs on this machine",
      });
    return socketsIn(named.directory);
  }
  if (running.length > 1)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "--cluster",
      problem: `several clusters run here (${running.map((cluster) => cluster.name).join(", ")})`,
    });
  if (running.length === 1) return socketsIn(running[0]!.directory);
  // Only root can read a node's files, but any user can connect to it.
  if (process.getuid?.() !== 0 && existsSync(PUBLIC_SOCKET))
    return [{ socket: PUBLIC_SOCKET, token: process.env["MUSTER_KEYS_TOKEN"] }];
  const own = socketsIn(ownDirectory());
  // The others answer for the whole cluster while the service of this machine does not run.
  return own.length > 0 ? own : otherNodes(ownDirectory()).map(parseAddress);
}

/** Whether the text is meant as an address. Otherwise it is a name. */
export function isAddress(text: string): boolean {
  return /[:/]/.test(text);
}

function namedEndpoints(name: string): Endpoint[] {
  const connection = findConnection(name);
  if (connection !== null) return endpointsOfConnection(connection);
  throw new MusterError("MUSTER_INVALID_ARGUMENT", {
    field: "--connect",
    problem: `'${name}' is neither the name of a connection nor an address such as https://HOST:PORT`,
    next: "Connections: muster connection list",
  });
}

/** @throws MusterError for what is none of unix:PATH, https://HOST:PORT and http://HOST:PORT */
export function parseAddress(address: string): Endpoint {
  if (address.startsWith("unix:")) return { socket: address.slice("unix:".length) };
  if (address.startsWith("/")) return { socket: address };
  if (address.startsWith("https://") && URL.canParse(address))
    return { url: address, token: tokenFor(address) ?? ownToken(), ...trust() };
  if (address.startsWith("http://") && URL.canParse(address)) return { url: address, token: tokenFor(address) };
  throw new MusterError("MUSTER_INVALID_ARGUMENT", {
    field: "--connect",
    problem: `${address} is none of https://HOST:PORT, unix:PATH and http://HOST:PORT`,
  });
}

/** The authorities to trust: the configured one, or else the system's. */
function trust(): { readonly trust?: Trust } {
  const authority = knownAuthority();
  return authority === null ? {} : { trust: { authority } };
}

/** From the environment, or from the cluster on this machine that serves the address. */
function tokenFor(url: string): string | null {
  const given = process.env["MUSTER_TOKEN"];
  if (given !== undefined) return given.trim();
  for (const { directory } of runningClusters()) {
    for (const node of nodesIn(directory)) {
      const endpoint = readJson(join(directory, "nodes", node, "endpoint.json")) as { readonly url?: string } | null;
      if (endpoint?.url !== undefined && endpoint.url !== null && new URL(endpoint.url).host === new URL(url).host)
        return readFileSync(join(directory, "token"), "utf8").trim();
    }
  }
  return null;
}

function socketsIn(directory: string): Endpoint[] {
  return nodesIn(directory)
    .map((node) => ({ socket: join(directory, "nodes", node, "api.sock") }))
    .filter(({ socket }) => existsSync(socket));
}

function nodesIn(directory: string): string[] {
  const nodes = join(directory, "nodes");
  return existsSync(nodes) ? readdirSync(nodes).sort() : [];
}

function readJson(path: string): unknown {
  try {
    return JSON.parse(readFileSync(path, "utf8"));
  } catch {
    return null;
  }
}
