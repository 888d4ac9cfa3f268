import type { Generation } from "../../model/identifiers.ts";
import type { ExceededLimit, ReportedStatus } from "../../model/inputs.ts";
import { MEMO_LENGTH_MAX } from "../../model/objects.ts";
import type { ProviderRecord, ResourceRecord } from "../../model/objects.ts";
import type { Condition, ConditionKind } from "../../model/status/conditions.ts";
import { CONDITION_TEXT_MAX, CONDITION_LABELS, isConditionKind } from "../../model/status/conditions.ts";
import type { DiskConsent } from "../../model/storage/disks.ts";
import type { ChapLogin } from "../../model/storage/iscsi.ts";
import { printable } from "../../model/text/untrusted.ts";
import type { ProcessCopy } from "../../model/unmanaged-copies.ts";
import type { StopMode } from "../../model/vms/migrations.ts";
import { keyAccessOf } from "../key-access.ts";
import type { MonitorOptions } from "../options.ts";
import { noteRemainder } from "../processes/remainders.ts";
import type {
  Failure,
  PrivateValues,
  ResourceContext,
  RoleProcess,
  SpawnOptions,
  TypeStatus,
} from "../resource-type.ts";
import type { ReplicaLinks } from "./replica-links.ts";
import type { RoleOutput } from "./role-output.ts";

/** The part of an order that a type sees. */
export interface ContextOptions {
  readonly monitor: MonitorOptions;
  readonly groupName: string;
  readonly generation: Generation;
  readonly isHandover: boolean;
  readonly memo: string | null;
  readonly savedOn?: string | undefined;
  readonly chapLogins?: readonly ChapLogin[] | undefined;
  readonly startGeneration: Generation;
  readonly diskConsent: DiskConsent;
  readonly networkFiles?: string | undefined;
  readonly changeDiskLedger: ResourceContext["changeDiskLedger"];
  readonly replicas: Pick<ReplicaLinks, "linkOf">;
  readonly isOnHold: () => boolean;
  readonly hasLease: () => boolean;
  readonly storageVerdict: () => ResourceContext["storageVerdict"];
  /** The type reports a new status. */
  readonly onStatus: (change: ReportedStatus, reason: string | null) => void;
  /** A lasting condition has begun or changed; null = it is over. */
  readonly onCondition: (kind: ConditionKind, condition: Condition | null) => void;
}

/** The services of a resource lifecycle for its type. Values that can change are read on each use. */
interface ContextHost {
  readonly resource: () => ResourceRecord;
  readonly groupName: () => string;
  readonly values: () => PrivateValues;
  readonly providers: () => readonly ProviderRecord[];
  readonly spawn: (command: string, args: readonly string[], options: SpawnOptions) => RoleProcess;
  readonly mayStart: () => void;
  readonly workGroup: () => string;
  readonly isRestart: () => boolean;
  readonly stopMode: () => StopMode | null;
  readonly letsRunFinish: () => boolean;
  readonly isScoreCommand: (session: number) => boolean;
  readonly reportCopy: (copy: ProcessCopy) => void;
  readonly lastOutputLine: (prefix?: string | RegExp) => string | null;
  readonly progress: (how?: string) => void;
  readonly stillWaiting: (reason: string) => void;
  readonly fail: (failure: Failure, exceeded?: ExceededLimit) => void;
  readonly warn: (text: string) => void;
  readonly own: ResourceContext["ownAddress"];
  readonly disown: (address: string) => Promise<void>;
}

/** Builds a resource type's interface to Muster. */
export function resourceContext(
  options: ContextOptions,
  output: RoleOutput,
  signal: AbortSignal,
  lifecycle: ContextHost,
): ResourceContext {
  const { monitor, generation, isHandover, memo, diskConsent, isOnHold } = options;
  const { directory, clusterId, nodeId: node } = monitor;
  return {
    get resource() {
      return lifecycle.resource();
    },
    get values() {
      return lifecycle.values();
    },
    get providers() {
      return lifecycle.providers();
    },
    get groupName() {
      return lifecycle.groupName();
    },
    ...ofMonitor(monitor, lifecycle),
    generation,
    isHandover,
    memo,
    savedOn: options.savedOn ?? null,
    chapLogins: options.chapLogins ?? [],
    startGeneration: options.startGeneration,
    diskConsent,
    changeDiskLedger: options.changeDiskLedger,
    replication: options.replicas.linkOf(lifecycle.resource().group, signal, (replica) =>
      options.onStatus({ replica }, null),
    ),
    get isRestart() {
      return lifecycle.isRestart();
    },
    get isOnHold() {
      return isOnHold();
    },
    get hasLease() {
      return options.hasLease();
    },
    get storageVerdict() {
      return options.storageVerdict();
    },
    get letsRunFinish() {
      return lifecycle.letsRunFinish();
    },
    get stopMode() {
      return lifecycle.stopMode();
    },
    signal,
    log: (text) => output.log(text),
    warn: lifecycle.warn,
    spawn: (command, args, options) => lifecycle.spawn(command, args, options ?? {}),
    mayStart: lifecycle.mayStart,
    workGroup: lifecycle.workGroup,
    isScoreCommand: lifecycle.isScoreCommand,
    lastOutputLine: lifecycle.lastOutputLine,
    progress: lifecycle.progress,
    stillWaiting: lifecycle.stillWaiting,
    signalFailure: (failure, exceeded) =>
      lifecycle.fail(typeof failure === "string" ? { reason: failure } : failure, exceeded),
    reportCopy: ({ processId, startTicks }) => lifecycle.reportCopy({ processId, startTicks }),
    ownAddress: lifecycle.own,
    disownAddress: lifecycle.disown,
    noteRemainder: (remedy) => noteRemainder({ directory, clusterId, node, resource: lifecycle.resource().id }, remedy),
    ...reporting(options),
  };
}

type Reporting =
  | "setStatus"
  | "setCondition"
  | "setMemo"
  | "signalEmbeddedFailure"
  | "requestOffline"
  | "setSaveProblem"
  | "setGuestStatus";

/** The calls with which a type changes the status that is reported with its state. */
function reporting({ onStatus, onCondition }: ContextOptions): Pick<ResourceContext, Reporting> {
  return {
    setStatus: (status) => onStatus(checkStatus(status), null),
    setCondition: (kind, condition) => onCondition(kind, checkCondition(kind, condition)),
    setMemo: (text) => {
      if (typeof text !== "string" || text.length > MEMO_LENGTH_MAX)
        throw new Error(`setMemo: a string of at most ${MEMO_LENGTH_MAX} characters is required`);
      onStatus({ memo: text }, null);
    },
    signalEmbeddedFailure: (reason) => onStatus({ embeddedFailure: reason !== null }, reason),
    requestOffline: (reason) =>
      onStatus({ wantsOffline: true, ...(typeof reason === "string" && { offlineReason: printable(reason) }) }, null),
    setSaveProblem: (problem) => onStatus({ saveProblem: printable(problem ?? "", CONDITION_TEXT_MAX) }, null),
    setGuestStatus: (status) => onStatus(status, null),
  };
}

const STATUS_NAMES: readonly string[] = [
  "locked",
  "networkFailure",
  "osHeartbeat",
  "applicationReady",
  "busy",
  "storageStalled",
];

/** Validates a status from a third-party module. @throws Error naming what is wrong */
function checkStatus(status: TypeStatus): ReportedStatus {
  for (const [name, value] of Object.entries(status)) {
    if (!STATUS_NAMES.includes(name)) throw new Error(`setStatus: '${name}' is not one of ${STATUS_NAMES.join(", ")}`);
    if (typeof value !== "boolean") throw new Error(`setStatus: '${name}' must be true or false`);
  }
  return status;
}

/** Validates and bounds a condition from a third-party module. @throws Error naming what is wrong */
function checkCondition(kind: ConditionKind, condition: Omit<Condition, "kind"> | null): Condition | null {
  if (!isConditionKind(kind))
    throw new Error(`setCondition: '${String(kind)}' is not one of ${Object.keys(CONDITION_LABELS).join(", ")}`);
  if (condition === null) return null;
  if (typeof condition?.text !== "string" || condition.text === "") throw new Error("setCondition: a text is required");
  const { text, command } = condition;
  const hasCommand = typeof command === "string" && command.length <= CONDITION_TEXT_MAX;
  return { kind, text: printable(text, CONDITION_TEXT_MAX), ...(hasCommand && { command }) };
}

function ofMonitor(monitor: ContextOptions["monitor"], lifecycle: ContextHost) {
  const { clusterName, clusterId, nodeId, nodeName, directory, workingDirectory, isGated } = monitor;
  const keyAccess = () => keyAccessOf(monitor, lifecycle.resource().id);
  return { clusterName, clusterId, nodeId, nodeName, directory, workingDirectory, isGated, keyAccess };
}
