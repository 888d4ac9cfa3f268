import { cutUnder, leaseParameters } from "../consensus/lease/rules/parameters.ts";
import type { LogEntry, LogStatus } from "../consensus/log/types.ts";
import type { Handled } from "../consensus/node/core-state-machine.ts";
import type { CommandOutcome } from "../consensus/node/environment.ts";
import { refuseAboveLevel } from "../consensus/node/leveled-state-machine.ts";
import { checkedUpgrade, clusterHold, describeReadiness, domainMembers, dryRunSliced } from "../core/index.ts";
import { mailSettings, nodesStillChecking, refusalOf, refuseLiveHost, whatIfSliced } from "../core/index.ts";
import type { ClusterState, StepResult } from "../core/index.ts";
import type { Requester } from "../model/audit.ts";
import { propertyTexts } from "../model/commands/secrets.ts";
import { MusterError } from "../model/errors.ts";
import type { ClusterEvent } from "../model/events.ts";
import type { DryRun, Hypothesis, Plan } from "../model/explanations.ts";
import type { NodeFinding } from "../model/findings.ts";
import type { Risks } from "../model/health.ts";
import type { CutView } from "../model/heartbeat.ts";
import type { Command } from "../model/inputs.ts";
import type { RunSliced } from "../model/sliced.ts";
import type { LeaseView } from "../model/views.ts";
import { monotonicMs, withinMs } from "../platform/clock.ts";
import type { KeySource } from "../platform/key-ring.ts";
import { Secrets } from "../platform/security/secrets.ts";
import { probeTcp } from "../platform/tcp-probe.ts";
import { AgentTypes } from "./admission/agent-types.ts";
import { checkCommand, checkOfSteps, proofOf } from "./admission/command-check.ts";
import { testBeforeRestart } from "./admission/configuration-test.ts";
import { Examiner } from "./admission/examiner.ts";
import type { Inquiry } from "./admission/examiner.ts";
import { JoinedBatches } from "./admission/joined-batches.ts";
import { raiseLevel } from "./admission/raise-level.ts";
import { planRestore } from "./admission/restore-plan.ts";
import type { PlannedRestore } from "./admission/restore-plan.ts";
import { openCommand, openTarget, sealCommand, withoutSecretsOf } from "./admission/secret-values.ts";
import { refuseWitnessDisk } from "./admission/witness-disk.ts";
import { deliver } from "./alerts/delivery.ts";
import { AlertSender } from "./alerts/sender.ts";
import type { AlertSenderOptions } from "./alerts/sender.ts";
import type { ClusterValidation } from "./cluster-validation.ts";
import { TaskHealth } from "./controllers/task-health.ts";
import { carriedCore } from "./directory/carried-core.ts";
import { clusterPaths, nameOfNode, selfIn } from "./directory/cluster-files.ts";
import type { ClusterConfiguration } from "./directory/cluster-files.ts";
import { readKey } from "./directory/key-files.ts";
import { NodeKeys } from "./directory/node-keys.ts";
import { releaseDeleted } from "./domain/joining.ts";
import { DomainKeeper } from "./domain/keeper.ts";
import { embeddedEngines } from "./engines/engines.ts";
import type { EngineSource } from "./engines/engines.ts";
import { HostEngines } from "./engines/host-engines.ts";
import { leaseView } from "./engines/lease-view.ts";
import { ChangeLog } from "./events/change-log.ts";
import { DatabaseWatch } from "./events/database-watch.ts";
import { ServiceHistory } from "./events/history.ts";
import { OutputOfNodes } from "./events/output-of-nodes.ts";
import type { LinkView, ServiceFacade, ServiceStatus } from "./facade.ts";
import type { Incarnation } from "./incarnation.ts";
import { Incarnations } from "./incarnations.ts";
import { linksOf, whyWaiting } from "./information.ts";
import { createKeyKeeper } from "./key-setup.ts";
import { Joining } from "./peers/joining.ts";
import type { KeyKeeper } from "./peers/key-keeper.ts";
import { rolesEnding } from "./roles-ending.ts";
import { RpcHandlers } from "./rpc-handlers.ts";
import { readAfterNow, sendCommand } from "./sending.ts";
import type { ServiceOptions } from "./service-options.ts";
import { UpdateKeeper } from "./updates/keeper.ts";
import { Sampler } from "./usage/sampler.ts";
import { UsageOfNodes } from "./usage/usage-of-nodes.ts";
import { UserTypes } from "./user-types.ts";
import { Reports } from "./validation/reports.ts";
import { detectionMs, sightOf, ViewWatch } from "./view-watch.ts";

/** A command waits no longer for fresh readiness checks. */
const FRESH_CHECK_MS = 3_000;

const JOIN_TIMEOUT_MS = 15_000;

/** The Cluster Service of one node on the real world: processes, files, sockets, clocks. */
export class ClusterService implements ServiceFacade {
  readonly #options: ServiceOptions;
  readonly #listeners = new Set<() => void>();
  readonly #watch = new DatabaseWatch();
  readonly changes = new ChangeLog();
  readonly tasks: TaskHealth;
  readonly joining: Joining;
  readonly history: ServiceHistory;
  readonly output: OutputOfNodes;
  readonly usage: UsageOfNodes;
  readonly #sampler: Sampler;
  readonly agents: AgentTypes;
  readonly #examiner: Examiner;
  readonly alerts: AlertSender;
  readonly #engines: EngineSource;
  readonly #incarnations: Incarnations;
  readonly secrets: Secrets;
  /** The keys; null = all nodes are on this machine. */
  readonly keys: NodeKeys | null;
  readonly keyKeeper: KeyKeeper | null;
  /** The controller of updates; null = all nodes are on this machine. */
  readonly #updates: UpdateKeeper | null;
  readonly #types: UserTypes;
  readonly rpc: RpcHandlers;
  readonly #view = new ViewWatch(() => detectionMs(this.#engines, this.#incarnations.current));
  readonly #batches = new JoinedBatches((batch, timeoutMs) => this.#send(batch, timeoutMs));
  #status: ServiceStatus = { phase: "starting", reason: "the service is starting" };
  #evicted = false;
  readonly validationReports: Reports;
  #validation: Promise<ClusterValidation> | null = null;

  constructor(options: ServiceOptions) {
    this.#options = options;
    const { directory, configuration, log } = options;
    const { host } = configuration;
    this.tasks = new TaskHealth({ nodeName: options.node, nowMs: monotonicMs, log });
    const keys = (this.keys = host === undefined ? null : new NodeKeys(directory, configuration, host));
    const storedKeys = keys?.stored ?? readKey(directory);
    const secrets = (this.secrets = new Secrets(storedKeys, configuration.clusterId));
    const engine =
      keys &&
      new HostEngines(directory, configuration, host!, keys, log, () => this.history.events.corosyncRestarted());
    this.#engines = engine ?? embeddedEngines(directory, configuration, log);
    const incarnation = (): Incarnation | null => this.#incarnations.current;
    this.keyKeeper =
      keys && engine && createKeyKeeper(this, { configuration, keys, secrets, engine, incarnation, log });
    this.joining = new Joining({
      directory,
      configuration,
      state: () => this.state(),
      read: () => this.read(JOIN_TIMEOUT_MS),
      command: (command) => this.command(command, JOIN_TIMEOUT_MS),
      tokenMs: () => configuration.host?.tokenMs ?? 0,
      probe: probeTcp,
    });
    this.#sampler = this.#createSampler();
    this.rpc = new RpcHandlers({
      log: (line) => this.#options.log(line),
      nodeName: options.node,
      directory,
      configuration,
      secrets: this.secrets,
      incarnation,
      types: () => this.#types,
      history: () => this.history,
      alerts: () => this.alerts,
      updateActivity: () => this.#updates?.activity() ?? null,
      sampler: this.#sampler,
      examiner: async () => (await this.validation()).examiner,
      reports: () => this.validationReports,
    });
    const { rpc } = this;
    const self = (): ReturnType<typeof selfIn> => selfIn(configuration, options.node);
    const state = (): ClusterState | null => this.#incarnations.current?.node.stateMachine.state ?? null;
    this.agents = new AgentTypes(() => this.state(), rpc, options.node);
    this.#examiner = new Examiner(this.rpc);
    this.history = new ServiceHistory({
      rpc,
      path: clusterPaths.history(directory, options.node),
      self,
      state,
      log,
      onEvent: (event) => this.tasks.guardOf("alerts")(() => this.alerts.onEvent(event)),
    });
    this.alerts = this.#createAlerts(self, state);
    const isShared = configuration.host === undefined;
    this.output = new OutputOfNodes({ rpc, directory, node: options.node, isShared });
    this.usage = new UsageOfNodes(options.node, (request) => this.#sampler.answer(request), rpc);
    this.validationReports = new Reports(clusterPaths.validation(clusterPaths.node(directory, options.node)));
    this.#types = new UserTypes(this, log);
    this.#updates = isShared ? null : new UpdateKeeper({ service: this, self: () => self().id, incarnation, log });
    this.#incarnations = this.#createIncarnations(self, storedKeys);
  }

  #createIncarnations(self: () => ReturnType<typeof selfIn>, storedKeys: KeySource): Incarnations {
    const { directory, configuration, workingDirectory, start, log } = this.#options;
    return new Incarnations(
      {
        directory,
        configuration,
        self,
        workingDirectory,
        engines: this.#engines,
        secrets: this.secrets,
        storedKeys,
        keyKeeper: this.keyKeeper,
        history: this.history,
        lasting: [new DomainKeeper(this), this.#updates, this.#sampler, ...(this.#options.tasksOfApi?.(this) ?? [])],
        types: () => this.#types.loaded,
        alerts: this.alerts,
        tasks: this.tasks,
        log,
        report: (name, text, next) => this.history.events.own(name, text, { next }),
        ...(start === undefined ? {} : { start }),
      },
      {
        onFetch: (one, request) => this.rpc.answer(one, request),
        onEvents: (happened) => this.#onEvents(happened),
        onStatus: (one, status) => this.#onStatus(one, status),
        onEntry: (one, entry, handled, replayed) => this.#onEntry(one, entry, handled, replayed),
        onLeft: (reason) => this.#setStatus({ phase: "left", reason }),
      },
    );
  }

  #createSampler(): Sampler {
    const { node, directory, configuration } = this.#options;
    const running = () => {
      const { current } = this.#incarnations;
      return current && { state: current.node.stateMachine.state, inventory: current.monitor.inventory() };
    };
    return new Sampler({ node, directory, clusterId: configuration.clusterId, running });
  }

  #createAlerts(self: AlertSenderOptions["self"], state: AlertSenderOptions["state"]): AlertSender {
    return new AlertSender({
      self,
      state,
      rpc: this.rpc,
      cluster: this.configuration.clusterName,
      isActive: () => this.#status.phase === "active",
      known: (query) => this.history.events.known(query),
      command: (command, timeoutMs) => this.command(command, timeoutMs),
      guard: this.tasks.guardOf("alerts"),
      indicationOf: this.#options.indicationOf,
      deliver: (to, message, { mail = mailSettings(this.state()), ...more } = {}) =>
        deliver(openTarget(this.secrets, to), message, {
          ...more,
          mail: { ...mail, SmtpPassword: this.secrets.read(mail.SmtpPassword) },
        }),
    });
  }

  // ---- incarnations --------------------------------------------------------

  /** Starts the first incarnation. @throws MusterError when this node cannot run as it is set up */
  async start(lastExit: string | null = null): Promise<void> {
    await this.keyKeeper?.start();
    await this.history.open();
    await this.history.own.started(lastExit);
    try {
      await this.#engines.start();
      await this.#incarnations.begin();
    } catch (error) {
      const { code, message } = MusterError.from(error);
      // While the nodes of a cluster get a new version one after the other: it joins when the others have the same.
      if (code === "MUSTER_VERSION_MISMATCH" && this.configuration.host !== undefined)
        return this.#incarnations.retry(message);
      await this.#engines.stop();
      await this.history.close();
      throw error;
    }
  }

  /** Takes this node's roles offline and leaves. */
  async stop(reason: string, keepVms = false): Promise<void> {
    this.history.own.stopping(reason);
    await this.alerts.stop();
    await this.#incarnations.stop(reason, keepVms);
    await this.#engines.stop();
    await this.history.close();
  }

  /** Whether the cluster is on hold; null = between two incarnations. */
  get isOnHold(): boolean | null {
    const { current } = this.#incarnations;
    return current && clusterHold(current.node.stateMachine.state) !== null;
  }

  // ---- what happens --------------------------------------------------------

  #onEntry(incarnation: Incarnation, entry: LogEntry, handled: Handled, replayed: boolean): void {
    const { input, result } = handled;
    const { stateMachine } = incarnation.node;
    const guard = this.tasks.guardOf("notifications");
    guard(() => this.#watch.onEntry(entry, result));
    guard(() => this.changes.onEntry(entry, stateMachine.state, replayed));
    this.tasks.guardOf("history")(() => this.history.onEntry(entry, handled, stateMachine, replayed));
    if (input.kind === "weights") this.#notifyEngines(incarnation);
    this.#followConfiguration(incarnation, result);
  }

  /** The engine is notified of changes of the nodes; a node that was evicted leaves when its roles have left. */
  #followConfiguration(incarnation: Incarnation, result: StepResult): void {
    const { state } = incarnation.node.stateMachine;
    const isChanged = (name: string): boolean => result.changes.some(({ table }) => table === name);
    if (isChanged("resources") || isChanged("groups")) this.#engines.followAddresses?.(state, isChanged("resources"));
    if (this.#engines.onState === undefined || !result.changes.some((change) => change.table === "nodes")) return;
    this.#notifyEngines(incarnation);
    const own = state.tables.nodes.get(String(incarnation.member.node));
    const isReplaced = own?.isVacant === true && own.machine === this.keys?.machine;
    if ((own === undefined || isReplaced) && !this.#evicted) {
      this.#evicted = true;
      this.#options.log("this node was evicted from the cluster");
      this.#options.onEvicted?.();
    }
  }

  #notifyEngines(incarnation: Incarnation): void {
    const { status, weights } = incarnation.node.replica;
    this.#engines.onWeights?.(weights);
    if (status.phase === "active") this.#engines.onState?.(incarnation.node.stateMachine.state, status.members);
  }

  #onStatus(incarnation: Incarnation, status: LogStatus): void {
    const nameOf = (id: number): string => this.#nameOf(incarnation, id);
    this.#engines.onStatus?.(status);
    this.history.own.missed(incarnation, status, nameOf);
    this.#notifyEngines(incarnation);
    if (status.phase === "active") {
      this.#watch.onView(status.epoch, incarnation.node.replica.committed);
      this.#engines.followAddresses?.(incarnation.node.stateMachine.state);
      this.#registerTypesOnce(incarnation);
      this.#setStatus({
        phase: "active",
        epoch: status.epoch,
        members: status.members.map((member) => nameOf(member.node)),
        orderer: nameOf(status.orderer),
      });
    } else if (status.phase === "waiting") this.#setStatus({ phase: "waiting", reason: whyWaiting(status, nameOf) });
    else this.#setStatus({ phase: "forming", reason: status.reason });
  }

  #nameOf(incarnation: Incarnation, id: number): string {
    return nameOfNode(incarnation.node.stateMachine.state, this.configuration, id);
  }

  #registerTypesOnce(incarnation: Incarnation): void {
    if (incarnation.typesRegistered) return;
    incarnation.typesRegistered = true;
    this.#types
      .register(incarnation.node.replica.isOrderer)
      .catch((error: unknown) => this.#options.log(`resource types: ${String(error)}`));
  }

  #setStatus(status: ServiceStatus): void {
    this.#status = status;
    const incarnation = this.#incarnations.current;
    this.history.downtimes.onStatus(status.phase === "active");
    this.history.own.onStatus(status, () => (incarnation === null ? [] : rolesEnding(incarnation)));
    this.#view.onStatus(status);
    this.#notify();
  }

  #onEvents(happened: readonly ClusterEvent[]): void {
    for (const event of happened) this.#options.log(`${event.id} ${event.level} ${event.text}`);
    this.#notify();
  }

  #notify(): void {
    for (const listener of this.#listeners) this.tasks.guardOf("notifications")(listener);
  }

  // ---- facade --------------------------------------------------------------

  get nodeName(): string {
    return this.#options.node;
  }

  get configuration(): ClusterConfiguration {
    return this.#options.configuration;
  }

  get directory(): string {
    return this.#options.directory;
  }

  get status(): ServiceStatus {
    const problem = this.#engines.problem ?? this.keyKeeper?.problem ?? null;
    return this.#status.phase !== "waiting" || problem === null ? this.#status : { ...this.#status, reason: problem };
  }

  findings(): readonly NodeFinding[] {
    return this.#incarnations.current?.subsystems.findings() ?? [];
  }

  risks(): Risks | null {
    const incarnation = this.#incarnations.current;
    // The forecast counts on every node being able to start what it would get.
    if (incarnation === null || nodesStillChecking(incarnation.node.stateMachine.state).length > 0) return null;
    return incarnation.subsystems.losses.risks;
  }

  readonly shareSessions: ServiceFacade["shareSessions"] = async (...args) =>
    (await import("./file-servers/sessions.ts")).shareSessions(this.state(), this.rpc, ...args);

  validation(): Promise<ClusterValidation> {
    const risks = () => this.#incarnations.current?.subsystems.losses.byKind ?? null;
    return (this.#validation ??= import("./cluster-validation.ts").then(
      ({ ClusterValidation }) => new ClusterValidation(this, risks),
    ));
  }

  reportProgress(operation: number, progress: number | string): void {
    this.#incarnations.current?.subsystems.operations.report(operation, progress, monotonicMs());
  }

  readinessAgeMs(): number | null {
    return this.#incarnations.current?.subsystems.readiness.ageMs ?? null;
  }

  async checkReadiness(nodeNames: readonly string[], limitMs: number): Promise<void> {
    const answers = nodeNames.map((name) => this.rpc.ask(name, "checkReadiness", limitMs));
    await withinMs(Promise.all(answers), limitMs, null);
  }

  /** Commands that place roles are decided on current readiness, as far as the nodes report it in time. */
  async #awaitReadiness(command: Command): Promise<void> {
    const { verb } = command;
    const isDrain = verb === "node.pause" && command.drain === true;
    if (!isDrain && verb !== "group.online" && verb !== "group.move" && verb !== "resource.online") return;
    await this.#current().subsystems.readiness.untilAllChecked();
    // A move is often repeated right after its obstacle was fixed. A drain must not rest on a minute-old result.
    const role = verb === "group.move" ? String(command.group).toLowerCase() : null;
    if (!isDrain && role === null) return;
    const nodes = describeReadiness(this.state())
      .filter(({ problems }) => isDrain || problems.some((one) => one.role.toLowerCase() === role))
      .map(({ node }) => node);
    if (nodes.length > 0) await this.checkReadiness(nodes, FRESH_CHECK_MS);
  }

  state(): ClusterState {
    const incarnation = this.#current();
    const { state } = incarnation.node.stateMachine;
    state.lookedAtMs = incarnation.node.clusterNowMs();
    state.sight = this.#status.phase === "active" ? null : sightOf(incarnation, this.#view.lostForMs);
    state.failoverWaits = incarnation.lease?.failoverWaits ?? null;
    return state;
  }

  viewSettled(): Promise<void> {
    return this.#view.settled();
  }

  readonly onDatabaseChange: ServiceFacade["onDatabaseChange"] = (listener) => this.#watch.listen(listener);

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  command(given: Command, timeoutMs: number, requester?: Requester): Promise<CommandOutcome> {
    // Keys have no secrets, no types, and nothing that only a node can check.
    if (given.verb === "database.batch") return this.#batches.write(given, timeoutMs);
    if (given.verb === "cluster.upgrade")
      return raiseLevel(this, timeoutMs, (one) => this.#send(one, timeoutMs, requester));
    const send = given.verb === "group.delete" || given.verb === "resource.delete" ? this.#delete : this.#send;
    return this.#admit(given, timeoutMs).then(
      (command) => send.call(this, command, timeoutMs, requester),
      (error: unknown) => Promise.reject(withoutSecretsOf(this.state(), given, error)),
    );
  }

  /** A file server that is deleted also leaves its domain. */
  async #delete(command: Command, timeoutMs: number, requester?: Requester): Promise<CommandOutcome> {
    const untilMs = monotonicMs() + timeoutMs;
    const members = domainMembers(this.state());
    const outcome = await this.#send(command, timeoutMs, requester);
    const notes = await releaseDeleted(this, members, untilMs - monotonicMs());
    // Not every client shows the note.
    for (const note of notes) this.#options.log(note);
    return notes.length === 0 ? outcome : { ...outcome, note: [outcome.note ?? [], notes].flat().join(" ") };
  }

  /** @returns the command as it enters the log @throws MusterError why it must not */
  async #admit(given: Command, timeoutMs: number): Promise<Command> {
    const agent = this.agents.missing(given);
    if (agent !== null) await this.command(await this.agents.registration(agent), timeoutMs);
    // With a mistyped name, secrets are not recognized and would enter the log in clear text, to be refused only then.
    const mayHoldSecrets = propertyTexts(given).length > 0;
    if (mayHoldSecrets) await this.read(timeoutMs);
    const meant = openCommand(this.state(), this.secrets, given);
    this.#check(meant);
    const command = sealCommand(this.state(), this.secrets, given);
    const inquiry = this.#examiner.inquiryFor(this.state(), command);
    const refusal = mayHoldSecrets || inquiry !== null ? refusalOf(this.state(), command) : null;
    if (refusal !== null && mayHoldSecrets) throw MusterError.fromBody(refusal);
    await refuseWitnessDisk(this.state(), this.rpc, meant);
    await (proofOf(this.state(), meant, this) ?? (refusal === null && inquiry?.()));
    await testBeforeRestart(this.state(), this.rpc, command);
    await this.#awaitReadiness(command);
    return command;
  }

  #send(command: Command, timeoutMs: number, requester?: Requester): Promise<CommandOutcome> {
    const waiting = { timeoutMs, view: this.#view, reason: () => this.#reason() };
    return sendCommand(this.#current(), command, waiting, requester);
  }

  read(timeoutMs: number): Promise<void> {
    return readAfterNow(() => this.#current(), { timeoutMs, view: this.#view, reason: () => this.#reason() });
  }

  async dryRun(given: Command, run: RunSliced): Promise<DryRun> {
    const command = given.verb === "cluster.upgrade" ? checkedUpgrade(this.state()) : given;
    const agent = this.agents.missing(command);
    const registration = agent === null ? [] : [await this.agents.registration(agent)];
    this.#check(openCommand(this.state(), this.secrets, command));
    const sealed = sealCommand(this.state(), this.secrets, command);
    const outcome = await run(dryRunSliced(this.state(), sealed, registration));
    if (outcome.error === null)
      await (this.#refuseNowhere(sealed) ?? testBeforeRestart(this.state(), this.rpc, sealed));
    return outcome;
  }

  async whatIf(steps: readonly Hypothesis[], run: RunSliced, mayExamine: boolean): Promise<Plan> {
    const complete = mayExamine ? await this.agents.withRegistrations(steps) : steps;
    const check = checkOfSteps(this.configuration);
    // Each as it is after the steps before it: a program may be on a disk that one of them gives to its role.
    const inquiries = new Map<Command, Inquiry | null>();
    const plan = await run(
      whatIfSliced(this.state(), complete, (state, command) => {
        refuseAboveLevel(state, command, carriedCore);
        check(state, command);
        if (!mayExamine) return;
        if (/^(alert|node|cluster|quorum|realm)\./.test(command.verb))
          this.#check(openCommand(state, this.secrets, command), state);
        inquiries.set(command, this.#examiner.inquiryFor(state, command));
      }),
    );
    for (const inquiry of inquiries.values()) await inquiry?.();
    return plan;
  }

  check(state: ClusterState, command: Command, isTrusted: boolean): void {
    if (isTrusted) this.#check(openCommand(state, this.secrets, command), state);
    else checkOfSteps(this.configuration)(state, command);
  }

  registrationOf(type: string): Promise<Command | null> {
    return this.agents.registrationOf(type);
  }

  planRestore(from: ClusterState, commands: readonly Command[], exempt?: ReadonlySet<string>): Promise<PlannedRestore> {
    return planRestore(from, commands, {
      registration: async (command) => (command.verb === "resource.create" ? this.registrationOf(command.type) : null),
      admit: async (state, command) => {
        const meant = openCommand(state, this.secrets, command);
        this.#check(meant, state);
        await proofOf(this.state(), meant, this);
      },
      examine: (state, command) =>
        command.verb === "resource.create" && exempt?.has(command.name) === true
          ? null
          : this.#refuseNowhere(sealCommand(state, this.secrets, command), state),
    });
  }

  #check(command: Command, state = this.state()): void {
    refuseAboveLevel(state, command, carriedCore);
    checkCommand(state, command, { isGated: this.configuration.host !== undefined });
    if (command.verb === "node.replace" || command.verb === "node.add")
      refuseLiveHost(state, command, (node) => this.#engines.hears?.(node) ?? false);
  }

  /** @returns null if there is nothing to ask the nodes */
  #refuseNowhere(command: Command, state = this.state()): Promise<void> | null {
    return this.#examiner.inquiryFor(state, command)?.() ?? null;
  }

  async lease(): Promise<LeaseView | null> {
    const incarnation = this.#current();
    return incarnation.lease === null
      ? null
      : leaseView(this.nodeName, await incarnation.lease.status(), (id) => this.#nameOf(incarnation, id));
  }

  links(): readonly LinkView[] | null {
    const incarnation = this.#incarnations.current;
    return incarnation === null ? null : linksOf(this.#engines, (id) => this.#nameOf(incarnation, id));
  }

  cutUnder(tokenMs: number): CutView {
    return cutUnder(leaseParameters({ tokenMs: this.configuration.host?.tokenMs ?? tokenMs }), tokenMs);
  }

  #current(): Incarnation {
    const incarnation = this.#incarnations.current;
    if (incarnation === null) throw new MusterError("MUSTER_NO_QUORUM", { reason: this.#reason() });
    return incarnation;
  }

  #reason(): string {
    return this.#status.phase === "active" ? "the view is changing" : this.#status.reason;
  }
}
