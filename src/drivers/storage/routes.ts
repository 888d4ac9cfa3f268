import {
  changeCommands,
  confirms,
  entriesOf,
  LIST_SCRIPT,
  listedEntries,
  lookupRequest,
} from "../../platform/network/fallback-routes.ts";
import type { FallbackRoute } from "../../platform/network/fallback-routes.ts";
import { adapterFact } from "../../platform/network/outward-adapters.ts";
import { Family, KernelSocket, SocketType } from "../../platform/network/sockets.ts";
import { runScript, startTool } from "../../platform/run.ts";

/** The routes into tunnels and over fallback networks, in the kernel. Errors are clauses. */

const LIMIT_MS = 10_000;
const NETLINK_ROUTE = 0;

/** Whether the kernel uses these routes. It starts no process, because roles fail over at the same time. */
export function areInForce(routes: readonly FallbackRoute[]): boolean {
  if (routes.length === 0) return true;
  const socket = new KernelSocket(Family.netlink, SocketType.raw, NETLINK_ROUTE);
  try {
    return routes.every((route) => {
      socket.send(lookupRequest(route));
      return confirms(socket.receive(), route, Number(adapterFact(route.adapter, "ifindex")));
    });
  } finally {
    socket.close();
  }
}

/** For a machine that has left its cluster. */
export async function removeFallbackRoutes(): Promise<void> {
  await replaceRoutes(null, []);
}

/** @param known the routes that are installed; null = the kernel is asked */
export async function replaceRoutes(known: readonly FallbackRoute[] | null, routes: readonly FallbackRoute[]) {
  const listing = known ?? (await runScript("the fallback routes cannot be read", LIST_SCRIPT, [], LIMIT_MS));
  for (const family of ["-4", "-6"] as const) {
    const before = typeof listing === "string" ? listedEntries(listing, family) : entriesOf(listing, family);
    const commands = changeCommands(before, entriesOf(routes, family));
    if (commands.length === 0) continue;
    const run = startTool("ip", [family, "-force", "-batch", "-"]);
    const { code, errors } = await run(`${commands.join("\n")}\n`, LIMIT_MS);
    if (code !== 0) throw new Error(`the fallback routes cannot be changed (${errors})`);
  }
}
