import type { DiskView } from "../../../model/storage/disks.ts";
import type { VolumeView } from "../../../model/storage/volumes.ts";
import type { GroupView, NetworkInterfaceView, ResourceView } from "../../../model/views.ts";
import type { CimAssociation, CimClass, Namespace } from "../definition.ts";
import { caption, status } from "../parts.ts";
import { cluster } from "./cluster.ts";
import { disk } from "./disks.ts";
import { event } from "./events.ts";
import { network, networkInterface } from "./networks.ts";
import { node } from "./nodes.ts";
import { affinityRule, faultDomain, groupSet } from "./placement.ts";
import { resource, resourceType } from "./resources.ts";
import { resourceGroup } from "./roles.ts";
import { fileShare } from "./shares.ts";
import type { NamedShare } from "./shares.ts";
import { sharedVolume } from "./volumes.ts";

/** The Failover Cluster Provider: the classes that Windows has, as far as there is something behind them here. */

const logicalElement: CimClass = {
  name: "MSCluster_LogicalElement",
  about: "What groups, resources, types and networks have in common.",
  isAbstract: true,
  properties: [
    { name: "Name", type: "string", isKey: true, about: "Its name.", read: () => null },
    { ...caption, read: () => null },
    status(() => "Unknown"),
  ],
};

const property: CimClass = {
  name: "MSCluster_Property",
  about: "Properties that depend on the type of a resource: they are embedded in it.",
  isAbstract: true,
  properties: [],
};

type Names<View> = CimAssociation<View>["names"];

/** The first end is a whole, the second one a part of it. */
function component<View>(
  [whole, part]: readonly [CimClass, CimClass],
  knows: 0 | 1,
  names: Names<View>,
  about: string,
  name = `${whole.name}To${part.name.slice("MSCluster_".length)}`,
): CimAssociation<View> {
  return {
    name,
    about,
    ends: [
      { role: "GroupComponent", className: whole.name },
      { role: "PartComponent", className: part.name },
    ],
    knows,
    names,
  };
}

/** There is one cluster, and all is in it. */
const inCluster = [node, resourceGroup, resource, resourceType, network, networkInterface, sharedVolume].map((part) => {
  const one = component([cluster, part], 1, () => null, "What the cluster has.");
  const roles = ["Antecedent", "Dependent"] as const;
  // This one stands on another class than the rest.
  if (part !== node) return one;
  const ends: CimAssociation["ends"] = [
    { ...one.ends[0], role: roles[0] },
    { ...one.ends[1], role: roles[1] },
  ];
  return { ...one, ends };
});

const only = (name: string | null): readonly string[] => (name === null ? [] : [name]);

export const failoverCluster: Namespace = {
  name: "root/MSCluster",
  classes: [
    logicalElement,
    property,
    cluster,
    node,
    resourceGroup,
    resource,
    resourceType,
    network,
    networkInterface,
    disk,
    sharedVolume,
    fileShare,
    groupSet,
    affinityRule,
    faultDomain,
    event,
  ],
  associations: [
    ...inCluster,
    component<GroupView>(
      [node, resourceGroup],
      1,
      ({ ownerNode }) => only(ownerNode),
      "Which node has a role.",
      "MSCluster_NodeToActiveGroup",
    ),
    component<ResourceView>(
      [node, resource],
      1,
      ({ ownerNode }) => only(ownerNode),
      "Which node has a resource.",
      "MSCluster_NodeToActiveResource",
    ),
    component<GroupView>(
      [resourceGroup, node],
      0,
      ({ preferredOwners }) => preferredOwners,
      "Where a role should run.",
      "MSCluster_ResourceGroupToPreferredNode",
    ),
    component<ResourceView>([resourceGroup, resource], 1, ({ group }) => [group], "What a role is made of."),
    component<ResourceView>(
      [resource, node],
      0,
      ({ possibleOwners }) => possibleOwners,
      "Which nodes may run a resource.",
      "MSCluster_ResourceToPossibleOwner",
    ),
    component<ResourceView>([resourceType, resource], 1, ({ type }) => [type], "Resources of a type."),
    component<DiskView>([resource, disk], 1, ({ name }) => [name], "The disk of a Physical Disk resource."),
    component<NamedShare>([resourceGroup, fileShare], 1, ({ role }) => [role], "The shares of a file server."),
    component<VolumeView>(
      [sharedVolume, node],
      0,
      ({ coordinator }) => only(coordinator),
      "The coordinator of a volume.",
    ),
    component<VolumeView>(
      [sharedVolume, resource],
      0,
      ({ disk: name, server }) => [...only(name), server],
      "The disk and the server of a volume.",
    ),
    component<NetworkInterfaceView>(
      [network, networkInterface],
      1,
      ({ network: of }) => [of],
      "Adapters in a network.",
    ),
    component<NetworkInterfaceView>([node, networkInterface], 1, ({ node: of }) => [of], "Adapters of a node."),
    {
      name: "MSCluster_ResourceToDependentResource",
      about: "What a resource needs: Antecedent needs Dependent, as Windows has it.",
      ends: [
        { role: "Antecedent", className: resource.name },
        { role: "Dependent", className: resource.name },
      ],
      knows: 1,
      names: ({ dependents }: ResourceView) => dependents,
    } satisfies CimAssociation<ResourceView>,
  ],
};
