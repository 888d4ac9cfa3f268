import { signal } from "@preact/signals";

/** The page's clock. It advances between answers, so that nothing appears newer than it is. */

const TICK_MS = 1_000;

/** Ticks every second, so that components refresh the ages they show. */
export const now = signal(Date.now());
setInterval(() => {
  if (document.visibilityState === "visible") now.value = Date.now();
}, TICK_MS);

/** The cluster's clocks less that of this browser. */
const differences = { cluster: 0, wall: 0 };

export function setClocks(clusterMs: number, wallMs: number): void {
  differences.cluster = clusterMs - Date.now();
  differences.wall = wallMs - Date.now();
}

/** A moment of cluster time (`sinceMs`) as this browser's clock has it. */
export function fromCluster(ms: number): number {
  return ms - differences.cluster;
}

/** Now, by the clocks of the nodes: what happened there is compared with it. */
export function nowOfCluster(): number {
  return Date.now() + differences.wall;
}

/** A moment by the clocks of the nodes (`wallTimeMs`) as this browser's clock has it. */
export function fromWall(ms: number): number {
  return ms - differences.wall;
}
