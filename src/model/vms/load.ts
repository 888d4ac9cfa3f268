import type { ResourceId } from "../identifiers.ts";

/** A node's capacity for virtual machines, and its measured load. Processor time is in thousandths of a processor. */
export interface LoadReport {
  readonly memoryMib: number;
  readonly processors: number;
  /** Used by everything except guests, on average over the last five minutes. */
  readonly otherMemoryMib: number;
  readonly otherMillicores: number;
  /** Used by each guest that runs there, on average over the same time. */
  readonly machines: Readonly<Record<ResourceId, number>>;
}

/** Guests in one report. Further ones count as other load. */
export const LOAD_VMS_MAX = 1_024;
