import * as Type from "typebox";
import {
  describeBackupStatus,
  describeDisks,
  describeDomain,
  describeFileServers,
  describeHealth,
  clusterHold,
  describeNetworkInterfaces,
  describeNetworks,
  describeNodes,
  describeQuorum,
  describeReadiness,
  describeRoleResources,
  describeRoles,
  describeIscsiTargets,
  describeVms,
  describeUpdateRuns,
  describeVolumes,
} from "../../core/index.ts";
import { describeStandby } from "../../core/index.ts";
import { MusterError } from "../../model/errors.ts";
import type { HealthLevel } from "../../model/health.ts";
import { availabilityOf } from "../../model/status/availability.ts";
import { version } from "../../model/version.ts";
import { probeSpace } from "../../platform/file-probe.ts";
import { failures } from "../../platform/http/answers.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { METRICS_CONTENT_TYPE } from "../../platform/http/prometheus.ts";
import { diskSpacesHere } from "../../service/disk-spaces.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { poolsWithFigures } from "../../service/pools/figures.ts";
import { replicaSetsWithFigures } from "../../service/replicas/figures.ts";
import { clusterNameOf } from "../cluster-name.ts";
import { clusterMetricsText } from "../metrics/index.ts";
import type { ClusterFigures } from "../metrics/index.ts";

export function metricsRoutes(server: ApiServer, facade: ServiceFacade): void {
  server.get(
    "/metrics",
    {
      schema: {
        operationId: "metrics",
        tags: ["cluster"],
        summary: "For Prometheus: the cluster as the responding node sees it",
        produces: ["text/plain"],
        response: { 200: { ...Type.String(), description: "Text." }, ...failures },
      },
    },
    async (_request, reply) => {
      const { configuration, nodeName } = facade;
      const isLeased = configuration.host !== undefined;
      // A node between two incarnations has no lease and no state; that it has none is what is to be seen.
      const lease = isLeased ? await facade.lease().catch(() => null) : null;
      const { status } = facade;
      const view = status.phase === "active" ? await viewOf(facade) : null;
      const text = clusterMetricsText({
        cluster: clusterNameOf(facade),
        node: nodeName,
        version,
        status,
        isLeased,
        lease,
        links: facade.links(),
        calls: await facade.agents.callsHere(),
        events: facade.history.events.figures.levels,
        findings: facade.findings().map(({ code }) => code),
        tasks: facade.tasks.figures(),
        readinessAgeMs: facade.readinessAgeMs(),
        validation: await facade.validationReports.newest(),
        process: processFigures(),
        disk: await diskFigures(facade.directory),
        clusterDisks: view === null ? [] : await diskSpacesHere(facade.state(), facade.nodeName),
        level: view?.level ?? "broken",
        view,
      });
      return reply.type(METRICS_CONTENT_TYPE).send(text);
    },
  );
}

function processFigures(): ClusterFigures["process"] {
  const { user, system } = process.cpuUsage();
  return {
    memoryBytes: process.memoryUsage.rss(),
    processorS: (user + system) / 1_000_000,
    startedAtS: Math.round(Date.now() / 1_000 - process.uptime()),
  };
}

async function diskFigures(directory: string): Promise<ClusterFigures["disk"]> {
  return probeSpace(directory).catch(() => null);
}

async function viewOf(
  facade: ServiceFacade,
): Promise<(ClusterFigures["view"] & { readonly level: HealthLevel }) | null> {
  try {
    const state = facade.state();
    const nodes = describeNodes(state);
    const groups = describeRoles(state);
    return {
      level: describeHealth(state, facade.risks(), { nodes, groups }).level,
      nodes,
      groups,
      resources: describeRoleResources(state),
      networks: describeNetworks(state),
      interfaces: describeNetworkInterfaces(state),
      quorum: describeQuorum(state),
      disks: describeDisks(state),
      pools: await poolsWithFigures(state, facade.rpc, facade.nodeName),
      backups: describeBackupStatus(state),
      standby: describeStandby(state, Date.now()),
      replicas: await replicaSetsWithFigures(state, facade.rpc),
      vms: describeVms(state),
      iscsiTargets: describeIscsiTargets(state),
      volumes: describeVolumes(state),
      fileServers: describeFileServers(state),
      domain: describeDomain(state).joined,
      updates: describeUpdateRuns(state),
      readiness: describeReadiness(state),
      isOnHold: clusterHold(state) !== null,
      outagesOf: (role) => facade.history.downtimes.figuresOf(role),
      availabilityOf: (role) => availabilityOf(facade.history.downtimes.of(role), Date.now()),
    };
  } catch (error) {
    if (MusterError.from(error).code === "MUSTER_NO_QUORUM") return null;
    throw error;
  }
}
