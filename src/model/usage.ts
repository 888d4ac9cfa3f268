/** Processor, memory and disk usage of nodes and roles. An unmeasured value is null, never 0. */

/** One measurement of a node, or of a role on one node. */
export interface UsageSample {
  /** Wall time; a multiple of the step. */
  readonly atMs: number;
  /** Where it was measured. */
  readonly node: string;
  /** Processors busy on average since the previous sample: 0.25 = a quarter of one. */
  readonly processors: number | null;
  /** Without caches that the kernel can drop. */
  readonly memoryBytes: number | null;
  /** For a node: the file system of Muster's state directory. For a role: the sum over its mounted cluster disks. */
  readonly diskUsedBytes: number | null;
  /** Read and written. */
  readonly diskBytesPerS: number | null;
}

/** The last hour of a node or a role. */
export interface UsageView {
  /** Between samples; a larger gap means "not known". */
  readonly stepMs: number;
  /** Oldest first. A role with several instances has samples of several nodes with the same `atMs`. */
  readonly samples: readonly UsageSample[];
  /** The node's capacity; null for a role. */
  readonly processors: number | null;
  /** The node's capacity; null for a role. */
  readonly memoryBytes: number | null;
  /** The size that `diskUsedBytes` is part of. */
  readonly diskBytes: number | null;
  /** Nodes that did not answer. */
  readonly missing: readonly string[];
}

/** A node's capacity and current usage. */
export interface NodeUsage extends Omit<UsageView, "stepMs" | "samples" | "missing"> {
  readonly node: string;
  /** The newest sample of the node; null = it does not answer, or has no sample yet. */
  readonly latest: UsageSample | null;
}
