import type { Pending, Settled } from "../model/commands/declaration.ts";
import type { Declaration } from "../model/commands/declaration.ts";
import { commands } from "../model/commands/index.ts";
import type { Command } from "../model/commands/index.ts";
import { subjectOf } from "../model/commands/option-syntax.ts";
import { MusterError } from "../model/errors.ts";
import type { EventLevel } from "../model/event-levels.ts";
import { EventCatalogue } from "../model/events.ts";
import type { ClusterEvent } from "../model/events.ts";
import { same } from "../model/identifiers.ts";
import { OPERATION_STEP_LIMIT_MS } from "../model/operations.ts";
import { restartAdviceOf, withRestartAdvice } from "../model/roles/restart-advice.ts";
import { findVolume } from "../model/storage/disk-choice.ts";
import { duration } from "../model/text/durations.ts";
import { muster } from "../model/text/quote.ts";
import type { GroupView } from "../model/views.ts";
import { advanceCheck } from "./advance.ts";
import {
  clusterStartOutcome,
  clusterStopOutcome,
  holdOutcome,
  nodeOutcome,
  placesOf,
  resourceOutcome,
  roleOutcome,
} from "./outcome.ts";
import type { Asked, Outcome, RoleSeen } from "./outcome.ts";
import type { Asker } from "./queries.ts";
import { mountsOf } from "./volumes.ts";

/**
 * The one way to wait until a command has had its effect. The command line and JavaScript run it over the API; the
 * service runs it on its own state for procedures, Python and CIM.
 */

/** The queries that are needed to wait for the outcome of a command. */
export interface Reader extends Asker {
  /** Oldest first. @param query `level` includes all worse levels; `group` is the name of a role */
  listEvents(query: EventQuery): Promise<readonly ClusterEvent[]>;
}

export interface EventQuery {
  readonly after: string;
  readonly level: EventLevel;
  readonly group: string | undefined;
}

export interface WaitOptions {
  /** The state is read at least once, also with 0. Default: it waits for as long as the work advances. */
  readonly limitMs?: number | undefined;
  /** Without `limitMs`: the time in which the work must advance; default one minute. */
  readonly stallMs?: number;
  /** Receives each failure and warning on the way, and the progress every ten seconds. */
  readonly report?: ((text: string) => void) | undefined;
  /** Acts as the end of the time limit. */
  readonly signal?: AbortSignal;
}

const STALL_MS = 60_000;
const POLL_MS = 40;
const CLUSTER_POLL = { factor: 4, maxMs: 500 } as const;
const MOUNTS_EVERY_MS = 200;
const PROGRESS_EVERY_MS = 10_000;
const FAILURES_EVERY_MS = 1_000;
/** A hold begins on each node by itself, a moment later. */
const HOLD_BEGINS_MS = 1_000;

const sleepMs = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * What to wait for after a command. Call it before the command is sent, because a move is judged by where the role was.
 *
 * @returns null if the command has had all its effect when it is in the log
 */
export async function expectedOf(reader: Asker, command: Command): Promise<Omit<Pending, "at"> | null> {
  const declaration: Declaration = commands[command.verb];
  const { settles: settled, names } = declaration;
  if (settled === undefined) return null;
  const values = command as unknown as Readonly<Record<string, unknown>>;
  const subject = subjectOf(declaration);
  const name = subject === null ? "" : String(values[subject]);
  const noun = names[0]!.name.split(" ")[0]!;
  const node = noun === "role" && typeof values["node"] === "string" ? values["node"] : null;
  // If the role does not exist, the command itself is refused.
  const before = settled === "moved" ? await reader.ask("role show", name).then(placesOf, () => []) : [];
  const expected = { settled, noun, name, node, before };
  if (command.verb !== "group.restart" && command.verb !== "resource.restart") return expected;
  return { ...expected, restartAdvice: await roleOf(reader, expected).then(restartAdviceOf, () => "") };
}

async function roleOf(reader: Asker, { noun, name }: Pick<Pending, "noun" | "name">): Promise<GroupView> {
  return reader.ask("role show", noun === "resource" ? (await reader.ask("resource show", name)).group : name);
}

/**
 * Waits until a command has had its effect.
 *
 * @returns the outcome without a full stop; empty to use the command's own message
 * @throws MusterError MUSTER_GROUP_FAILED and MUSTER_RESOURCE_FAILED; MUSTER_NOT_AS_ASKED with what happened instead;
 *   MUSTER_GROUP_PENDING with the progress so far
 */
export function settle(client: Reader, sent: Pending, options: WaitOptions): Promise<string> {
  return untilSettled(client, sent, options).catch((error: unknown) => {
    throw withRestartAdvice(error, sent.restartAdvice);
  });
}

async function untilSettled(client: Reader, sent: Pending, options: WaitOptions): Promise<string> {
  const { limitMs, stallMs = STALL_MS, report = () => undefined, signal } = options;
  const begunMs = performance.now();
  let progressMs = begunMs + PROGRESS_EVERY_MS;
  let untilMs = begunMs + (limitMs ?? stallMs);
  const advances = advanceCheck(client, sent);
  let isLate = false;
  const failures = options.report && new Failures(client, sent, report);
  for (;;) {
    const askedMs = performance.now();
    const isProgressDue = askedMs >= progressMs;
    const { kind, text } = await lastCheck(client, sent, isLate || isProgressDue);
    const { noun, name } = sent;
    await failures?.report(kind !== "pending");
    if (kind === "done") {
      if (sent.settled === "onHold") await sleepMs(HOLD_BEGINS_MS);
      return sent.volume === undefined ? text : untilMounted(client, sent.volume, untilMs, signal);
    }
    if (kind === "failed")
      throw new MusterError(noun === "role" ? "MUSTER_GROUP_FAILED" : "MUSTER_RESOURCE_FAILED", { name, reason: text });
    if (kind === "instead") {
      const what = withCause(text, await cause(client, sent));
      throw new MusterError("MUSTER_NOT_AS_ASKED", { what, command: nextOf(sent) });
    }
    if (isLate) {
      const time = duration(performance.now() - begunMs);
      throw new MusterError("MUSTER_GROUP_PENDING", { summary: sentence(text), time, command: nextOf(sent) });
    }
    if (isProgressDue) {
      report(sentence(text));
      if (limitMs === undefined && (await advances(text)))
        untilMs = Math.min(performance.now() + stallMs, begunMs + OPERATION_STEP_LIMIT_MS);
      progressMs = performance.now() + PROGRESS_EVERY_MS;
    }
    // Read the state once more, with all details for the report.
    isLate = performance.now() >= untilMs || signal?.aborted === true;
    if (!isLate) await sleepMs(pauseMs(sent, performance.now() - askedMs));
  }
}

/** A check of the whole cluster reads every role, and must leave the node its time for the work that it waits for. */
function pauseMs({ noun }: Pending, checkMs: number): number {
  return noun === "cluster" ? Math.min(Math.max(CLUSTER_POLL.factor * checkMs, POLL_MS), CLUSTER_POLL.maxMs) : POLL_MS;
}

/** Waits until each node that is up has mounted the volume or knows why it cannot, or until the time has passed. */
async function untilMounted(client: Asker, name: string, untilMs: number, signal?: AbortSignal): Promise<string> {
  for (; ; await sleepMs(MOUNTS_EVERY_MS)) {
    const volume = findVolume(await client.ask("volume list"), name);
    const isLate = performance.now() >= untilMs || signal?.aborted === true;
    if (isLate || !volume.nodes.some(({ isPending }) => isPending)) return mountsOf(volume);
  }
}

const { ResourceFailed, ResourceWarning, ResourceKilled, StopFailed, ConditionBegan, ConditionStopsWork } =
  EventCatalogue;
const { MigrationNotLive, DrainMoveFailed, WorkInterrupted } = EventCatalogue;
/** The codes of the events that a start, stop or move can cause, and that its outcome does not show. */
const CAUSED: readonly number[] = [
  ResourceWarning,
  ResourceKilled,
  StopFailed,
  ConditionBegan,
  ConditionStopsWork,
  WorkInterrupted,
].map(({ code }) => code);
/** The codes of the events about a role that does not move as usual. They are printed with their advice. */
const OF_MOVES: readonly number[] = [MigrationNotLive.code, DrainMoveFailed.code];

/** Reports each failure and warning since the command, once: the final state alone may hide them. */
class Failures {
  readonly #client: Reader;
  readonly #sent: Pending;
  readonly #report: (text: string) => void;
  readonly #reported = new Set<string>();
  #askMs = performance.now() + FAILURES_EVERY_MS;

  constructor(client: Reader, sent: Pending, report: (text: string) => void) {
    this.#client = client;
    this.#sent = sent;
    this.#report = report;
  }

  /** @param isLast the command has finished, so it asks even if it has just asked */
  async report(isLast: boolean): Promise<void> {
    if (!isLast && performance.now() < this.#askMs) return;
    // The outcome of the command must not depend on the event log.
    const events = await eventsSince(this.#client, this.#sent, "warning").catch(() => []);
    this.#askMs = performance.now() + FAILURES_EVERY_MS;
    const { noun, name } = this.#sent;
    for (const { id, code, text, node, next } of events) {
      const isCaused = CAUSED.includes(code) && (noun !== "node" || same(node ?? "", name));
      if (!(code === ResourceFailed.code || isCaused || OF_MOVES.includes(code)) || this.#reported.has(id)) continue;
      this.#reported.add(id);
      this.#report(OF_MOVES.includes(code) && next !== null ? `${text}\nNext: ${next}` : text);
    }
  }
}

/** Events of the role that the command is about; of all roles if it is about a node or the cluster. */
async function eventsSince(
  client: Reader,
  { noun, name, at }: Pending,
  level: EventLevel,
): Promise<readonly ClusterEvent[]> {
  if (at === null) return [];
  const group = noun === "resource" || noun === "role" ? (await roleOf(client, { noun, name })).name : undefined;
  return client.listEvents({ after: `${at.epoch}.${at.index}.0`, group, level });
}

/** The command that shows how far it is. */
export function nextOf({ noun, name }: Pending): string {
  return noun === "cluster" ? "muster status" : muster`why ${name}`;
}

/** @param isWhole also fetch details that only the report needs */
function lastCheck(client: Reader, sent: Pending, isWhole: boolean): Promise<Outcome> {
  const { settled, noun, name, node, before } = sent;
  const asked: Asked = { settled, node, isRestart: sent.restartAdvice !== undefined };
  switch (noun) {
    case "role":
      return roleSeen(client, name, isWhole).then((seen) => roleOutcome(asked, before, seen));
    case "resource":
      return checkResource(client, asked, name);
    case "node":
      return checkNode(client, settled, name, isWhole);
    default:
      if (settled === "started") return client.ask("role list").then(clusterStartOutcome);
      return client.ask("cluster show").then(settled === "stopped" ? clusterStopOutcome : holdOutcome);
  }
}

async function roleSeen(client: Reader, name: string, isWhole: boolean): Promise<RoleSeen> {
  const role = await client.ask("role show", name);
  if (!isWhole && role.state !== "Online" && role.state !== "PartialOnline") return { role, resources: [] };
  const resources = await Promise.all(role.resources.map((one) => client.ask("resource show", one)));
  // A program that failed meanwhile would be neither young nor seen to have failed.
  return { role: await client.ask("role show", name), resources };
}

async function checkResource(client: Reader, asked: Asked, name: string): Promise<Outcome> {
  const one = await client.ask("resource show", name);
  const moves = one.state === "Failed" && (await client.ask("role show", one.group)).movingTo !== null;
  const outcome = resourceOutcome(asked.settled, one, moves);
  if (outcome.kind !== "done" || asked.isRestart !== true) return outcome;
  // The restart has also stopped the resource's dependents and the primary, so wait for the whole role.
  const seen = await roleSeen(client, one.group, true);
  if (seen.role.wantedState === "Offline") return outcome;
  const ofRole = roleOutcome(asked, [], seen);
  return ofRole.kind === "done" ? outcome : ofRole;
}

async function checkNode(client: Reader, settled: Settled, name: string, isWhole: boolean): Promise<Outcome> {
  const node = await client.ask("node show", name);
  if (!isWhole) return nodeOutcome(settled, node, []);
  const comes = ({ movingTo }: GroupView): boolean => movingTo !== null && same(movingTo, node.name);
  const leaves = ({ name: role, movingTo }: GroupView): boolean => movingTo !== null && node.groups.includes(role);
  const roles = await client.ask("role list");
  const left = roles
    .filter(settled === "broughtBack" ? comes : leaves)
    .map(({ name: role }) => roleSeen(client, role, true));
  return nodeOutcome(settled, node, await Promise.all(left));
}

/** Explains an unexpected outcome with the last failure since the command, including the program's last line. */
async function cause(client: Reader, sent: Pending): Promise<string> {
  const { settled, noun, at } = sent;
  if (at === null || (noun !== "role" && noun !== "resource")) return "";
  const events = await eventsSince(client, sent, "warning");
  const { GroupMoveGivenUp, GroupMoving } = EventCatalogue;
  const last =
    events.findLast(({ code }) => code === ResourceFailed.code || code === GroupMoveGivenUp.code) ??
    (settled === "moved"
      ? (await eventsSince(client, sent, "information"))
          // Another command took its place, or called it off.
          .findLast(({ code, id }) => code === GroupMoving.code && !id.startsWith(`${at.epoch}.${at.index}.`))
      : undefined);
  return last?.text ?? "";
}

/** If the outcome has the reason already, the event adds only what has failed, and where. */
function withCause(outcome: string, event: string): string {
  if (event === "") return sentence(outcome);
  const [, what, why] = /^(Resource '.*?' failed[^:]*): (.+)\.$/s.exec(event) ?? [];
  return `${sentence(outcome)} ${sentence(why !== undefined && outcome.includes(why) ? what! : event)}`;
}

function sentence(text: string): string {
  return /[.!?]$/.test(text) ? text : `${text}.`;
}
