import type { PoolView } from "../../model/pools/records.ts";
import { family } from "../../platform/http/prometheus.ts";
import type { Labels, Sample } from "../../platform/http/prometheus.ts";

/** The metrics of pools. A pool of Ceph has no label `member`, and no figures while Ceph does not answer. */
export function poolFamilies(pools: readonly PoolView[], { cluster = "" }: Labels): string[] {
  const ofPools = (valueOf: (pool: PoolView) => number | null): Sample[] =>
    pools.flatMap((pool): Sample[] => (valueOf(pool) === null ? [] : [[{ cluster, pool: pool.name }, valueOf(pool)!]]));
  const ofMembers = (field: "sizeBytes" | "usedBytes" | "promisedBytes" | "metadataPercent", factor = 1): Sample[] =>
    pools.flatMap(({ name, members }) =>
      members.map((one): Sample => [{ cluster, pool: name, member: one.node }, one[field] * factor]),
    );
  const space = (field: "sizeBytes" | "usedBytes" | "promisedBytes"): Sample[] => [
    ...ofMembers(field),
    ...ofPools((pool) => (pool.kind === "ceph" ? pool[field] : null)),
  ];
  const degraded = ofPools(({ kind, disks }) =>
    kind === "ceph" ? null : disks.filter(({ copies }) => copies.some(({ state }) => state !== "Complete")).length,
  );
  return [
    family("muster_pool_size_bytes", "gauge", "What a pool can hold on one of its nodes.", space("sizeBytes")),
    family("muster_pool_used_bytes", "gauge", "What it holds there.", space("usedBytes")),
    family(
      "muster_pool_promised_bytes",
      "gauge",
      "What its disks take there when they are full.",
      space("promisedBytes"),
    ),
    family(
      "muster_pool_metadata_used_ratio",
      "gauge",
      "The used part of its metadata there.",
      ofMembers("metadataPercent", 0.01),
    ),
    family(
      "muster_pool_available_bytes",
      "gauge",
      "The largest disk that a pool can create.",
      ofPools((pool) => pool.availableBytes),
    ),
    family("muster_pool_degraded_disks", "gauge", "Disks of a pool that lack a working copy.", degraded),
  ];
}
