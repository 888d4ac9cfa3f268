import type { PrivateValues } from "../../monitor/resource-type.ts";
import { readKernelFile } from "../../platform/kernel-file.ts";

/** Podman raises these two limits above those of its caller, and fails where that is not permitted. -1 = none. */
export function processLimits(values: PrivateValues): { readonly nofile: number; readonly nproc: number } {
  const limits = readKernelFile("/proc/self/limits");
  const hard = (name: string): number => Number(new RegExp(`^Max ${name} +\\S+ +(\\d+)`, "m").exec(limits)?.[1] ?? -1);
  return { nofile: Number(values["LimitNOFILE"]) || hard("open files"), nproc: hard("processes") };
}
