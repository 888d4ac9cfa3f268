import { MusterError } from "../../model/errors.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { decodeMap } from "../core/map.ts";
import type { MapId, NlbMap } from "../core/map.ts";
import type { HostId } from "../core/parameters.ts";
import { ReturnCode } from "../core/states.ts";
import type { HostOutcome, PeerRequest } from "./facade.ts";
import type { BalancedHost } from "./files.ts";
import type { BalancerSnapshot } from "./messages.ts";
import type { Peers } from "./peers.ts";

const FORGET_NAMES_MS = 60_000;

export type Asked<Answer> = { readonly answer: Answer } | { readonly problem: string };
type Heard = BalancerSnapshot["peers"];

/** The other hosts by ID. Their addresses come from their heartbeats. */
export class Others {
  readonly #peers: Peers;
  readonly #names = new Map<HostId, { readonly name: string; readonly atMs: number }>();

  constructor(peers: Peers) {
    this.#peers = peers;
  }

  /** Names of all that were ever heard while this process runs. */
  get names(): ReadonlyMap<HostId, string> {
    return new Map([...this.#names].map(([host, { name }]) => [host, name]));
  }

  /** @returns what it answered, or why it could not be asked */
  async ask<Answer>(
    heard: Heard,
    host: HostId,
    method: "GET" | "POST" | "PUT",
    path: string,
    body?: unknown,
  ): Promise<Asked<Answer>> {
    const address = heard.find((peer) => peer.host === host)?.address ?? null;
    if (address === null) return { problem: "it sends no heartbeats" };
    try {
      return { answer: (await this.#peers.ask(address, method, path, body)).json<Answer>() };
    } catch (error) {
      return { problem: MusterError.from(error).message };
    }
  }

  /** @throws MusterError of the other host, MUSTER_NLB_HOST_SILENT, MUSTER_NLB_HOST_UNKNOWN */
  async passOn(heard: Heard, host: HostId, { method, path, body }: PeerRequest): Promise<unknown> {
    const address = heard.find((peer) => peer.host === host)?.address ?? null;
    if (address === null) throw new MusterError("MUSTER_NLB_HOST_UNKNOWN", { host });
    try {
      return (await this.#peers.ask(address, method, path, body)).json();
    } catch (error) {
      const known = MusterError.from(error);
      if (known.code !== "MUSTER_NOT_REACHABLE") throw known;
      const problem = String(known.details["problem"]);
      throw new MusterError("MUSTER_NLB_HOST_SILENT", { host, problem }, { cause: error });
    }
  }

  /** Has hosts leave the cluster. @throws MusterError MUSTER_NLB_HOST_UNKNOWN; no host was asked then */
  async dismiss(
    heard: Heard,
    hosts: readonly HostId[] | "all",
    clusterId: string,
    dryRun: boolean,
  ): Promise<readonly HostOutcome[]> {
    await this.learnNames(heard);
    const present = heard.map(({ host }) => host);
    const wanted = hosts === "all" ? present : hosts;
    for (const host of wanted) if (!present.includes(host)) throw new MusterError("MUSTER_NLB_HOST_UNKNOWN", { host });
    const outcomes = wanted.map(async (host): Promise<HostOutcome> => {
      if (dryRun) return { host, code: null, problem: null };
      const outcome = await this.ask(heard, host, "POST", "/v1/nlb/leave", { clusterId });
      if ("problem" in outcome) return { host, code: null, problem: outcome.problem };
      this.#names.delete(host);
      return { host, code: ReturnCode.ok, problem: null };
    });
    return Promise.all(outcomes);
  }

  /** Best effort: a host that is not notified only continues to list them as missing. */
  async announceDeparture(heard: Heard, hosts: readonly HostId[], clusterId: string): Promise<void> {
    const rest = heard.filter(({ host }) => !hosts.includes(host));
    await Promise.all(rest.map(({ host }) => this.ask(heard, host, "POST", "/v1/nlb/forget", { clusterId, hosts })));
  }

  /** @returns null = what came is none @throws MusterError */
  async map(address: string, { hash }: MapId): Promise<NlbMap | null> {
    return decodeMap((await this.#peers.ask(address, "GET", `/v1/nlb/maps/${hash}`)).bytes);
  }

  /** Asks those whose name is not known, or was asked for long ago. */
  async learnNames(heard: Heard): Promise<void> {
    const unknown = heard.filter(
      ({ host }) => (this.#names.get(host)?.atMs ?? -Infinity) < monotonicMs() - FORGET_NAMES_MS,
    );
    await Promise.all(
      unknown.map(async ({ host }) => {
        const outcome = await this.ask<BalancedHost>(heard, host, "GET", "/v1/nlb/configuration");
        if ("answer" in outcome) this.#names.set(host, { name: outcome.answer.host.name, atMs: monotonicMs() });
      }),
    );
  }
}
