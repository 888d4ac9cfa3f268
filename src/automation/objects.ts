import type { ClusterClient } from "../client/cluster-client.ts";
import { queries } from "../client/queries.ts";
import { expectedOf, settle } from "../client/settle.ts";
import type { Command } from "../model/commands/index.ts";
import { namedCommands } from "../model/commands/syntax.ts";
import { MusterError, invalid } from "../model/errors.ts";
import { same } from "../model/identifiers.ts";
import type { ProcedureOutcome } from "../model/procedures/declaration.ts";
import { isProcedure } from "../model/procedures/index.ts";
import type { PropertyBag } from "../model/properties/definition.ts";
import { Items } from "./collection.ts";
import { objects } from "./declaration.ts";
import type { Bag, Collection, Method, ObjectDeclaration } from "./declaration.ts";
import type { ObjectName, Value } from "./declaration.ts";
import { Properties } from "./properties.ts";
import { requestNamed, runRequest } from "./requests.ts";
import type { CommandName } from "./requests.ts";
import type { Everything } from "./types.ts";

/** Objects for scripts, made from their declaration on top of the typed client. */

const WAIT_MAX_S = 24 * 3_600;

type Fields = Readonly<Record<string, unknown>>;

/** The cluster object behind a script object. It stores only the name, and queries on every read. */
interface Place {
  readonly client: ClusterClient;
  readonly cluster: object;
  readonly declaration: ObjectDeclaration;
  name: () => Promise<string>;
  /** The name of its role, if its own is unique only there. */
  readonly role?: (() => Promise<string>) | undefined;
}

const places = new WeakMap<object, Place>();
const prototypes = new Map(
  Object.entries(objects).map(([kind, declaration]) => [kind as ObjectName, prototypeOf(kind, declaration)]),
);

export function createCluster(client: ClusterClient): object {
  const cluster = Object.create(prototypes.get("Cluster")!) as object;
  places.set(cluster, { client, cluster, declaration: objects.Cluster, name: async () => "" });
  const everything: Everything = {
    Ask: async (query, about) => {
      if (!(query in queries)) throw invalid(query, "there is no such question");
      return client.ask(query, about);
    },
    Run: async (command, fields) => {
      const answer = await runRequest(client, command, fields);
      return (isProcedure(command) ? answer : undefined) as never;
    },
    Changes: (filter = {}) => client.changes(filter),
  };
  return Object.preventExtensions(Object.assign(cluster, everything));
}

function createObject({ client, cluster }: Place, kind: ObjectName, name: Place["name"], role?: Place["role"]): object {
  const object = Object.create(prototypes.get(kind)!) as object;
  let known: Promise<string> | null = null;
  places.set(object, { client, cluster, declaration: objects[kind], name: () => (known ??= name()), role });
  // An assignment such as `role.Priority = 1` would change nothing in the cluster, so it throws.
  return Object.preventExtensions(object);
}

function prototypeOf(kind: string, { values, bags, collections, methods, asks }: ObjectDeclaration): object {
  const prototype: Record<string, unknown> = {};
  const getter = (name: string, get: (place: Place) => unknown): void =>
    void Object.defineProperty(prototype, name, {
      get(this: object) {
        return get(places.get(this)!);
      },
    });
  const method = (name: string, run: (place: Place, given: readonly unknown[]) => Promise<unknown>): void =>
    void Object.defineProperty(prototype, name, {
      value(this: object, ...given: readonly unknown[]) {
        return run(places.get(this)!, given);
      },
    });
  Object.defineProperty(prototype, Symbol.toStringTag, { value: kind });
  getter("Cluster", ({ cluster }) => cluster);
  for (const [name, value] of Object.entries(values)) {
    getter(name, (place) => readValue(place, value, asks));
    const { changes } = value;
    if (changes !== undefined)
      method(`Set${name}`, async (place, [next]) => {
        await send(place, changes.command, { [changes.field]: next });
        if (changes.field === "name") place.name = async () => String(next);
      });
  }
  for (const [name, bag] of Object.entries(bags)) getter(name, (place) => readBag(place, bag));
  for (const [name, collection] of Object.entries(collections))
    getter(name, (place) => indexed(collectionOf(place, collection)));
  for (const [name, one] of Object.entries(methods)) method(name, (place, given) => call(place, one, given));
  return prototype;
}

// ---- reading -----------------------------------------------------------------

async function describe({ client, declaration, name, role }: Place): Promise<Fields> {
  const own = await name();
  const answer = (await client.ask(declaration.asks, own)) as unknown as Fields | readonly Fields[];
  if (!Array.isArray(answer)) return answer as Fields;
  const within = await role?.();
  const found = (answer as readonly Fields[]).find(
    (one) => same(String(one["name"]), own) && (within === undefined || same(String(one["role"]), within)),
  );
  if (found === undefined) throw invalid(own, "the object no longer exists");
  return found;
}

/** @param path "answeredBy.version" */
function at(answer: unknown, path: string): unknown {
  if (path === "") return answer;
  return path.split(".").reduce((part, name) => (part as Fields | null)?.[name], answer);
}

async function readValue(place: Place, { reads, asks, object }: Value, own: string): Promise<unknown> {
  const answer = asks === undefined || asks === own ? await describe(place) : await place.client.ask(asks);
  const value = at(answer, reads) ?? null;
  return object === undefined || value === null ? value : createObject(place, object, async () => String(value));
}

function readBag(place: Place, { reads, changes }: Bag): Promise<Properties> {
  return Properties.read({
    read: async () => at(await describe(place), reads) as PropertyBag,
    write:
      changes === null
        ? null
        : async (changed) => void (await send(place, changes.command, { [changes.field]: changed })),
  });
}

function collectionOf(place: Place, declaration: Collection): Items<object> {
  const owner = {
    client: place.client,
    name: place.name,
    record: () => describe(place),
    item: (name: () => Promise<string>) =>
      createObject(place, declaration.object, name, declaration.isPerRole && place.name),
    change: (command: CommandName, fields: Fields) => send(place, command, fields),
  };
  return new Items(declaration, owner, async (item) => String(await named(item)));
}

/** `groups["web"]` and `groups[0]` are `groups.Item("web")` and `groups.Item(0)`. */
function indexed(items: Items<object>): object {
  return new Proxy(items, {
    get(target, key) {
      // `await` probes the object to check whether it is a promise.
      if (typeof key === "symbol" || key in target || key === "then") {
        const member: unknown = Reflect.get(target, key, target);
        return typeof member === "function" ? member.bind(target) : member;
      }
      return target.Item(/^\d+$/.test(key) ? Number(key) : key);
    },
  });
}

// ---- changing ----------------------------------------------------------------

/** The name of an object; all else as it is. */
async function named(value: unknown): Promise<unknown> {
  const place = typeof value === "object" && value !== null ? places.get(value) : undefined;
  return place === undefined ? value : place.name();
}

/** The fields that identify which object a command is about. */
async function ownFields(place: Place, command: CommandName, fields: Fields): Promise<Fields> {
  const { field, roleField } = place.declaration;
  const isNamed = field !== null && !(field in fields) && field in requestNamed(command).fields;
  return {
    ...(isNamed && { [field]: await place.name() }),
    ...(roleField !== undefined && { [roleField]: (await describe(place))["role"] }),
  };
}

async function valuesOf(place: Place, command: CommandName, fields: Fields): Promise<Fields> {
  const own = await ownFields(place, command, fields);
  const values = await Promise.all(
    Object.entries(fields).map(async ([field, value]) => [field, await named(value)] as const),
  );
  return { ...own, ...Object.fromEntries(values.filter(([, value]) => value !== undefined)) };
}

async function send(place: Place, command: CommandName, fields: Fields): Promise<unknown> {
  return runRequest(place.client, command, await valuesOf(place, command, fields));
}

/** @returns whether it is still running when the time has passed; otherwise its answer, if it has one */
async function call(place: Place, method: Method, given: readonly unknown[]): Promise<unknown> {
  const { command, fields, confirms, answers } = method;
  const values = Object.fromEntries(fields.map((field, position) => [field, given[position]]));
  const found = namedCommands.get(command);
  const most = fields.length + ((found?.declaration.settles ?? confirms) === undefined ? 0 : 1);
  if (given.length > most) throw invalid(command, `it takes at most ${most} arguments`);
  const waitS = given[fields.length] ?? undefined;
  if (waitS !== undefined && (typeof waitS !== "number" || Number.isNaN(waitS)))
    throw invalid("timeout", "a number of seconds is required");
  if (found?.declaration.settles !== undefined) {
    const logged = { ...found.named.sets, ...(await valuesOf(place, command, values)), verb: found.verb };
    return runAndWait(place.client, logged as unknown as Command, waitS && waitS * 1_000);
  }
  if (confirms === true) {
    const limitMs = waitS && Math.round(Math.min(Math.max(waitS, 0), WAIT_MAX_S) * 1_000);
    const outcome = await runRequest(place.client, command, await valuesOf(place, command, values), limitMs);
    return (outcome as ProcedureOutcome).unconfirmed !== undefined;
  }
  const answer = await send(place, command, values);
  return answers === undefined ? undefined : answer;
}

/** @returns whether it is still pending */
async function runAndWait(client: ClusterClient, command: Command, limitMs: number | undefined): Promise<boolean> {
  const expected = await expectedOf(client, command);
  const done = await client.command(command);
  try {
    await settle(client, { ...expected!, at: done.at }, { limitMs });
    return false;
  } catch (error) {
    if (MusterError.from(error).code === "MUSTER_GROUP_PENDING") return true;
    throw error;
  }
}
