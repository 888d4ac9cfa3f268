import { chmodSync, rmSync } from "node:fs";
import type { Server } from "node:http";
import { MusterError } from "../../model/errors.ts";
import { noteExit } from "../../platform/exit-note.ts";
import { createLocalServer } from "../../platform/http/http-server.ts";
import { createTlsServer, listen } from "../../platform/http/listeners.ts";
import { beginRun, finishRun } from "../../platform/last-run.ts";
import { LineWriter } from "../../platform/line-writer.ts";
import { ROTATE_EVERY_MS, rotateLog } from "../../platform/log-rotation.ts";
import { preferThisProcess } from "../../platform/priority.ts";
import { NlbAgent } from "../host/agent.ts";
import { balancedHost, hostPaths, peerToken, readIdentity, readSecrets } from "../host/files.ts";
import { createNlbApi } from "./server.ts";

/** Reports progress to the process supervisor. */
export interface NlbObserver {
  ready(status: string): void;
  setStatus(status: string): void;
  stopping(reason: string): void;
}

/**
 * Makes this process a host of a balancing cluster, until SIGTERM or SIGINT. When the thread of its balancer exits, so
 * does the process: its lease in the kernel expires, and whatever supervises it starts it again.
 */
export async function runBalancedHost(directory: string, observer: NlbObserver | null): Promise<void> {
  preferThisProcess();
  const lines = new LineWriter(process.stdout.fd);
  const log = (line: string): void => lines.line(`${new Date().toISOString()} ${line}`);
  try {
    await run(directory, observer, log);
    setInterval(() => void rotateLog(hostPaths.log(directory)), ROTATE_EVERY_MS).unref();
  } catch (error) {
    const known = MusterError.from(error);
    noteExit(`it could not start: ${known.message}`);
    log(`cannot start: ${known.message} ${known.next}`);
    process.exit(known.exitCode);
  }
}

async function run(directory: string, observer: NlbObserver | null, log: (line: string) => void): Promise<void> {
  const file = balancedHost(directory);
  const lastExit = beginRun(hostPaths.lastRun(directory), log);
  const secrets = readSecrets(directory);
  const identity = readIdentity(directory);
  const listeners: Server[] = [];
  const socket = hostPaths.socket(directory);
  let isStopping = false;
  const agent = await NlbAgent.start({
    directory,
    log,
    onLeft: () => void stop("this machine is no longer a host"),
    onEnd: (problem) => {
      noteExit(problem);
      log(`exiting: ${problem}`);
      process.exit(70);
    },
  });
  if (lastExit !== null) agent.reportExit(lastExit);
  const api = await createNlbApi(agent, { token: peerToken(secrets.key), directory });
  await api.ready();
  async function stop(reason: string): Promise<void> {
    if (isStopping) return;
    isStopping = true;
    observer?.stopping(reason);
    log(`stops: ${reason}`);
    await agent.stop();
    for (const listener of listeners) {
      listener.close();
      listener.closeAllConnections();
    }
    rmSync(socket, { force: true });
    finishRun(hostPaths.lastRun(directory));
    process.exit(0);
  }
  process.on("SIGTERM", () => void stop("it was asked to stop"));
  process.on("SIGINT", () => void stop("it was interrupted"));
  rmSync(socket, { force: true });
  listeners.push(await listen(createLocalServer(api), { path: socket }, "--directory"));
  chmodSync(socket, 0o600);
  const secure = createTlsServer(
    {
      key: identity.key,
      cert: `${identity.certificate.trim()}\n${secrets.authority}`,
    },
    api.routing,
  );
  listeners.push(await listen(secure, { port: file.apiPort }, "apiPort"));
  log(
    `started: host ${file.host.id} of ${file.cluster.name} on ${file.adapter}; ` +
      `API at ${socket} and port ${file.apiPort}`,
  );
  const line = async (): Promise<string> => {
    const { state, map } = await agent.snapshot();
    const members = map === null ? "" : `, with the hosts ${map.members.map(({ host }) => host).join(", ")}`;
    return `Host ${file.host.id} is ${state}${members}.`;
  };
  observer?.ready(await line());
  if (observer !== null)
    agent.onChange(
      () =>
        void line().then(
          (text) => observer.setStatus(text),
          () => undefined,
        ),
    );
}
