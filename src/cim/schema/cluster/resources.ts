import { readProperties } from "../../../model/commands/property-syntax.ts";
import { resourceProperties, resourceTypeProperties } from "../../../model/properties.ts";
import type { PropertyBag } from "../../../model/properties/definition.ts";
import { ResourceState } from "../../../model/states.ts";
import type { ResourceTypeView, ResourceView } from "../../../model/views.ts";
import type { CimClass, CimMethod, CimProperty, CimValue, Given, Read } from "../definition.ts";
import {
  caption,
  flags,
  id,
  nameKey,
  needed,
  optional,
  output,
  reason,
  renaming,
  stateFrom,
  status,
  textOf,
  textsOf,
  timeOut,
} from "../parts.ts";
import { fromTable } from "../tables.ts";
import { ask, command } from "./asking.ts";
import { withDependency, withoutDependency } from "./dependencies.ts";

const BROKEN: readonly ResourceState[] = ["Failed"];
const STARTING: readonly ResourceState[] = ["Initializing", "Pending", "OnlinePending"];

function statusOf({ state }: ResourceView): string {
  if (BROKEN.includes(state)) return "Error";
  if (STARTING.includes(state)) return "Starting";
  return state === "OfflinePending" ? "Stopping" : state === "StateUnknown" ? "Unknown" : "OK";
}

const settings = optional("PrivateProperties", "Muster extension: properties of the type, each as NAME=VALUE.", {
  isArray: true,
});

async function settingsFrom(given: Given, type: string, read: Read): Promise<PropertyBag> {
  const args = textsOf(given, settings.name);
  if (args.length === 0) return {};
  const { privateProperties } = await ask(read, "type show", type);
  return readProperties(args, privateProperties, `type ${type}`);
}

const owner = needed("NodeName", "The node.");
const other = needed("Resource", "The resource that it needs.");

const running: readonly CimMethod<ResourceView>[] = [
  {
    name: "BringOnline",
    about: "Starts it, with what it needs.",
    parameters: [timeOut],
    asks: (_given, { name }) => [command({ verb: "resource.online", resource: name })],
  },
  {
    name: "TakeOffline",
    about: "Stops it, with what needs it.",
    parameters: [timeOut, flags],
    asks: (_given, { name }) => [command({ verb: "resource.offline", resource: name })],
  },
  {
    name: "FailResource",
    about: "Simulates a failure; it counts like a real one.",
    parameters: [],
    asks: (_given, { name }) => [command({ verb: "resource.fail", resource: name })],
  },
];

const making: readonly CimMethod<ResourceView>[] = [
  {
    name: "CreateResource",
    about: "Creates a resource in a role; it is offline.",
    isStatic: true,
    parameters: [
      needed("Group", "The role."),
      needed("ResourceName", "Its name."),
      needed("ResourceType", "Its type: one of MSCluster_ResourceType."),
      optional("SeparateMonitor", "It gets a monitor process of its own.", { type: "boolean" }),
      settings,
      { ...output("Id", "The id of the new resource."), direction: "inout" },
    ],
    asks: async (given, _none, read) => {
      const type = textOf(given, "ResourceType")!;
      return [
        command({
          verb: "resource.create",
          name: textOf(given, "ResourceName")!,
          group: textOf(given, "Group")!,
          type,
          privateProperties: await settingsFrom(given, type, read),
          ...(given["SeparateMonitor"] === true ? { properties: { SeparateMonitor: 1 } } : {}),
        }),
      ];
    },
    nameAfter: (given) => textOf(given, "ResourceName")!,
    answers: ({ id }) => ({ Id: id }),
  },
  {
    name: "DeleteResource",
    about: "Stops it and deletes it.",
    parameters: [optional("Options", "Not used.", { type: "uint32" })],
    asks: (_given, { name }) => [command({ verb: "resource.delete", resource: name, force: true })],
  },
  renaming(({ name }, newName) => command({ verb: "resource.set", resource: name, name: newName })),
  {
    name: "MoveToNewGroup",
    about: "Puts it into another role, with all it is connected with.",
    parameters: [needed("Group", "The role.")],
    asks: (given, { name }) => [command({ verb: "resource.move", resource: name, group: textOf(given, "Group")! })],
  },
  {
    name: "SetPrivateProperties",
    about: "Muster extension: changes properties of its type.",
    parameters: [{ ...settings, isNeeded: true }],
    asks: async (given, { name, type }, read) => [
      command({ verb: "resource.set", resource: name, privateProperties: await settingsFrom(given, type, read) }),
    ],
  },
];

const relating: readonly CimMethod<ResourceView>[] = [
  {
    name: "GetPossibleOwners",
    about: "The nodes that may run it.",
    parameters: [output("NodeNames", "Names of nodes; none = every node.", { isArray: true })],
    answers: ({ possibleOwners }) => ({ NodeNames: possibleOwners ?? [] }),
  },
  {
    name: "AddPossibleOwner",
    about: "Lets another node run it.",
    parameters: [owner],
    asks: (given, { name, possibleOwners }) => {
      const node = textOf(given, "NodeName")!;
      // Every node may run it already.
      return possibleOwners === null ? [] : [ownersOf(name, [...new Set([...possibleOwners, node])])];
    },
  },
  {
    name: "RemovePossibleOwner",
    about: "No longer lets a node run it.",
    parameters: [owner],
    asks: async (given, { name, possibleOwners }, read) => {
      const all = possibleOwners ?? (await ask(read, "node list")).map((node) => node.name);
      return [
        ownersOf(
          name,
          all.filter((node) => node !== textOf(given, "NodeName")),
        ),
      ];
    },
  },
  {
    name: "GetDependencies",
    about: "What it needs.",
    parameters: [output("Expression", "Such as: [a] and ([b] or [c])")],
    answers: ({ dependency }) => ({ Expression: dependency }),
  },
  {
    name: "SetDependencies",
    about: "Replaces what it needs.",
    parameters: [needed("Expression", "Such as: [a] and ([b] or [c]). One blank = it needs nothing.")],
    asks: (given, { name }) => [needs(name, textOf(given, "Expression") ?? "")],
  },
  {
    name: "AddDependency",
    about: "It needs one more resource.",
    parameters: [other],
    asks: (given, { name, dependency }) => [needs(name, withDependency(dependency, textOf(given, "Resource")!))],
  },
  {
    name: "RemoveDependency",
    about: "It no longer needs a resource.",
    parameters: [other],
    asks: (given, { name, dependency }) => [needs(name, withoutDependency(dependency, textOf(given, "Resource")!))],
  },
];

const needs = (resource: string, dependency: string) => command({ verb: "resource.depend", resource, dependency });
const ownersOf = (resource: string, possibleOwners: readonly string[]) =>
  command({ verb: "resource.set", resource, possibleOwners });

const privateProperties: CimProperty<ResourceView> = {
  name: "PrivateProperties",
  type: "instance",
  refersTo: "MSCluster_Property",
  about: "The properties of its type.",
  written: { bag: "privateProperties", name: null, toApi: (value: CimValue) => value },
  read: ({ privateProperties: values }) => ({ className: "MSCluster_Property", values }),
};

export const resource: CimClass<ResourceView> = {
  name: "MSCluster_Resource",
  base: "MSCluster_LogicalElement",
  about: "A part of a role: a program, an address, a name.",
  properties: [
    nameKey,
    caption,
    id,
    stateFrom(ResourceState),
    status(statusOf),
    reason,
    { name: "Type", type: "string", about: "Its type.", read: ({ type }) => type },
    { name: "OwnerGroup", type: "string", about: "The role it is in.", read: ({ group }) => group },
    { name: "OwnerNode", type: "string", about: "The node that has it.", read: ({ ownerNode }) => ownerNode },
    privateProperties,
    ...fromTable<ResourceView>(resourceProperties, {
      PersistentState: { type: "boolean" },
      SeparateMonitor: { type: "boolean" },
    }),
  ],
  methods: [...running, ...making, ...relating],
  all: (read) => ask(read, "resource list"),
  find: (read, name) => ask(read, "resource show", name),
  change: ({ name }, changes) => [command({ verb: "resource.set", resource: name, ...changes })],
  remove: ({ name }) => [command({ verb: "resource.delete", resource: name })],
};

export const resourceType: CimClass<ResourceTypeView> = {
  name: "MSCluster_ResourceType",
  base: "MSCluster_LogicalElement",
  about: "What a resource can be.",
  properties: [
    nameKey,
    caption,
    { name: "DisplayName", type: "string", about: "Its name, for people.", read: ({ name }) => name },
    { name: "Description", type: "string", about: "What it does.", read: ({ description }) => description },
    ...fromTable<ResourceTypeView>(resourceTypeProperties, { Description: null }, true),
  ],
  all: (read) => ask(read, "type list"),
  find: (read, name) => ask(read, "type show", name),
};
