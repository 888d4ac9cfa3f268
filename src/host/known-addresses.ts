import { readFileSync } from "node:fs";
import { ApiClient } from "../client/api-client.ts";
import type { NodeView } from "../model/views.ts";
import { fingerprint } from "../platform/security/certificates.ts";
import { clusterPaths, readMembers } from "../service/directory/cluster-files.ts";
import type { ClusterConfiguration, HostSettings } from "../service/directory/cluster-files.ts";
import { hostPort } from "../service/peers/joining.ts";

const ASK_LIMIT_MS = 2_000;

export type OwnConfiguration = ClusterConfiguration & { readonly host: HostSettings };

/** This node's addresses as the other nodes know them: they may have changed while it was down. null = no answer. */
export async function addressesElsewhere(
  directory: string,
  configuration: OwnConfiguration,
): Promise<readonly string[] | null> {
  const answers = askOthers<NodeView>(directory, configuration, () => `/v1/nodes/${configuration.host.node}`);
  return Promise.any(answers.map(({ answer }) => answer)).then(
    (node) => node.addresses,
    () => null,
  );
}

/** Asks each other node that this machine knows, by all its addresses at once, also without a service of its own. */
export function askOthers<Answer>(
  directory: string,
  configuration: OwnConfiguration,
  pathFor: (node: string) => string,
): readonly { readonly node: string; readonly answer: Promise<Answer> }[] {
  const { host } = configuration;
  const trust = { fingerprint: fingerprint(readFileSync(clusterPaths.authority(directory), "utf8")) };
  const token = readFileSync(clusterPaths.token(directory), "utf8").trim();
  const others = readMembers(directory, configuration).nodes.filter(({ id }) => id !== host.id);
  return others.map(({ name, addresses }) => ({
    node: name,
    answer: Promise.any(
      addresses.map((address) =>
        new ApiClient({ url: `https://${hostPort(address, host.apiPort)}`, token, trust }).get<Answer>(pathFor(name), {
          timeoutMs: ASK_LIMIT_MS,
        }),
      ),
    ),
  }));
}
