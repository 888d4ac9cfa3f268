import type { AlertView } from "../../model/alerts/records.ts";
import { MusterError } from "../../model/errors.ts";
import type { DatabaseValue } from "../../model/objects.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { ask, command } from "./cluster/asking.ts";
import type { CimClass, CimPath, CimProperty, CimTyped, Namespace, Read } from "./definition.ts";
import { nameKey } from "./parts.ts";

/**
 * What tools look up about any server of CIM, and how they subscribe to events with a listener of their own (DSP0200,
 * DSP1054): a filter, a destination, and a subscription that joins them. A subscription is an alert of the cluster, so
 * every event is sent once, from whichever node lives.
 */

/** The free part of the Cluster Database keeps what is only named so far. */
const FOLDER = "cim";
const SYSTEM = "CIM_ObjectManager";

/** Every object has the same there; tools write what they like. */
function same(name: string, only: string): CimProperty {
  return { name, type: "string", isKey: true, only, about: "Every object has the same.", read: () => only };
}

const systemKeys = (of: string): CimProperty[] => [
  same("SystemCreationClassName", SYSTEM),
  same("SystemName", "muster"),
  same("CreationClassName", of),
];

interface Kept {
  readonly name: string;
  readonly values: PropertyBag;
}

/** Objects that only hold data, for subscriptions to refer to. */
function keptClass(name: string, about: string, needed: CimTyped, others: readonly CimTyped[]): CimClass<Kept> {
  const keyOf = (object: string): string => `${FOLDER}/${name}/${object}`;
  const written = (one: CimTyped): CimProperty<Kept> => ({
    ...one,
    written: { bag: "properties", name: one.name, toApi: (value) => value },
    read: ({ values }) => values[one.name] ?? null,
  });
  const names = async (read: Read): Promise<string[]> => {
    const prefix = keyOf("");
    const keys = await read<readonly string[]>(`/database?prefix=${encodeURIComponent(prefix)}`);
    return keys.map((key) => key.slice(prefix.length));
  };
  return {
    name,
    about,
    properties: [...systemKeys(name), nameKey, written(needed), ...others.map(written)],
    all: async (read) =>
      Promise.all(
        (await names(read)).map(async (object) => {
          const { value } = await read<DatabaseValue>(`/database/value/${encodeURIComponent(keyOf(object))}`);
          return { name: object, values: JSON.parse(String(value)) as PropertyBag };
        }),
      ),
    create: async (keys, { properties }, read) => {
      const object = String(keys["Name"]);
      if ((await names(read)).includes(object))
        throw new MusterError("MUSTER_NAME_IN_USE", { field: "Name", name: object });
      if ((properties[needed.name] ?? "") === "") throw new MusterError("MUSTER_CIM_EMPTY", { field: needed.name });
      const value: DatabaseValue = { type: "string", value: JSON.stringify(properties) };
      return [command({ verb: "database.batch", operations: [{ operation: "set", key: keyOf(object), value }] })];
    },
    remove: async ({ name: object }, read) => {
      const used = (await ask(read, "alert list")).find(({ subscription: one }) =>
        [one?.filter, one?.listener].includes(object),
      );
      if (used !== undefined)
        throw new MusterError("MUSTER_CIM_NOT_SUPPORTED", {
          what: `Deleting '${object}', which a subscription needs,`,
          instead: "Delete the CIM_IndicationSubscription first.",
        });
      return [command({ verb: "database.batch", operations: [{ operation: "delete", key: keyOf(object) }] })];
    },
  };
}

const text = (name: string, about: string, more: Partial<CimTyped> = {}): CimTyped => ({
  name,
  type: "string",
  about,
  ...more,
});

const filter = keptClass(
  "CIM_IndicationFilter",
  "The events that a subscriber wants to receive.",
  text("Query", "In WQL: select * from MSCluster_Event where Level = 'error'", { isQuery: true }),
  [
    text("QueryLanguage", "WQL, or DMTF:CQL as far as it is the same."),
    text("SourceNamespace", "root/MSCluster."),
    text("SourceNamespaces", "root/MSCluster.", { isArray: true }),
    text("IndividualSubscriptionSupported", "Not used.", { type: "boolean" }),
  ],
);

const listener = keptClass(
  "CIM_ListenerDestinationCIMXML",
  "The destination of a subscriber's events.",
  text("Destination", "Its address: http://HOST:PORT/ or https://HOST:PORT/"),
  [
    text("PersistenceType", "Not used: a subscription stays until it is deleted.", { type: "uint16" }),
    text("Protocol", "Not used.", { type: "uint16" }),
  ],
);

const nameIn = (path: unknown): string =>
  String((path as CimPath).keys.find(([key]) => key.toLowerCase() === "name")?.[1] ?? "");
const pathOf = (of: CimClass<Kept>, name: string): CimPath => ({
  className: of.name,
  keys: of.properties.flatMap((one) => (one.isKey === true ? [[one.name, one.only ?? name] as const] : [])),
});

/** @throws MusterError MUSTER_CIM_OBJECT_NOT_FOUND */
async function kept(of: CimClass<Kept>, read: Read, name: string): Promise<PropertyBag> {
  const found = (await of.all!(read)).find((one) => one.name === name);
  if (found === undefined)
    throw new MusterError("MUSTER_CIM_OBJECT_NOT_FOUND", { class: of.name, keys: `Name '${name}'` });
  return found.values;
}

/** Names of alerts have fewer letters than those that tools make; at their end they differ. */
function alertName(...names: readonly string[]): string {
  return ["cim", ...names.map((name) => name.replace(/[^A-Za-z0-9]+/g, "-").slice(-28))].join("-");
}

const reference = (name: "Filter" | "Handler", to: CimClass<Kept>, side: "filter" | "listener") =>
  ({
    name,
    type: "reference",
    refersTo: to.name,
    isKey: true,
    about: "One side.",
    read: ({ subscription }) => pathOf(to, subscription![side]),
  }) satisfies CimProperty<AlertView>;

const subscription: CimClass<AlertView> = {
  name: "CIM_IndicationSubscription",
  about: "Connects a filter to a listener. It is an alert: muster alert list shows it.",
  properties: [reference("Filter", filter, "filter"), reference("Handler", listener, "listener")],
  all: async (read) => (await ask(read, "alert list")).filter((one) => one.subscription !== null),
  create: async ({ Filter, Handler }, _changes, read) => {
    const names = { filter: nameIn(Filter), listener: nameIn(Handler) };
    const { Query } = await kept(filter, read, names.filter);
    const { Destination } = await kept(listener, read, names.listener);
    return [
      command({
        verb: "alert.create",
        name: alertName(names.listener, names.filter),
        to: String(Destination),
        level: "information",
        subscription: { ...names, query: String(Query) },
      }),
    ];
  },
  remove: ({ name }) => [command({ verb: "alert.delete", alert: name })],
};

/** @param served what else this server has */
export function interop(served: readonly Namespace[]): Namespace {
  const own = "root/interop";
  const namespace: CimClass<{ readonly name: string }> = {
    name: "CIM_Namespace",
    about: "A namespace of this server.",
    properties: [
      ...systemKeys("CIM_Namespace"),
      same("ObjectManagerCreationClassName", SYSTEM),
      same("ObjectManagerName", "muster"),
      nameKey,
    ],
    all: async () => [...served.map(({ name }) => ({ name })), { name: own }],
  };
  const manager: CimClass<{ readonly name: string }> = {
    name: SYSTEM,
    about: "This server.",
    properties: [
      ...systemKeys(SYSTEM),
      nameKey,
      { name: "ElementName", type: "string", about: "What it is.", read: () => "Muster" },
    ],
    all: async () => [{ name: "muster" }],
  };
  return { name: own, classes: [namespace, manager, filter, listener, subscription] as CimClass[], associations: [] };
}
