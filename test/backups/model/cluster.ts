import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import type { FastifyRequest } from "fastify";
import { runProcedure } from "../../../src/api/procedures/run.ts";
import { Work } from "../../../src/api/procedures/work.ts";
import * as core from "../../../src/core/index.ts";
import { taskKey } from "../../../src/model/backups/records.ts";
import type { InputOf, OutcomeOf, ProcedureName } from "../../../src/model/procedures/index.ts";
import { vmSpecOf } from "../../../src/model/vms/spec.ts";
import { sealCommand } from "../../../src/service/admission/secret-values.ts";
import { tendFormerData } from "../../../src/service/backups/former-data-keeper.ts";
import { runTask } from "../../../src/service/backups/tasks.ts";
import type { JobReply, NamedJob } from "../../../src/service/peers/jobs.ts";
import { doPlainJob } from "../../support/jobs.ts";
import { FacadeOfCore } from "../../unit/api/facade.ts";
import { DISK_BYTES, PASSWORD } from "./storage.ts";
import type { Storage } from "./storage.ts";

const CONTROL = { signal: new AbortController().signal, progress: () => undefined };
const SUPPORT = { hasKvm: true, machineTypes: ["pc-q35-7.2"], deprecatedMachineTypes: [], cpuModels: ["Nehalem"] };
const TASKS_MAX = 100;

export interface MadeBackup {
  readonly id: string;
  /** null = the configuration. */
  readonly role: string | null;
  readonly snapshots: readonly string[];
  readonly isIncremental: boolean;
}

/** The real procedures, core and tasks of a cluster with one node, in this process. Its guests are off. */
export class Cluster {
  readonly facade: FacadeOfCore;
  readonly id: string;
  onBackup: (backup: MadeBackup) => void = () => undefined;
  readonly #storage: Storage;

  constructor(id: string, storage: Storage) {
    const facade = new FacadeOfCore({ nodes: 1, clusterId: id, directory: `${storage.root}/${id}` });
    [this.facade, this.id, this.#storage] = [facade, id, storage];
    facade.wallTimeMs = () => Date.now();
    const { answers } = facade;
    answers.examine = () => ({ before: null, after: null });
    const doJob = async (job: NamedJob): Promise<JobReply> => {
      if (job.name === "vm.support") return { result: SUPPORT };
      return job.name.startsWith("vm.") ? storage.doVmJob(job) : doPlainJob(job, facade);
    };
    answers.job = async (_node, { start }) => ({ kind: "done", result: await doJob(start!) });
    const send = facade.command.bind(facade);
    facade.command = async (command, ...rest) => {
      const hasSecrets = command.verb.startsWith("backuptarget.");
      const outcome = await send(hasSecrets ? sealCommand(facade.state(), facade.secrets, command) : command, ...rest);
      // The procedures that send these wait for their tasks.
      if (["backupjob.run", "backup.verify", "backup.repair"].includes(command.verb)) await this.doDueWork();
      return outcome;
    };
  }

  get state(): core.ClusterState {
    return this.facade.state();
  }

  get status() {
    return core.describeBackupStatus(this.state);
  }

  /** What `muster status` reports as broken. */
  get problems(): string {
    return core
      .describeHealth(this.state, null)
      .broken.map(({ text }) => text)
      .join(" ");
  }

  run<Name extends ProcedureName>(name: Name, input: InputOf<Name>, dryRun = false): Promise<OutcomeOf<Name>> {
    const server = { audit: { onProcedure: () => undefined }, budget: { runner: () => undefined } };
    const request = {
      query: { dryRun: String(dryRun), timeoutMs: "1000" },
      headers: {},
      caller: null,
      socket: {},
      server,
    };
    const work = new Work(this.facade, request as unknown as FastifyRequest);
    return runProcedure(work, name, input, { limitMs: 0, isGivenUp: () => false });
  }

  async addTarget(): Promise<void> {
    const repository = `${this.#storage.root}/repository`;
    await this.run("backup target add", { name: "nas", repository, password: PASSWORD, verifyDays: 0 });
  }

  async createGuest(name: string, directory: string): Promise<void> {
    await this.run("vm create", {
      name,
      path: this.#storage.directory(directory),
      sizeBytes: DISK_BYTES,
      start: false,
    });
  }

  /** The paths of a guest's disks, by their names. */
  disksOf(role: string): Record<string, string> {
    const { disks } = vmSpecOf(core.vmOf(this.state, this.state.groupIdNamed(role)!)!.privateProperties);
    return Object.fromEntries(disks.map((one) => [one.name, one.source]));
  }

  /** What the keepers of a service do. */
  async doDueWork(): Promise<void> {
    const { facade, state } = this;
    for (const duty of core.formerDataDuties(state, Date.now())) await facade.command(duty);
    for (const former of core.allFormerData(state).filter(({ phase }) => phase === "discarding")) {
      const report = await tendFormerData(state, former, "n1", CONTROL.signal);
      if (report !== null) await facade.command(report);
    }
    for (let count = 0; await this.#doNextTask(); count++)
      assert.ok(count < TASKS_MAX, "tasks follow each other forever");
  }

  async #doNextTask(): Promise<boolean> {
    const { facade, state } = this;
    const { work } = core.nextBackupTask(state, { name: "n1", isOrderer: true }, Date.now()) ?? {};
    if (work === undefined) return false;
    const attempt = { task: taskKey(work), id: randomBytes(4).toString("hex") };
    await facade.command({ verb: "backup.begin", ...attempt, node: "n1", incarnation: 1 });
    const { directory, nodeName, secrets } = facade;
    const options = {
      directory,
      nodeName,
      secrets,
      clusterId: this.id,
      pools: null,
      savedFiles: async () => null,
      state: () => state,
    };
    const before = new Set(this.#storage.snapshots());
    const result = await runTask(options, core.taskOf(state, work), CONTROL.signal, CONTROL.progress);
    assert.ok(result.outcome === "succeeded" || /is damaged/.test(result.problem!), result.problem);
    await facade.command({ verb: "backup.finish", ...attempt, ...result });
    if (work.kind !== "backup") return true;
    const snapshots = this.#storage.snapshots().filter((id) => !before.has(id));
    const role = state.tables.groups.get(work.role ?? "")?.name ?? null;
    this.onBackup({ id: attempt.id, role, snapshots, isIncremental: result.backup?.increments !== undefined });
    return true;
  }
}
