import type { ClusterAnswer } from "../../../client/queries.ts";
import { hostNameOf } from "../../../model/domain.ts";
import type { DomainView } from "../../../model/domain.ts";
import { clusterProperties } from "../../../model/properties.ts";
import type { QuorumView } from "../../../model/views.ts";
import type { CimClass, CimMethod } from "../definition.ts";
import { caption, id, nameKey, needed, renaming, status, textOf } from "../parts.ts";
import { fromTable } from "../tables.ts";
import { ask, command } from "./asking.ts";
import { volumeMethodsOfCluster } from "./volumes.ts";

type View = ClusterAnswer & { readonly quorum: QuorumView; readonly domain: DomainView };

const QUORUM = { Node: 1, FileShareWitness: 2, Storage: 3 };

const methods: readonly CimMethod<View>[] = [
  renaming((_view, newName) => command({ verb: "cluster.set", name: newName })),
  {
    name: "EvictNode",
    about: "Removes a node from the cluster.",
    parameters: [needed("NodeName", "The node.")],
    asks: (given) => [command({ verb: "node.evict", node: textOf(given, "NodeName")! })],
  },
  {
    name: "SetNodeMajorityQuorum",
    about: "Removes the witness, so that only the nodes vote.",
    parameters: [],
    asks: () => [command({ verb: "quorum.set", witness: null })],
  },
  ...volumeMethodsOfCluster,
];

export const cluster: CimClass<View> = {
  name: "MSCluster_Cluster",
  about: "The cluster.",
  properties: [
    nameKey,
    caption,
    id,
    status(({ state, problems }) => (state !== "Active" ? "Error" : problems.length === 0 ? "OK" : "Degraded")),
    {
      name: "Problems",
      type: "string",
      isArray: true,
      about: "Muster extension: current problems, and the commands that help.",
      read: ({ health }) =>
        health.broken.map(({ text, command }) => (command === null ? text : `${text} Next: ${command}`)),
    },
    {
      name: "QuorumTypeValue",
      type: "uint32",
      words: QUORUM,
      about: "Who decides when nodes are lost.",
      read: ({ quorum: { witness } }) =>
        witness === null ? QUORUM.Node : witness.kind === "disk" ? QUORUM.Storage : QUORUM.FileShareWitness,
    },
    {
      name: "Fqdn",
      type: "string",
      about: "Its name in Active Directory, if it has joined a domain.",
      read: ({ domain: { joined } }) => joined && hostNameOf(joined.account, joined.domain),
    },
    ...fromTable<View>(clusterProperties, { DynamicQuorum: { name: "DynamicQuorumEnabled" } }),
  ],
  methods,
  all: async (read) => [
    {
      ...(await ask(read, "cluster show")),
      quorum: await ask(read, "quorum show"),
      domain: await ask(read, "cluster domain"),
    },
  ],
  change: (_view, { properties }) => [command({ verb: "cluster.set", properties })],
};
