import { availableParallelism, hostname } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import type { Engine } from "../../consensus/engine/contract.ts";
import type { LinkState } from "../../consensus/engine/corosync/cmap.ts";
import { corosyncConfiguration } from "../../consensus/engine/corosync/configuration.ts";
import { newestVotes } from "../../consensus/engine/corosync/connectivity.ts";
import type { KnownVotes } from "../../consensus/engine/corosync/connectivity.ts";
import { CorosyncDaemon } from "../../consensus/engine/corosync/daemon.ts";
import { createCorosyncEngine } from "../../consensus/engine/corosync/engine.ts";
import type { CorosyncEngine, Refusal } from "../../consensus/engine/corosync/engine.ts";
import { ConfigurationFollower } from "../../consensus/engine/corosync/follower.ts";
import { Heartbeat } from "../../consensus/engine/corosync/heartbeat.ts";
import { STUCK_CHECK_MS, StuckWatch } from "../../consensus/engine/corosync/stuck-watch.ts";
import { LeaseLengths } from "../../consensus/lease/rules/lengths.ts";
import { leaseParameters } from "../../consensus/lease/rules/parameters.ts";
import type { LeaseParameters } from "../../consensus/lease/rules/parameters.ts";
import { LeaseHost } from "../../consensus/lease/thread/host.ts";
import type { LeaseListener } from "../../consensus/lease/thread/host.ts";
import type { ReleaseOptions } from "../../consensus/lease/thread/release.ts";
import type { LogStatus, TokenTimes } from "../../consensus/log/types.ts";
import { knownWeights, runsRoles } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { Witness } from "../../core/quorum/witness.ts";
import type { Member, NodeId } from "../../model/identifiers.ts";
import type { WitnessRecord } from "../../model/objects.ts";
import { lossTimes, timeLimits } from "../../model/time-limits.ts";
import type { TimeLimits } from "../../model/time-limits.ts";
import { LOWEST_LEVEL, PROTOCOL_VERSION } from "../../model/version.ts";
import type { WeightsInForce } from "../../model/votes.ts";
import { Chore } from "../../platform/chores.ts";
import { monotonicMs } from "../../platform/clock.ts";
import type { AdapterReader } from "../../platform/network/adapters.ts";
import { gateTable } from "../../platform/network/gate-rules.ts";
import { PREFERRED } from "../../platform/priority.ts";
import { isRealTime } from "../../platform/real-time.ts";
import { clusterPaths, readMembers, writeMembers } from "../directory/cluster-files.ts";
import type { ClusterConfiguration, HostSettings, KnownMembers } from "../directory/cluster-files.ts";
import type { NodeKeys } from "../directory/node-keys.ts";
import { membersOf } from "../peers/members.ts";
import { EngineLinks, withSameLinks } from "./engine-links.ts";
import { COMMON_TIMES } from "./engines.ts";
import type { EngineSource, LogTimes } from "./engines.ts";
import { GatedAddresses } from "./gated-addresses.ts";
import { leasePortOf, LeaseRoutes } from "./lease-channels.ts";
import { witnessConnections } from "./witnesses.ts";

const LOOP_MS = 50;
const FREEZE_DEADLINE_PATH = "/run/muster-freeze-deadline";
/** corosync reports a link seconds after it begins to use it. Until then, a member counts as heard on any link. */
const LINKS_SETTLE_MS = 10_000;
/** Nodes with a view answer the first heartbeat at once, but a busy one may take a while. */
const FIRST_WORD_MS = 300;
/** While links change, check this often whether the old ones can go. */
const STEP_MS = 500;
const STAND_RETRY_MS = 5_000;
/**
 * Other nodes report several times a second that they do not know this machine. Such a report expires after this time.
 */
const UNKNOWN_MS = 5_000;
/** Above everything that is not as pressing; below corosync's own. */
const REAL_TIME_PRIORITY = 10;
/** corosync busy-waits while a membership forms. At real-time priority, that needs a processor to spare. */
const LACKS_PROCESSORS = availableParallelism() === 1 || process.env["MUSTER_SHARED_PROCESSORS"] === "1";

/**
 * The engine of nodes that are machines: corosync, configured and supervised here, for as long as the service runs. It
 * outlasts the incarnations of the service, and follows the nodes of the configuration.
 */
export class HostEngines implements EngineSource {
  readonly times: LogTimes;
  readonly loopMs = LOOP_MS;
  readonly limits = (): TimeLimits => timeLimits(this.#members.tokenMs);
  readonly ports: NonNullable<EngineSource["ports"]>;
  readonly connectWitness: (record: WitnessRecord) => Witness | null;
  /** By the token of the profile: for weights that carry none. */
  readonly #lease: LeaseParameters;
  readonly #addresses: GatedAddresses;
  readonly #links: EngineLinks;
  readonly #leaseRoutes: LeaseRoutes;
  readonly #directory: string;
  readonly #configuration: ClusterConfiguration;
  readonly #host: HostSettings;
  readonly #keys: NodeKeys;
  readonly #log: (line: string) => void;
  readonly #heartbeat: Heartbeat;
  readonly #follower: ConfigurationFollower;
  #daemon: CorosyncDaemon;
  readonly #onStuck: () => void;
  readonly #stuck = new StuckWatch();
  #stuckCheck: Chore | null = null;
  #aside: string | null = null;
  /** The node that last reported that this machine is not a member. */
  #unknown: { readonly by: NodeId; readonly successor: string | null; readonly atMs: number } = {
    by: 0,
    successor: null,
    atMs: Number.NEGATIVE_INFINITY,
  };
  #hasView = false;
  /** The last state; null = this incarnation has not been in a view. */
  #state: ClusterState | null = null;
  #votes: KnownVotes = { version: 0, votes: [] };
  #changing: Promise<void> = Promise.resolve();
  #isStopped = false;
  #members: KnownMembers;
  /** As the state of the cluster has it; null = not known yet, or out of date. */
  #wanted: KnownMembers | null = null;
  #step: NodeJS.Timeout | null = null;
  #engine: CorosyncEngine | null = null;
  readonly #memberSince = new Map<NodeId, { readonly incarnation: number; readonly sinceMs: number }>();

  constructor(
    directory: string,
    configuration: ClusterConfiguration,
    host: HostSettings,
    keys: NodeKeys,
    log: (line: string) => void,
    onStuck: () => void,
  ) {
    this.#onStuck = onStuck;
    this.#directory = directory;
    this.#configuration = configuration;
    this.#host = host;
    this.#keys = keys;
    this.#log = log;
    this.ports = { heartbeats: host.apiPort, datagrams: host.transferPort };
    this.#members = readMembers(directory, configuration);
    this.#links = new EngineLinks(
      host.id,
      () => this.#members.nodes,
      () => this.links(),
    );
    this.#leaseRoutes = new LeaseRoutes(configuration.clusterId, keys.wire, leasePortOf(host), this.#links);
    keys.onChange(() => this.#leaseRoutes.followKeys());
    this.#addresses = new GatedAddresses(() => this.#links.own(), log);
    this.#lease = leaseParameters({ tokenMs: host.tokenMs });
    const lengths = new LeaseLengths(this.#lease);
    this.times = {
      ...COMMON_TIMES,
      silenceMs: this.limits().silenceMs,
      profileTokenMs: host.tokenMs,
      ...tokenTimes(lengths, []),
      timesUnder: (weights) => tokenTimes(lengths, weights),
    };
    this.connectWitness = witnessConnections(configuration.clusterId, keys.stored);
    this.#daemon = this.#makeDaemon();
    this.#follower = new ConfigurationFollower({ apply: (text) => this.#daemon.apply(text), onNotice: log });
    this.#heartbeat = new Heartbeat({
      self: host.id,
      machine: keys.machine,
      key: keys.wire,
      port: host.apiPort,
      nodes: () => this.#members.nodes,
      nodeList: () => JSON.stringify(this.#members),
      onNodeList: (text) => this.#takeNodeList(text),
      votes: () => this.#votes,
      hasView: () => this.#hasView,
      hasPeers: () => this.#engine?.hasPeers() === true,
      runsRoles: () => this.#state !== null && runsRoles(this.#state, host.id),
      nowMs: monotonicMs,
      tokenMs: () => this.#members.tokenMs,
      onAside: (reason) => this.#standAside(reason),
      onNotice: log,
      onUnknown: (by, successor) => this.#noteUnknown(by, successor),
    });
  }

  async start(): Promise<void> {
    await this.#addresses.open();
    this.#heartbeat.start();
    this.#stuckCheck = new Chore(STUCK_CHECK_MS, () => this.#restartIfStuck());
    // Others may have joined while this node was down: a corosync that does not know them cuts them off from all other
    // nodes.
    if (this.#members.nodes.length > 1) await pause(FIRST_WORD_MS);
    // Do not wait for corosync: a node without its engine waits, and reports that.
    if (!this.#isStopped && this.#aside === null) this.#daemon.start();
  }

  /** Why there is no engine at the moment; null = there is, or it is on its way. */
  get problem(): string | null {
    if (this.#aside !== null || monotonicMs() - this.#unknown.atMs > UNKNOWN_MS) return this.#aside;
    const { by, successor } = this.#unknown;
    const name = this.#members.nodes.find((node) => node.id === by)?.name ?? `node ${by}`;
    return (
      `according to ${name}, this machine was evicted from the cluster` +
      `${successor === null ? "" : `, and ${successor} has replaced it`}. To let it join again: ` +
      "muster node reset --force, then muster node join TOKEN with a new token"
    );
  }

  /** As the cluster has it, while this node has no view and cannot know. */
  #takeNodeList(text: string): void {
    if (this.#hasView || text === JSON.stringify(this.#members)) return;
    this.#wanted = null;
    this.#log("the cluster's nodes have changed while this machine was away: the new list is used");
    this.#useMembers(JSON.parse(text) as KnownMembers);
  }

  #noteUnknown(by: NodeId, successor: string | null): void {
    const wasKnown = this.problem !== null;
    this.#unknown = { by, successor, atMs: monotonicMs() };
    if (!wasKnown) this.#log(this.problem!);
  }

  /** The nodes that this machine knows, also without a view. */
  get members(): KnownMembers["nodes"] {
    return this.#members.nodes;
  }

  /** Writes the present key for corosync, which does not use it yet. @throws the error of the system */
  stageKey(): void {
    this.#daemon.stageKey(Buffer.from(this.#keys.current.engineKey, "base64"));
  }

  /** Makes corosync use the present key, if it does not yet. @throws MusterError if corosync refuses or hangs */
  async activateKey(): Promise<void> {
    this.stageKey();
    await this.#daemon.activateKey();
  }

  #makeDaemon(): CorosyncDaemon {
    const place = clusterPaths.corosync(this.#directory);
    return new CorosyncDaemon({
      node: this.#host.id,
      configurationFile: join(place, "corosync.conf"),
      configuration: this.#text(),
      key: Buffer.from(this.#keys.current.engineKey, "base64"),
      mode: "supervise",
      limits: this.limits,
      onState: ({ state, reason }) => this.#log(`corosync is ${state}: ${reason}`),
      onNotice: this.#log,
    });
  }

  /**
   * Without its corosync this node is alone: its lease expires, its roles fail over, and the others are no longer
   * disrupted.
   */
  #standAside(reason: string | null): void {
    this.#aside = reason;
    this.#log(reason === null ? "all nodes reach each other again: this node returns" : `withdraws: ${reason}`);
    if (reason !== null) this.#engine?.leave("it has withdrawn");
    this.#restartDaemon();
  }

  #restartIfStuck(): void {
    const isAdmitted = this.#engine?.isAdmitted() ?? null;
    const isAbsent = this.#aside !== null || this.#daemon.state.state !== "running" || isAdmitted === null;
    const isApart = this.#engine?.hasPeers() === false && this.#heartbeat.lacksViewWithMajority;
    const seen = isAbsent ? "absent" : !isAdmitted ? "alone" : isApart ? "apart" : "admitted";
    if (!this.#stuck.isStuck(monotonicMs(), seen, this.limits().hangMs)) return;
    this.#log("corosync runs but does not connect this node to the others, and is restarted");
    this.#restartDaemon(true);
    this.#onStuck();
  }

  /** Stops corosync, and starts it again unless this node has withdrawn. */
  #restartDaemon(isStuck = false): void {
    // One after the other: the links may change their mind meanwhile.
    this.#changing = this.#changing
      .then(async () => {
        if (this.#isStopped) return;
        this.#follower.stop();
        await this.#daemon.stop(isStuck);
        if (this.#aside !== null || this.#isStopped) return;
        this.#daemon = this.#makeDaemon();
        this.#daemon.start();
      })
      .catch((error: unknown) => {
        // A full disk, for example. The other nodes continue while this one stays withdrawn unnecessarily.
        this.#log(`corosync could not be started again: ${error instanceof Error ? error.message : String(error)}`);
        setTimeout(() => this.#restartDaemon(), STAND_RETRY_MS).unref();
      });
  }

  create(self: Member, level: number): Engine {
    this.#hasView = false;
    this.#state = null;
    this.#memberSince.clear();
    this.#engine = createCorosyncEngine({
      clusterId: this.#configuration.clusterId,
      self,
      protocolVersion: PROTOCOL_VERSION,
      lowestVersion: Math.max(level, LOWEST_LEVEL),
      hangTimeoutMs: this.limits().hangMs,
      transfer: {
        ...this.#keys.identity,
        authority: this.#keys.current.authority,
        port: this.#host.transferPort,
        listenAddresses: this.#links.own(),
        peerOf: (id) => {
          const peer = this.#members.nodes.find((node) => node.id === id);
          return peer === undefined ? null : { ...peer, addresses: this.#links.addressesOf(id) };
        },
      },
      datagrams: {
        key: this.#keys.wire,
        port: this.#host.transferPort,
        addressesOf: (id) => this.#links.addressesOf(id),
        onHeard: (id) => this.#heartbeat.onDatagram(id),
      },
      linkNames: () => this.#links.names(),
      onNotice: this.#log,
      onLinks: () => this.#leaseRoutes.follow(),
      onMembership: (nodes) => this.#heartbeat.onMembership(nodes),
    });
    return this.#engine;
  }

  /** Through the links of corosync. */
  heardThrough(addresses: readonly string[]): readonly NodeId[] | null {
    const nowMs = monotonicMs();
    // A member that no link reaches is paused or about to be removed, which is not the fault of one network.
    for (const [id, since] of this.#memberSince)
      if (id !== this.#host.id && !this.links().some((link) => link.node === id && link.isConnected))
        this.#memberSince.set(id, { ...since, sinceMs: nowMs });
    const fresh = [...this.#memberSince]
      .filter(([, { sinceMs }]) => nowMs - sinceMs < LINKS_SETTLE_MS)
      .map(([id]) => id);
    const connected = this.#engine === null ? null : this.#links.connectedThrough(addresses);
    return connected === null ? null : [...new Set([...connected, ...fresh])];
  }

  hears(node: NodeId, withinMs?: number): boolean {
    return this.#heartbeat.hears(node, withinMs);
  }

  probe(address: string, bytes: number, onAnswer: () => void): void {
    this.#heartbeat.probe(address, bytes, onAnswer);
  }

  mayBeApartFrom(nodes: readonly NodeId[]): boolean {
    // After one permit, the others have won their claim or have lost their roles.
    if ((this.#engine?.unchangedMs() ?? 0) > lossTimes(this.#members.tokenMs).permitMs) return false;
    return this.#members.nodes.some(({ id }) => id !== this.#host.id && !nodes.includes(id) && this.hears(id));
  }

  links(): readonly LinkState[] {
    return this.#engine?.links() ?? [];
  }

  get isRealTime(): boolean | null {
    const { pid, state } = this.#daemon;
    return LACKS_PROCESSORS || pid === null || state.state !== "running" ? null : isRealTime(pid);
  }

  get configurationProblem(): string | null {
    return this.#follower.problem;
  }

  refused(): readonly Refusal[] {
    return this.#engine?.refused() ?? [];
  }

  releaseOf(self: Member): ReleaseOptions {
    const { clusterId } = this.#configuration;
    return {
      clusterId,
      self,
      table: gateTable(clusterId),
      channel: this.#leaseRoutes.group,
    };
  }

  createLease(self: Member, listener: LeaseListener): LeaseHost {
    const lease = new LeaseHost({
      parameters: this.#lease,
      freezeDeadlinePath: FREEZE_DEADLINE_PATH,
      limits: this.limits,
      ...this.#addresses.initial(),
      ...this.releaseOf(self),
      channel: this.#leaseRoutes.channelOf(self),
      realTimePriority: REAL_TIME_PRIORITY,
      onRepaired: (problem) =>
        this.#log(`another program changed the gate's tables, and Muster restored them: ${problem}`),
      ...listener,
    });
    this.#addresses.attach(lease);
    this.#leaseRoutes.attach(lease);
    return lease;
  }

  onStatus(status: LogStatus): void {
    this.#hasView = status.phase === "active";
    // The lease misses a change of the keys while its thread starts.
    if (this.#hasView) this.#leaseRoutes.followKeys();
    // After a cut the links take a moment to work again.
    if (status.phase === "waiting") this.#memberSince.clear();
  }

  onWeights(weights: WeightsInForce): void {
    this.#votes = newestVotes(weights);
  }

  /** Follows the configuration. A removed node stays known as long as it is a member: its roles have to leave first. */
  onState(state: ClusterState, members: readonly Member[]): void {
    this.#state = state;
    this.#noteMembers(members);
    const { tokenMs = this.#host.tokenMs } = knownWeights(state);
    const configured = membersOf(state);
    const leaving = withSameLinks(
      this.#members.nodes.filter(
        (node) => !configured.some(({ id }) => id === node.id) && members.some((member) => member.node === node.id),
      ),
      configured[0],
    );
    this.#wanted = { tokenMs, nodes: [...configured, ...leaving].sort((left, right) => left.id - right.id) };
    this.#followWanted();
  }

  /** In steps when links change, so that one always works. */
  #followWanted(): void {
    if (this.#wanted === null || this.#isStopped) return;
    const { tokenMs, nodes: wanted } = this.#wanted;
    const nodes = this.#links.next(wanted, [...this.#memberSince.keys()], monotonicMs());
    this.#step ??= nodes === wanted ? null : setTimeout(() => this.#nextStep(), STEP_MS).unref();
    if (tokenMs === this.#members.tokenMs && JSON.stringify(nodes) === JSON.stringify(this.#members.nodes)) return;
    if (tokenMs !== this.#members.tokenMs)
      this.#log(`corosync's token is now ${tokenMs} ms (before: ${this.#members.tokenMs} ms)`);
    this.#useMembers({ tokenMs, nodes });
  }

  #nextStep(): void {
    this.#step = null;
    this.#followWanted();
  }

  #useMembers(members: KnownMembers): void {
    this.#members = members;
    this.#engine?.listenOn(this.#links.own());
    this.#leaseRoutes.follow();
    try {
      writeMembers(this.#directory, this.#members);
    } catch (error) {
      this.#log(`the list of nodes could not be written: ${String(error)}`);
    }
    // The next corosync starts with it.
    if (this.#aside !== null) return;
    this.#follower.follow(this.#text());
  }

  #noteMembers(members: readonly Member[]): void {
    for (const id of this.#memberSince.keys())
      if (!members.some((member) => member.node === id)) this.#memberSince.delete(id);
    for (const { node, incarnation } of members)
      if (this.#memberSince.get(node)?.incarnation !== incarnation)
        this.#memberSince.set(node, { incarnation, sinceMs: monotonicMs() });
  }

  get adapters(): AdapterReader {
    return this.#addresses.adapters;
  }

  followAddresses(state: ClusterState, hasOtherResources?: boolean): void {
    this.#addresses.follow(state, hasOtherResources);
  }

  isAddressLeft(): boolean {
    return this.#addresses.isAnyLeft();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#stuckCheck?.stop();
    if (this.#step !== null) clearTimeout(this.#step);
    this.#heartbeat.stop();
    this.#follower.stop();
    await this.#changing;
    await this.#daemon.stop();
    this.#addresses.close();
  }

  #text(): string {
    const place = clusterPaths.corosync(this.#directory);
    return corosyncConfiguration({
      clusterName: this.#configuration.clusterName,
      clusterId: this.#configuration.clusterId,
      nodes: this.#members.nodes,
      machine: { id: this.#host.id, hostName: hostname() },
      tokenMs: this.#members.tokenMs,
      keyFile: join(place, "authkey"),
      stateDirectory: place,
      ...(LACKS_PROCESSORS && { niceValue: PREFERRED }),
      logFile: clusterPaths.corosyncLog(this.#directory),
    });
  }
}

/** So many ticks are sent in the time after which a silent member is missed. */
const TICKS_IN_DETECTION = 4;

/** Derives the log's timeouts from the lengths of the lease. */
function tokenTimes(lengths: LeaseLengths, weights: WeightsInForce): TokenTimes {
  const { detectionMs, takeoverWaitMs, permitWaitMs } = lengths.waiting(weights);
  return {
    tickMs: Math.floor(lengths.sending(weights).detectionMs / TICKS_IN_DETECTION),
    detectionMs,
    takeoverWaitMs,
    permitWaitMs,
    permitMs: lengths.acting(weights).permitMs,
  };
}
