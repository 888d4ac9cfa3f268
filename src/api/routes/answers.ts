import type { FastifyRequest } from "fastify";
import { refuseLocked, watchSettings } from "../../core/index.ts";
import { refuseAtRest } from "../../core/index.ts";
import { MusterError } from "../../model/errors.ts";
import type { Done } from "../../model/explanations.ts";
import type { Command } from "../../model/inputs.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { requesterOf } from "../audit.ts";
import { checkEffects, runnerOf } from "../callers.ts";
import { checkKeys } from "../role-callers.ts";

/** Helpers shared by all routes. */

const TIMEOUT_DEFAULT_MS = 15_000;

export interface ChangeQuery {
  readonly dryRun?: "true" | "false";
  readonly timeoutMs?: string;
  readonly force?: "true" | "false";
  readonly waitMs?: string;
}

/** Carries a command out, or plans it when asked for a dry run. */
export async function change(
  facade: ServiceFacade,
  request: FastifyRequest,
  command: Command,
  query: ChangeQuery,
): Promise<Done> {
  if (command.verb === "database.batch")
    checkKeys(
      request,
      command.operations.map(({ key }) => key),
      "Full",
    );
  const requester = requesterOf(request, facade, command);
  if (request.caller !== null) await checkEffects(facade, request, command, timeoutOf(query));
  refuseAtRest(facade.state(), command);
  if (query.dryRun === "true") {
    const { plan, error } = await facade.dryRun(command, runnerOf(request));
    if (error !== null) throw MusterError.fromBody(error);
    return { done: false, note: null, at: null, plan: plan };
  }
  refuseLocked(facade.state(), command);
  const changesIn = watchSettings(facade.state(), command);
  const { note, at } = await facade.command(command, timeoutOf(query), requester);
  return { done: true, note, at: { ...at }, plan: null, ...(changesIn && { changes: changesIn(facade.state()) }) };
}

/**
 * With consistent=true, the answer is at least as new as the cluster at the time of the query. Without it, a view
 * change alone does not make the states appear as unknown.
 */
export async function beforeReading(
  facade: ServiceFacade,
  query: { readonly consistent?: "true" | "false"; readonly timeoutMs?: string },
): Promise<void> {
  if (query.consistent === "true") await facade.read(timeoutOf(query));
  else await facade.viewSettled();
}

function timeoutOf(query: { readonly timeoutMs?: string }): number {
  return query.timeoutMs === undefined ? TIMEOUT_DEFAULT_MS : Math.max(1, Number(query.timeoutMs));
}
