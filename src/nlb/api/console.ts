import { hostname, networkInterfaces } from "node:os";
import { join } from "node:path";
import { consolePages } from "../../platform/browser/console-pages.ts";
import { sessionRoutes } from "../../platform/browser/session-routes.ts";
import type { ConsoleSessions } from "../../platform/browser/sessions.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { pageRoutes } from "../../platform/http/pages.ts";
import { virtualAddresses } from "../core/parameters.ts";
import type { NlbFacade } from "../host/facade.ts";

/**
 * The console of a machine that balances load, whether or not it is a node: only the load balancing page. Root on a
 * host may do everything; there are no other users.
 */
export async function consoleRoutes(
  server: ApiServer,
  facade: NlbFacade,
  {
    sessions,
    token,
    directory,
  }: { readonly sessions: ConsoleSessions; readonly token: () => string; readonly directory: string },
): Promise<void> {
  const url = (): string => urlOf(facade.configuration);
  await server.register(
    async (routes) =>
      sessionRoutes(routes as ApiServer, {
        sessions,
        token,
        url,
        sessionOf: () => ({
          user: null,
          access: "Full",
          roles: null,
          cluster: facade.configuration.cluster.name,
          node: facade.configuration.host.name,
          addresses: [{ node: facade.configuration.host.name, url: url() }],
        }),
      }),
    { prefix: "/v1" },
  );
  pageRoutes(
    server,
    consolePages({ directory: () => join(directory, "console"), document: "balancing.html", mayAsk: () => [] }),
  );
}

/** At an address of its own: the shared ones lead to any host. */
function urlOf({ host, cluster, adapter, apiPort }: NlbFacade["configuration"]): string {
  const shared = virtualAddresses(cluster);
  const onAdapter = (networkInterfaces()[adapter] ?? []).map(({ address }) => address);
  const own = [...host.dedicatedAddresses, ...onAdapter].find((address) => !shared.includes(address)) ?? hostname();
  return `https://${own.includes(":") ? `[${own}]` : own}:${apiPort}`;
}
