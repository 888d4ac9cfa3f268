import { SessionSchema } from "../../browser/session-routes.ts";
import { AlertSchema } from "./alerts.ts";
import { ClusterAnswerSchema, HealthSchema, HeartbeatSchema, HoldSchema } from "./cluster.ts";
import { KnownSchema, ReasonSchema } from "./common.ts";
import { DiskSchema } from "./disks.ts";
import { ClusterDocumentSchema } from "./document.ts";
import { EventSchema } from "./events.ts";
import {
  DoneSchema,
  ExplanationSchema,
  HypothesesSchema,
  NodeExplanationSchema,
  PlanSchema,
  ResourceExplanationSchema,
} from "./explanations.ts";
import { FailoverSchema } from "./failovers.ts";
import { FileServerSchema } from "./file-servers.ts";
import { GroupSetSchema } from "./group-sets.ts";
import { IscsiTargetSchema } from "./iscsi.ts";
import { LeaseSchema } from "./lease.ts";
import { MachineOutcomeSchema, MachineSchema } from "./machines.ts";
import { NetworkInterfaceSchema, NetworkSchema } from "./networks.ts";
import { NodeAnswerSchema, ReadinessSchema } from "./nodes.ts";
import { OperationSchema } from "./operations.ts";
import { OverviewSchema } from "./overview.ts";
import { AffinityRuleSchema, FaultDomainSchema } from "./placement.ts";
import { QuorumExplanationSchema, QuorumSchema } from "./quorum.ts";
import { GroupSchema, ResourceSchema, ResourceTypeAnswerSchema, ResourceTypeSchema } from "./roles.ts";
import { UpdateReportSchema, UpdateRunSummarySchema, UpdateStatusSchema } from "./updates.ts";
import { NodeUsageSchema, UsageSchema } from "./usage.ts";
import { UserSchema } from "./users.ts";
import { VolumeSchema } from "./volumes.ts";

/** Schemas that the description of the API knows by name. */
export const components = [
  ReasonSchema,
  KnownSchema,
  HealthSchema,
  HoldSchema,
  HeartbeatSchema,
  ClusterAnswerSchema,
  NodeAnswerSchema,
  GroupSchema,
  ResourceSchema,
  ResourceTypeSchema,
  ResourceTypeAnswerSchema,
  GroupSetSchema,
  AffinityRuleSchema,
  FaultDomainSchema,
  UserSchema,
  AlertSchema,
  ClusterDocumentSchema,
  NetworkSchema,
  DiskSchema,
  MachineSchema,
  MachineOutcomeSchema,
  IscsiTargetSchema,
  VolumeSchema,
  FileServerSchema,
  OperationSchema,
  UpdateRunSummarySchema,
  UpdateReportSchema,
  UpdateStatusSchema,
  ReadinessSchema,
  UsageSchema,
  NodeUsageSchema,
  NetworkInterfaceSchema,
  QuorumSchema,
  QuorumExplanationSchema,
  ExplanationSchema,
  NodeExplanationSchema,
  ResourceExplanationSchema,
  EventSchema,
  FailoverSchema,
  PlanSchema,
  HypothesesSchema,
  DoneSchema,
  LeaseSchema,
  OverviewSchema,
  SessionSchema,
];
