import type { ClusterClient, Done } from "../client/cluster-client.ts";
import { quoteWord } from "../model/command-line.ts";
import type { Settled } from "../model/commands/declaration.ts";
import { MusterError } from "../model/errors.ts";
import { EventCatalogue } from "../model/events.ts";
import type { ClusterEvent } from "../model/events.ts";
import { same } from "../model/identifiers.ts";
import type { GroupView } from "../model/views.ts";
import { monotonicMs, sleepMs } from "../platform/clock.ts";
import { tellWhenInterrupted } from "./interruption.ts";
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
import { duration } from "./output.ts";

/** A sent command, with the context needed to determine its outcome. */
export interface Sent {
  readonly settled: Settled;
  /** The kind of object: role, resource, node or cluster. */
  readonly noun: string;
  readonly name: string;
  /** The node that was named for a role; null = none was. */
  readonly node: string | null;
  /** The places of the role before. */
  readonly before: readonly string[];
  readonly at: Done["at"];
  /** The undo command that is printed on Ctrl-C. */
  readonly undo?: string;
}

const ASK_EVERY_MS = 40;
/** The interval of progress messages during a long wait. */
const TELL_EVERY_MS = 10_000;
const FAILURES_EVERY_MS = 1_000;
/** A hold begins on each node by itself, a moment later. */
const HOLD_BEGINS_MS = 1_000;

/** Where a role is before it is asked to go elsewhere; none for all else, and for what there is not. */
export async function placesBefore(
  client: ClusterClient,
  settled: Settled | undefined,
  name: string,
): Promise<readonly string[]> {
  if (settled !== "moved") return [];
  return client.ask("role show", name).then(placesOf, () => []);
}

/**
 * Waits until a command has come to its end.
 *
 * @param untilMs CLOCK_MONOTONIC
 * @param `tell` receives periodic progress messages
 * @returns the outcome; empty to use the command's own message
 * @throws MusterError MUSTER_GROUP_FAILED and MUSTER_RESOURCE_FAILED; MUSTER_NOT_AS_ASKED with what happened instead;
 *   MUSTER_GROUP_PENDING with where it stands
 */
export function settle(
  client: ClusterClient,
  sent: Sent,
  untilMs: number,
  tell: (text: string) => void = () => undefined,
): Promise<string> {
  const undo = sent.undo === undefined ? "" : ` To undo it: ${sent.undo}`;
  const text = `Stopped waiting. The operation continues in the cluster. Check its progress: ${nextOf(sent)}${undo}`;
  return tellWhenInterrupted(text, () => untilSettled(client, sent, untilMs, tell));
}

async function untilSettled(
  client: ClusterClient,
  sent: Sent,
  untilMs: number,
  tell: (text: string) => void,
): Promise<string> {
  const begunMs = monotonicMs();
  let tellMs = begunMs + TELL_EVERY_MS;
  let isLate = false;
  const failures = new Failures(client, sent, tell);
  for (;;) {
    const isToldNow = monotonicMs() >= tellMs;
    const { kind, text } = await look(client, sent, isLate || isToldNow);
    const { noun, name } = sent;
    await failures.report(kind !== "pending");
    if (kind === "done") {
      if (sent.settled === "onHold") await sleepMs(HOLD_BEGINS_MS);
      return text;
    }
    if (kind === "failed")
      throw new MusterError(noun === "role" ? "MUSTER_GROUP_FAILED" : "MUSTER_RESOURCE_FAILED", { name, reason: text });
    if (kind === "instead") {
      const what = sentence(`${text}${await cause(client, sent)}`);
      throw new MusterError("MUSTER_NOT_AS_ASKED", { what, command: nextOf(sent) });
    }
    if (isLate) {
      const time = duration(monotonicMs() - begunMs);
      throw new MusterError("MUSTER_GROUP_PENDING", { summary: sentence(text), time, command: nextOf(sent) });
    }
    if (isToldNow) {
      tell(sentence(text));
      tellMs = monotonicMs() + TELL_EVERY_MS;
    }
    // Read the state once more, with all details for the report.
    isLate = monotonicMs() >= untilMs;
    if (!isLate) await sleepMs(ASK_EVERY_MS);
  }
}

/** Reports each failure since the command, once: the final state alone may hide that the first attempts failed. */
class Failures {
  readonly #client: ClusterClient;
  readonly #sent: Sent;
  readonly #tell: (text: string) => void;
  readonly #reported = new Set<string>();
  #askMs = monotonicMs() + FAILURES_EVERY_MS;

  constructor(client: ClusterClient, sent: Sent, tell: (text: string) => void) {
    this.#client = client;
    this.#sent = sent;
    this.#tell = tell;
  }

  /** @param isLast the command has finished, so it asks even if it has just asked */
  async report(isLast: boolean): Promise<void> {
    if (!isLast && monotonicMs() < this.#askMs) return;
    // The outcome of the command must not depend on the event log.
    const events = await eventsSince(this.#client, this.#sent, "warning").catch(() => []);
    this.#askMs = monotonicMs() + FAILURES_EVERY_MS;
    for (const { id, code, text } of events) {
      if (code !== EventCatalogue.ResourceFailed.code || this.#reported.has(id)) continue;
      this.#reported.add(id);
      this.#tell(text);
    }
  }
}

/** Events of the role that the command is about; of all roles if it is about a node or the cluster. */
async function eventsSince(
  client: ClusterClient,
  { noun, name, at }: Sent,
  level: string,
): Promise<readonly ClusterEvent[]> {
  if (at === null) return [];
  const role = noun === "resource" ? (await client.ask("resource show", name)).group : noun === "role" ? name : null;
  const group = role === null ? undefined : (await client.ask("role show", role)).name;
  return client.get("/v1/events", { query: { after: `${at.epoch}.${at.index}.0`, group, level } });
}

function nextOf({ noun, name }: Sent): string {
  return noun === "cluster" ? "muster status" : `muster why ${quoteWord(name)}`;
}

/** @param isWhole also fetch details that only the report needs */
function look(client: ClusterClient, { settled, noun, name, node, before }: Sent, isWhole: boolean): Promise<Outcome> {
  const asked: Asked = { settled, node };
  switch (noun) {
    case "role":
      return roleSeen(client, name, isWhole).then((seen) => roleOutcome(asked, before, seen));
    case "resource":
      return lookAtResource(client, settled, name);
    case "node":
      return lookAtNode(client, settled, name, isWhole);
    default:
      if (settled === "started") return client.ask("role list").then(clusterStartOutcome);
      return client.ask("cluster show").then(settled === "stopped" ? clusterStopOutcome : holdOutcome);
  }
}

async function roleSeen(client: ClusterClient, name: string, isWhole: boolean): Promise<RoleSeen> {
  const role = await client.ask("role show", name);
  if (!isWhole && role.state !== "Online" && role.state !== "PartialOnline") return { role, resources: [] };
  const resources = await Promise.all(role.resources.map((one) => client.ask("resource show", one)));
  // A program that failed meanwhile would be neither young nor seen to have failed.
  return { role: await client.ask("role show", name), resources };
}

async function lookAtResource(client: ClusterClient, settled: Settled, name: string): Promise<Outcome> {
  const one = await client.ask("resource show", name);
  const moves = one.state === "Failed" && (await client.ask("role show", one.group)).movingTo !== null;
  return resourceOutcome(settled, one, moves);
}

async function lookAtNode(client: ClusterClient, settled: Settled, name: string, isWhole: boolean): Promise<Outcome> {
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
async function cause(client: ClusterClient, sent: Sent): Promise<string> {
  const { settled, noun, at } = sent;
  if (at === null || (noun !== "role" && noun !== "resource")) return "";
  const events = await eventsSince(client, sent, "warning");
  const { ResourceFailed, GroupMoveGivenUp, GroupMoving } = EventCatalogue;
  const last =
    events.findLast(({ code }) => code === ResourceFailed.code || code === GroupMoveGivenUp.code) ??
    (settled === "moved"
      ? (await eventsSince(client, sent, "information"))
          // Another command took its place, or called it off.
          .findLast(({ code, id }) => code === GroupMoving.code && !id.startsWith(`${at.epoch}.${at.index}.`))
      : undefined);
  return last === undefined ? "" : `. ${last.text}`;
}

function sentence(text: string): string {
  return /[.!?]$/.test(text) ? text : `${text}.`;
}
