/** Apart from the catalogue of events, which the console's first page does not load. */

/** Worst first. The last level, which records who changed what, is shown only on request. */
export const EVENT_LEVELS = ["critical", "error", "warning", "information", "audit"] as const;

export type EventLevel = (typeof EVENT_LEVELS)[number];
