import type { CallFigures } from "../../model/calls.ts";
import { EVENT_LEVELS } from "../../model/event-levels.ts";
import type { EventLevel } from "../../model/event-levels.ts";
import { FINDING_CODES } from "../../model/findings.ts";
import type { FindingCode } from "../../model/findings.ts";
import { healthLevels } from "../../model/health.ts";
import type { HealthLevel } from "../../model/health.ts";
import type { ValidationSummary } from "../../model/validation.ts";
import type { LeaseView } from "../../model/views.ts";
import { family } from "../../platform/http/prometheus.ts";
import type { Labels, Sample } from "../../platform/http/prometheus.ts";
import type { TaskFigures } from "../../service/controllers/task-health.ts";
import type { LinkView, ServiceStatus } from "../../service/facade.ts";
import { validationFamilies } from "./updates.ts";
import { viewFamilies } from "./view.ts";
import type { ViewFigures } from "./view.ts";

export interface ClusterFigures {
  readonly cluster: string;
  /** The responding node. */
  readonly node: string;
  readonly version: string;
  readonly status: ServiceStatus;
  /** Whether this node serves by a lease; with the embedded engine it does not. */
  readonly isLeased: boolean;
  /** The lease; null = there is none at the moment. */
  readonly lease: LeaseView | null;
  /** The engine's links to the other nodes; null = it has none. */
  readonly links: readonly LinkView[] | null;
  /** As `muster status` has it. */
  readonly level: HealthLevel;
  /** How the calls of its monitors into resource types went. */
  readonly calls: readonly CallFigures[];
  /** Events that it has seen since its service was started. */
  readonly events: ReadonlyMap<EventLevel, number>;
  /** Problems that the node has detected with itself. */
  readonly findings: readonly FindingCode[];
  readonly tasks: readonly TaskFigures[];
  /** Age of its oldest readiness check; null = it has no result yet. */
  readonly readinessAgeMs: number | null;
  /** The newest report that it has kept; null = it has none. */
  readonly validation: ValidationSummary | null;
  /** Figures of the service process. */
  readonly process: { readonly memoryBytes: number; readonly processorS: number; readonly startedAtS: number };
  /** Where its files lie; null = not known. */
  readonly disk: { readonly freeBytes: number; readonly sizeBytes: number } | null;
  /** The cluster disks that it has mounted, as far as they answer. */
  readonly clusterDisks: readonly { readonly name: string; readonly freeBytes: number; readonly sizeBytes: number }[];
  /** As the cluster is; null = this node is in no active view, and what it knows may be out of date. */
  readonly view: ViewFigures | null;
}

/**
 * The cluster for Prometheus, in its text format, as one node sees it: states, counts and times, nothing of any
 * property. Pure.
 */
export function clusterMetricsText(figures: ClusterFigures): string {
  const { cluster, node, version, status, links } = figures;
  const own: Labels = { cluster, node };
  return [
    family("muster_node_info", "gauge", "1; the version of the responding node.", [[{ ...own, version }, 1]]),
    family("muster_view_active", "gauge", "1 = the responding node is in an active view.", [
      [own, Number(status.phase === "active")],
    ]),
    family(
      "muster_health",
      "gauge",
      "1 for the level that muster status shows: broken, atRisk, checking or well.",
      healthLevels.map((level): Sample => [{ ...own, level }, Number(level === figures.level)]),
    ),
    ...validationFamilies(figures.validation, own),
    family("muster_view_epoch", "gauge", "Number of its view.", status.phase === "active" ? [[own, status.epoch]] : []),
    family(
      "muster_view_members",
      "gauge",
      "Nodes in its view.",
      status.phase === "active" ? [[own, status.members.length]] : [],
    ),
    family(
      "muster_engine_link_up",
      "gauge",
      "1 = corosync reaches the peer over the link; 0 is the first address of the nodes.",
      (links ?? []).map((link): Sample => [{ ...own, peer: link.peer, link: link.link }, Number(link.isConnected)]),
    ),
    ...ownFamilies(figures, own),
    ...taskFamilies(figures, own),
    ...leaseFamilies(figures, own),
    ...callFamilies(figures, own),
    ...(figures.view === null ? [] : viewFamilies(figures.view, own)),
  ].join("");
}

function taskFamilies({ tasks }: ClusterFigures, own: Labels): string[] {
  return [
    family(
      "muster_background_task_failing",
      "gauge",
      "1 = this background task of the service fails or hangs. See muster status.",
      tasks.map(({ name, isFailing }): Sample => [{ ...own, task: name }, Number(isFailing)]),
    ),
    family(
      "muster_background_task_failures_total",
      "counter",
      "Failures of a background task since the service was started.",
      tasks.map(({ name, failures }): Sample => [{ ...own, task: name }, failures]),
    ),
  ];
}

function ownFamilies(figures: ClusterFigures, own: Labels): string[] {
  const { events, findings, readinessAgeMs, process, disk, clusterDisks } = figures;
  const ofDisks = (field: "freeBytes" | "sizeBytes"): Sample[] =>
    clusterDisks.map((one) => [{ ...own, disk: one.name }, one[field]]);
  return [
    family(
      "muster_events_total",
      "counter",
      "Events that the node has seen since its service was started.",
      EVENT_LEVELS.map((level): Sample => [{ ...own, level }, events.get(level) ?? 0]),
    ),
    family(
      "muster_node_problem",
      "gauge",
      "1 = the node has detected this problem with itself. See muster status.",
      FINDING_CODES.map((problem): Sample => [{ ...own, problem }, Number(findings.includes(problem))]),
    ),
    family(
      "muster_readiness_age_seconds",
      "gauge",
      "Age of the oldest check whether the node could start a resource.",
      readinessAgeMs === null ? [] : [[own, readinessAgeMs / 1_000]],
    ),
    family(
      "muster_disk_free_bytes",
      "gauge",
      "Free on the disk with the database of the node.",
      disk === null ? [] : [[own, disk.freeBytes]],
    ),
    family("muster_disk_size_bytes", "gauge", "Size of that disk.", disk === null ? [] : [[own, disk.sizeBytes]]),
    family(
      "muster_cluster_disk_free_bytes",
      "gauge",
      "Free on a cluster disk that the node has.",
      ofDisks("freeBytes"),
    ),
    family("muster_cluster_disk_size_bytes", "gauge", "Size of its file system.", ofDisks("sizeBytes")),
    family("muster_service_memory_bytes", "gauge", "Memory of the service of the node.", [[own, process.memoryBytes]]),
    family("muster_service_processor_seconds_total", "counter", "Processor time that it has used.", [
      [own, process.processorS],
    ]),
    family("muster_service_start_time_seconds", "gauge", "When it was started, in seconds since 1970.", [
      [own, process.startedAtS],
    ]),
  ];
}

function callFamilies({ calls }: ClusterFigures, own: Labels): string[] {
  const each = (value: (figures: CallFigures) => number): Sample[] =>
    calls.map((figures) => [{ ...own, type: figures.type, call: figures.entry }, value(figures)]);
  return [
    family(
      "muster_type_calls_total",
      "counter",
      "Calls of the responding node into resource types.",
      each((one) => one.calls),
    ),
    family(
      "muster_type_calls_failed_total",
      "counter",
      "Calls that failed, or reported the resource as not alive.",
      each((one) => one.failed),
    ),
    family(
      "muster_type_calls_late_total",
      "counter",
      "Calls that timed out.",
      each((one) => one.late),
    ),
    family(
      "muster_type_calls_seconds_total",
      "counter",
      "Total duration of the calls.",
      each((one) => one.totalMs / 1_000),
    ),
    family(
      "muster_type_calls_longest_seconds",
      "gauge",
      "Duration of the longest call.",
      each((one) => one.longestMs / 1_000),
    ),
  ];
}

function leaseFamilies({ isLeased, lease }: ClusterFigures, own: Labels): string[] {
  if (!isLeased) return [];
  const seconds = (ms: number | null | undefined): Sample[] =>
    ms === null || ms === undefined ? [] : [[own, ms / 1_000]];
  const count = (value: number | undefined): Sample[] => (value === undefined ? [] : [[own, value]]);
  return [
    family("muster_lease_open", "gauge", "1 = the gate of this node lets its roles' addresses pass.", [
      [own, Number(lease?.gate?.open ?? false)],
    ]),
    family(
      "muster_lease_length_seconds",
      "gauge",
      "How long the gate stays open after a tick was armed.",
      seconds(lease?.leaseMs),
    ),
    family(
      "muster_lease_margin_minimum_seconds",
      "gauge",
      "Minimum time left on the lease at recent renewals.",
      seconds(lease?.margin?.minimumMs),
    ),
    family(
      "muster_lease_margin_median_seconds",
      "gauge",
      "The median of what was left of the lease when it was renewed.",
      seconds(lease?.margin?.medianMs),
    ),
    family(
      "muster_lease_evidence_age_seconds",
      "gauge",
      "Age of the newest tick that a quorum answered.",
      seconds(lease?.evidenceAgeMs),
    ),
    family(
      "muster_lease_renewals_total",
      "counter",
      "Renewals of the lease, in this incarnation of the node.",
      count(lease?.confirmed),
    ),
    family("muster_lease_reopened_total", "counter", "Renewals that came when it had run out.", count(lease?.reopened)),
    family(
      "muster_gate_repairs_total",
      "counter",
      "How often another program changed the tables of the gate.",
      count(lease?.repairs),
    ),
    family(
      "muster_gate_dropped_packets_total",
      "counter",
      "Packets that the gate did not let pass.",
      count(lease?.gate?.droppedPackets),
    ),
  ];
}
