import { join } from "node:path";
import { toolRoutes } from "../cim/routes.ts";
import type { Namespace } from "../cim/schema/definition.ts";
import type { ClusterState } from "../core/index.ts";
import { consolePages } from "../platform/browser/console-pages.ts";
import type { ConsoleFiles } from "../platform/browser/console-pages.ts";
import { SessionSchema } from "../platform/browser/session-routes.ts";
import { ConsoleSessions } from "../platform/browser/sessions.ts";
import { createHttpServer } from "../platform/http/http-server.ts";
import type { ApiServer } from "../platform/http/http-server.ts";
import { pageRoutes } from "../platform/http/pages.ts";
import { KeyPasses } from "../platform/key-pass.ts";
import { clusterPaths } from "../service/directory/cluster-files.ts";
import type { ServiceFacade } from "../service/facade.ts";
import { SHARED_KEYS_PATH } from "../service/peers/key-exchange.ts";
import { auditRequests } from "./audit.ts";
import { callerOf, limitCallers } from "./callers.ts";
import { consoleAddresses } from "./console-addresses.ts";
import { Logouts } from "./logouts.ts";
import { withNearest } from "./nearest.ts";
import { realmSessions } from "./realm-sessions.ts";
import { withRoleKeys } from "./role-callers.ts";
import { alertRoutes } from "./routes/alerts.ts";
import { auditRoutes } from "./routes/audit.ts";
import { availabilityRoutes } from "./routes/availability.ts";
import { backupFileRoutes } from "./routes/backup-files.ts";
import { batchRoutes } from "./routes/batches.ts";
import { changeRoutes } from "./routes/changes.ts";
import { backupRoutes } from "./routes/cluster-backup.ts";
import { clusterFileRoutes } from "./routes/cluster-file.ts";
import { bodySchemas, commandRoutes } from "./routes/commands.ts";
import { consoleRoutes } from "./routes/console.ts";
import { containerShellRoutes } from "./routes/container-shells.ts";
import { crashRoutes } from "./routes/crash.ts";
import { databaseRoutes } from "./routes/database.ts";
import { demoRoutes } from "./routes/demo.ts";
import type { DemoLauncher } from "./routes/demo.ts";
import { diskRoutes } from "./routes/disks.ts";
import { documentRoutes } from "./routes/document.ts";
import { domainRoutes } from "./routes/domain.ts";
import { eventRoutes } from "./routes/events.ts";
import { failoverRoutes } from "./routes/failovers.ts";
import { historyRoutes } from "./routes/history.ts";
import { imageUploadRoutes } from "./routes/image-uploads.ts";
import { JOIN_PATH, joiningRoutes, READY_PATH } from "./routes/joining.ts";
import { keyRoutes } from "./routes/keys.ts";
import { loginRoutes } from "./routes/logins.ts";
import { metricsRoutes } from "./routes/metrics.ts";
import { nlbProxyRoutes } from "./routes/nlb-proxy.ts";
import { nodeInventoryRoutes } from "./routes/node-inventory.ts";
import { outputRoutes } from "./routes/output.ts";
import { postgresqlSessionRoutes } from "./routes/postgresql-sessions.ts";
import { procedureRoutes } from "./routes/procedures.ts";
import { queryRoutes } from "./routes/queries.ts";
import { readinessRoutes } from "./routes/readiness.ts";
import { shareSessionRoutes } from "./routes/share-sessions.ts";
import { standbyRoutes } from "./routes/standby.ts";
import { supportRoutes } from "./routes/support.ts";
import { typeRoutes } from "./routes/types.ts";
import { unitRoutes } from "./routes/units.ts";
import { validationRoutes } from "./routes/validation.ts";
import { vmConsoleRoutes } from "./routes/vm-consoles.ts";
import { vmRoutes } from "./routes/vms.ts";
import { whatIfRoutes } from "./routes/what-if.ts";
import { ClusterDocumentSchema } from "./schemas/document.ts";
import { HypothesesSchema } from "./schemas/what-if.ts";
import { LINK_PATH } from "./standby/link.ts";

/** Where the answering node stands: what any other phase than "active" shows is the last it knew. */
const PHASE_HEADER = "muster-phase";

/** The routes that report on the cluster and its parts. */
const INSPECTION_ROUTES = [
  shareSessionRoutes,
  readinessRoutes,
  validationRoutes,
  unitRoutes,
  nodeInventoryRoutes,
  crashRoutes,
  whatIfRoutes,
  outputRoutes,
  supportRoutes,
  historyRoutes,
  failoverRoutes,
  availabilityRoutes,
  nlbProxyRoutes,
  databaseRoutes,
  standbyRoutes,
];

export interface ApiOptions {
  /** The token that TCP callers must present; a Unix socket is protected by its file's mode. */
  readonly token: string | (() => string);
  /** Only for a node of a demo. */
  readonly launcher?: DemoLauncher | undefined;
}

/** null while the service is between two incarnations. */
function stateOf(facade: ServiceFacade): ClusterState | null {
  try {
    return facade.state();
  } catch {
    return null;
  }
}

/**
 * The Failover Cluster API of one node: HTTP and JSON, the same on the Unix socket and over
 * TCP. Every node answers for the whole cluster. The description is at /openapi.json.
 */
export async function createApi(facade: ServiceFacade, options: ApiOptions): Promise<ApiServer> {
  const { token: given } = options;
  const token = typeof given === "string" ? () => given : given;
  const passes = new KeyPasses(() => clusterPaths.certificateKey(facade.directory));
  const logouts = new Logouts(facade);
  const sessions = new ConsoleSessions(token, logouts);
  const realms = realmSessions(facade, (change) => server.audit.onLogin(change));
  const server: ApiServer = createHttpServer({
    token,
    sessions,
    callerOf: (shown) => withRoleKeys(facade, passes, shown, callerOf(facade, realms, shown)),
    confirm: async (identity) => (identity.kind === "realm" && (await realms.confirmed(identity))) || identity,
    onWrongTokens: (address) =>
      facade.history.events.own("WrongTokens", `${address} keeps sending wrong tokens to ${facade.nodeName}.`),
    isOpen: (url) => [JOIN_PATH, READY_PATH, SHARED_KEYS_PATH, LINK_PATH].includes(url),
    explain: (error) => withNearest(error, stateOf(facade)),
    components: [ClusterDocumentSchema, HypothesesSchema, SessionSchema, ...bodySchemas],
    generated: async () => (await import("./schemas/answers.json", { with: { type: "json" } })).default,
    title: "Muster Failover Cluster API",
    description: "Every node answers for the whole cluster.",
  });
  // Every answer indicates whether the node that gives it is in an active view.
  server.addHook("onSend", (_request, reply, _payload, done) => {
    void reply.header(PHASE_HEADER, facade.status.phase);
    done();
  });
  server.addHook("onClose", async () => logouts.close());
  auditRequests(server, facade);
  limitCallers(server);
  await server.register(
    async (routes) => {
      commandRoutes(routes as ApiServer, facade);
      procedureRoutes(routes as ApiServer, facade);
      queryRoutes(routes as ApiServer, facade);
      typeRoutes(routes as ApiServer, facade);
      diskRoutes(routes as ApiServer, facade);
      backupFileRoutes(routes as ApiServer, facade);
      vmRoutes(routes as ApiServer, facade);
      vmConsoleRoutes(routes as ApiServer, facade, token);
      containerShellRoutes(routes as ApiServer, facade, token);
      postgresqlSessionRoutes(routes as ApiServer, facade, token);
      for (const addRoutes of INSPECTION_ROUTES) addRoutes(routes as ApiServer, facade);
      // By itself, because it reads its body in another way.
      void routes.register((own) => batchRoutes(own as ApiServer, facade));
      void routes.register((own) => imageUploadRoutes(own as ApiServer));
      auditRoutes(routes as ApiServer, facade);
      eventRoutes(routes as ApiServer, facade);
      changeRoutes(routes as ApiServer, facade);
      joiningRoutes(routes as ApiServer, facade);
      domainRoutes(routes as ApiServer, facade);
      keyRoutes(routes as ApiServer, facade);
      alertRoutes(routes as ApiServer, facade);
      documentRoutes(routes as ApiServer, facade);
      clusterFileRoutes(routes as ApiServer, facade);
      backupRoutes(routes as ApiServer, facade);
      consoleRoutes(routes as ApiServer, facade, { sessions, token });
      loginRoutes(routes as ApiServer, facade, { sessions, realms, token });
      if (options.launcher !== undefined) demoRoutes(routes as ApiServer, options.launcher);
    },
    { prefix: "/v1" },
  );
  metricsRoutes(server, facade);
  pageRoutes(server, consolePages(filesOfConsole(facade)));
  await toolRoutes(server, { namespaces, prefix: "/v1" });
  return server;
}

async function namespaces(): Promise<readonly Namespace[]> {
  const { failoverCluster } = await import("../cim/schema/cluster/index.ts");
  const { interop } = await import("../cim/schema/interop.ts");
  const { iscsiTarget } = await import("../cim/schema/iscsi.ts");
  const { virtualization } = await import("../cim/schema/vms.ts");
  const all = [failoverCluster, iscsiTarget, virtualization];
  return [...all, interop(all)];
}

function filesOfConsole(facade: ServiceFacade): ConsoleFiles {
  return {
    directory: () => join(clusterPaths.node(facade.directory, facade.nodeName), "console"),
    document: "index.html",
    mayAsk: () => consoleAddresses(facade).map(({ url }) => url),
  };
}
