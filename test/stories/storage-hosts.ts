import * as core from "../../src/core/index.ts";
import type { ClusterState } from "../../src/core/index.ts";
import { DAY_MS, snapshotNameOf, taskKey } from "../../src/model/backups/records.ts";
import type { BackupOutcome } from "../../src/model/backups/records.ts";
import type { Command } from "../../src/model/inputs.ts";
import { snapshotVolume } from "../../src/model/pools/records.ts";
import { MIB, newMember, PoolNodes } from "../support/pool-nodes.ts";

interface StoryAccess {
  state(): ClusterState;
  nowWallMs(): number;
  /** Steps the command, and carries out its orders. */
  send(command: Command): void;
  print(kind: string, text: string): void;
}

/** Each duty can cause another. */
const ROUNDS = 4;

/** The lines of stories about pools and backups (README.md). */
export class StorageHosts {
  readonly #story: StoryAccess;
  readonly #nodes: PoolNodes;
  #attempts = 0;

  constructor(story: StoryAccess) {
    this.#story = story;
    this.#nodes = new PoolNodes(story.state, story.send);
  }

  readonly verbs: Readonly<Record<string, (first: string, rest: readonly string[]) => void>> = {
    pooled: (first) => this.#createPool(first.split(",")),
    devices: (node, [how]) => (this.#nodes.lvmOn(node).isMissing = how === "missing"),
    synchronization: (how) => (this.#nodes.synchronizes = how === "finishes"),
    duties: () => this.#doDuties(),
    lvm: () => this.#printVolumes(),
    nightly: () => this.#createJob(),
    attempt: (first, [outcome, ...reason]) =>
      outcome === "begins" ? this.#begin(first) : this.#finish(first, outcome as BackupOutcome, reason.join(" ")),
    backups: () => {
      for (const { role, state, reason } of core.describeBackupStatus(this.#story.state()).backups)
        this.#story.print("backup", `${role}: ${state}. ${reason}`.trimEnd());
    },
  };

  #createPool(nodes: readonly string[]): void {
    const { send } = this.#story;
    send({ verb: "pool.create", name: "main", members: nodes.map(newMember) });
    this.#nodes.follow();
    send({ verb: "disk.allocate", name: "data", pool: "main", sizeBytes: 100 * MIB, nodes: nodes.slice(0, 2) });
    this.#nodes.follow();
    send({ verb: "group.create", name: "db" });
    send({ verb: "resource.move", resource: "data", group: "db" });
    send({ verb: "resource.set", resource: "data", privateProperties: { MountPoint: "/srv/db" } });
    send({ verb: "group.online", group: "db", node: nodes[0]! });
  }

  #createJob(): void {
    const { send } = this.#story;
    send({ verb: "backuptarget.create", name: "nas", repository: "/nas", password: "sealed", verifyDays: 0 });
    send({ verb: "backupjob.create", name: "nightly", target: "nas", roles: ["db"], at: ["00:00"] });
    this.#doDuties();
  }

  #doDuties(): void {
    const { state, send, nowWallMs } = this.#story;
    const midnight = (): number => nowWallMs() - (nowWallMs() % DAY_MS) + DAY_MS;
    for (let round = 0; round < ROUNDS; round++) {
      this.#nodes.follow();
      core.poolDuties(state(), nowWallMs(), 0).forEach(send);
      core.operationDuties(state()).forEach(send);
      core.backupDuties(state(), nowWallMs(), midnight).forEach(send);
    }
  }

  #printVolumes(): void {
    for (const { node } of core.findPool(this.#story.state(), "main").members)
      this.#story.print("lvm", `${node}: ${[...this.#nodes.lvmOn(node).volumes.keys()].join(", ") || "no volumes"}`);
  }

  #begin(node: string): void {
    const { state, send, print, nowWallMs } = this.#story;
    const task = core.nextBackupTask(state(), { name: node, isOrderer: false }, nowWallMs());
    print("backup", `${node} claims ${task === null ? "nothing" : `a ${task.work.kind}`}`);
    if (task === null) return;
    const id = String(++this.#attempts).padStart(8, "0");
    send({ verb: "backup.begin", task: taskKey(task.work), id, node, incarnation: core.incarnationOf(state(), node)! });
    const snapshot = snapshotVolume(core.replicatedDisks(state())[0]!.disk.id, snapshotNameOf(id));
    if (task.work.kind === "backup") this.#nodes.lvmOn(node).volumes.set(snapshot, 100 * MIB);
  }

  #finish(node: string, outcome: BackupOutcome, problem: string): void {
    const { work, claim } = core.backupTasks(this.#story.state()).find((one) => one.claim?.node === node)!;
    const { id } = claim!;
    const backup = { id, consistency: "crash", sizeBytes: MIB, addedBytes: MIB, note: "" } as const;
    this.#story.send({ verb: "backup.finish", task: taskKey(work), id, outcome, problem, backup });
  }
}
