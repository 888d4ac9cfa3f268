import { createSocket } from "node:dgram";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { serve } from "../../unit/network/test-network.ts";
import { Datagrams, countClients, countDatagrams } from "./many.ts";
import { Sessions } from "./sessions.ts";
import type { Client, Outcome, Traffic } from "./traffic.ts";

/**
 * A machine that asks for pages from many addresses. Its kernel lets a program use any address of the networks behind
 * it.
 */

let outcomes: Outcome[] = [];
let isRunning = false;
let workers: Promise<void>[] = [];
let drawn = 0;

let datagrams: Datagrams | null = null;
let sessions: Sessions | null = null;

const now = (): number => Date.now();

/** One connection of its own, and all that is received on it. */
function ask({ address, port, path = "/", limitMs = 10_000 }: Traffic, from: string): Promise<Outcome> {
  return new Promise((resolve) => {
    const startedMs = now();
    let text = "";
    let connectedMs: number | null = null;
    let localPort = 0;
    const socket = connect({ host: address, port, localAddress: from });
    const end = (error: string | null): void => {
      clearTimeout(timer);
      socket.destroy();
      const at = text.indexOf("\r\n\r\n");
      const isWhole = at !== -1 && !text.slice(0, 12).includes(" 5");
      resolve({
        from,
        localPort,
        startedMs,
        tookMs: now() - startedMs,
        connectMs: connectedMs === null ? null : connectedMs - startedMs,
        bytes: Math.max(0, text.length - at - 4),
        body: error === null && isWhole ? text.slice(at + 4).replace(/^x+/, "") : null,
        error: error ?? (isWhole ? null : "it ended without an answer"),
      });
    };
    const timer = setTimeout(() => end(connectedMs === null ? "no connection" : "no answer"), limitMs);
    socket.setEncoding("latin1");
    socket.on("connect", () => {
      connectedMs = now();
      localPort = socket.localPort ?? 0;
      socket.write(`GET ${path} HTTP/1.0\r\n\r\n`);
    });
    socket.on("data", (chunk: string) => (text += chunk));
    socket.on("error", (error) => end(error.message));
    socket.on("end", () => end(null));
  });
}

/** By client address and port: when it stopped waiting, and how. */
const ended = new Map<string, { readonly endedMs: number; readonly how: string }>();

/** Has sent its request, which is never answered. */
function wait({ address, port }: Traffic, from: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: address, port, localAddress: from });
    let client = "";
    let how = "end";
    socket.on("connect", () => {
      client = `${from}:${socket.localPort}`;
      socket.write("GET /never HTTP/1.1\r\nHost: any\r\n\r\n", () => resolve(client));
    });
    socket.on("error", (error: NodeJS.ErrnoException) => {
      how = error.code ?? error.message;
      reject(error);
    });
    socket.on("close", () => ended.set(client, { endedMs: now(), how }));
  });
}

const addressOf = ({ sources }: Traffic): string => sources[drawn++ % sources.length]!;

async function work(traffic: Traffic, goOn: () => boolean): Promise<void> {
  while (goOn()) {
    outcomes.push(await ask(traffic, addressOf(traffic)));
    if (traffic.pauseMs !== undefined) await sleep(traffic.pauseMs);
  }
}

serve({
  /** So many connections, and what became of each. */
  async burst(traffic: Traffic, count: number, atOnce: number) {
    const found: Outcome[] = [];
    let left = count;
    await Promise.all(
      Array.from({ length: atOnce }, async () => {
        while (left-- > 0) found.push(await ask(traffic, addressOf(traffic)));
      }),
    );
    return found;
  },
  /** Runs until `stop`. */
  start(traffic: Traffic, atOnce: number) {
    outcomes = [];
    isRunning = true;
    workers = Array.from({ length: atOnce }, () => work(traffic, () => isRunning));
  },
  async stop() {
    isRunning = false;
    await Promise.all(workers);
    return outcomes;
  },
  /** One connection of each client, as short as may be: how many each host answered, and what went wrong. */
  countClients: (address: string, port: number, clients: readonly Client[], atOnce: number) =>
    countClients(address, port, clients, atOnce),
  /** One datagram of each client: how many answers came of each host. */
  countDatagrams: (address: string, port: number, clients: readonly Client[], waitMs: number) =>
    countDatagrams(address, port, clients, waitMs),
  /** Some clients ask all the time, with datagrams, until `stopDatagrams`. */
  async startDatagrams(address: string, port: number, clients: readonly Client[], everyMs: number) {
    datagrams = new Datagrams(address, port, everyMs);
    await datagrams.start(clients);
  },
  async stopDatagrams() {
    return datagrams!.stop();
  },
  /** Keeps connections open with continuous traffic until `stopTalks`. */
  startSessions(address: string, port: number, sources: readonly string[], durationMs: number) {
    sessions = new Sessions(address, port, durationMs);
    sessions.start(sources);
  },
  stopSessions: () => sessions!.stop(),
  /** @returns the clients that wait, each with its port */
  wait: (traffic: Traffic, count: number) =>
    Promise.all(Array.from({ length: count }, () => wait(traffic, addressOf(traffic)))),
  ended: () => [...ended],
  one: (traffic: Traffic) => ask(traffic, addressOf(traffic)),
  /** Datagrams to a place, without an answer. */
  async send(address: string, port: number, texts: readonly string[]) {
    const socket = createSocket(address.includes(":") ? "udp6" : "udp4");
    for (const text of texts)
      await new Promise((resolve) => socket.send(Buffer.from(text, "base64"), port, address, resolve));
    socket.close();
  },
});
