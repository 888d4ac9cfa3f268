import type { ChildProcess } from "node:child_process";
import { readFileSync } from "node:fs";
import { programPath } from "../../platform/programs.ts";
import { until } from "../commands.ts";
import { LabError } from "../errors.ts";
import { LabHost } from "../host.ts";
import type { SpawnOptions } from "../host.ts";
import { diskFiles } from "../record.ts";
import { CHASSIS, chassisScript, initScript } from "./boot.ts";
import type { Request } from "./wire.ts";

const BOOT_LIMIT_MS = 120_000;

/** A host that runs user-mode Linux (`boot.ts`). */
export class KernelHost extends LabHost {
  /** What the kernel has printed since the host was switched on. @throws LabError when the host is off */
  get console(): string {
    return readFileSync(`/proc/${this.initProcessId}/root${CHASSIS.console}`, "utf8");
  }

  /**
   * The child is a relay: input, output, exit and the usual signals are those of the program, and SIGKILL kills the
   * program's process group. On a paused host the program starts when the host is resumed.
   */
  override spawn(argv: readonly string[], options: SpawnOptions = {}): ChildProcess {
    const { words, environment } = this.commandOf(argv, options);
    const request: Request = { argv: words, environment };
    return this.enter([process.execPath, programPath("labRelay"), JSON.stringify(request)], {
      stdio: options.stdio,
      detached: options.detached,
    });
  }

  protected override async boot(): Promise<void> {
    await this.runInChassis(
      chassisScript(this.record, this.plan, diskFiles(this.record)),
      initScript(this.record, this.plan),
    );
    await until(() => /^muster-lab: |Kernel panic/m.test(this.console), BOOT_LIMIT_MS).catch(() => {});
    const printed = this.console;
    if (printed.includes("muster-lab: ready")) return;
    await this.end();
    const problem = printed.split("Kernel panic")[0]!.trim().split("\n").slice(-12).join("\n");
    throw new LabError(
      "MUSTER_INTERNAL",
      `The kernel of the host '${this.name}' did not boot. Its last messages:\n${problem}`,
      "User-mode Linux needs ptrace and an executable /dev/shm, and does not run on processors with AMX. " +
        "Without --kernel, the hosts share the kernel of the machine.",
      { problem },
    );
  }
}
