import type { LogStatus } from "../../src/consensus/log/types.ts";
import type { LogReplica } from "../../src/consensus/node/log-replica.ts";
import { isAdmitted } from "../../src/core/quorum/weights.ts";
import type { Voter, Weights } from "../../src/model/votes.ts";

type Readers = "status" | "committed" | "requestsWaiting" | "weights" | "lineage" | "tag" | "serveFetch" | "onDatagram";

/** What the world sees of a process is what its replica reports, whatever runs on it. */
export abstract class ReplicaProcess {
  protected abstract readonly replica: Pick<LogReplica<unknown>, Readers>;
  readonly #voter: Voter;

  constructor(voter: Voter) {
    this.#voter = voter;
  }

  onDatagram(...received: Parameters<LogReplica<unknown>["onDatagram"]>): void {
    this.replica.onDatagram(...received);
  }

  serveFetch(request: Uint8Array): Uint8Array {
    return this.replica.serveFetch(request);
  }

  get status(): LogStatus {
    return this.replica.status;
  }

  get committed(): number {
    return this.replica.committed;
  }

  get requestsWaiting(): number {
    return this.replica.requestsWaiting;
  }

  get storeIsAdmitted(): boolean {
    return isAdmitted(this.replica.weights, this.#voter);
  }

  get weights(): readonly Weights[] {
    return this.replica.weights;
  }

  get lineage(): number {
    return this.replica.lineage;
  }

  get promised(): number {
    return Number(this.replica.tag.split(":")[0]);
  }
}
