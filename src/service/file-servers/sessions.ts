import { findFileServer, runningCopies } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { layoutOf } from "../../drivers/file-servers/layout.ts";
import { findSessions } from "../../drivers/file-servers/sessions.ts";
import type { SessionOrder } from "../../drivers/file-servers/sessions.ts";
import { MusterError } from "../../model/errors.ts";
import { readShareConfiguration } from "../../model/file-servers/settings.ts";
import type { SessionFilter, ShareSession } from "../../model/file-servers/settings.ts";
import { SCALE_OUT_FILE_SERVER } from "../../model/file-servers/types.ts";
import { muster } from "../../model/text/quote.ts";
import type { Rpc, RpcResult } from "../peers/rpc.ts";

/** The answer of a node that has the file server. */
export function sessionsHere(order: SessionOrder): Promise<RpcResult<"shareSessions">> {
  return findSessions(layoutOf(order.resource), order).then(
    (sessions) => ({ sessions }),
    (error: Error) => ({ problem: error.message }),
  );
}

/**
 * The SMB sessions of a file server on all its nodes.
 *
 * @param closes also close them
 * @throws MusterError MUSTER_RESOURCE_NOT_ONLINE, or MUSTER_NOT_AS_ASKED if a node cannot answer
 */
export async function shareSessions(
  state: ClusterState,
  rpc: Rpc,
  role: string,
  filter: SessionFilter,
  closes: boolean,
): Promise<ShareSession[]> {
  const server = findFileServer(state, role);
  const copies = runningCopies(state, server);
  if (copies.length === 0) throw new MusterError("MUSTER_RESOURCE_NOT_ONLINE", { name: server.name });
  const { shares } = readShareConfiguration(server.privateProperties);
  const paths = Object.fromEntries(shares.map(({ name, path }) => [name.toLowerCase(), path]));
  const lists = copies.map(async ({ node, nodeId, resource }) => {
    const nodeNumber = server.type === SCALE_OUT_FILE_SERVER ? nodeId - 1 : null;
    const order: SessionOrder = { resource, paths, nodeNumber, filter, closes };
    const reply = await rpc.call(node, "shareSessions", order);
    const answer = reply.result ?? { problem: reply.problem };
    if ("sessions" in answer) return answer.sessions.map((session) => ({ node, ...session }));
    const what = `The clients on ${node} are not known: ${answer.problem}.`;
    throw new MusterError("MUSTER_NOT_AS_ASKED", { what, command: muster`why ${node}` });
  });
  return (await Promise.all(lists)).flat();
}
