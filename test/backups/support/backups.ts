import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { ResticWriter } from "../../../bench/support/restic-writer.ts";
import type { BackupList, BackupStatus, RoleBackupView } from "../../../src/model/backups/views.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import type { ClusterView } from "../../../src/model/views.ts";
import type { LabCluster } from "../../lab/support/cluster.ts";
import { ask } from "../../storage/rounds/commands.ts";
import { sh } from "../../support/sh.ts";
import { until } from "../../support/until.ts";
import type { Target } from "./targets.ts";

const POLL = { everyMs: 300 };
const COMMAND_LIMIT_MS = 600_000;

/** The backups of a lab's cluster, with the target `nas` and the job `nightly`. */
export class Backups {
  readonly cluster: LabCluster;
  readonly target: Target;
  /** The node that gets the commands. */
  node: string;

  constructor(cluster: LabCluster, target: Target, node: string) {
    this.cluster = cluster;
    this.target = target;
    this.node = node;
  }

  /** @param line without `muster`. @returns the exit code, and both outputs */
  async try(line: string): Promise<{ readonly code: number | null; readonly text: string }> {
    const host = this.cluster.host(this.node);
    const { code, stdout, stderr } = await host.run([...this.cluster.commandOn(this.node), ...parseCommandLine(line)], {
      timeoutMs: COMMAND_LIMIT_MS,
    });
    if (process.env["VERBOSE"] !== undefined)
      console.error(`${Math.round(performance.now() / 1_000)} s $ muster ${line}\n${stdout}${stderr}`);
    return { code, text: stdout + stderr };
  }

  async muster(line: string): Promise<string> {
    const { code, text } = await this.try(line);
    assert.equal(code, 0, `muster ${line}\n${text}`);
    return text;
  }

  async refused(line: string, reason: RegExp): Promise<void> {
    const { code, text } = await this.try(line);
    assert.notEqual(code, 0, `muster ${line}\n${text}`);
    assert.match(text.replaceAll(/\s+/g, " "), reason);
  }

  addTarget(more = ""): Promise<string> {
    return this.muster(`backup target add nas ${this.target.repository} ${this.target.options.join(" ")} ${more}`);
  }

  /** Nothing runs by the clock, and no verification is added to the times of a test. */
  async setUp(jobOptions = "--all"): Promise<void> {
    await this.addTarget("--verify-days 0");
    await this.muster(`backup job add nightly --at none ${jobOptions}`);
  }

  /** For many small backups, to a target that is a directory. */
  async useCheapKey(): Promise<void> {
    const key = JSON.parse(await this.restic("cat masterkey"));
    new ResticWriter(this.target.repository, key).useCheapKey(readFileSync(this.target.options[1]!, "utf8").trim());
  }

  status(): Promise<BackupStatus> {
    return this.ask<BackupStatus>("/v1/backup-status");
  }

  /** The ids of the complete backups of a role, oldest first. */
  async idsOf(role: string): Promise<string[]> {
    const { backups, problems } = await this.ask<BackupList>("/v1/backups");
    assert.deepEqual(problems, []);
    return backups.filter((one) => one.role === role).map(({ id }) => id);
  }

  async until(role: string, what: string, isTrue: (backup: RoleBackupView) => boolean): Promise<RoleBackupView> {
    let view: RoleBackupView | undefined;
    const check = async (): Promise<boolean> => {
      view = (await this.status()).backups.find((one) => one.role === role);
      return view !== undefined && isTrue(view);
    };
    await until(() => `the backup of ${role} ${what}: ${JSON.stringify(view)}`, check, {
      ...POLL,
      ignoresErrors: true,
    });
    return view!;
  }

  /** Starts a backup that takes long, and waits until it is in the middle of the data. @returns its node */
  async startSlowly(role: string): Promise<string> {
    await this.muster("backup target set nas --bandwidth 1");
    await this.muster(`backup run --roles '${role}' --no-wait`);
    const { node } = await this.until(role, "reads", ({ readBytes = 0 }) => readBytes > 1_000_000);
    // Only the next attempt gets this.
    await this.muster("backup target set nas --bandwidth 0");
    return node!;
  }

  async untilCleanedUp(): Promise<void> {
    await until(
      "the cleanup is done",
      async () => (await this.status()).targets[0]!.cleanup.state === "Succeeded",
      POLL,
    );
  }

  /** Runs restic itself on a node. */
  restic(args: string, node = this.node): Promise<string> {
    return sh(this.cluster.host(node), `${this.resticCommand} ${args}`);
  }

  get resticCommand(): string {
    return `restic --no-cache --repo ${this.target.repository} --password-file ${this.target.options[1]}`;
  }

  async problems(): Promise<string> {
    return (await this.ask<ClusterView>("/v1/cluster")).problems.join(" ");
  }

  /** The socket of a host with its own kernel cannot be reached from outside. */
  async ask<Answer>(path: string): Promise<Answer> {
    const { cluster, node } = this;
    if (!cluster.lab.hasKernels) return cluster.api(node).get<Answer>(path);
    return (await ask<Answer>(cluster.host(node), path)) ?? assert.fail(`${node} does not answer ${path}`);
  }
}
