import type { Changes, CimClass, CimProperty, CimValue, Request } from "../../../cim/schema/definition.ts";
import type { PropertyBag } from "../../../model/properties/definition.ts";
import { loadAllSettings, inspect, nameOf } from "./view.ts";
import type { View } from "./view.ts";

/** Settings of the cluster and of the responding host. */

const name: CimProperty<View> = {
  name: "Name",
  type: "string",
  isKey: true,
  about: "The host's name.",
  read: (view) => nameOf(view),
};
const adapter: CimProperty<View> = {
  name: "AdapterGuid",
  type: "string",
  about: "The network adapter.",
  read: ({ configuration }) => configuration.adapter,
};

/** Marks a property that is changed by its own name. */
export function writable<Of>(property: CimProperty<Of>): CimProperty<Of> {
  return { ...property, written: { bag: "properties", name: property.name, toApi: (value: CimValue) => value } };
}

/** Only what is there. */
export function some(values: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined));
}

/** No request for nothing. */
export function requestFor(
  request: Omit<Request, "body">,
  values: Readonly<Record<string, unknown>>,
  body = values,
): Request[] {
  return Object.keys(values).length === 0 ? [] : [{ ...request, body }];
}

export function ofCluster(values: Readonly<Record<string, unknown>>): Request[] {
  return requestFor({ method: "POST", path: "/changes" }, values, { kind: "set", values });
}

const all = async (...[read]: Parameters<typeof inspect>): Promise<readonly View[]> => [await inspect(read)];

export const clusterSetting: CimClass<View> = {
  name: "MicrosoftNLB_ClusterSetting",
  about: "Settings shared by all hosts.",
  properties: [
    name,
    writable({
      name: "ClusterName",
      type: "string",
      about: "The full Internet name.",
      read: ({ status }) => status.cluster.name,
    }),
    {
      name: "ClusterIPAddress",
      type: "string",
      about: "The primary address.",
      read: ({ status }) => status.cluster.primaryAddress,
    },
    {
      name: "ClusterNetworkMask",
      type: "string",
      about: "Its subnet mask.",
      read: ({ status }) => status.cluster.subnetMask,
    },
    {
      name: "MulticastSupportEnabled",
      type: "boolean",
      about: "Switches pass packets on by multicast.",
      read: ({ status }) => /multicast/i.test(status.cluster.operationMode),
    },
    {
      name: "IGMPSupport",
      type: "boolean",
      about: "Switches learn of the hosts by IGMP.",
      read: ({ status }) => status.cluster.operationMode === "igmpMulticast",
    },
    adapter,
  ],
  methods: [loadAllSettings],
  all,
  change: (_view, { properties }) => ofCluster(some({ name: properties["ClusterName"] })),
};

export const nodeSetting: CimClass<View> = {
  name: "MicrosoftNLB_NodeSetting",
  about: "Settings of the responding host.",
  properties: [
    name,
    {
      name: "DedicatedIPAddresses",
      type: "string",
      isArray: true,
      about: "Its own addresses.",
      read: ({ configuration }) => configuration.host.dedicatedAddresses,
    },
    {
      name: "NumberOfRules",
      type: "uint32",
      about: "How many port rules there are.",
      read: ({ status }) => status.cluster.rules.length,
    },
    {
      name: "HostPriority",
      type: "uint32",
      about: "The number of the host. To change it: muster nlb host set --id NUMBER",
      read: ({ configuration }) => configuration.host.id,
    },
    writable({
      name: "AliveMessagePeriod",
      type: "uint32",
      about: "From one heartbeat to the next, ms. Equal on all hosts.",
      read: ({ status }) => status.cluster.heartbeatPeriodMs,
    }),
    writable({
      name: "AliveMessageTolerance",
      type: "uint32",
      about: "Heartbeats missed before a host counts as lost. Equal on all hosts.",
      read: ({ status }) => status.cluster.heartbeatTolerance,
    }),
    writable({
      name: "ClusterModeOnStart",
      type: "boolean",
      about: "It takes part as soon as the machine has started.",
      read: ({ configuration }) => configuration.host.initialState === "started",
    }),
    writable({
      name: "PersistSuspendOnReboot",
      type: "boolean",
      about: "When it was suspended, it is so after a restart too.",
      read: ({ configuration }) => configuration.host.retainsSuspended,
    }),
    adapter,
  ],
  methods: [loadAllSettings],
  all,
  change: (_view, changes) => changesOfNode(changes),
};

function changesOfNode({ properties: given }: Changes): Request[] {
  const starts = given["ClusterModeOnStart"];
  const own: PropertyBag | Readonly<Record<string, unknown>> = some({
    initialState: starts === undefined ? undefined : starts === true ? "started" : "stopped",
    retainsSuspended: given["PersistSuspendOnReboot"],
  });
  return [
    ...ofCluster(
      some({ heartbeatPeriodMs: given["AliveMessagePeriod"], heartbeatTolerance: given["AliveMessageTolerance"] }),
    ),
    ...requestFor({ method: "PATCH", path: "/host" }, own),
  ];
}
