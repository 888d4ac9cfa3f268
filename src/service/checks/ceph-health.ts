import { cephClientsOf } from "../../core/index.ts";
import { attempt, commandFor } from "../../drivers/storage/ceph/programs.ts";
import { CEPH_HEALTH_MS } from "../../model/fault-times.ts";
import { finding } from "../../model/findings.ts";
import type { CephClient } from "../../model/storage/cephfs.ts";
import type { Controller } from "../controllers/contract.ts";

/** The health checks of Ceph under which I/O may wait or fail (docs.ceph.com, "Health checks"). */
const STOPS_IO: ReadonlySet<string> = new Set([
  "OSD_FULL",
  "POOL_FULL",
  "OSD_DOWN",
  "PG_AVAILABILITY",
  "OBJECT_UNFOUND",
  "SLOW_OPS",
  "MDS_ALL_DOWN",
  "MDS_DAMAGE",
  "MDS_READ_ONLY",
  "MDS_SLOW_REQUEST",
  "MDS_SLOW_METADATA_IO",
  "MDS_CLIENT_LATE_RELEASE",
  "FS_WITH_FAILED_MDS",
]);
const LIMIT_MS = 15_000;

interface Health {
  readonly checks?: Readonly<Record<string, { readonly summary: { message: string }; readonly muted?: boolean }>>;
}

/** @param text the output of `ceph health --format json` @returns Ceph's own words for each check that can stop I/O */
export function harmfulChecks(text: string): string[] {
  return Object.entries((JSON.parse(text) as Health).checks ?? {})
    .filter(([code, { muted }]) => STOPS_IO.has(code) && muted !== true)
    .map(([code, { summary }]) => `${summary.message} (${code})`);
}

/**
 * Passes on what Ceph reports about itself. The checks of resources touch only a few objects, so they miss a Ceph that
 * is full or has lost a part of its data. No role is moved for that, because no node is better off.
 */
export const cephHealth: Controller = {
  name: "health of Ceph",
  runsOn: "orderer",
  everyMs: CEPH_HEALTH_MS,
  async reconcile({ state }) {
    const all = await Promise.all(cephClientsOf(state).map(problemOf));
    const problem = all.join(" ").trim();
    // Silence is no repair, and a resolved finding would start failed programs again.
    return problem === "" && all.includes(null) ? {} : { findings: finding("ceph", problem) };
  },
};

/** Empty = it has none. null = it has not answered, which the resources report. */
async function problemOf(client: CephClient): Promise<string | null> {
  const checks = await attempt(client, "ceph", ["health", "--format", "json"], LIMIT_MS)
    .then(({ output }) => harmfulChecks(output))
    .catch(() => null);
  if (checks === null) return null;
  if (checks.length === 0) return "";
  const next = commandFor(client, "ceph", "health", "detail");
  return `Ceph reports ${checks.join(", ")}. I/O may wait or fail until that is repaired. See: ${next}`;
}
