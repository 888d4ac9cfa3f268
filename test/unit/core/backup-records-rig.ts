import assert from "node:assert/strict";
import * as core from "../../../src/core/index.ts";
import type { Repository } from "../../../src/drivers/backups/repository.ts";
import { readCatalogue } from "../../../src/model/backups/catalogue.ts";
import { DAY_MS, taskKey } from "../../../src/model/backups/records.ts";
import type { BackupTask, UpkeepWork } from "../../../src/model/backups/records.ts";
import type { StoredBackup } from "../../../src/model/backups/views.ts";
import { runUpkeep } from "../../../src/service/backups/upkeep.ts";
import { FIGURES, ModelRepository } from "../../support/model-repository.ts";
import { Driver } from "./driver.ts";

/** The real core, cleanup and verification, with the role `db`, the target `nas` and the job `nightly`. */
export class RecordsRig {
  readonly driver = Driver.started(1);
  readonly store = new ModelRepository();
  #attempts = 0;

  constructor(keepLast: number, appendOnly = false) {
    this.driver.do({
      verb: "backuptarget.create",
      name: "nas",
      repository: "/nas",
      password: "x",
      verifyDays: 0,
      appendOnly,
    });
    this.driver.do({ verb: "backupjob.create", name: "nightly", target: "nas", roles: null, at: [], keepLast });
    this.createRole("db");
  }

  get state() {
    return this.driver.state;
  }

  get listing(): core.Listing {
    return { target: "nas", catalogue: readCatalogue("nas", this.store.all) };
  }

  get listed() {
    return core.describeBackups(this.state, this.listing);
  }

  get problems(): string {
    const lines = core.describeHealth(this.state, null).broken.map(({ text, command }) => `${text} ${command}`);
    return lines.filter((line) => /backup/i.test(line)).join("\n");
  }

  eventCount(code: number): number {
    return core.events(this.state).filter((event) => event.code === code).length;
  }

  idOf(role: string): string {
    return `test/${this.state.groupIdNamed(role)}`;
  }

  createRole(name: string): void {
    const own = `data${this.driver.index}`;
    const privateProperties = { CommandLine: "/bin/postgres", DatabaseServer: "postgresql", DataDirectory: `/${own}` };
    this.driver.do({ verb: "group.create", name });
    this.driver.do({ verb: "resource.create", name: own, group: name, type: "Generic Application", privateProperties });
    this.driver.do({ verb: "group.online", group: name });
  }

  claim(): BackupTask | null {
    const next = core.nextBackupTask(this.state, { name: "node1", isOrderer: true }, this.driver.now);
    if (next === null) return null;
    const id = String(++this.#attempts).padStart(8, "0");
    this.driver.do({ verb: "backup.begin", task: taskKey(next.work), id, node: "node1", incarnation: 1 });
    return core.taskOf(this.state, next.work);
  }

  /** Does the work of a claim. @returns the report, which is not sent yet */
  async perform({ work, claim }: BackupTask, more: Partial<StoredBackup> = {}) {
    const { id, sinceWallMs: atWallMs, run } = claim!;
    const report = { verb: "backup.finish", task: taskKey(work), id, outcome: "succeeded" } as const;
    const repository = this.store as unknown as Repository;
    if (work.kind === "sweep") return report;
    if (work.kind !== "backup")
      return { ...report, ...(await runUpkeep(() => this.state, repository, work as UpkeepWork, claim!)) };
    const role = this.state.tables.groups.get(work.role!)!.name;
    const snapshots = this.store.add({ id, atWallMs, run, role, roleId: this.idOf(role), ...more });
    return { ...report, backup: { ...FIGURES, id, snapshots, ...(more.isPartial && { isPartial: more.isPartial }) } };
  }

  /** Does the work of the next task, and loses its report. @returns its id */
  async loseReport(): Promise<string> {
    const { verb, task, id } = await this.perform(this.claim()!);
    this.driver.do({ verb, task, id, outcome: "interrupted" });
    return id;
  }

  /** Does all that is due. */
  async settle(): Promise<void> {
    for (let count = 0, task = this.claim(); task !== null; task = this.claim()) {
      assert.ok(++count < 50, "the tasks never stop");
      const report = await this.perform(task);
      assert.ok(JSON.stringify(report).length < 60 * 1024, "the report fits into a command");
      this.driver.do(report);
      this.driver.wait(1);
    }
  }

  request(role = "db"): void {
    this.driver.wait(DAY_MS / 4);
    this.driver.do({ verb: "backupjob.run", job: "nightly", roles: [role] });
  }

  /** Makes a backup, and leaves its cleanup due. @returns its id */
  async backUp(role = "db", more: Partial<StoredBackup> = {}): Promise<string> {
    this.request(role);
    const report = await this.perform(this.claim()!, more);
    this.driver.do(report);
    return report.id;
  }

  async run(verb: "backup.verify" | "backup.compare" | "backup.repair", lost?: string[]): Promise<void> {
    this.driver.wait(1);
    this.driver.do({ verb, target: "nas", ...(lost && { lost }) });
    await this.settle();
  }

  /** The state as release 0.5 has left it. */
  forgetRecords(): void {
    const rows = core.durableRows(this.state).filter(({ table }) => !/^backup(Records|Inventories)/.test(table));
    this.driver.state = core.loadState(rows);
    this.driver.view();
    this.driver.wait(60_000);
    this.driver.do({ verb: "backuptarget.set", target: "nas" });
  }
}
