import { runScript } from "../../platform/run.ts";
import { attempt, gatherFacts } from "./gather.ts";
import type { Place } from "./gather.ts";
import { acceptConnections, countProbes, probeLabel, sendProbes, timeConnections } from "./probes.ts";
import type { Fact, Link, HostFacts } from "./rules/facts.ts";
import { isRepair, REPAIRS } from "./rules/repairs.ts";

/** The part of a validation that runs on each machine. Steps reach it from its own process, a node, or ssh. */

export interface ProbePlan {
  /** Distinguishes the probes of validations that run at the same time. */
  readonly run: string;
  /** The position of this machine in the addresses of each link. */
  readonly self: number;
  readonly links: readonly Link[];
}

export interface Steps {
  readonly facts: { readonly about: null; readonly answer: Omit<HostFacts, "clock"> };
  readonly clock: { readonly about: null; readonly answer: number };
  /** Answers whether it can count datagrams. */
  readonly listen: { readonly about: ProbePlan; readonly answer: Fact<null> };
  /** Answers with the TCP results by link, receiver and port; null = nothing was sent. */
  readonly send: {
    readonly about: ProbePlan & { readonly mtus: readonly (number | null)[] };
    readonly answer: readonly (readonly (Readonly<Record<number, Fact<number>>> | null)[])[];
  };
  /** Stops listening for a run, and answers with the count of each label. */
  readonly collect: { readonly about: string; readonly answer: Readonly<Record<string, number>> };
  readonly repair: { readonly about: string; readonly answer: null };
}

export type Step = {
  [Name in keyof Steps]: { readonly name: Name; readonly about: Steps[Name]["about"] };
}[keyof Steps];

/** No step takes longer. Each part of a step has a shorter limit of its own. */
export const STEP_LIMIT_MS = 20_000;
/** After this, the validating machine is assumed to be gone. */
const LISTEN_LIMIT_MS = 3 * STEP_LIMIT_MS;
const RUNS_MAX = 8;
const REPAIR_LIMIT_MS = 10_000;

export class Examiner {
  readonly #place: () => Place;
  readonly #isNode: boolean;
  readonly #runs = new Map<string, { readonly counts: Map<string, number>; readonly closers: (() => void)[] }>();

  /** @param isNode the TCP ports belong to the Cluster Service, even if it is not running */
  constructor(place: () => Place, isNode: boolean) {
    this.#place = place;
    this.#isNode = isNode;
  }

  /** Carries out one step. Never rejects. */
  answer(step: Step): Promise<Fact<unknown>> {
    return attempt(() => this.#carryOut(step), STEP_LIMIT_MS);
  }

  close(): void {
    for (const run of this.#runs.keys()) this.#end(run);
  }

  #carryOut({ name, about }: Step): unknown {
    switch (name) {
      case "facts":
        return gatherFacts(this.#place());
      case "clock":
        return Date.now();
      case "listen":
        return this.#listen(about);
      case "send":
        return send(about);
      case "collect":
        return this.#end(about);
      case "repair":
        if (!isRepair(about)) throw new Error("there is no such repair");
        return runScript("the command failed", REPAIRS[about], [], REPAIR_LIMIT_MS).then(() => null);
      default:
        throw new Error("this release does not know the step");
    }
  }

  async #listen({ run, self, links }: ProbePlan): Promise<Fact<null>> {
    if (this.#runs.size >= RUNS_MAX) throw new Error("too many validations are running");
    const labels = links.flatMap(({ addresses, udpPorts }, link) =>
      addresses.flatMap((_, sender) =>
        udpPorts.flatMap((port) => [probeLabel(sender, link, port, "small"), probeLabel(sender, link, port, "full")]),
      ),
    );
    const counts = new Map(labels.map((label) => [label, 0]));
    const timer = setTimeout(() => this.#end(run), LISTEN_LIMIT_MS).unref();
    const closers = [() => clearTimeout(timer)];
    this.#runs.set(run, { counts, closers });
    for (const { addresses, tcpPorts } of this.#isNode ? [] : links)
      for (const port of addresses[self] === null ? [] : tcpPorts)
        closers.push(await acceptConnections(addresses[self]!, port));
    const own = links.flatMap(({ addresses }) => addresses[self] ?? []);
    return attempt(() => (closers.push(countProbes(run, own, counts)), null));
  }

  #end(run: string): Record<string, number> {
    const found = this.#runs.get(run);
    if (found === undefined) throw new Error("it is no longer listening");
    this.#runs.delete(run);
    for (const close of found.closers) close();
    return Object.fromEntries(found.counts);
  }
}

function send({ run, self, links, mtus }: Steps["send"]["about"]): Promise<Steps["send"]["answer"]> {
  const sendOn = ({ addresses, tcpPorts, udpPorts }: Link, link: number) =>
    addresses.map(async (to, receiver) => {
      const from = addresses[self] ?? null;
      const mtu = mtus[link] ?? null;
      if (from === null || to === null || mtu === null || receiver === self) return null;
      // Connections come first: they also resolve the hardware address, for which datagrams would not wait long.
      const results = await Promise.all(tcpPorts.map(async (port) => [port, await timeConnections(from, to, port)]));
      await sendProbes({ run, sender: self, link, from, to, mtu }, udpPorts);
      return Object.fromEntries(results) as Record<number, Fact<number>>;
    });
  return Promise.all(links.map((link, at) => Promise.all(sendOn(link, at))));
}
