import type { FastifyReply, FastifyRequest } from "fastify";
import { MusterError } from "../model/errors.ts";
import { monotonicMs, pollUntil } from "../platform/clock.ts";
import { isAllowedNow } from "../platform/http/event-stream.ts";
import type { ServiceFacade } from "../service/facade.ts";

/** A request waits while a procedure holds the lock of its role. Until it runs, it has changed nothing. */

const POLL_MS = 20;

export interface Patience {
  readonly limitMs: number;
  /** It stops waiting when this is true. */
  readonly isGivenUp: () => boolean;
  readonly onWait?: (refusal: MusterError) => void;
}

/** How long the client has asked to wait before it repeats the request; undefined = it has not asked. */
function preferredWaitMs({ headers }: FastifyRequest): number | undefined {
  const seconds = /\bwait=(\d{1,6})\b/.exec(String(headers["prefer"]))?.[1];
  return seconds === undefined ? undefined : Number(seconds) * 1_000;
}

/** Such a refusal is only part of a wait, and is not audited. */
export function willBeRepeated(request: FastifyRequest, refusal: MusterError | null): boolean {
  return refusal?.code === "MUSTER_ROLE_BUSY" && preferredWaitMs(request) !== undefined;
}

/** Before a request's first change. It must not run hours after its client has gone, or has lost its rights. */
export function patienceOf({ request, raw }: FastifyReply): Patience {
  const { timeoutMs = Infinity } = request.query as { readonly timeoutMs?: string };
  return {
    limitMs: Math.min(preferredWaitMs(request) ?? Infinity, Number(timeoutMs)),
    isGivenUp: () => request.raw.socket.destroyed || !isAllowedNow(raw),
  };
}

/** Repeats `attempt` when the lock that refused it is released. @throws MusterError MUSTER_ROLE_BUSY at the limit */
export async function whenUnlocked<Result>(
  facade: ServiceFacade,
  { limitMs, isGivenUp, onWait }: Patience,
  attempt: () => Promise<Result>,
): Promise<Result> {
  for (const untilMs = monotonicMs() + limitMs; ;)
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof MusterError) || error.code !== "MUSTER_ROLE_BUSY") throw error;
      onWait?.(error);
      const { key, token, strength } = error.details;
      const hasEnded = (): boolean => {
        const lock = facade.state().tables.locks.get(String(key));
        return lock?.token !== token || lock?.strength !== strength;
      };
      await pollUntil(() => hasEnded() || isGivenUp(), { everyMs: POLL_MS, limitMs: untilMs - monotonicMs() });
      if (isGivenUp() || !hasEnded()) throw error;
    }
}
