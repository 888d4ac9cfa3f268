import type { NodeObserver } from "../api/node-main.ts";
import type { Datagram } from "../platform/datagram.ts";
import type { ServiceStatus } from "../service/facade.ts";

/**
 * Reports readiness, phase, watchdog pings and shutdown of the Cluster Service to systemd (sd_notify). Does nothing
 * without systemd, and never fails the service.
 */

/**
 * During a drain, systemd's timeout is repeatedly extended by this much. A drain may take up to
 * ShutdownTimeoutInMinutes.
 */
const EXTENSION_MS = 60_000;
const EXTENSION_EVERY_MS = 10_000;
/** systemd counts a stall of the machine against the service. The lease thread still finds a main loop that hangs. */
const WATCHDOG_ON_HOLD_MS = 3_600_000;
/** systemd counts from the last ping. With the usual two, it could kill the service for a stall of half its limit. */
const PINGS_PER_LIMIT = 10;
const STATUS_LENGTH_MAX = 500;

export interface SupervisorAddress {
  /** Path of the socket; an abstract one begins with "@". */
  readonly socket: string;
  /** Within this time the main loop must show that it runs; null = it is not watched. */
  readonly watchdogMs: number | null;
}

/**
 * Detects the supervisor and removes its variables from the environment, so that roles cannot notify it.
 *
 * @param environment of this process; changed
 * @returns null when this process is not supervised
 */
export function takeSupervisor(environment: NodeJS.ProcessEnv, processId: number): SupervisorAddress | null {
  const { NOTIFY_SOCKET: socket = "", WATCHDOG_USEC: period = "", WATCHDOG_PID: watched } = environment;
  for (const name of ["NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"]) delete environment[name];
  if (!/^[/@]./.test(socket)) return null;
  const isWatched = /^[1-9]\d*$/.test(period) && (watched === undefined || Number(watched) === processId);
  return { socket, watchdogMs: isWatched ? Number(period) / 1_000 : null };
}

/** The notifier of the Cluster Service; null when this process is not supervised, or cannot report. */
export async function observeForSupervisor(
  environment: NodeJS.ProcessEnv,
  log: (line: string) => void,
): Promise<NodeObserver | null> {
  const notifier = await openNotifier(environment, log);
  return notifier === null ? null : observerOf(notifier);
}

/** The notifier of any program that systemd started; null as above. */
export async function openNotifier(
  environment: NodeJS.ProcessEnv,
  log: (line: string) => void,
): Promise<Notifier | null> {
  const supervisor = takeSupervisor(environment, process.pid);
  if (supervisor === null) return null;
  try {
    // Only where it is needed: every command would load the library with it.
    const { openDatagram } = await import("../platform/datagram.ts");
    return createNotifier(openDatagram(supervisor.socket), supervisor.watchdogMs);
  } catch (error) {
    log(`systemd cannot be notified: ${error instanceof Error ? error.message : String(error)}`);
    return null;
  }
}

export function createObserver(datagram: Pick<Datagram, "send">, watchdogMs: number | null): NodeObserver {
  return observerOf(createNotifier(datagram, watchdogMs));
}

function observerOf(notifier: Notifier): NodeObserver {
  return {
    ready(service) {
      notifier.ready(statusLine(service.status));
      notifier.hold(service.isOnHold);
      service.onChange(() => {
        notifier.setStatus(statusLine(service.status));
        notifier.hold(service.isOnHold);
      });
    },
    stopping: (reason) => notifier.stopping(reason),
  };
}

/** Sends notifications to systemd. */
export interface Notifier {
  ready(status: string): void;
  setStatus(status: string): void;
  /** On hold, a restart would stop the roles for the rest of the hold. null = not known at the moment. */
  hold(isOnHold: boolean | null): void;
  stopping(reason: string): void;
}

function createNotifier(datagram: Pick<Datagram, "send">, watchdogMs: number | null): Notifier {
  let reported = "";
  let wasOnHold = false;
  return {
    ready(status) {
      reported = oneLine(status);
      datagram.send(`READY=1\nSTATUS=${reported}`);
      // Only from the main loop: one that hangs must be detected.
      if (watchdogMs !== null) setInterval(() => datagram.send("WATCHDOG=1"), watchdogMs / PINGS_PER_LIMIT);
    },
    setStatus(status) {
      if (oneLine(status) === reported) return;
      reported = oneLine(status);
      datagram.send(`STATUS=${reported}`);
    },
    hold(isOnHold) {
      if (watchdogMs === null || isOnHold === null || isOnHold === wasOnHold) return;
      wasOnHold = isOnHold;
      datagram.send(`WATCHDOG_USEC=${Math.round(1_000 * Math.max(watchdogMs, isOnHold ? WATCHDOG_ON_HOLD_MS : 0))}`);
    },
    stopping(reason) {
      const extend = (): void => datagram.send(`EXTEND_TIMEOUT_USEC=${EXTENSION_MS * 1_000}`);
      reported = oneLine(`Stopping: ${reason}`);
      datagram.send(`STOPPING=1\nSTATUS=${reported}`);
      extend();
      setInterval(extend, EXTENSION_EVERY_MS);
    },
  };
}

/** One line for `systemctl status`. */
export function statusLine(status: ServiceStatus): string {
  switch (status.phase) {
    case "active":
      return oneLine(`In view ${status.epoch} with ${status.members.join(", ")}.`);
    case "starting":
      return oneLine(`Starting: ${status.reason}`);
    case "forming":
      return oneLine(`Forming a view: ${status.reason}`);
    case "waiting":
      return oneLine(`Waiting: ${status.reason}`);
    case "left":
      return oneLine(`Not in the cluster: ${status.reason}`);
  }
}

/** A line feed would begin another assignment. */
function oneLine(text: string): string {
  return text.replaceAll(/\s+/g, " ").slice(0, STATUS_LENGTH_MAX);
}
