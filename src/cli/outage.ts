import { connect as connectTcp } from "node:net";
import { monotonicMs, sleepMs } from "../platform/clock.ts";

/** Measures an outage as seen by a client that reconnects repeatedly. */

const EVERY_MS = 20;
/** A real user would give up on a request after this time. */
const ANSWER_LIMIT_MS = 1_000;

export interface Outage {
  /** Between the last answer before and the first one after; null = it was never without one. */
  readonly longestMs: number | null;
  readonly attempts: number;
  readonly failed: number;
}

/** Asks until `stop` resolves, and then until there is an answer again, at most for `limitMs`. */
export async function watchAnswers(target: URL, stop: Promise<unknown>, limitMs: number): Promise<Outage> {
  let isOver = false;
  void stop.finally(() => (isOver = true)).catch(() => undefined);
  let attempts = 0;
  let failed = 0;
  let longestMs = 0;
  let answeredAtMs = monotonicMs();
  let isAnswered = true;
  const untilMs = monotonicMs() + limitMs;
  while (monotonicMs() < untilMs && !(isOver && isAnswered)) {
    const beganMs = monotonicMs();
    isAnswered = await isAnswering(target);
    attempts++;
    if (isAnswered) {
      if (failed > 0) longestMs = Math.max(longestMs, monotonicMs() - answeredAtMs);
      answeredAtMs = monotonicMs();
    } else failed++;
    await sleepMs(Math.max(0, EVERY_MS - (monotonicMs() - beganMs)));
  }
  if (!isAnswered) longestMs = monotonicMs() - answeredAtMs;
  return { longestMs: failed === 0 ? null : longestMs, attempts, failed };
}

/** Whether a new connection is answered: by HTTP with anything but an error of the server, otherwise by being taken. */
export function isAnswering(target: URL): Promise<boolean> {
  return target.protocol === "tcp:" ? isTaken(target) : isServed(target);
}

async function isServed(target: URL): Promise<boolean> {
  try {
    const { status, body } = await fetch(target, {
      headers: { connection: "close" },
      redirect: "manual",
      signal: AbortSignal.timeout(ANSWER_LIMIT_MS),
    });
    await body?.cancel();
    return status < 500;
  } catch {
    return false;
  }
}

function isTaken({ hostname, port }: URL): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connectTcp({ host: hostname.replace(/^\[|\]$/g, ""), port: Number(port) });
    const end = (isThere: boolean) => (): void => {
      socket.destroy();
      resolve(isThere);
    };
    socket.setTimeout(ANSWER_LIMIT_MS, end(false)).once("connect", end(true)).once("error", end(false));
  });
}
