import type { CommandOutcome } from "../consensus/node/environment.ts";
import type { ClusterState } from "../core/index.ts";
import type { Requester } from "../model/audit.ts";
import type { DryRun, Hypothesis, Plan } from "../model/explanations.ts";
import type { SessionFilter, ShareSession } from "../model/file-servers/settings.ts";
import type { NodeFinding } from "../model/findings.ts";
import type { Risks } from "../model/health.ts";
import type { CutView } from "../model/heartbeat.ts";
import type { Command } from "../model/inputs.ts";
import type { RunSliced } from "../model/sliced.ts";
import type { ValidationReport, ValidationRequest } from "../model/validation.ts";
import type { LeaseView } from "../model/views.ts";
import type { Secrets } from "../platform/security/secrets.ts";
import type { AgentTypes } from "./admission/agent-types.ts";
import type { PlannedRestore } from "./admission/restore-plan.ts";
import type { AlertSender } from "./alerts/sender.ts";
import type { TaskHealth } from "./controllers/task-health.ts";
import type { ClusterConfiguration } from "./directory/cluster-files.ts";
import type { ChangeLog } from "./events/change-log.ts";
import type { DatabaseListener } from "./events/database-watch.ts";
import type { Downtimes } from "./events/downtimes.ts";
import type { EventLog } from "./events/event-log.ts";
import type { ServiceHistory } from "./events/history.ts";
import type { OutputOfNodes } from "./events/output-of-nodes.ts";
import type { Joining } from "./peers/joining.ts";
import type { KeyKeeper } from "./peers/key-keeper.ts";
import type { Rpc } from "./peers/rpc.ts";
import type { UsageOfNodes } from "./usage/usage-of-nodes.ts";
import type { Reports } from "./validation/reports.ts";

export type ServiceStatus =
  | { readonly phase: "active"; readonly epoch: number; readonly members: readonly string[]; readonly orderer: string }
  | { readonly phase: "starting" | "forming" | "waiting" | "left"; readonly reason: string };

/** A link of the engine to another node, as this node sees it. */
export interface LinkView {
  readonly peer: string;
  /** 0 is the first address of the nodes, and so on. */
  readonly link: number;
  readonly isConnected: boolean;
}

/** The API's interface to the service of its node; there is no other entry point. */
export interface ServiceFacade {
  readonly nodeName: string;
  readonly configuration: ClusterConfiguration;
  readonly directory: string;
  readonly status: ServiceStatus;
  /** Calls this node or another one. */
  readonly rpc: Rpc;
  /** How other machines become nodes. */
  readonly joining: Pick<Joining, "checkIssue" | "issue" | "admit">;
  readonly history: Pick<ServiceHistory, "list" | "find" | "at" | "failovers"> & {
    readonly downtimes: Pick<Downtimes, "of" | "figuresOf">;
    readonly events: Pick<EventLog, "list" | "listen" | "own" | "figures" | "repeated">;
  };
  /** The output of role programs, from all nodes. */
  readonly output: Pick<OutputOfNodes, "list" | "follow">;
  /** Processor, memory and disk usage of nodes and roles. */
  readonly usage: Pick<UsageOfNodes, "ofNode" | "ofRole" | "latest">;
  readonly alerts: Pick<AlertSender, "test">;
  readonly secrets: Secrets;
  /** The reports of the validations that this node has led. */
  readonly validationReports: Reports;
  /** Hands the keys of a rotation to other nodes; null = all nodes are on this machine. */
  readonly keyKeeper: Pick<KeyKeeper, "offerTo"> | null;
  /** OCF agents that can become resource types. */
  readonly agents: Pick<AgentTypes, "installed" | "isUnregistered" | "show" | "callsHere">;
  /** This node's current findings. Other nodes receive only those that persist. */
  findings(): readonly NodeFinding[];
  /** The health of this node's background tasks. */
  readonly tasks: Pick<TaskHealth, "figures">;
  /** The single points of failure; null = not known for the cluster as it is now. */
  risks(): Risks | null;
  /**
   * For reading only, and only until the next turn of the event loop. @throws MusterError MUSTER_NO_QUORUM while the
   * node is between two incarnations
   */
  state(): ClusterState;
  /** Resolves when this node is in a view, or when none is about to form: a change of the view takes a moment. */
  viewSettled(): Promise<void>;
  /** Called after every change of state or status. @returns a function that unsubscribes */
  onChange(listener: () => void): () => void;
  /** The changes of each entry of the log, for subscribers. */
  readonly changes: Pick<ChangeLog, "listen" | "since" | "newest">;
  /** Called for every change of the key-value store. @returns a function that unsubscribes */
  onDatabaseChange(listener: DatabaseListener): () => void;
  /**
   * Carries out a command through the log; resolves when it is committed.
   *
   * @throws MusterError the refusal; MUSTER_NO_QUORUM when nothing was sent, MUSTER_TIMEOUT when it may still take
   *   effect
   */
  command(command: Command, timeoutMs: number, requester?: Requester): Promise<CommandOutcome>;
  /** Resolves when `state()` is at least as new as the cluster was at the call. */
  read(timeoutMs: number): Promise<void>;
  /** @throws MusterError what only the nodes know: MUSTER_RUNS_NOWHERE */
  dryRun(command: Command, run: RunSliced): Promise<DryRun>;
  /**
   * @param mayExamine also ask the nodes whether they could run the resources. That starts programs, opens secrets and
   *   reads files that the steps name, so it is only for callers who could carry the steps out
   */
  whatIf(steps: readonly Hypothesis[], run: RunSliced, mayExamine: boolean): Promise<Plan>;
  /**
   * The checks of a command that need this machine, but no other one.
   *
   * @param isTrusted also those that open secrets or start programs
   * @throws MusterError
   */
  check(state: ClusterState, command: Command, isTrusted: boolean): void;
  /** The command that makes a type known; null = it is known, or no OCF agent. @throws MusterError if no node has it */
  registrationOf(type: string): Promise<Command | null>;
  /**
   * Which of the commands of a restore can be carried out. Tries the witness and asks the nodes; changes nothing.
   *
   * @param unexamined the names of new resources that the nodes are not asked about
   */
  planRestore(
    state: ClusterState,
    commands: readonly Command[],
    unexamined?: ReadonlySet<string>,
  ): Promise<PlannedRestore>;
  /** Records the progress of an operation that this node runs. @param progress from 0 to 1, or what it waits for */
  reportProgress(operation: number, progress: number | string): void;
  /** Age of the oldest readiness check of this node; null = it has no result yet. */
  readinessAgeMs(): number | null;
  /** Has these nodes check their readiness now. Resolves when they have reported, or after `limitMs`. */
  checkReadiness(nodeNames: readonly string[], limitMs: number): Promise<void>;
  /** The SMB sessions of a file server that match, closed if asked. @throws MusterError */
  shareSessions(role: string, filter: SessionFilter, closes: boolean): Promise<readonly ShareSession[]>;
  /** Validates the cluster, and has the earlier reports of all nodes. */
  validation(): Promise<{
    run(request: ValidationRequest): Promise<ValidationReport>;
    readonly reports: Pick<Reports, "list" | "find">;
  }>;
  /**
   * The lease of this node; null where the machine proves more (the embedded engine). @throws MusterError while there
   * is none
   */
  lease(): Promise<LeaseView | null>;
  /** Links of the engine to the other nodes; null where it has none (the embedded engine). */
  links(): readonly LinkView[] | null;
  /** The effect of a network cut with this engine token: the lengths are those of the lease. */
  cutUnder(tokenMs: number): CutView;
}
