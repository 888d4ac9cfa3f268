import type { NodeId } from "../model/identifiers.ts";
import type { ExceededLimit, ReportedStatus } from "../model/inputs.ts";
import type { ProviderRecord, ResourceRecord, ResourceTypeRecord } from "../model/objects.ts";
import { requireProperties, validateProperties } from "../model/properties.ts";
import type { PropertyBag, PropertyValue, PropertyTable } from "../model/properties/definition.ts";
import { resolveReferences } from "../model/properties/references.ts";
import type { ReplicaChange } from "../model/replicas/ledger.ts";
import type { ReplicaAssignment, ReplicaFigures, ReplicaReport } from "../model/replicas/members.ts";
import { withLimits } from "../model/resource-types.ts";
import { ProtectionClasses } from "../model/states.ts";
import type { ProtectionClass } from "../model/states.ts";
import type { Condition, ConditionKind } from "../model/status/conditions.ts";
import type { DriverChange, LedgerAnswer } from "../model/storage/disk-ledger.ts";
import type { DiskConsent } from "../model/storage/disks.ts";
import type { ChapLogin } from "../model/storage/iscsi.ts";
import type { StorageVerdict } from "../model/storage/outage.ts";
import type { ProcessCopy } from "../model/unmanaged-copies.ts";
import type { StopMode } from "../model/vms/migrations.ts";
import type { Probe } from "../platform/probe.ts";
import type { SystemUser } from "../platform/users.ts";
import type { ProgramLimits } from "./processes/program-limits.ts";
import type { Remedy } from "./processes/remainders.ts";

/** For the reasons that people read: words of Muster's own types. */
export { describeExit } from "./exit-codes.ts";
export { LimitExceededError, reasonOf } from "./limits.ts";
export type { ProgramLimits } from "./processes/program-limits.ts";
export type { Remedy } from "./processes/remainders.ts";

/**
 * The contract between the Resource Monitor and a resource type: what Windows calls a resource DLL
 * (Windows: resource API). A type is a module whose default export is made by {@link defineResourceType};
 * docs/how-to/resource-types.md shows how to write one.
 */

/** Alive, not alive, or not alive for a reason that people will read. */
export type Health = boolean | Failure;

export interface Failure {
  readonly reason: string;
  /**
   * The resource's program has exited, or the resource has lost the protection that keeps a second copy out. It fails
   * at once, even on hold, and its remaining processes are killed. Any other failure leads to an orderly stop, and to
   * none on hold.
   */
  readonly isFinal?: boolean;
  /** With `isFinal`: the resource still has its protection, so `offline` stops its remaining processes in order. */
  readonly isOrderly?: boolean;
  /** Only from a health check: it is shown until a check passes, and stops nothing. The type has its own time limit. */
  readonly isWarning?: boolean;
  /** The kernel has killed it for lack of memory. Only needed for a process that `spawn` did not start. */
  readonly isOutOfMemory?: boolean;
}

/** The fields that a type may set with {@link ResourceContext.setStatus}. */
export type TypeStatus = Pick<
  ReportedStatus,
  "locked" | "networkFailure" | "osHeartbeat" | "applicationReady" | "busy" | "storageStalled"
>;

/** Values of the private properties; those that were not given have their defaults. */
export type PrivateValues = Readonly<Record<string, PropertyValue>>;

/** How a process exited. */
export interface ProcessExit {
  /** null when it was killed by a signal. */
  readonly code: number | null;
  readonly signal: string | null;
}

/** A process of the role's tree. It is killed when the resource stops, at the latest. */
export interface RoleProcess {
  readonly processId: number;
  /** Never rejects. */
  readonly exited: Promise<ProcessExit>;
  /** Sends a signal to the process and all others of its group; nothing happens when it has exited. */
  signalGroup(signal: NodeJS.Signals): void;
  /** Kills the process and all that it has started, in any group or session. It also works after its exit. */
  killAll(): Promise<void>;
  /** Sends SIGTERM to the same processes, and waits. @returns false if some still run after `limitMs` */
  stopAll(limitMs: number, abort: AbortSignal): Promise<boolean>;
  /** With `capture`, once it has exited: the last line it wrote. Otherwise null. */
  lastLine(): Promise<string | null>;
  /** With `capture`, once it has exited: the end of what it wrote, at most 8 KiB. Otherwise empty. */
  output(): Promise<string>;
  /** Limits that killed one of its processes, or refused it another one, since this was last asked. */
  reachedLimits(): readonly (keyof ProgramLimits)[];
}

export interface SpawnOptions {
  /** Default: the directory Muster was started in. */
  readonly currentDirectory?: string;
  /** Added to the environment of the service. */
  readonly environment?: Readonly<Record<string, string>>;
  /**
   * The program gets nothing of the environment of the service, only {@link SpawnOptions.environment} and what is
   * Muster's.
   */
  readonly isBare?: boolean;
  /** Report this process as the resource's. Default: the first one is. */
  readonly main?: boolean;
  /** Keep the end of its output for {@link RoleProcess.lastLine}, and out of the role's output file. */
  readonly capture?: boolean;
  /** Run it as this user, with the user's groups. Only root can do that. Default: as the service. */
  readonly user?: SystemUser | null;
  /**
   * Limits for the program and its descendants alone, in a control group of their own. The role's log lists those that
   * this machine cannot enforce. Default: it shares the limits of the resource with its other programs.
   */
  readonly limits?: ProgramLimits;
  /**
   * The program checks or stops the resource. It is outside the resource's limits, so it also runs when they are
   * reached.
   */
  readonly isControl?: boolean;
  /** The program does none of the resource's work, and is neither frozen nor limited with it. */
  readonly neverFreezes?: boolean;
}

/** The interface of a replicated role's resources to the cluster. Only built-in types can have a part in one. */
export interface Replication {
  /** The assignment; null = this node is not a member. */
  readonly assignment: ReplicaAssignment | null;
  /** The listener is called after each new assignment, until the resource stops. */
  watch(listener: () => void): void;
  /**
   * Asks the log. When it resolves, {@link Replication.assignment} shows the effect.
   *
   * @returns why it was refused, as a clause; null = it was accepted
   * @throws Error if the outcome is not known
   */
  change(change: ReplicaChange): Promise<string | null>;
  /** Reporting the same again costs nothing. */
  report(report: ReplicaReport): void;
  publish(figures: ReplicaFigures): void;
}

/** A type's interface to its resource and the monitor. One object per start of the resource. */
export interface ResourceContext {
  /** The record as it is now; an update replaces it. */
  readonly resource: ResourceRecord;
  readonly values: PrivateValues;
  /**
   * The resource's providers and their state, which the service keeps up to date. `looksAlive` is a good place to check
   * them again.
   */
  readonly providers: readonly ProviderRecord[];
  readonly groupName: string;
  readonly clusterName: string;
  /** The variables with which a program reaches the keys of its role. Those that it spawns have them. One is secret. */
  keyAccess(): Readonly<Record<string, string>>;
  /** Never changes, and no other cluster has it. */
  readonly clusterId: string;
  /** A node that joins can get the id of one that was removed. */
  readonly nodeId: NodeId;
  readonly nodeName: string;
  /** The node has a network of its own, which its service filters. */
  readonly isGated: boolean;
  readonly generation: number;
  /** The resource was online a moment ago, here or elsewhere: what it uses was the cluster's then. */
  readonly isHandover: boolean;
  /** The resource was started on this node before, and its role has not moved since. */
  readonly isRestart: boolean;
  /** The last value that an earlier start, on any node, passed to {@link ResourceContext.setMemo}; null = nothing. */
  readonly memo: string | null;
  /** Another node has just saved its state: a start that does not find that must fail. null = none has. */
  readonly savedOn: string | null;
  /** Only for a virtual machine: the logins of its shared disks. */
  readonly chapLogins?: readonly ChapLogin[];
  /** The generation of the order for this start: a later start has a higher one, on any node and in any role. */
  readonly startGeneration: number;
  /** For cluster disks: what an administrator has allowed for this start. */
  readonly diskConsent: DiskConsent;
  /** For cluster disks: changes what the cluster's log keeps about the disk with this id. */
  readonly changeDiskLedger: (disk: string, change: DriverChange) => Promise<LedgerAnswer>;
  readonly replication: Replication;
  /**
   * The resource's role or the cluster is on hold now: the type should not start, stop or repair anything by itself.
   */
  readonly isOnHold: boolean;
  /** false = the node's lease has expired, as after a pause, and another node may be running the resource now. */
  readonly hasLease: boolean;
  /**
   * "wait" = its storage, or that of a provider, does not answer, and failed checks do not count. "leave" = it has set
   * `storageStalled`, and must fail because only other nodes reach the storage. null = neither.
   */
  readonly storageVerdict: StorageVerdict | null;
  /** During `offline`: how an administrator or a quick migration wants it stopped; null = as it is configured. */
  readonly stopMode: StopMode | null;
  /** During `offline`: the stop is planned, and may wait for the run of a task. A further order can withdraw that. */
  readonly letsRunFinish: boolean;
  /** The state directory of the node. */
  readonly directory: string;
  /** The directory Muster was started in. */
  readonly workingDirectory: string;
  /** Aborted when the resource must stop at once: give up whatever is under way. */
  readonly signal: AbortSignal;
  /** One line to the role's output file, with the time and node before it. */
  log(text: string): void;
  /** Raises a warning event and logs it. The resource stays online. @param text a clause: "… and was added again" */
  warn(text: string): void;
  /**
   * Starts a program in the role's process tree: its own session, no standard input, output appended to
   * the role's output file. All processes of the tree are killed with the resource, whatever they do.
   *
   * @throws MusterError MUSTER_COMMAND_NOT_FOUND, MUSTER_INVALID_ARGUMENT (directory), or an Error when the
   *   resource may no longer start anything
   */
  spawn(command: string, args: readonly string[], options?: SpawnOptions): RoleProcess;
  /**
   * To be called last thing before something is started in another way than by `spawn`.
   *
   * @throws Error when the resource may no longer start anything
   */
  mayStart(): void;
  /**
   * The directory of the resource's control group, for a program that puts its processes into a group below it. They
   * are frozen, limited and killed with the resource. Call it before the first `spawn`, and start all programs with
   * `isControl`: a group that has others below it cannot hold processes.
   *
   * @throws Error if the node has no cgroup v2
   */
  workGroup(): string;
  /** Whether processes of this session belong to a run of ScoreCommand, and so are no part of the service. */
  isScoreCommand(session: number): boolean;
  /**
   * The last line the role's processes wrote that begins so, or matches the pattern; or null. For reasons, and so cut
   * to 200 characters. If the pattern has a group named `reason`, only that part is returned.
   */
  lastOutputLine(prefix?: string | RegExp): string | null;
  /**
   * Reports progress: PendingTimeout and DeadlockTimeout count from now again (the check point of Windows: resource
   * API).
   *
   * @param how how far a start is, as a clause: "40 % of the journal is read". People see it. A changed text
   *   counts for PendingTimeout, until the start has taken 20 times as long.
   */
  progress(how?: string): void;
  /**
   * Why `online` has not returned yet, as a clause: "tcp://… does not answer". `muster why` shows it, and so does the
   * failure when PendingTimeout aborts the start. DeadlockTimeout counts from now again.
   */
  stillWaiting(reason: string): void;
  /**
   * The resource has failed, noticed without a poll (Windows: restart and failover policy, asynchronous detection). On
   * hold, a failure that is not final takes effect at the release.
   *
   * @param exceeded the property of the resource whose limit it exceeded: the event explains how to raise it
   */
  signalFailure(failure: string | Failure, exceeded?: ExceededLimit): void;
  /**
   * Call it before a failure that is caused by a copy of the program that the cluster did not start. The failure is
   * then not counted, and the role starts on no node until that process has exited.
   */
  reportCopy(copy: ProcessCopy): void;
  /**
   * Sets status flags (Windows: resource states and flags); omitted flags are unchanged, and all are cleared when the
   * resource stops. `locked: true` asks administrators not to stop or move it now.
   *
   * @throws Error naming an unknown flag
   */
  setStatus(status: TypeStatus): void;
  /**
   * Reports a lasting condition, which every view shows until it is set to null or the stop of the resource begins. One
   * that is set during a stop lasts until the resource is offline. Setting the same again costs nothing.
   *
   * @throws Error for an unknown kind. A text is cut to 400 characters, and a longer command is left out.
   */
  setCondition(kind: ConditionKind, condition: Omit<Condition, "kind"> | null): void;
  /**
   * Has the cluster store a text for the next start. That takes a moment, and is lost if the node fails meanwhile.
   *
   * @throws Error if it is longer than 200 characters
   */
  setMemo(text: string): void;
  /**
   * From now on traffic of the address passes this node's gate, while the node's lease holds. Before the address is
   * there: what the gate does not know passes it. Without a gate (the embedded engine) nothing happens.
   *
   * @param announce is called when clients may have learned another holder of the address. It must not throw
   * @throws MusterError when the gate could not be changed
   */
  ownAddress(address: string, announce?: () => void): Promise<void>;
  /**
   * Blocks the traffic of the address. Call it before removing the address. It happens at the latest when the resource
   * stops.
   */
  disownAddress(address: string): Promise<void>;
  /**
   * The command that cleans up everything other than processes if the monitor is killed: it is run when all processes
   * have exited, and no other node starts the resource before it succeeds. null = nothing is left for it.
   */
  noteRemainder(remedy: Remedy | null): void;
  /**
   * The application inside has failed although the resource runs; EmbeddedFailureAction decides what follows. null = it
   * is healthy again.
   */
  signalEmbeddedFailure(reason: string | null): void;
  /**
   * The resource has finished by its own decision, as a guest that powers off: the cluster sets its role to offline.
   */
  requestOffline(reason?: string): void;
  /** For a type that can be saved: why that would fail now, as a clause; null = nothing is known against it. */
  setSaveProblem(problem: string | null): void;
  /** For virtual machines. What is left out stays as it is. */
  setGuestStatus(status: Pick<ReportedStatus, "guestAddresses" | "diskMove">): void;
}

/** The parameters for the target of a migration. */
export interface Receiving {
  /** This node's address on the migration network. Listen nowhere else. */
  readonly address: string;
  /** 32 bytes in hexadecimal, which only the two nodes of this attempt have. */
  readonly key: string;
}

/** The parameters for the source of a migration. */
export interface Sending {
  /** The result of `receive` on the target. */
  readonly ticket: string;
  readonly key: string;
  /** Aborted when the migration is to be cancelled. */
  readonly signal: AbortSignal;
  /** @param fraction from 0 to 1 */
  progress(fraction: number): void;
}

/**
 * Moves a resource while it runs (docs/proofs/guests.md, "Live migration"). The core decides which copy runs: neither
 * may continue by itself once `send` has returned. Checks are not called for a paused copy, but are during `send`.
 * `offline` of a paused copy must only let it exit, within seconds.
 */
export interface Migration<State> {
  /**
   * Called instead of `online`: starts a copy that waits for the state, and stays paused when it has it. It must not
   * write or send anything, nor fence the source.
   *
   * @returns a ticket for `send`, of at most 500 characters
   */
  receive(context: ResourceContext, state: State, receiving: Receiving): Promise<string>;
  /**
   * Returns when the target has confirmed the whole state, and this copy is paused with its writes stored. It has no
   * time limit, and must give up by itself when it makes no progress.
   *
   * @returns how it went, as a clause: "72 MiB in 1.2 s"
   * @throws why it failed, only when this copy runs again. If it cannot, signal a final failure first.
   */
  send(context: ResourceContext, state: State, sending: Sending): Promise<string>;
  /** Lets a paused copy run: the target's after the change of owner, or the source's if there is none. */
  resume(context: ResourceContext, state: State): Promise<void>;
  /**
   * Pauses it and writes its state, so that the `offline` that follows loses nothing. It must give up by itself when it
   * makes no progress. `offline` may come meanwhile.
   *
   * @returns why it is not saved and runs as before, as a clause; null = it may be stopped
   */
  save(context: ResourceContext, state: State): Promise<string | null>;
  /** Whether `offline` has left a saved state for the next start. */
  isSaved(context: ResourceContext, state: State): boolean;
}

/** For a type whose work stops when its processes are frozen (docs/proofs/frozen-programs.md). */
export interface Freezing<State> {
  /** A start may leave only helpers behind, so the promise to freeze waits for a process that lasts. */
  readonly needsLastingProcess?: boolean;
  /** Whether its work is over, so that nothing of it is left to freeze. */
  hasCompleted?(context: ResourceContext, state: State): boolean;
  /** Names anything that this start has set up which works without its processes, as a clause; null = nothing. */
  whyNotEnough?(context: ResourceContext, state: State): string | null;
}

/** The environment that a type may rely on. */
export interface Surroundings {
  /** The cluster spans hosts, and its nodes have gates; otherwise it is the embedded engine's. */
  readonly isGated: boolean;
}

/** A machine on which a resource may have to run. */
export interface Place extends Surroundings {
  /** The state directory of the node. */
  readonly directory: string;
  /** The directory Muster was started in. */
  readonly workingDirectory: string;
}

/** The context of `whyNotHere`. */
export interface Examining extends Place {
  /**
   * False before a resource is created or changed. True for the readiness checks that every node repeats afterwards.
   * These must be cheap, and must not take the role's own running copy, here or on another node, for a problem.
   */
  readonly isReadinessCheck: boolean;
  /** Whether the resource runs on this machine now, or may. */
  readonly mayRunHere: boolean;
  /** The resource has failed on this node, and no check has passed since. A problem then counts as the cause. */
  readonly isAfterFailure?: boolean;
  /** Its role starts later, in place of a service that may still have its address or port, or run its unit. */
  readonly isPrepared?: boolean;
  readonly probe: Probe;
}

type MaybePromise<T> = T | Promise<T>;

/**
 * The entry points of a type. Of one resource they are never called at the same time, except `terminate`, which may
 * come while any other is running, and `offline`, which may come during a check. Throwing means: it failed, for this
 * reason. Nothing may block the thread: other resources share it.
 */
export interface ResourceTypeDefinition<State = unknown> {
  /** Unique; case counts. */
  readonly name: string;
  readonly description?: string;
  /** Poll intervals that differ from LooksAlive 5000 ms, IsAlive 60 000 ms, for all resources of the type. */
  readonly properties?: PropertyBag;
  readonly privateProperties?: PropertyTable;
  /**
   * Which process does the work, and so holds the lock that keeps a second copy from starting elsewhere. "monitor"
   * (default): this process, and the processes it started. "processes": only the processes that were started before
   * `online` returned; a hung monitor then does not stand in the way of a new owner.
   */
  readonly lockHolder?: "monitor" | "processes";
  /** `spawn` is refused then, and a start need not search the machine for processes of an earlier copy. */
  readonly startsNoPrograms?: boolean;
  /**
   * `offline` can stop a start that has not finished, and may be called while `online` is running. Otherwise the
   * processes of such a start get SIGTERM.
   */
  readonly stopsWhileStarting?: boolean;
  /** `offline` gives each process the signal and the time that it needs, so what is left is killed at once. */
  readonly stopsAllProcesses?: boolean;
  /**
   * What keeps two hosts from running it at once, where hosts are apart (docs/proofs/lease.md); default: its
   * process is killed.
   */
  readonly protection?: ProtectionClass;
  /**
   * Set if the type's processes are frozen while the node has no lease, which shortens the takeover wait. Default: they
   * are not frozen.
   */
  readonly freezing?: Freezing<State>;
  /** The monitor looks for writes of its programs to mounted file servers. `freezing` implies this. */
  readonly runsProgramsOfUsers?: boolean;
  /** Checks what the property table cannot express. @throws Error with the problem */
  validate?(values: PrivateValues, surroundings: Surroundings): void;
  /**
   * Why this node cannot run it, as a clause; null = nothing is known against it. Asked on every node before a resource
   * is created or changed, and then at least once a minute. It only reads, for a second at most.
   */
  whyNotHere?(values: PrivateValues, place: Examining): MaybePromise<string | null>;
  /** Longest time an IsAlive call may take, ms, when the type knows better than the monitor. */
  isAliveLimitMs?(values: PrivateValues): number;
  /** Where and as whom ScoreCommand runs. Default: as the service. */
  placeOfPrograms?(context: ResourceContext, state: State): SpawnOptions;
  /** The control groups of its processes that `spawn` did not start. The monitor reports the limits that they reach. */
  controlGroups?(state: State): readonly string[];
  /** Makes what one start needs; must not start anything. Its result is handed to all others. */
  open?(context: ResourceContext): MaybePromise<State>;
  /** Returns when the resource serves. Bounded by PendingTimeout without {@link ResourceContext.progress}. */
  online(context: ResourceContext, state: State): MaybePromise<void>;
  /** Only the built-in Virtual Machine is migrated by the core. */
  readonly migration?: Migration<State>;
  /**
   * Called when the resource's values have changed. After a change during its start, the call comes once the resource
   * is online. Must return at once.
   */
  changed?(context: ResourceContext, state: State): void;
  /**
   * Stops it in order, also after a failure that is not final. What is left when it returns gets SIGTERM, and is killed
   * after StopTimeout or five seconds.
   */
  offline?(context: ResourceContext, state: State): MaybePromise<void>;
  /** Stops it at once; also after a final failure or a failed `offline`. Its processes are killed anyway. */
  terminate?(context: ResourceContext, state: State): MaybePromise<void>;
  /** Cheap (< 300 ms); false makes the monitor ask `isAlive` at once. */
  looksAlive?(context: ResourceContext, state: State): MaybePromise<Health>;
  /** Thorough; the resource fails after HealthCheckThreshold failures in a row, or one that is final. */
  isAlive?(context: ResourceContext, state: State): MaybePromise<Health>;
  /**
   * Called when all processes have exited, if `online` was called: cleans up everything other than processes, such as a
   * mount, and may start programs for it. Returns what is still there, with what helps; it is called again then, and
   * the resource is not offline before it returns null.
   */
  clear?(context: ResourceContext, state: State): MaybePromise<string | null>;
  /** Frees what `open` made. The last call of a start. */
  close?(context: ResourceContext, state: State): MaybePromise<void>;
}

export interface ResourceType extends ResourceTypeDefinition {
  readonly description: string;
  readonly properties: PropertyBag;
  readonly privateProperties: PropertyTable;
  readonly lockHolder: "monitor" | "processes";
  /** The trait of a built-in type. */
  readonly isInfrastructure?: true;
}

const brand = Symbol.for("muster.resourceType");
const entryPoints = [
  "validate",
  "whyNotHere",
  "isAliveLimitMs",
  "placeOfPrograms",
  "controlGroups",
  "open",
  "online",
  "changed",
  "offline",
  "terminate",
  "looksAlive",
  "isAlive",
  "clear",
  "close",
] as const;

/**
 * Makes a resource type, checking what the compiler cannot see in a module that was written elsewhere.
 *
 * @throws Error that names what is wrong
 */
export function defineResourceType<State = undefined>(definition: ResourceTypeDefinition<State>): ResourceType {
  if (typeof definition !== "object" || definition === null) throw new Error("a resource type must be an object");
  const { name } = definition;
  if (typeof name !== "string" || name.trim() === "" || name.length > 260)
    throw new Error("name: a resource type must have a name of 1 to 260 characters");
  for (const entry of entryPoints) {
    const value: unknown = definition[entry];
    if (value === undefined && entry !== "online") continue;
    if (typeof value !== "function") throw new Error(`${entry}: the type '${name}' must have a function here`);
  }
  const privateProperties = definition.privateProperties ?? [];
  checkTable(name, privateProperties);
  const lockHolder = definition.lockHolder ?? "monitor";
  if (lockHolder !== "monitor" && lockHolder !== "processes")
    throw new Error(`lockHolder: '${String(lockHolder)}' must be monitor or processes`);
  const { protection } = definition;
  if (protection !== undefined && !ProtectionClasses.includes(protection))
    throw new Error(`protection: '${String(protection)}' must be one of ${ProtectionClasses.join(", ")}`);
  const type = {
    ...(definition as ResourceTypeDefinition),
    description: definition.description ?? "",
    properties: definition.properties ?? {},
    privateProperties,
    lockHolder,
    [brand]: true,
  };
  return Object.freeze(type);
}

/** True for what {@link defineResourceType} of any copy of Muster made. */
export function isResourceType(value: unknown): value is ResourceType {
  return typeof value === "object" && value !== null && (value as Record<symbol, unknown>)[brand] === true;
}

/** The cluster's record of the type; services send it as the command `type.register`. */
export function toResourceTypeRecord(type: ResourceType): ResourceTypeRecord {
  const { name, description, properties, privateProperties, protection } = type;
  return { name, description, properties, privateProperties, ...(protection === undefined ? {} : { protection }) };
}

/**
 * The values in force of a resource's private properties, checked.
 *
 * @param address what %ADDRESS% stands for
 * @throws MusterError naming the property, or the type's own Error
 */
export function privateValuesOf(
  type: ResourceType,
  bag: PropertyBag,
  surroundings: Surroundings = { isGated: false },
  address: string | null = null,
): PrivateValues {
  validateProperties(withLimits(type).privateProperties, bag, `a resource of type ${type.name}`);
  requireProperties(type.privateProperties, bag, type.name);
  const values: Record<string, PropertyValue> = {};
  for (const definition of type.privateProperties) values[definition.name] = bag[definition.name] ?? definition.default;
  const resolved = resolveReferences(type.name, values, address);
  type.validate?.(resolved, surroundings);
  return resolved;
}

function checkTable(type: string, table: PropertyTable): void {
  if (!Array.isArray(table)) throw new Error(`privateProperties: the type '${type}' must have a list here`);
  const seen = new Set<string>();
  for (const property of table) {
    if (typeof property?.name !== "string" || !/^[A-Za-z][A-Za-z0-9_]*$/.test(property.name))
      throw new Error(
        `privateProperties: '${String(property?.name)}' is not a name for a property: use letters and digits`,
      );
    if (seen.has(property.name)) throw new Error(`privateProperties: '${property.name}' is listed twice`);
    if (!["number", "string", "boolean", "stringList"].includes(property.type))
      throw new Error(`privateProperties: '${property.name}' has the unknown type '${String(property.type)}'`);
    if (property.default === undefined) throw new Error(`privateProperties: '${property.name}' has no default`);
    seen.add(property.name);
  }
}
