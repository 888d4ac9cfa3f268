import { MusterError } from "../../../model/errors.ts";
import { groupProperties } from "../../../model/properties.ts";
import { GroupState, GroupType } from "../../../model/states.ts";
import type { GroupView } from "../../../model/views.ts";
import type { CimClass, CimMethod, Given } from "../definition.ts";
import {
  caption,
  flags,
  id,
  nameKey,
  needed,
  numberOf,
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

const STATUS: Readonly<Record<GroupState, string>> = {
  StateUnknown: "Unknown",
  Online: "OK",
  Offline: "OK",
  Failed: "Error",
  PartialOnline: "Degraded",
  Pending: "Starting",
};

const ownedBy = "The node that has it.";

const methods: readonly CimMethod<GroupView>[] = [
  {
    name: "BringOnline",
    about: "Starts it.",
    parameters: [timeOut, flags],
    asks: (_given, { name }) => [command({ verb: "group.online", group: name })],
  },
  {
    name: "TakeOffline",
    about: "Stops it.",
    parameters: [timeOut, flags],
    asks: (_given, { name }) => [command({ verb: "group.offline", group: name })],
  },
  {
    name: "MoveToNewNode",
    about: "Moves it to another node.",
    parameters: [
      {
        ...optional("NodeName", "The target node; default: the best other one. Returns the chosen node."),
        direction: "inout",
      },
      timeOut,
    ],
    asks: (given, { name }) => {
      const node = textOf(given, "NodeName");
      return [command({ verb: "group.move", group: name, ...(node === undefined ? {} : { node }) })];
    },
    answers: ({ movingTo, ownerNode }) => ({ NodeName: movingTo ?? ownerNode }),
  },
  {
    name: "CancelOperation",
    about: "Cancels a move that waits or is under way.",
    parameters: [flags],
    asks: (_given, { name }) => [command({ verb: "group.cancel", group: name })],
  },
  {
    name: "CreateGroup",
    about: "Creates a role and starts it.",
    isStatic: true,
    parameters: [
      needed("GroupName", "Its name."),
      optional("GroupType", "What it is for.", { type: "uint32", words: GroupType }),
      { ...output("Id", "The id of the new role."), direction: "inout" },
    ],
    asks: (given) => {
      const name = nameOfNew(given);
      const type = numberOf(given, "GroupType");
      const properties = type === undefined ? {} : { properties: { GroupType: type } };
      return [command({ verb: "group.create", name, ...properties }), command({ verb: "group.online", group: name })];
    },
    nameAfter: nameOfNew,
    answers: ({ id }) => ({ Id: id }),
  },
  {
    name: "DeleteGroup",
    about: "Deletes it when it has no resources.",
    parameters: [],
    asks: (_given, view) => {
      if (view.resources.length > 0)
        throw new MusterError("MUSTER_CIM_NOT_SUPPORTED", {
          what: `Deleting role '${view.name}', which has resources,`,
          instead: "Delete them first, or use the method DestroyGroup.",
        });
      return [command({ verb: "group.delete", group: view.name, force: true })];
    },
  },
  {
    name: "DestroyGroup",
    about: "Stops it, and deletes it with its resources.",
    parameters: [optional("Options", "Not used.", { type: "uint32" })],
    asks: (_given, { name }) => [command({ verb: "group.delete", group: name, force: true })],
  },
  renaming(({ name }, newName) => command({ verb: "group.set", group: name, name: newName })),
  {
    name: "GetPreferredOwners",
    about: "The nodes it should run on, the best first.",
    parameters: [output("NodeNames", "Names of nodes.", { isArray: true })],
    answers: ({ preferredOwners }) => ({ NodeNames: preferredOwners }),
  },
  {
    name: "SetPreferredOwners",
    about: "Sets its preferred owners, in order.",
    parameters: [needed("NodeNames", "Names of nodes; one blank = no preference.", { isArray: true })],
    asks: (given, { name }) => [
      command({ verb: "group.set", group: name, preferredOwners: textsOf(given, "NodeNames") }),
    ],
  },
];

function nameOfNew(given: Given): string {
  return textOf(given, "GroupName")!;
}

export const resourceGroup: CimClass<GroupView> = {
  name: "MSCluster_ResourceGroup",
  base: "MSCluster_LogicalElement",
  about: "A role: resources that run together on one node.",
  properties: [
    nameKey,
    caption,
    id,
    stateFrom(GroupState),
    status(({ state }) => STATUS[state]),
    reason,
    { name: "OwnerNode", type: "string", about: ownedBy, read: ({ ownerNode }) => ownerNode },
    ...fromTable<GroupView>(groupProperties, {
      DefaultOwner: { type: "uint32" },
      PersistentState: { type: "boolean" },
    }),
  ],
  methods,
  all: (read) => ask(read, "role list"),
  find: (read, name) => ask(read, "role show", name),
  change: ({ name }, { properties }) => [command({ verb: "group.set", group: name, properties })],
  create: ({ Name }, { properties }) => [command({ verb: "group.create", name: String(Name), properties })],
  remove: ({ name }) => [command({ verb: "group.delete", group: name })],
};
