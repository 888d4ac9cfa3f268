import { readKernelFileOrNull } from "./kernel-file.ts";
import { PROGRAMS_SCOPE } from "./role-slice.ts";

/** The control group of systemd itself. */
export const INIT_UNIT = "init.scope";

/**
 * The system service that a process runs in, or INIT_UNIT for systemd. The programs of roles count as Muster's.
 *
 * @returns null in a login session or another scope, and if the process has exited
 */
export function unitOfProcess(processId: number): string | null {
  // With both versions of control groups mounted, systemd may use either.
  const groups = readKernelFileOrNull(`/proc/${processId}/cgroup`)?.match(/^(0:|\d+:name=systemd):.*$/gm) ?? [];
  const unit = groups
    .toReversed()
    .flatMap((group) => group.split("/"))
    .find((part) => /\.(service|scope)$/.test(part));
  if (unit === PROGRAMS_SCOPE) return "muster.service";
  return unit === INIT_UNIT ? (processId === 1 ? unit : null) : unit?.endsWith(".service") ? unit : null;
}
