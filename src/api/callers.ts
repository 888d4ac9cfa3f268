import type { FastifyRequest } from "fastify";
import { checkAccess, userWith } from "../core/index.ts";
import type { ClusterState } from "../core/index.ts";
import { addressOf } from "../http/http-server.ts";
import type { ApiServer, Caller, Shown } from "../http/http-server.ts";
import { askedText } from "../model/asked.ts";
import { typedLine } from "../model/commands/words.ts";
import { MusterError } from "../model/errors.ts";
import type { Command } from "../model/inputs.ts";
import { hashOfToken } from "../security/user-token.ts";
import { hideSecretsOf } from "../service/admission/secret-values.ts";
import type { ServiceFacade } from "../service/facade.ts";

/** Users of the cluster at the entry to its API, and the record of what each of them changed. */

declare module "fastify" {
  interface FastifyRequest {
    /** What is written down of a change, and why it was refused; null = it was not. */
    asked: { readonly command: string; readonly role: string | null } | null;
    refusal: string | null;
  }
}

/** @throws MusterError MUSTER_NO_QUORUM while the node is between two incarnations */
export function callerOf(facade: ServiceFacade, { token, certificate, login }: Shown): Caller | null {
  const shown = {
    ...(token === "" ? {} : { tokenHash: hashOfToken(token) }),
    ...(certificate === null ? {} : { certificate }),
    ...(login === null ? {} : { login }),
  };
  if (Object.keys(shown).length === 0) return null;
  const user = userWith(facade.state(), shown, Date.now());
  if (user === null) return null;
  return { name: user.name, check: (needs, names) => checkAccess(facade.state(), user, { ...names, needs }) };
}

/** No command line makes a batch, so all of them read the same. */
const BATCH = { command: "database.batch", role: null } as const;
/** A request of which each batch is written down by itself. */
const BATCHES = { ...BATCH };

/** What a command is written down as. */
export function askedFor(
  state: ClusterState,
  command: Command,
): { readonly command: string; readonly role: string | null } {
  if (command.verb === BATCH.command) return BATCH;
  const role = "group" in command && typeof command.group === "string" ? command.group : null;
  return { command: typedLine(hideSecretsOf(state, command)) ?? command.verb, role };
}

/** Who changed what, from where, and what came of it: an event of the node that was asked. */
export function writeDownChanges(server: ApiServer, facade: ServiceFacade): void {
  server.decorateRequest("asked", null);
  server.decorateRequest("refusal", null);
  server.addHook("onError", async (request, _reply, error) => {
    request.refusal = MusterError.from(error).message;
  });
  server.addHook("onResponse", (request, _reply, done) => {
    if (request.asked !== BATCHES) writeDown(request, facade);
    done();
  });
}

/** For a request with many batches. @returns what writes one down, with why it was refused; null = it was not */
export function writeDownBatches(request: FastifyRequest, facade: ServiceFacade): (refusal: string | null) => void {
  request.asked = BATCHES;
  if (!isChange(request)) return () => undefined;
  const { who, from } = originOf(request, facade);
  return (refusal) => facade.history.events.repeated.add({ who, from, what: BATCH.command, refusal });
}

function isChange(request: FastifyRequest): boolean {
  const { dryRun } = request.query as { readonly dryRun?: string };
  return request.method !== "GET" && request.routeOptions.config.needs !== "Read" && dryRun !== "true";
}

function originOf(request: FastifyRequest, facade: ServiceFacade): { readonly who: string; readonly from: string } {
  return { who: request.caller?.name ?? "root", from: addressOf(request) ?? facade.nodeName };
}

function writeDown(request: FastifyRequest, facade: ServiceFacade): void {
  const { asked, caller, refusal } = request;
  // Who is not known is not written down: anybody could fill the disk with it.
  const isKnown = caller !== null || refusal === null || asked !== null;
  if (!isChange(request) || !isKnown) return;
  const what = asked?.command ?? `${request.method} ${request.url.split("?")[0]}`;
  const { who, from } = originOf(request, facade);
  const change = { who, from, what, refusal };
  if (asked === BATCH) facade.history.events.repeated.add(change);
  else facade.history.events.own("Asked", askedText(change), { group: asked?.role ?? null });
}
