/** Why cells of the published results have failed, by name. "What happens when…" shows this below each failure. */
export const CAUSES: Readonly<Record<string, string>> = {};
