import { replicaAssignments } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { Command, CoreInput } from "../../model/inputs.ts";
import type { ReplicaFigures } from "../../model/replicas/members.ts";
import type { MonitorOrder, MonitorReport } from "../../monitor/contract.ts";
import type { CommandOutcome } from "./environment.ts";

interface Options {
  nowMs(): number;
  state(): ClusterState;
  lineage(): number;
  order(order: MonitorOrder): void;
  read(done: () => void): void;
  /** @returns false = too many commands are waiting */
  send(command: Command, done: (outcome: CommandOutcome) => void): boolean;
}

/** A member publishes its figures every second. */
const FIGURES_AGE_MAX_MS = 5_000;

/** This node's part in replicated roles: it passes the state to its members, and their requests to the log. */
export class ReplicaFollower {
  readonly #self: NodeId;
  readonly #options: Options;
  readonly #figures = new Map<GroupId, { readonly atMs: number; readonly figures: ReplicaFigures }>();
  #sent = "[]";

  constructor(self: NodeId, options: Options) {
    this.#self = self;
    this.#options = options;
  }

  /** To be called after each entry, before its orders are carried out. */
  follow(input: CoreInput | null): void {
    if (input?.kind === "command" && input.command.verb === "database.batch") return;
    const assignments = replicaAssignments(this.#options.state(), this.#self, this.#options.lineage());
    const text = JSON.stringify(assignments);
    if (text === this.#sent) return;
    this.#sent = text;
    for (const role of this.#figures.keys())
      if (!assignments.some((one) => one.role === role)) this.#figures.delete(role);
    this.#options.order({ kind: "replicas", assignments });
  }

  onReport(report: Extract<MonitorReport, { kind: "replicaChange" | "replicaFigures" }>): void {
    const options = this.#options;
    if (report.kind === "replicaFigures")
      return void this.#figures.set(report.role, { atMs: options.nowMs(), figures: report.figures });
    const { id, role, change } = report;
    const answer = (refusal: string | null): void => {
      // The entry may have arrived inside a whole state.
      this.follow(null);
      options.order({ kind: "replicaChanged", id, refusal });
    };
    const send = (): void => {
      const node = options.state().tables.nodes.get(String(this.#self))?.name ?? "";
      const command = { verb: "replica.ledger", id: role, node, lineage: options.lineage(), change } as const;
      const done = ({ error }: CommandOutcome): void =>
        answer(error && String(error.details["problem"] ?? error.message));
      if (!options.send(command, done)) answer("too many commands are waiting");
    };
    // As for a disk: a node that can only send must not leave the view with the only complete copy.
    if (change.kind === "drop") options.read(send);
    else send();
  }

  /** The recent figures of this node's members, by the id of their role. */
  figures(): Record<GroupId, ReplicaFigures> {
    const recent = [...this.#figures].filter(([, { atMs }]) => this.#options.nowMs() - atMs < FIGURES_AGE_MAX_MS);
    return Object.fromEntries(recent.map(([role, { figures }]) => [role, figures]));
  }
}
