import type { OutputLine } from "../../model/history.ts";
import type { GroupId, ResourceId } from "../../model/identifiers.ts";
import type { FailureKind } from "../../model/job-failure.ts";
import type { ResourceTypeRecord } from "../../model/objects.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import type { UsageView } from "../../model/usage.ts";

/** Arguments and results of RPCs that belong to no lower layer. Nodes of the previous release send and read them. */

/** A request to check a resource on a node before it is created or changed. */
export interface Examination {
  readonly type: string;
  /** For an OCF agent, the record from which monitors build the type. */
  readonly record?: ResourceTypeRecord;
  /** The resource's current private properties; null = the resource does not exist yet. */
  readonly before: PropertyBag | null;
  readonly after: PropertyBag;
  /** The mount points of its role's disks: what is on them is not there before the role runs. */
  readonly following?: readonly string[];
  /** The ScoreCommand that it is to get. */
  readonly scoreCommand?: string;
  /** Its role is prepared, so the service that it is to replace may still run. */
  readonly isPrepared?: true;
}

/** This node's description of an agent; null = not installed, a string = its problem. */
export type AgentAnswer = ResourceTypeRecord | string | null;

/** Identifies one version of the checkpointed files of a resource. */
export interface Contents {
  readonly resource: ResourceId;
  readonly digest: string;
}

/** The units to leave to the cluster, besides those that are already part of a role. */
export interface UnitFixRequest {
  readonly units: readonly string[];
  readonly dryRun: boolean;
  /** Only this half of the work, and only for `units`. Disabling takes longer, and clients need not wait for it. */
  readonly half?: "disable" | "stop" | undefined;
}

export interface PastRequest {
  readonly atMs: number;
  /** The subject to explain: a name, or "quorum". */
  readonly about: string | null;
  readonly of: "role" | "resource" | "node" | null;
}

export interface OutputRequest {
  readonly resources: readonly { readonly id: ResourceId; readonly name: string }[];
  /** The newest so many, of all of them together. */
  readonly lines: number;
  readonly sinceMs: number;
  /** Only lines that have these words. */
  readonly find?: string | undefined;
  /** Instead of the newest ones: what came after an earlier answer. */
  readonly after: OutputPlace | null;
}

/** How much of each file is known. */
export type OutputPlace = Readonly<Record<ResourceId, number>>;

export interface OutputAnswer {
  /** Oldest first. */
  readonly lines: readonly OutputLine[];
  readonly place: OutputPlace;
}

export type UsageRequest = { readonly of: "node" | "latest" } | { readonly of: "role"; readonly role: GroupId };

export type UsageAnswer = Omit<UsageView, "missing">;

/** The result of a call to a node, or why there is none, as a clause about that node. */
export type Reply<Result> =
  | { readonly result: Result; readonly problem?: undefined; readonly isSilent?: undefined }
  | {
      readonly result?: undefined;
      readonly problem: string;
      readonly kind?: FailureKind;
      /** No answer has arrived, so it is not known what the node has done. */
      readonly isSilent?: true;
    };

export const SILENCE = { problem: "the node does not answer", isSilent: true } as const;

/** The problem of a reply as a sentence that names its node, without a full stop. */
export function problemOn(node: string, reply: { readonly problem: string; readonly isSilent?: true }): string {
  return reply.isSilent ? `${node} does not answer` : `On ${node}, ${reply.problem}`;
}

/** The file system of a cluster disk, as its owner measures it. */
export interface DiskSpace {
  readonly name: string;
  readonly sizeBytes: number;
  readonly freeBytes: number;
}
