import { existsSync, readFileSync } from "node:fs";

/** Without support in the processor (the module kvm_pvm), /dev/kvm opens but cannot boot an ordinary guest. */
export function mayHaveKvm(): boolean {
  return existsSync("/dev/kvm") && /^flags\b.*\b(vmx|svm)\b/m.test(readFileSync("/proc/cpuinfo", "utf8"));
}
