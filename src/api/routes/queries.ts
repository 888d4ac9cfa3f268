import type { FastifyRequest } from "fastify";
import type { TSchema } from "typebox";
import * as Type from "typebox";
import { queries } from "../../client/queries.ts";
import type { AnswerOf, ClusterAnswer, QueryName } from "../../client/queries.ts";
import {
  describeAffinityRule,
  describeAffinityRules,
  describeAlert,
  describeAlerts,
  describeCluster,
  describeDisks,
  describeDomain,
  describeFileServers,
  describeIscsiTargets,
  describeVolumes,
  describeDocument,
  withUnits,
  describeFaultDomain,
  describeFaultDomains,
  describeGroupSet,
  describeGroupSets,
  describeMachine,
  describeMachines,
  describeNetwork,
  describeNetworkInterfaces,
  describeNetworks,
  describeNode,
  describeNodes,
  describeOperation,
  describeOperations,
  describeQuorum,
  describeResourceTypes,
  describeRole,
  describeRoleResource,
  describeRoleResources,
  describeRoles,
  describeUpdateRuns,
  describeUser,
  describeUsers,
  explainNode,
  explainQuorum,
  explainResource,
  explainRole,
} from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { failures } from "../../http/answers.ts";
import type { ApiServer } from "../../http/http-server.ts";
import { ref } from "../../http/schemas.ts";
import { MusterError } from "../../model/errors.ts";
import { healthOf } from "../../model/health.ts";
import type { HealthLine } from "../../model/health.ts";
import { version } from "../../model/version.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { AlertSchema } from "../schemas/alerts.ts";
import { ClusterAnswerSchema } from "../schemas/cluster.ts";
import { NameSchema, ReadQuerySchema } from "../schemas/common.ts";
import { DiskSchema } from "../schemas/disks.ts";
import { ClusterDocumentSchema } from "../schemas/document.ts";
import { DomainSchema } from "../schemas/domain.ts";
import { ExplanationSchema, NodeExplanationSchema, ResourceExplanationSchema } from "../schemas/explanations.ts";
import { FileServerSchema } from "../schemas/file-servers.ts";
import { GroupSetSchema } from "../schemas/group-sets.ts";
import { IscsiTargetSchema } from "../schemas/iscsi.ts";
import { LeaseSchema } from "../schemas/lease.ts";
import { MachineSchema } from "../schemas/machines.ts";
import { NetworkInterfaceSchema, NetworkSchema } from "../schemas/networks.ts";
import { NodeAnswerSchema, ReadinessSchema } from "../schemas/nodes.ts";
import { OperationSchema } from "../schemas/operations.ts";
import { AffinityRuleSchema, FaultDomainSchema } from "../schemas/placement.ts";
import { QuorumExplanationSchema, QuorumSchema } from "../schemas/quorum.ts";
import { GroupSchema, ResourceSchema, ResourceTypeAnswerSchema, ResourceTypeSchema } from "../schemas/roles.ts";
import { UpdateReportSchema, UpdateRunSummarySchema, UpdateStatusSchema } from "../schemas/updates.ts";
import { NodeUsageSchema, UsageSchema } from "../schemas/usage.ts";
import { UserSchema } from "../schemas/users.ts";
import { VolumeSchema } from "../schemas/volumes.ts";
import { beforeReading } from "./answers.ts";
import { heartbeatOf } from "./heartbeat.ts";
import { withProgress } from "./operations.ts";
import { readinessAnswer } from "./readiness.ts";
import { updateReport, updateStatus } from "./updates.ts";

interface Reading<Answer> {
  readonly schema: TSchema;
  readonly answer: (facade: ServiceFacade, name: string, request: FastifyRequest) => Answer | Promise<Answer>;
}

/** All of a kind, from the replicated state. */
const all = <Answer>(schema: TSchema, read: (state: ClusterState) => Answer): Reading<Answer> => ({
  schema: Type.Array(ref(schema)),
  answer: (facade) => read(facade.state()),
});
const one = <Answer>(schema: TSchema, read: (state: ClusterState, name: string) => Answer): Reading<Answer> => ({
  schema: ref(schema),
  answer: (facade, name) => read(facade.state(), name),
});

/** The handler of each query. The compiler checks that none is missing. */
const readings: { readonly [Name in QueryName]: Reading<AnswerOf<Name>> } = {
  "cluster show": { schema: ref(ClusterAnswerSchema), answer: clusterAnswer },
  "cluster export": {
    schema: ref(ClusterDocumentSchema),
    answer: (facade) => withUnits(facade.state(), describeDocument(facade.state())),
  },
  "cluster domain": { schema: DomainSchema, answer: (facade) => describeDomain(facade.state()) },
  "node list": {
    schema: Type.Array(ref(NodeAnswerSchema)),
    answer: async (facade) =>
      Promise.all(
        describeNodes(facade.state()).map(async (node) => ({
          ...node,
          information: await facade.rpc.ask(node.name, "information"),
        })),
      ),
  },
  "node show": {
    schema: ref(NodeAnswerSchema),
    answer: async (facade, name) => {
      const node = describeNode(facade.state(), name);
      return { ...node, information: await facade.rpc.ask(node.name, "information") };
    },
  },
  "node why": one(NodeExplanationSchema, explainNode),
  "node usage": {
    schema: ref(UsageSchema),
    answer: (facade, name) => facade.usage.ofNode(describeNode(facade.state(), name).name),
  },
  "usage list": {
    schema: Type.Array(ref(NodeUsageSchema)),
    answer: (facade) => Promise.all(describeNodes(facade.state()).map(({ name }) => facade.usage.latest(name))),
  },
  "readiness list": { schema: Type.Array(ref(ReadinessSchema)), answer: readinessAnswer },
  "role list": all(GroupSchema, describeRoles),
  "role show": one(GroupSchema, describeRole),
  "role why": one(ExplanationSchema, explainRole),
  "role usage": {
    schema: ref(UsageSchema),
    answer: (facade, name) => facade.usage.ofRole(describeRole(facade.state(), name).id),
  },
  "resource list": all(ResourceSchema, describeRoleResources),
  "resource show": one(ResourceSchema, describeRoleResource),
  "resource why": one(ResourceExplanationSchema, explainResource),
  "disk list": all(DiskSchema, describeDisks),
  "share list": all(FileServerSchema, describeFileServers),
  "iscsi list": all(IscsiTargetSchema, describeIscsiTargets),
  "vm list": all(MachineSchema, describeMachines),
  "vm show": one(MachineSchema, describeMachine),
  "volume list": all(VolumeSchema, describeVolumes),
  "operation list": {
    schema: Type.Array(ref(OperationSchema)),
    answer: (facade) => withProgress(facade, describeOperations(facade.state())),
  },
  "operation show": {
    schema: ref(OperationSchema),
    answer: async (facade, id) => (await withProgress(facade, [describeOperation(facade.state(), id)]))[0]!,
  },
  "update status": { schema: ref(UpdateStatusSchema), answer: updateStatus },
  "update list": all(UpdateRunSummarySchema, describeUpdateRuns),
  "update report": { schema: ref(UpdateReportSchema), answer: updateReport },
  "type list": all(ResourceTypeSchema, describeResourceTypes),
  "type show": {
    schema: ref(ResourceTypeAnswerSchema),
    answer: (facade, name, request) => {
      // To describe an agent that is not registered yet, it must be run.
      if (facade.agents.isUnregistered(name)) request.caller?.check("Full", {});
      return facade.agents.show(name);
    },
  },
  "agent list": { schema: Type.Array(Type.String()), answer: (facade) => facade.agents.installed() },
  "order list": all(GroupSetSchema, describeGroupSets),
  "order show": one(GroupSetSchema, describeGroupSet),
  "rule list": all(AffinityRuleSchema, describeAffinityRules),
  "rule show": one(AffinityRuleSchema, describeAffinityRule),
  "site list": all(FaultDomainSchema, describeFaultDomains),
  "site show": one(FaultDomainSchema, describeFaultDomain),
  "user list": all(UserSchema, describeUsers),
  "user show": one(UserSchema, describeUser),
  "alert list": all(AlertSchema, describeAlerts),
  "alert show": one(AlertSchema, describeAlert),
  "network list": all(NetworkSchema, describeNetworks),
  "network show": one(NetworkSchema, describeNetwork),
  "interface list": all(NetworkInterfaceSchema, describeNetworkInterfaces),
  "quorum show": one(QuorumSchema, describeQuorum),
  "quorum why": one(QuorumExplanationSchema, explainQuorum),
  "lease show": {
    schema: ref(LeaseSchema),
    answer: async (facade) => {
      const lease = await facade.lease();
      if (lease === null) throw new MusterError("MUSTER_NO_LEASE", {});
      return lease;
    },
  },
};

/** Answers a query from this node's state. @throws MusterError */
export function answerQuery<Name extends QueryName>(
  facade: ServiceFacade,
  query: Name,
  name: string,
  request: FastifyRequest,
): AnswerOf<Name> | Promise<AnswerOf<Name>> {
  return readings[query].answer(facade, name, request);
}

/** A route for every query that is declared. */
export function queryRoutes(server: ApiServer, facade: ServiceFacade): void {
  for (const [question, { path, words }] of Object.entries(queries)) {
    const { schema, answer } = readings[question as QueryName];
    const name = /:(\w+)/.exec(path)?.[1];
    server.get(
      path,
      {
        schema: {
          operationId: question.replace(/ (\w)/, (_, letter: string) => letter.toUpperCase()),
          tags: [question.split(" ")[0]!],
          summary: words,
          ...(name === undefined ? {} : { params: Type.Object({ [name]: NameSchema }) }),
          querystring: ReadQuerySchema,
          response: { 200: schema, ...failures },
        },
      },
      async (request) => {
        const { params, query } = request;
        await beforeReading(facade, query);
        return answer(facade, name === undefined ? "" : (params as Readonly<Record<string, string>>)[name]!, request);
      },
    );
  }
}

/** The cluster as this node sees it. */
export function clusterAnswer(facade: ServiceFacade): ClusterAnswer {
  const { status, nodeName } = facade;
  const isActive = status.phase === "active";
  const view = describeCluster(facade.state(), isActive ? facade.risks() : null);
  // This node cannot know the state of the others, and the roles that it stopped are only a consequence.
  const health = isActive ? view.health : healthOf(outside(facade), null);
  return {
    ...view,
    state: isActive ? view.state : "Waiting",
    problems: health.broken.map(({ text }) => text),
    health,
    heartbeat: heartbeatOf(facade),
    answeredBy: { node: nodeName, phase: status.phase, reason: isActive ? null : status.reason, version },
  };
}

/** Marks the answer of a node outside the view as possibly stale. */
function outside(facade: ServiceFacade): HealthLine[] {
  const { status, nodeName } = facade;
  const reason = status.phase === "active" ? "" : status.reason;
  return [
    {
      text: `${nodeName} is in no active view (${status.phase}): ${reason}. What it shows is the last it knew.`,
      command: "muster why quorum",
    },
    ...facade.findings().map(({ text, command }) => ({ text, command })),
  ];
}
