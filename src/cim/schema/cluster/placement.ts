import { groupSetProperties } from "../../../model/properties.ts";
import { AffinityRuleType, FaultDomainType } from "../../../model/states.ts";
import type { AffinityRuleView, FaultDomainView, GroupSetView } from "../../../model/views.ts";
import type { CimClass } from "../definition.ts";
import { id, nameKey, needed, textOf } from "../parts.ts";
import { fromTable } from "../tables.ts";
import { ask, command } from "./asking.ts";

/** Classes for start orders, affinity rules and sites. */

const group = needed("Group", "The role.");

export const groupSet: CimClass<GroupSetView> = {
  name: "MSCluster_GroupSet",
  about: "Roles that start together, before or after others.",
  properties: [
    nameKey,
    id,
    {
      name: "GroupNames",
      type: "string",
      isArray: true,
      about: "The roles in it.",
      read: ({ groups }) => groups,
    },
    {
      name: "ProviderNames",
      type: "string",
      isArray: true,
      about: "What its roles start after.",
      read: ({ startsAfter }) => startsAfter,
    },
    ...fromTable<GroupSetView>(groupSetProperties, { Name: null }),
  ],
  methods: [
    {
      name: "AddGroupToSet",
      about: "Puts a role into it.",
      parameters: [group],
      asks: (given, { name, groups }) => [
        command({ verb: "groupset.set", set: name, groups: [...new Set([...groups, textOf(given, "Group")!])] }),
      ],
    },
    {
      name: "RemoveGroupFromSet",
      about: "Takes a role out of it.",
      parameters: [group],
      asks: (given, { name, groups }) => [
        command({ verb: "groupset.set", set: name, groups: groups.filter((one) => one !== textOf(given, "Group")) }),
      ],
    },
  ],
  all: (read) => ask(read, "order list"),
  find: (read, name) => ask(read, "order show", name),
  create: ({ Name }, { properties }) => [command({ verb: "groupset.create", name: String(Name), properties })],
  change: ({ name }, { properties }) => [command({ verb: "groupset.set", set: name, properties })],
  remove: ({ name }) => [command({ verb: "groupset.delete", set: name })],
};

export const affinityRule: CimClass<AffinityRuleView> = {
  name: "MSCluster_AffinityRule",
  about: "A rule that keeps roles together or apart.",
  properties: [
    nameKey,
    id,
    {
      name: "RuleType",
      type: "uint32",
      words: AffinityRuleType,
      about: "The kind of rule.",
      read: ({ type }) => AffinityRuleType[type],
    },
    { name: "Groups", type: "string", isArray: true, about: "The roles it is about.", read: ({ groups }) => groups },
    { name: "Enabled", type: "boolean", about: "It is in force.", read: ({ enabled }) => enabled },
    {
      name: "SoftAntiAffinity",
      type: "boolean",
      about: "It may be broken rather than leave a role offline.",
      read: ({ soft }) => soft,
    },
  ],
  all: (read) => ask(read, "rule list"),
  find: (read, name) => ask(read, "rule show", name),
  remove: ({ name }) => [command({ verb: "affinity.delete", rule: name })],
};

/** Windows counts these levels in thousands. */
const LEVEL = 1_000;

export const faultDomain: CimClass<FaultDomainView> = {
  name: "MSCluster_FaultDomain",
  about: "A site, rack or chassis.",
  properties: [
    { ...id, isKey: true },
    { name: "Name", type: "string", about: "Its name.", read: ({ name }) => name },
    {
      name: "Type",
      type: "uint32",
      words: Object.fromEntries(Object.entries(FaultDomainType).map(([word, number]) => [word, number * LEVEL])),
      about: "What it is.",
      read: ({ type }) => FaultDomainType[type] * LEVEL,
    },
    { name: "Location", type: "string", about: "Where it is.", read: ({ location }) => location },
    { name: "Description", type: "string", about: "What it is.", read: ({ description }) => description },
  ],
  all: (read) => ask(read, "site list"),
  find: (read, name) => ask(read, "site show", name),
  remove: ({ name }) => [command({ verb: "faultdomain.delete", domain: name })],
};
