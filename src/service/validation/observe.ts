import { randomUUID } from "node:crypto";
import { monotonicMs, sleepMs } from "../../platform/clock.ts";
import type { Step, Steps } from "./examiner.ts";
import { probeLabel } from "./probes.ts";
import { adapterWith, valueOf } from "./rules/facts.ts";
import type { Fact, Link, ExaminedHost, HostFacts, Path } from "./rules/facts.ts";

/** Leads the examiners of all machines through a validation. */

/** The way to the examiner of one machine. */
export interface Contact {
  readonly name: string;
  /** Never rejects, and answers in bounded time. */
  answer(step: Step): Promise<Fact<unknown>>;
}

const CLOCK_SAMPLES = 3;
/** For the last probes to arrive and be read. */
const IN_FLIGHT_MS = 300;

/** One step on one machine. */
export function ask<Name extends keyof Steps>(
  contact: Contact,
  name: Name,
  about: Steps[Name]["about"],
): Promise<Fact<Steps[Name]["answer"]>> {
  return contact.answer({ name, about } as Step) as Promise<Fact<Steps[Name]["answer"]>>;
}

/** The facts of all machines, in their order. */
export function examineHosts(contacts: readonly Contact[]): Promise<ExaminedHost[]> {
  return Promise.all(
    contacts.map(async (contact) => {
      const facts = await ask(contact, "facts", null);
      if ("problem" in facts) return { name: contact.name, facts };
      return { name: contact.name, facts: { value: { ...facts.value, clock: await readClock(contact) } } };
    }),
  );
}

async function readClock(contact: Contact): Promise<HostFacts["clock"]> {
  let best = { aheadMs: 0, errorMs: Number.POSITIVE_INFINITY };
  for (let sample = 0; sample < CLOCK_SAMPLES; sample++) {
    const wallMs = Date.now();
    const begunMs = monotonicMs();
    const theirs = await ask(contact, "clock", null);
    if ("problem" in theirs) return theirs;
    const errorMs = (monotonicMs() - begunMs) / 2;
    if (errorMs < best.errorMs) best = { aheadMs: theirs.value - wallMs - errorMs, errorMs };
  }
  return { value: best };
}

/** Tests each direction between the machines that answer, on each link on which both have their address. */
export async function probePaths(
  contacts: readonly Contact[],
  hosts: readonly ExaminedHost[],
  planned: readonly Link[],
): Promise<Path[]> {
  const mtuOf = (at: number, address: string | null = null): number | null =>
    adapterWith(valueOf(hosts[at]!, "adapters"), address ?? "")?.mtu ?? null;
  const links = planned.map((link) => ({
    ...link,
    addresses: link.addresses.map((address, at) => (mtuOf(at, address) === null ? null : address)),
  }));
  const present = [...contacts.keys()].filter((at) => links.some(({ addresses }) => addresses[at] !== null));
  if (present.length < 2) return [];
  const run = randomUUID();
  const onAll = async <Answer>(step: (contact: Contact, self: number) => Promise<Answer>) =>
    new Map(await Promise.all(present.map(async (at) => [at, await step(contacts[at]!, at)] as const)));
  const listening = await onAll((contact, self) => ask(contact, "listen", { run, self, links }));
  const sent = await onAll((contact, self) =>
    ask(contact, "send", { run, self, links, mtus: links.map(({ addresses }) => mtuOf(self, addresses[self])) }),
  );
  await sleepMs(IN_FLIGHT_MS);
  const counted = await onAll((contact) => ask(contact, "collect", run));

  const resultsOf = (link: number, from: number, to: number): Pick<Path, "tcp" | "udp"> => {
    const sending = sent.get(from)!;
    const listener = listening.get(to)!;
    const counts = counted.get(to)!;
    const on = (at: number, { problem }: { problem: string }) => ({ problem: `${contacts[at]!.name}: ${problem}` });
    if ("problem" in sending) return { tcp: on(from, sending), udp: on(from, sending) };
    if ("problem" in listener) return { tcp: on(to, listener), udp: on(to, listener) };
    if ("problem" in counts) return { tcp: on(to, counts), udp: on(to, counts) };
    const tcp = { value: sending.value[link]![to]! };
    if ("problem" in listener.value) return { tcp, udp: on(to, listener.value) };
    const count = (port: number, size: "small" | "full") => counts.value[probeLabel(from, link, port, size)] ?? 0;
    const ports = links[link]!.udpPorts.map((port) => [
      port,
      { small: count(port, "small"), full: count(port, "full") },
    ]);
    return { tcp, udp: { value: Object.fromEntries(ports) } };
  };
  return links.flatMap(({ name, addresses }, link) => {
    const ends = present.filter((at) => addresses[at] !== null);
    return ends.flatMap((from) =>
      ends
        .filter((to) => to !== from)
        .map((to) => ({
          link: name,
          from: contacts[from]!.name,
          to: contacts[to]!.name,
          fromAddress: addresses[from]!,
          toAddress: addresses[to]!,
          ...resultsOf(link, from, to),
        })),
    );
  });
}
