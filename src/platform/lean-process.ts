/** How Node is started for a process of Muster that stays. docs/benchmarks.md has what each of these saves. */
export const LEAN_NODE_OPTIONS = [
  "--disable-warning=ExperimentalWarning",
  // Garbage is small and frequent, and heaps shrink again.
  "--max-semi-space-size=1",
  "--optimize-for-size",
  // To wake four helpers takes longer than to collect a young generation of this size.
  "--no-parallel-scavenge",
  "--v8-pool-size=1",
  // With the snapshot, every thread keeps the compiled form of all modules of Node, used or not.
  "--no-node-snapshot",
] as const;
