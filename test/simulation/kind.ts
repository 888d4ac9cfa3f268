/** What a seed can be run on. */
export const KINDS = ["cluster", "log", "disks", "volumes", "updates", "machines", "pools"] as const;

export type Kind = (typeof KINDS)[number];
