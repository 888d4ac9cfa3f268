import type { KeyObject } from "node:crypto";
import { createHash, createHmac, createSecretKey, randomBytes, randomInt, timingSafeEqual } from "node:crypto";
import type { NodeId } from "../../../model/identifiers.ts";
import { NODES_MAX } from "../../../model/identifiers.ts";
import { Chore } from "../../../platform/chores.ts";
import { derivedKeys } from "../../../platform/key-ring.ts";
import type { KeySource } from "../../../platform/key-ring.ts";
import { FAMILIES, familyOf, UdpPort } from "../../../platform/udp.ts";
import type { Family } from "../../../platform/udp.ts";
import { isUnheard, SILENCE_MS, StandingAside, whoStandsAside, WithdrawalCost } from "./connectivity.ts";
import type { KnownVotes, Row } from "./connectivity.ts";
import { HeartbeatPace } from "./heartbeat-pace.ts";

export interface HeartbeatOptions {
  readonly self: NodeId;
  /** Fingerprint of this machine's key: a number is given to another one when its machine was evicted. */
  readonly machine: string;
  /** The cluster's key material. Heartbeats that are not signed with it are ignored. */
  readonly key: KeySource;
  readonly port: number;
  /** All nodes and where they are reached; asked each time, because nodes come and go. */
  readonly nodes: () => readonly {
    readonly id: NodeId;
    readonly name: string;
    readonly addresses: readonly string[];
    readonly machine?: string;
  }[];
  /** The same nodes, and all else that must be equal everywhere, as text. */
  readonly nodeList: () => string;
  /**
   * A node with a view has another list than this one, which has none: what was added while it was down it would not
   * reach.
   */
  readonly onNodeList: (text: string) => void;
  /** The votes as far as this node knows them. */
  readonly votes: () => KnownVotes;
  /**
   * Whether this node is in a view: only then is its list of the nodes the cluster's, and may it notify a machine that
   * it is not a member.
   */
  readonly hasView: () => boolean;
  /** Whether corosync has other nodes in this node's membership. */
  readonly hasPeers: () => boolean;
  /** Whether a withdrawal of this node would make a role fail over. */
  readonly runsRoles: () => boolean;
  readonly nowMs: () => number;
  /** The token in force. With a long one, this node waits longer before it withdraws. */
  readonly tokenMs?: () => number;
  /** This node is to stop its engine, and why; null = it may run again. */
  readonly onAside: (reason: string | null) => void;
  readonly onNotice: (text: string) => void;
  /**
   * A node of the cluster reports that this machine is not one: it was removed while it did not run. Repeated with
   * every heartbeat. `successor` is the name of the node that has its number now; null = none has.
   */
  readonly onUnknown: (by: NodeId, successor: string | null) => void;
}

interface Known {
  readonly row: Row;
  readonly incarnation: number;
  readonly sequence: number;
  readonly atMs: number;
  /** The row before this one. A node that was stalled sends one row before it reads what has arrived meanwhile. */
  readonly earlier?: Row | undefined;
}

type Beat = [
  from: NodeId,
  version: number,
  votes: readonly (readonly [NodeId, number])[],
  rows: (readonly [NodeId, incarnation: number, sequence: number, heard: readonly NodeId[], cost: number])[],
  listHash?: string,
  hasView?: boolean,
  fingerprint?: string,
  isCalm?: boolean,
  /** The nonce of the {@link Challenge} that this heartbeat answers. */
  nonce?: string,
];
/**
 * The answer to a heartbeat of an incarnation that is not known to be alive. A signature does not show that a heartbeat
 * is new, so it counts only when its sender has repeated the nonce. `incarnation` and `sequence` are the sender's.
 */
type Challenge = { readonly challenge: string; readonly incarnation: number; readonly sequence: number };
/**
 * Answers to a node with another list and to a machine that is not a node; `incarnation` is that of what it sent, so
 * that a recording cannot be used later.
 */
type News = { readonly nodeList: string; readonly to: NodeId; readonly incarnation: number };
type Stranger = {
  readonly unknown: NodeId;
  readonly incarnation: number;
  readonly by: NodeId;
  readonly successor: string | null;
};
/**
 * Tests the way to the address `probe`. Spaces after it make it large, and the answer is small.
 */
type Probe = { readonly probe: string; readonly number: number; readonly isAnswer?: true };

/** Windows sends one a second (Windows: heartbeats). Four, so that a cut is seen before a node loses patience. */
const PERIOD_MS = 250;
/** Replies to the first heartbeat bring a restarted node up to date. */
const FIRST_MS = 20;
/** Messages grow with the number of nodes, and so does their number. */
const PERIOD_OF_MANY_MS = 500;
const MANY_NODES = 16;
/** So many periods without a message are silence. */
const HEARD_PERIODS = 4;
/** Relayed information about other nodes is a little older. */
const ROW_PERIODS = 8;
const GRACE_MS = 10_000;
/** A node of which nothing came for so long is not heard. */
const HEARD_MS = 3_000;
/** Another program may have the port for a while, and a machine without IPv6 gets it later or never. */
const OPEN_RETRY_MS = 30_000;
const SIGNATURE_BYTES = 16;
const NONCE_BYTES = 12;
const HASH_CHARACTERS = 16;
const MESSAGE_BYTES_MAX = 16 * 1024;
/** Of IP and UDP. */
const HEADER_BYTES: Readonly<Record<Family, number>> = { IPv4: 28, IPv6: 48 };

/** Small messages over UDP, from each node to each other on every link: who hears whom. */
export class Heartbeat {
  readonly #options: HeartbeatOptions;
  /** Made once: to make it is most of what a signature costs. */
  readonly #keys: () => readonly KeyObject[];
  readonly #incarnation: number;
  readonly #standing: StandingAside;
  /** Newest row of each node, received directly or relayed. */
  readonly #rows = new Map<NodeId, Known>();
  /** The newest heartbeat that came from each node itself. Unlike its row, it is kept when the node is silent. */
  readonly #newest = new Map<NodeId, { readonly incarnation: number; readonly sequence: number }>();
  /** Challenges that wait for their answer. */
  readonly #nonces = new Map<NodeId, { readonly nonce: string; readonly atMs: number }>();
  /** The nodes whose newest heartbeat reported that they have no view. */
  readonly #withoutView = new Set<NodeId>();
  readonly #pace = new HeartbeatPace();
  /** The newest address of each node: it may have got another one while this node was down. */
  readonly #heardFrom = new Map<NodeId, string>();
  readonly #addressAtMs = new Map<string, number>();
  readonly #sockets = new Map<Family, UdpPort>();
  readonly #retries = new Set<NodeJS.Timeout>();
  readonly #problems = new Map<string, string>();
  /** The newest probe of each address. */
  readonly #probes = new Map<string, { readonly number: number; readonly onAnswer: () => void }>();
  #checkChore: Chore | null = null;
  #periodMs = 0;
  #list = { text: "", hash: "" };
  #votes: KnownVotes = { version: 0, votes: [] };
  #sequence = 0;
  /**
   * Whether a node has heard this one since it last withdrew as unheard. If corosync admits a node that none hears,
   * only heartbeats are dropped, and each further withdrawal would interrupt its roles in vain.
   */
  #wasHeard = false;

  constructor(options: HeartbeatOptions) {
    this.#options = options;
    this.#keys = derivedKeys(options.key, (key) => createSecretKey(key));
    this.#incarnation = Date.now();
    this.#standing = new StandingAside(options.nowMs(), GRACE_MS, options.tokenMs);
  }

  /** Without its port it exchanges nothing: then corosync alone decides, as it does without partial cuts. */
  start(): void {
    for (const family of FAMILIES) this.#open(family);
    this.#checkEvery(FIRST_MS);
  }

  #open(family: Family): void {
    const port = new UdpPort(family, this.#options.port);
    this.#sockets.set(family, port);
    port.socket.on("error", (error) => this.#openLater(family, error));
    port.socket.on("message", (message, { address }) => this.#receive(message, address));
    port.bind();
  }

  #openLater(family: Family, { message }: Error): void {
    const { port, onNotice } = this.#options;
    // Once: a machine without IPv6 stays one.
    if (this.#problems.get(family) !== message) onNotice(`heartbeats (${family}, port ${port}): ${message}`);
    this.#problems.set(family, message);
    this.#sockets.get(family)?.close();
    this.#sockets.delete(family);
    const retry = setTimeout(() => {
      this.#retries.delete(retry);
      this.#open(family);
    }, OPEN_RETRY_MS);
    this.#retries.add(retry);
  }

  stop(): void {
    this.#checkChore?.stop();
    for (const retry of this.#retries) clearTimeout(retry);
    for (const socket of this.#sockets.values()) socket.close();
    this.#sockets.clear();
  }

  /** Whether the node itself sends heartbeats, in a view or not. */
  hears(node: NodeId, withinMs = HEARD_MS): boolean {
    return this.#options.nowMs() - this.#pace.heartbeatAtMs(node) < withinMs;
  }

  /** Whether this node and others that it hears are a majority of the nodes, and none of them has a view. */
  get lacksViewWithMajority(): boolean {
    const others = [...this.#withoutView].filter((node) => this.hears(node)).length;
    return !this.#options.hasView() && others > 0 && 2 * (others + 1) > this.#options.nodes().length;
  }

  /** An authentic datagram came straight from the node: it is heard. */
  onDatagram(node: NodeId): void {
    this.#pace.onDatagram(node, this.#options.nowMs());
  }

  /** Sends a packet of this size, with its headers. A later probe of the address replaces it. */
  probe(address: string, bytes: number, onAnswer: () => void): void {
    const number = randomInt(2 ** 32);
    this.#probes.set(address, { number, onAnswer });
    const messageBytes = Math.min(bytes - HEADER_BYTES[familyOf(address)], MESSAGE_BYTES_MAX);
    this.#send(this.#signed({ probe: address, number }, messageBytes), address);
  }

  #onProbe(packet: Probe, address: string): void {
    if (packet.isAnswer !== true) return this.#send(this.#signed({ ...packet, isAnswer: true }), address);
    const asked = this.#probes.get(packet.probe);
    if (asked?.number === packet.number) asked.onAnswer();
  }

  #check(): void {
    const { self, nodes, nowMs } = this.#options;
    const now = nowMs();
    const all = nodes();
    const periodMs = all.length > MANY_NODES ? PERIOD_OF_MANY_MS : PERIOD_MS;
    if (periodMs !== this.#periodMs) this.#checkEvery(periodMs);
    const others = all.map(({ id }) => id).filter((id) => id !== self);
    const due = this.#pace.next(others, now);
    if (due === null) return;
    const heard = others.filter((node) => now - this.#pace.heardAtMs(node) < HEARD_PERIODS * periodMs);
    this.#beat(heard, due.isCalm, now);
    this.#decide(now);
  }

  #checkEvery(periodMs: number): void {
    this.#periodMs = periodMs;
    this.#checkChore?.stop();
    this.#checkChore = new Chore(periodMs, () => this.#check());
  }

  #beat(heard: readonly NodeId[], isCalm: boolean, now: number): void {
    const { self, nodes, runsRoles } = this.#options;
    const all = nodes();
    const periodMs = this.#periodMs;
    this.#sequence++;
    this.#learn(this.#options.votes());
    const cost = WithdrawalCost[this.#standing.isAside ? "withdrawn" : runsRoles() ? "runsRoles" : "idle"];
    this.#rows.set(self, {
      row: { node: self, heard, cost },
      incarnation: this.#incarnation,
      sequence: this.#sequence,
      atMs: now,
    });
    for (const [node, known] of this.#rows)
      if (now - known.atMs > ROW_PERIODS * periodMs || !all.some((one) => one.id === node)) this.#rows.delete(node);
    const message = this.#encode([...this.#rows.values()], isCalm);
    for (const { id, addresses } of all) {
      if (id === self) continue;
      const newest = this.#heardFrom.get(id);
      for (const address of isCalm ? addresses : this.#routesTo(addresses, now, periodMs)) this.#send(message, address);
      if (newest !== undefined && !addresses.includes(newest)) this.#send(message, newest);
    }
  }

  /** One link after the other while all of them work: each is silent for longer then, and the node is not. */
  #routesTo(addresses: readonly string[], nowMs: number, periodMs: number): readonly string[] {
    const windowMs = (HEARD_PERIODS + addresses.length) * periodMs;
    const isWhole = addresses.every((address) => nowMs - (this.#addressAtMs.get(address) ?? 0) < windowMs);
    return isWhole ? addresses.slice(this.#sequence % addresses.length).slice(0, 1) : addresses;
  }

  #send(message: Buffer, address: string): void {
    // Ignore send errors: the heartbeat simply counts as lost.
    this.#sockets.get(familyOf(address))?.send(message, address);
  }

  #decide(nowMs: number): void {
    const { self, hasPeers, onAside, runsRoles } = this.#options;
    const rows = [...this.#rows.values()].map((known) => known.row);
    const isChosen = whoStandsAside(self, rows, this.#votes.votes).includes(self);
    const earlier = [...this.#rows.values()].flatMap((known) => known.earlier ?? []);
    if (rows.some(({ heard }) => heard.includes(self))) this.#wasHeard = true;
    const isCutOff = this.#wasHeard && runsRoles() && hasPeers() && isUnheard(self, [...rows, ...earlier]);
    const withdrawal = isChosen ? (runsRoles() ? "runsRoles" : "idle") : isCutOff ? "unheard" : null;
    if (!this.#standing.next(nowMs, withdrawal)) return;
    if (withdrawal === "unheard") this.#wasHeard = false;
    if (withdrawal === null) onAside(null);
    else onAside(isChosen ? partialCutOf(self, rows) : "this node withdraws: it hears other nodes, but none hears it");
  }

  /**
   * corosync has formed a membership of these nodes. With a short token it does so before the wait for a withdrawal is
   * over. If it has kept this idle node in place of one that others still hear, this node withdraws now.
   */
  onMembership(members: readonly NodeId[]): void {
    const { self, nowMs, onAside, runsRoles } = this.#options;
    // The row of a node that has just died looks the same for a moment. But it is no newer than its last heartbeat.
    const missed = [...this.#rows].filter(([node, { incarnation, sequence }]) => {
      const direct = this.#newest.get(node);
      const isSilent = nowMs() - this.#pace.heardAtMs(node) > SILENCE_MS / 2;
      return !members.includes(node) && isSilent && direct?.incarnation === incarnation && sequence > direct.sequence;
    });
    if (members.length === 1 || runsRoles() || !missed.some(([, { row }]) => row.cost === WithdrawalCost.runsRoles))
      return;
    const rows = [...this.#rows.values()].map(({ row }) =>
      row.node === self ? { ...row, heard: row.heard.filter((node) => !missed.some(([one]) => one === node)) } : row,
    );
    if (whoStandsAside(self, rows, this.#votes.votes).includes(self) && this.#standing.atOnce(nowMs()))
      onAside(partialCutOf(self, rows));
  }

  #learn(votes: KnownVotes): void {
    if (votes.version > this.#votes.version) this.#votes = votes;
  }

  #encode(rows: readonly Known[], isCalm: boolean, nonce?: string): Buffer {
    const { self, machine: fingerprint, nodeList, hasView } = this.#options;
    const text = nodeList();
    if (text !== this.#list.text) this.#list = { text, hash: hashOf(text) };
    return this.#signed([
      self,
      this.#votes.version,
      this.#votes.votes,
      rows.map(({ row, incarnation, sequence }) => [row.node, incarnation, sequence, row.heard, row.cost]),
      this.#list.hash,
      hasView(),
      fingerprint,
      isCalm,
      nonce,
    ]);
  }

  #signed(packet: Beat | News | Stranger | Challenge | Probe, bytesMin = 0): Buffer {
    const body = Buffer.from(JSON.stringify(packet).padEnd(bytesMin - SIGNATURE_BYTES));
    return Buffer.concat([this.#sign(body), body]);
  }

  #sign(body: Buffer, key = this.#keys()[0]!): Buffer {
    return createHmac("sha256", key).update("heartbeat").update(body).digest().subarray(0, SIGNATURE_BYTES);
  }

  /**
   * Answers a heartbeat from a sender that has the key but is not a node. Either the sender was removed and does not
   * know it yet, or it has joined and this node does not know that yet.
   */
  #answerStranger([from, , , rows]: Beat, successor: string | null, address: string): void {
    const { self, hasView } = this.#options;
    const incarnation = rows.find(([node]) => node === from)?.[1];
    if (incarnation !== undefined && hasView())
      this.#send(this.#signed({ unknown: from, incarnation, by: self, successor }), address);
  }

  /**
   * A node that was down while others were added or got other addresses: without them it cannot become a member, and so
   * cannot learn of them.
   */
  #sendNodeList([from, , , rows, listHash, hasView]: Beat, address: string): void {
    if (hasView !== false || !this.#options.hasView()) return;
    const incarnation = rows.find(([node]) => node === from)?.[1];
    const nodeList = this.#options.nodeList();
    if (incarnation === undefined || listHash === hashOf(nodeList)) return;
    this.#send(this.#signed({ nodeList, to: from, incarnation }), address);
  }

  #onAnswer(packet: News | Stranger | Challenge, address: string): void {
    const { self, hasView, onNodeList, onUnknown } = this.#options;
    if (packet.incarnation !== this.#incarnation) return;
    if ("challenge" in packet) {
      if (this.#sequence - packet.sequence <= HEARD_PERIODS)
        this.#send(this.#encode([...this.#rows.values()], false, packet.challenge), address);
    } else if ("unknown" in packet) {
      if (packet.unknown === self) onUnknown(packet.by, packet.successor ?? null);
    } else if (packet.to === self && !hasView()) onNodeList(packet.nodeList);
  }

  #receive(message: Buffer, address: string): void {
    if (message.length <= SIGNATURE_BYTES || message.length > MESSAGE_BYTES_MAX) return;
    const body = message.subarray(SIGNATURE_BYTES);
    const signature = message.subarray(0, SIGNATURE_BYTES);
    if (!this.#keys().some((key) => timingSafeEqual(signature, this.#sign(body, key)))) return;
    const packet = JSON.parse(body.toString()) as Beat | News | Stranger | Challenge | Probe;
    if ("probe" in packet) return this.#onProbe(packet, address);
    if (!Array.isArray(packet)) return this.#onAnswer(packet, address);
    const [from, version, votes, rows, , hasView, fingerprint, isCalm = false] = packet;
    const sender = this.#options.nodes().find((node) => node.id === from);
    const isOther = fingerprint !== undefined && sender?.machine !== undefined && sender.machine !== fingerprint;
    if (sender === undefined || isOther) return this.#answerStranger(packet, sender?.name ?? null, address);
    const now = this.#options.nowMs();
    if (!this.#isFresh(packet, address, now)) return;
    this.#sendNodeList(packet, address);
    this.#learn({ version, votes: votes.slice(0, NODES_MAX) });
    for (const [node, incarnation, sequence, heard, cost] of rows.slice(0, NODES_MAX)) {
      if (node === this.#options.self) continue;
      const known = this.#rows.get(node);
      // The same message again, or an older way round, proves nothing new.
      if (
        known !== undefined &&
        (incarnation < known.incarnation || (incarnation === known.incarnation && sequence <= known.sequence))
      )
        continue;
      const row = { node, heard, cost };
      this.#rows.set(node, { row, incarnation, sequence, atMs: now, earlier: known?.row });
    }
    if (hasView === false) this.#withoutView.add(from);
    else this.#withoutView.delete(from);
    this.#pace.onHeartbeat(from, isCalm, now);
    this.#heardFrom.set(from, address);
  }

  /** Whether a heartbeat is newer than all that came from its node. Challenges the sender if that is not known. */
  #isFresh([from, , , rows, , , , , nonce]: Beat, address: string, nowMs: number): boolean {
    const [, incarnation = 0, sequence = 0] = rows.find(([node]) => node === from) ?? [];
    const newest = this.#newest.get(from);
    const asked = this.#nonces.get(from);
    const isAsking = asked !== undefined && nowMs - asked.atMs < HEARD_MS;
    if (newest?.incarnation !== incarnation && !(isAsking && nonce === asked.nonce)) {
      if (!isAsking) this.#nonces.set(from, { nonce: randomBytes(NONCE_BYTES).toString("base64url"), atMs: nowMs });
      this.#send(this.#signed({ challenge: this.#nonces.get(from)!.nonce, incarnation, sequence }), address);
      return false;
    }
    const isSame = newest?.incarnation === incarnation;
    // The same heartbeat comes over every link.
    const isOwnAddress = this.#options.nodes().some(({ addresses }) => addresses.includes(address));
    if (isOwnAddress && !(isSame && sequence < newest.sequence)) this.#addressAtMs.set(address, nowMs);
    if (isSame && sequence <= newest.sequence) return false;
    if (!isSame) this.#nonces.delete(from);
    this.#newest.set(from, { incarnation, sequence });
    return true;
  }
}

function partialCutOf(self: NodeId, rows: readonly Row[]): string {
  const own = rows.find(({ node }) => node === self)!;
  const apart = rows.filter(({ node, heard }) => node !== self && !(heard.includes(self) && own.heard.includes(node)));
  return (
    `this node withdraws: it and node ${apart.map(({ node }) => node).join(", ")} cannot reach each other, ` +
    "although other nodes reach both"
  );
}

function hashOf(text: string): string {
  return createHash("sha256").update(text).digest("base64url").slice(0, HASH_CHARACTERS);
}
