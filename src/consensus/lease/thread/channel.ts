import type { Member, NodeId } from "../../../model/identifiers.ts";
import type { TickCare } from "../rules/steps.ts";

/**
 * How ticks travel. A channel is made inside the worker, so that no other thread can hold a tick up, from a description
 * that can be handed to it. It may lose messages, duplicate them and change their order, and it may bring a node its
 * own; it must not block.
 */
export interface LeaseChannel {
  /** Does the slow part of `start` in advance, while this thread continues. What fails is left to `start`. */
  prepare?(): Promise<void>;
  /** @param onMessage called in the worker's loop, one message at a time; the bytes are not used after it returns */
  start(onMessage: (bytes: Uint8Array) => void): void | Promise<void>;
  /** To all others. Never throws for what the network does. @param care absent = every way there is */
  send(bytes: Uint8Array, care?: TickCare): void;
  /** To one node, also if it is no longer a member; absent = `send` reaches it. */
  sendTo?(node: NodeId, bytes: Uint8Array): void;
  /** Sets the recipients; absent = the channel finds them itself. */
  follow?(members: readonly Member[]): void;
  /** Where the nodes are reached has changed. */
  reach?(addresses: NodeAddresses): void;
  /** The keys of the cluster have changed. */
  useKeys?(keys: readonly Uint8Array[]): void;
  close(): void;
}

/** A channel that another module creates, because this module does not know the engines. */
export interface ModuleDescription {
  readonly kind: "corosync";
  /** The closed process group of the ticks: not the one of the log. */
  readonly group: string;
  /** URL of a module with `openLeaseChannel(description): LeaseChannel`, or a promise of one. */
  readonly module: string;
  /** The module's options for sending outside the group; absent = the group alone. */
  readonly datagrams?: {
    readonly clusterId: string;
    readonly self: Member;
    readonly keys: readonly Uint8Array[];
    readonly port: number;
    readonly addresses: NodeAddresses;
  };
}

/** One address in each link that works. */
export type NodeAddresses = readonly (readonly [NodeId, readonly string[]])[];

export type ChannelDescription = UdpDescription | ModuleDescription;

/**
 * Ticks as plain datagrams. Nothing proves who sent one but its address: it is for networks on which no other machine
 * can send, such as loopback and namespaces. Clusters use their engine's channel.
 */
export interface UdpDescription {
  readonly kind: "udp";
  readonly address: string;
  readonly port: number;
  readonly peers: readonly { readonly address: string; readonly port: number }[];
}
