import { describeNode, whyNotResettable } from "../../core/index.ts";
import { invalid, MusterError, notNow } from "../../model/errors.ts";
import type { nodeProcedures } from "../../model/procedures/nodes.ts";
import { duration } from "../../model/text/durations.ts";
import { muster } from "../../model/text/quote.ts";
import type { WatchdogView } from "../../model/views.ts";
import { measurementText, TIMEOUTS_UNTIL_RESET, whyUnreliable } from "../../model/watchdogs.ts";
import type { WatchdogMeasurement } from "../../model/watchdogs.ts";
import { monotonicMs, sleepMs } from "../../platform/clock.ts";
import type { Handlers } from "./handlers.ts";
import type { Work } from "./work.ts";

/** The firmware of a large server alone can take a quarter of an hour. */
const RETURN_LIMIT_MS = 1_800_000;
const POLL_MS = 1_000;
const NO_RESULT =
  "A test is abandoned if the node is resumed, stopped or switched off, " +
  "if the cluster cannot do without the node, or if the node's disk stalls.";

export const nodeHandlers: Handlers<keyof typeof nodeProcedures> = {
  "node test-watchdog": async (work, { node, yes }) => {
    await work.refresh();
    const { name, device } = checkTestable(work, node);
    const show = muster`node show ${name}`;
    work.step(`Start the watchdog ${device} of ${name}, and do not feed it`);
    if (work.dryRun) {
      work.warn(`${name} will be reset without a shutdown. Programs outside the cluster lose their unsaved data.`);
      return { ...work.outcome(name), measured: null };
    }
    if (yes !== true) throw invalid("--yes", `${name} will be reset without a shutdown. To confirm, add --yes`);
    // A node cannot wait for its own return.
    const waits = work.waits && name !== work.here;
    if (waits) await work.recordOperation({ name: "node test-watchdog", values: { node: name } });
    const { result: atWallMs, problem } = await work.on(name, "node.testWatchdog", null);
    if (problem !== undefined) throw notAsAsked(`The watchdog of ${name} cannot be tested: ${problem}.`, show);
    if (!waits)
      return { ...work.outcome(name, { next: [`When ${name} is back, see the result: ${show}`] }), measured: null };

    const measured = await untilMeasured(work, name, atWallMs);
    const text = `The watchdog of ${name} was tested: ${measurementText(measured)}.`;
    const allowed = `The cluster allows for ${duration(TIMEOUTS_UNTIL_RESET * measured.timeoutMs)}`;
    if (whyUnreliable(measured) !== null)
      throw notAsAsked(`${text} ${allowed}, so it no longer relies on this watchdog.`, show);
    const next = [`To use the node again: ${muster`node resume ${name}`}`];
    return { ...work.outcome(name, { message: `${text} ${allowed}.`, next }), measured };
  },
};

function notAsAsked(what: string, command: string): MusterError {
  return new MusterError("MUSTER_NOT_AS_ASKED", { what, command });
}

/** @throws MusterError if the node has no watchdog, or its reset would interrupt anything */
function checkTestable({ state }: Work, wanted: string): { readonly name: string; readonly device: string } {
  const { id, name, properties, state: shown } = describeNode(state, wanted);
  const device = String(properties["Watchdog"] ?? "");
  if (device === "")
    throw notNow(`${name} has no watchdog.`, `Choose one: ${muster`node set ${name} Watchdog=/dev/watchdog`}`);
  if (shown === "Up") throw notNow(`${name} must be drained for the test.`, `Drain it: ${muster`node drain ${name}`}`);
  const why = whyNotResettable(state, id);
  if (why !== null) throw notAsAsked(`${name} cannot be reset now: ${why}.`, "muster status");
  return { name, device };
}

/** @throws MusterError if the test was given up, or the node does not return */
async function untilMeasured(work: Work, name: string, atWallMs: number): Promise<WatchdogMeasurement> {
  const limitMs = work.timeoutMs ?? RETURN_LIMIT_MS;
  const show = muster`node show ${name}`;
  for (const untilMs = monotonicMs() + limitMs; monotonicMs() < untilMs; await sleepMs(POLL_MS)) {
    const view: WatchdogView | null = (await work.facade.rpc.ask(name, "information"))?.watchdog ?? null;
    if (view?.measured?.atWallMs === atWallMs) return view.measured;
    if (view !== null && view.isTested !== true)
      throw notAsAsked(`The test of ${name} has no result. ${NO_RESULT}`, show);
    work.waitsFor(view === null ? `${name} does not answer, and probably boots` : `${name} is still running`);
  }
  throw notAsAsked(`${name} has not returned within ${duration(limitMs)}. Check its console and its power.`, show);
}
