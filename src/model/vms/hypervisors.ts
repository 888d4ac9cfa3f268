import { detectionTimeOf, PROFILES } from "../heartbeat.ts";
import { muster } from "../text/quote.ts";

/**
 * What a node runs on. A hypervisor can pause a machine together with its clock and its watchdog, which no lease covers
 * (docs/how-to/virtual-nodes.md). The names are those of `systemd-detect-virt`, such as "kvm", and these two.
 */
export const NO_HYPERVISOR = "none";
export const UNKNOWN_HYPERVISOR = "unknown";

/** The profile whose roles survive the usual pauses for snapshots and migrations. */
export const VIRTUAL_PROFILE = "slow";

/** Whether the machine is known to be virtual. */
export function isVirtual(hypervisor: string): boolean {
  return hypervisor !== NO_HYPERVISOR && hypervisor !== UNKNOWN_HYPERVISOR;
}

/** Whether the machine is known to be physical. */
export function isPhysical(hypervisor: string): boolean {
  return hypervisor === NO_HYPERVISOR;
}

/** "virtual (kvm)", "physical" or "unknown". */
export function hostKindText(hypervisor: string): string {
  if (isVirtual(hypervisor)) return `virtual (${hypervisor})`;
  return isPhysical(hypervisor) ? "physical" : UNKNOWN_HYPERVISOR;
}

/** The command that gives a running cluster the heartbeat of a profile. */
export function commandForProfile(profile: keyof typeof PROFILES): string {
  return muster`cluster set DetectionTime=${detectionTimeOf(PROFILES[profile]) / 1_000}s`;
}
