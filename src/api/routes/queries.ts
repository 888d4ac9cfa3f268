import type { FastifyRequest } from "fastify";
import * as Type from "typebox";
import type { Static } from "typebox";
import { queries } from "../../client/queries.ts";
import type { AnswerOf, ClusterAnswer, Query, QueryName, ResponderAnswer } from "../../client/queries.ts";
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
  describeVm,
  describeVms,
  describeNetwork,
  describeNetworkInterfaces,
  describeNetworks,
  describeNode,
  describeNodes,
  describeOperation,
  describeOperations,
  describeQuorum,
  describeRealms,
  describeSecondFactors,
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
  ONLY,
} from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { describeStandby } from "../../core/index.ts";
import { MusterError } from "../../model/errors.ts";
import { findIscsiTarget, findShare } from "../../model/file-servers/server-choice.ts";
import { healthOf } from "../../model/health.ts";
import type { HealthLine } from "../../model/health.ts";
import { findDisk, findVolume } from "../../model/storage/disk-choice.ts";
import type { TimeText } from "../../model/text/utc.ts";
import { version } from "../../model/version.ts";
import { isUnchanged } from "../../platform/http/entity-tags.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { backupStatusWithProgress, listAllBackups } from "../../service/backups/listing.ts";
import { disksWithSpace } from "../../service/disk-spaces.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { poolsWithFigures, poolWithFigures, snapshotsOf } from "../../service/pools/figures.ts";
import { describePostgresql, replicaSetsWithFigures, replicaSetWithFigures } from "../../service/replicas/figures.ts";
import { listImages } from "../image-list.ts";
import { NameSchema, ReadQuerySchema, responses } from "../schemas/common.ts";
import { timesOf } from "../time-zone.ts";
import { beforeReading } from "./answers.ts";
import { heartbeatOf } from "./heartbeat.ts";
import { withProgress } from "./operations.ts";
import { readinessAnswer } from "./readiness.ts";
import { updateReport, updateStatus } from "./updates.ts";

type Reading<Answer> = (facade: ServiceFacade, name: string, request: FastifyRequest) => Answer | Promise<Answer>;

/** A query that the replicated state answers. */
function fromState<Answer>(read: (state: ClusterState, name: string) => Answer): Reading<Answer> {
  return (facade, name) => read(facade.state(), name);
}

/** A query that picks one object from the answer of another. */
function fromList<List extends QueryName, Answer>(
  list: List,
  find: (all: AnswerOf<List>, name: string, role?: string) => Answer,
): Reading<Answer> {
  return async (facade, name, request) => {
    const { role, group } = request.query as { readonly role?: string; readonly group?: string };
    return find(await answerQuery(facade, list, "", request), name, role ?? group);
  };
}

/** The running listing, which starts programs, so requests that arrive meanwhile share its answer. */
let listing: Promise<AnswerOf<"image list">> | null = null;

/** The handler of each query. The compiler checks that none is missing. */
const readings: { readonly [Name in QueryName]: Reading<AnswerOf<Name>> } = {
  "cluster show": (facade, _name, request) => clusterAnswer(facade, timesOf(request)),
  "cluster responder": responderAnswer,
  "cluster export": (facade) => withUnits(facade.state(), describeDocument(facade.state())),
  "cluster domain": fromState(describeDomain),
  "node list": async (facade) =>
    Promise.all(
      describeNodes(facade.state()).map(async (node) => ({
        ...node,
        information: await facade.rpc.ask(node.name, "information"),
      })),
    ),
  "node show": async (facade, name) => {
    const node = describeNode(facade.state(), name);
    return { ...node, information: await facade.rpc.ask(node.name, "information") };
  },
  "node why": fromState(explainNode),
  "node usage": (facade, name) => facade.usage.ofNode(describeNode(facade.state(), name).name),
  "usage list": (facade) => Promise.all(describeNodes(facade.state()).map(({ name }) => facade.usage.latest(name))),
  "readiness list": readinessAnswer,
  "role list": fromState(describeRoles),
  "role show": fromState(describeRole),
  "role why": async (facade, name, request) => {
    const why = explainRole(facade.state(), name, timesOf(request));
    if (why.replicas === undefined) return why;
    return { ...why, replicas: await replicaSetWithFigures(facade.state(), facade.rpc, why.replicas.name) };
  },
  "role usage": (facade, name) => facade.usage.ofRole(describeRole(facade.state(), name).id),
  "resource list": fromState(describeRoleResources),
  "resource show": fromState(describeRoleResource),
  "resource why": fromState(explainResource),
  "replica list": (facade) => replicaSetsWithFigures(facade.state(), facade.rpc),
  "replica show": (facade, name) => replicaSetWithFigures(facade.state(), facade.rpc, name),
  "postgresql show": (facade, name) => describePostgresql(facade.state(), facade.secrets, name),
  "standby show": (facade, _name, request) => describeStandby(facade.state(), Date.now(), timesOf(request)),
  "disk list": (facade, _name, request) => disksWithSpace(facade.state(), facade.rpc, timesOf(request)),
  "disk show": fromList("disk list", findDisk),
  "disk snapshots": (facade, name) => snapshotsOf(facade, findDisk(describeDisks(facade.state()), name)),
  "pool list": (facade, _name, request) =>
    poolsWithFigures(facade.state(), facade.rpc, facade.nodeName, timesOf(request)),
  "pool show": (facade, name, request) =>
    poolWithFigures(facade.state(), facade.rpc, facade.nodeName, name, timesOf(request)),
  "backup status": (facade, _name, request) => backupStatusWithProgress(facade.state(), facade.rpc, timesOf(request)),
  "backup list": listAllBackups,
  "share list": fromState(describeFileServers),
  "share show": fromList("share list", findShare),
  "iscsi list": fromState(describeIscsiTargets),
  "iscsi show": fromList("iscsi list", findIscsiTarget),
  "vm list": fromState(describeVms),
  "vm show": fromState(describeVm),
  "image list": (facade) => (listing ??= listImages(facade).finally(() => (listing = null))),
  "volume list": fromState(describeVolumes),
  "volume show": fromList("volume list", findVolume),
  "operation list": (facade) => withProgress(facade, describeOperations(facade.state())),
  "operation show": async (facade, id) => (await withProgress(facade, [describeOperation(facade.state(), id)]))[0]!,
  "update status": updateStatus,
  "update list": fromState(describeUpdateRuns),
  "update report": updateReport,
  "type list": fromState(describeResourceTypes),
  "type show": (facade, name, request) => {
    // To describe an agent that is not registered yet, it must be run.
    if (facade.agents.isUnregistered(name)) request.caller?.check("Full", {});
    return facade.agents.show(name);
  },
  "agent list": (facade) => facade.agents.installed(),
  "order list": fromState(describeGroupSets),
  "order show": fromState(describeGroupSet),
  "rule list": fromState(describeAffinityRules),
  "rule show": fromState(describeAffinityRule),
  "site list": fromState(describeFaultDomains),
  "site show": fromState(describeFaultDomain),
  "user list": fromState(describeUsers),
  "user show": fromState(describeUser),
  "second-factor list": (facade) => describeSecondFactors(facade.state()),
  "realm list": (facade) => describeRealms(facade.state()),
  "alert list": fromState(describeAlerts),
  "alert show": fromState(describeAlert),
  "network list": fromState(describeNetworks),
  "network show": fromState(describeNetwork),
  "interface list": fromState(describeNetworkInterfaces),
  "quorum show": fromState(describeQuorum),
  "quorum why": fromState(explainQuorum),
  "lease show": async (facade) => {
    const lease = await facade.lease();
    if (lease === null) throw new MusterError("MUSTER_NO_LEASE", {});
    return lease;
  },
};

/** Answers a query from this node's state. @throws MusterError */
export function answerQuery<Name extends QueryName>(
  facade: ServiceFacade,
  query: Name,
  name: string,
  request: FastifyRequest,
): AnswerOf<Name> | Promise<AnswerOf<Name>> {
  return readings[query](facade, name, request);
}

/** A route for every query that is declared. */
export function queryRoutes(server: ApiServer, facade: ServiceFacade): void {
  for (const [queryName, { path, description, narrowedBy }] of Object.entries<Query>(queries)) {
    const answer = readings[queryName as QueryName];
    const name = /:(\w+)/.exec(path)?.[1];
    const isTagged = name !== undefined && queryName.endsWith(" show");
    const role = narrowedBy && { [narrowedBy]: { ...NameSchema, description: "Its role, if several have this name." } };
    server.get(
      path,
      {
        schema: {
          operationId: queryName.replace(/ (\w)/, (_, letter: string) => letter.toUpperCase()),
          tags: [queryName.split(" ")[0]!],
          summary: description,
          ...(name === undefined ? {} : { params: Type.Object({ [name]: NameSchema }) }),
          querystring: { ...ReadQuerySchema, properties: { ...ReadQuerySchema.properties, ...role } },
          response: responses(queryName as QueryName, isTagged ? "ETag" : undefined),
        },
      },
      async (request, reply) => {
        const { params, query } = request;
        await beforeReading(facade, query as Static<typeof ReadQuerySchema>);
        const about = name === undefined ? "" : (params as Readonly<Record<string, string>>)[name]!;
        const found = await answer(facade, about, request);
        return isTagged && isUnchanged(reply, found) ? reply.send(undefined as never) : found;
      },
    );
  }
}

/** The cluster as this node sees it. */
export function clusterAnswer(facade: ServiceFacade, time: TimeText): ClusterAnswer {
  const isActive = facade.status.phase === "active";
  const view = describeCluster(facade.state(), isActive ? facade.risks() : null, time);
  // This node cannot know the state of the others, and the roles that it stopped are only a consequence.
  const health = isActive ? view.health : healthOf(outside(facade), null);
  return {
    ...view,
    state: isActive ? view.state : "Waiting",
    problems: health.broken.map(({ text }) => text),
    health,
    heartbeat: heartbeatOf(facade),
    ...responderAnswer(facade),
  };
}

function responderAnswer(facade: ServiceFacade): ResponderAnswer {
  const { status, nodeName } = facade;
  return {
    name: facade.state().tables.cluster.get(ONLY)?.name ?? "",
    answeredBy: {
      node: nodeName,
      phase: status.phase,
      reason: status.phase === "active" ? null : status.reason,
      version,
    },
  };
}

/** Marks the answer of a node outside the view as possibly stale. */
function outside(facade: ServiceFacade): HealthLine[] {
  const { status, nodeName } = facade;
  const reason = status.phase === "active" ? "" : status.reason;
  return [
    {
      text:
        `${nodeName} is not an active member of the cluster (${status.phase}): ${reason}. ` +
        "It shows the last state that it knew.",
      command: "muster why quorum",
    },
    ...facade.findings().map(({ text, command }) => ({ text, command })),
  ];
}
