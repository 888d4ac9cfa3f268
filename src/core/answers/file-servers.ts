import { describeResult, stateAfter } from "../../model/file-servers/probe-results.ts";
import { digestOf, readConfirmation, readShareConfiguration } from "../../model/file-servers/settings.ts";
import { SHARE_GROUP_ID, SHARE_PROBLEMS } from "../../model/file-servers/settings.ts";
import type { Confirmation, FileServerView, Share, ShareView } from "../../model/file-servers/settings.ts";
import { SCALE_OUT_FILE_SERVER } from "../../model/file-servers/types.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { clientAddressOf } from "../../model/resource-types.ts";
import { muster } from "../../model/text/quote.ts";
import { fileServers, providersOf } from "../state/file-servers.ts";
import { instancesOf, originalId } from "../state/instances.ts";
import { groupOf } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { byName, nodeName } from "./describe.ts";

/** File servers as people see them. Reads only. */

const NO_RESULT = { kind: "unknown" } as const;

export interface RunningFileServer extends Confirmation {
  readonly node: string;
  readonly nodeId: number;
  /** The id of the resource, in the instance on that node. */
  readonly resource: string;
}

/** Where a file server is online. Nothing is known of that outside an active view. */
export function runningCopies(state: ClusterState, server: ResourceRecord): RunningFileServer[] {
  if (state.sight !== null) return [];
  return instancesOf(state, server.group).flatMap((group) => {
    const resource = state.resourceIdsOf(group).find((id) => originalId(id) === server.id)!;
    const owner = state.tables.groupRuntime.get(group)?.owner ?? null;
    if (owner === null || state.tables.resourceRuntime.get(resource)?.state !== "Online") return [];
    const confirmed = readConfirmation(state.tables.memos.get(resource)?.text ?? "");
    return [{ node: nodeName(state, owner), nodeId: owner, resource, ...confirmed }];
  });
}

export function describeFileServers(state: ClusterState): FileServerView[] {
  return fileServers(state)
    .map((server) => describeFileServer(state, server))
    .sort(byName);
}

function describeFileServer(state: ClusterState, server: ResourceRecord): FileServerView {
  const values = server.privateProperties;
  const { shares, users } = readShareConfiguration(values);
  const role = groupOf(state, server).name;
  const name = String(values["ServerName"]);
  const copies = runningCopies(state, server);
  const behind = copies.filter(({ digest }) => digest !== digestOf(values));
  const address = providersOf(state, server).flatMap((provider) => clientAddressOf(provider) ?? [])[0];
  const stateOf = ({ id }: Share, position: number): Pick<ShareView, "state" | "reason"> => {
    if (copies.length === 0)
      return { state: "Offline", reason: `Its server is not online. See: ${muster`why ${role}`}` };
    if (behind.length > 0) return { state: "Pending", reason: `${behind[0]!.node} has not confirmed the last change.` };
    for (const { node, problems } of copies) {
      const problem = problems.get(id) ?? problems.get(0);
      if (problem !== undefined) return { state: "Failed", reason: `On ${node}, ${SHARE_PROBLEMS[problem]}.` };
    }
    const probed = copies.map(({ node, results }) => ({ node, result: results.get(position) ?? NO_RESULT }));
    for (const worst of ["Failed", "Pending", "NotChecked"] as const) {
      const found = probed.find(({ result }) => stateAfter(result) === worst);
      if (found === undefined) continue;
      const text = describeResult(found.result, { role, resource: server.name });
      // A full stop after a command would be pasted with it.
      return { state: worst, reason: `On ${found.node}, ${text}${/: (muster|apt) /.test(text) ? "" : "."}` };
    }
    return { state: "Online", reason: `It is served by ${copies.map(({ node }) => node).join(", ")}.` };
  };
  const locationOf = (share: Share): string =>
    share.protocol === "smb"
      ? `//${address ?? name}/${share.name}`
      : `${address?.includes(":") === true ? `[${address}]` : (address ?? name)}:/${share.name}`;
  return {
    role,
    resource: server.name,
    name,
    isScaleOut: server.type === SCALE_OUT_FILE_SERVER,
    nodes: copies.map(({ node }) => node),
    isCurrent: copies.length > 0 && behind.length === 0,
    shares: shares.map((share, position) => {
      const { id: _id, ...settings } = share;
      return { ...settings, role, location: locationOf(share), ...stateOf(share, position) };
    }),
    users: users.map((user) => ({ name: user.name, userId: SHARE_GROUP_ID + user.id, groups: user.groups })),
  };
}
