import type { Member, NodeId } from "../../../model/identifiers.ts";
import { sameMember } from "../../../model/identifiers.ts";
import { monotonicMs } from "../../../platform/clock.ts";
import { Datagrams } from "./datagrams.ts";

/** Options for sending ticks directly, outside the group. */
export interface LeaseDatagramOptions {
  readonly clusterId: string;
  readonly self: Member;
  /** The cluster keys: the first one encrypts, and all are accepted. */
  readonly keys: readonly Uint8Array[];
  /** The same on all nodes, and not that of the engine's own datagrams. */
  readonly port: number;
  readonly addresses: NodeAddresses;
}

/** The sender's delivery state for its recent ticks. */
export interface TickCare {
  readonly isUnanswered: boolean;
  /** In a healthy cluster, messages from each member arrive more often than this. */
  readonly quietMs: number;
}

/** Where each node is reached, one address in each link that works. */
export type NodeAddresses = readonly (readonly [NodeId, readonly string[]])[];

/** More than so many send less through the group, which joins small messages. */
const MEMBERS_MAX = 16;

/**
 * Ticks of the lease as datagrams, over one link after the other. They show by themselves whether they arrive: as all
 * members answer, one that is quiet may not have got them, or knows them from the group alone.
 */
export class LeaseDatagrams {
  readonly #self: Member;
  readonly #datagrams: Datagrams;
  #turns = new Map<NodeId, ReturnType<typeof turnsOf>>();
  #others: readonly Member[] = [];
  /** The last incarnation of each node that has left the view. Its ticks are heard, to be answered with LEFT OUT. */
  #formers: readonly Member[] = [];
  readonly #heardAtMs = new Map<NodeId, number>();
  #turn = 0;
  #keys: readonly Buffer[] = [];

  constructor(options: LeaseDatagramOptions, onMessage: (bytes: Uint8Array) => void) {
    const { clusterId, self, keys, port, addresses } = options;
    this.#self = self;
    this.reach(addresses);
    this.useKeys(keys);
    this.#datagrams = new Datagrams({
      // Another name makes other keys: what was sent here opens nothing there.
      clusterId: `lease ${clusterId}`,
      self,
      key: () => this.#keys,
      port,
      addressesOf: (node) => this.#inTurn(node),
      onDatagram: (from, payload) => {
        this.#heardAtMs.set(from.node, monotonicMs());
        onMessage(payload);
      },
      // Without its port, the group carries the ticks.
      onNotice: () => undefined,
    });
    this.#datagrams.start();
  }

  /** The members of the view. Only their answers count. */
  follow(members: readonly Member[]): void {
    this.#formers = [...this.#formers, ...this.#others].filter(({ node }) => !members.some((one) => one.node === node));
    this.#datagrams.follow(members, this.#formers);
    this.#others = members.filter((member) => !sameMember(member, this.#self));
  }

  reach(addresses: NodeAddresses): void {
    this.#turns = new Map(addresses.map(([node, all]) => [node, turnsOf(all)]));
  }

  useKeys(keys: readonly Uint8Array[]): void {
    this.#keys = keys.map((key) => Buffer.from(key));
  }

  /** @returns false when it may not arrive everywhere, and the group is to carry it as well */
  send(bytes: Uint8Array, { isUnanswered, quietMs }: TickCare): boolean {
    if (this.#others.length === 0 || this.#others.length >= MEMBERS_MAX) return false;
    this.#turn++;
    this.#datagrams.send(bytes);
    const sinceMs = monotonicMs() - quietMs;
    return !isUnanswered && this.#others.every(({ node }) => (this.#heardAtMs.get(node) ?? 0) >= sinceMs);
  }

  /** Over all links: it is not known which of them work. */
  sendTo(node: NodeId, bytes: Uint8Array): void {
    this.#datagrams.sendToAll([...new Set(this.#inTurn(node))], bytes);
  }

  close(): void {
    this.#datagrams.close();
  }

  #inTurn(node: NodeId): readonly string[] {
    const turns = this.#turns.get(node) ?? [];
    return turns[this.#turn % turns.length] ?? [];
  }
}

/**
 * The ways to a node for each turn, the one to try first in front. The first link has its turn a quarter as often as
 * each other one: it carries the engine's datagrams.
 */
function turnsOf(addresses: readonly string[]): readonly (readonly string[])[] {
  const others = addresses.slice(1);
  return [...others, ...others, ...others, ...addresses].map((first) => [first, ...addresses]);
}
