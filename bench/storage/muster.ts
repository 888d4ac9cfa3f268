import type { Lab } from "../../src/lab/lab.ts";
import { stepLengthMs, stepText } from "../../src/model/failovers.ts";
import type { Failover } from "../../src/model/failovers.ts";
import { LabCluster } from "../../test/lab/support/cluster.ts";
import { ask } from "../../test/storage/rounds/commands.ts";
import { setUp, settledOwner } from "../../test/storage/rounds/database.ts";
import { scsi } from "../../test/storage/rounds/rigs/scsi.ts";
import { summarize } from "../report.ts";
import type { CaseResult } from "../report.ts";
import type { Contender } from "./contender.ts";

/** The cluster of the storage rounds, with the driver `scsi`. */
export class Muster implements Contender {
  readonly name = "Muster";
  readonly #cluster: LabCluster;

  private constructor(lab: Lab) {
    this.#cluster = new LabCluster(lab);
  }

  static async start(lab: Lab): Promise<Muster> {
    const muster = new Muster(lab);
    await setUp(muster.#cluster, "scsi", scsi);
    return muster;
  }

  settledOwner(): Promise<string> {
    return settledOwner(this.#cluster.host("n1"));
  }

  async startNode(name: string): Promise<void> {
    await this.#cluster.muster(name, "node", "start");
  }

  /** Where the time of the failovers went, by the cluster's own history. */
  async steps(): Promise<CaseResult[]> {
    const failovers = await ask<Failover[]>(this.#cluster.host(await this.settledOwner()), "/v1/failovers");
    const steps = (failovers ?? [])
      .filter(({ role, kind }) => role === "db" && kind === "failover")
      .flatMap((failover) => failover.steps)
      .filter((step) => stepLengthMs(step) !== null);
    return Array.from(Map.groupBy(steps, stepText), ([text, same]) =>
      summarize(
        `  ${text}`,
        "ms",
        same.map((step) => stepLengthMs(step)!),
      ),
    );
  }

  /** Unmounts the disk. A restart of the hosts then removes the services and their packet filters. */
  async stop(): Promise<void> {
    const { lab } = this.#cluster;
    await this.#cluster.muster(await this.settledOwner(), "role", "stop", "db");
    await lab.powerOff(...lab.hosts.map(({ name }) => name));
    await lab.powerOnAll();
  }
}
