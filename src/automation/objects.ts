import type { ClusterClient } from "../client/cluster-client.ts";
import { queries } from "../client/queries.ts";
import { mayBeShortLived } from "../client/steady.ts";
import type { NameOfCommand } from "../model/commands/index.ts";
import { namedCommands } from "../model/commands/words.ts";
import { MusterError, invalid } from "../model/errors.ts";
import type { PropertyBag } from "../model/property-definition.ts";
import { quoteWord } from "../model/quote.ts";
import { monotonicMs, sleepMs } from "../platform/clock.ts";
import { Items, same } from "./collection.ts";
import { objects } from "./declaration.ts";
import type { Bag, Collection, Method, ObjectDeclaration, ObjectName, Settles, Value } from "./declaration.ts";
import { Properties } from "./properties.ts";
import type { Everything } from "./types.ts";

/** Objects for scripts, made from their declaration on top of the typed client. */

const WAIT_DEFAULT_S = 60;
const ASK_EVERY_MS = 100;

type Fields = Readonly<Record<string, unknown>>;

/** What an object stands for. It keeps nothing but the name: what is read is asked for. */
interface Place {
  readonly client: ClusterClient;
  readonly cluster: object;
  readonly declaration: ObjectDeclaration;
  name: () => Promise<string>;
}

const places = new WeakMap<object, Place>();
const prototypes = new Map(
  Object.entries(objects).map(([kind, declaration]) => [kind as ObjectName, prototypeOf(kind, declaration)]),
);

export function createCluster(client: ClusterClient): object {
  const cluster = Object.create(prototypes.get("Cluster")!) as object;
  places.set(cluster, { client, cluster, declaration: objects.Cluster, name: async () => "" });
  const everything: Everything = {
    Ask: async (question, about) => {
      if (!(question in queries)) throw invalid(question, "there is no such question");
      return client.ask(question, about);
    },
    Run: async (command, fields) => {
      if (!namedCommands.has(command)) throw invalid(command, "there is no such command");
      await client.run(command, fields);
    },
    Changes: (filter = {}) => client.changes(filter),
  };
  return Object.preventExtensions(Object.assign(cluster, everything));
}

function createObject({ client, cluster }: Place, kind: ObjectName, name: () => Promise<string>): object {
  const object = Object.create(prototypes.get(kind)!) as object;
  let known: Promise<string> | null = null;
  places.set(object, { client, cluster, declaration: objects[kind], name: () => (known ??= name()) });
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

async function describe({ client, declaration, name }: Place): Promise<Fields> {
  const own = await name();
  const answer = (await client.ask(declaration.asks, own)) as unknown as Fields | readonly Fields[];
  if (!Array.isArray(answer)) return answer as Fields;
  const found = (answer as readonly Fields[]).find((one) => same(String(one["name"]), own));
  if (found === undefined) throw invalid(own, "there is no such object any more");
  return found;
}

/** @param path "answeredBy.version" */
function at(answer: unknown, path: string): unknown {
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
    write: changes === null ? null : (changed) => send(place, changes.command, { [changes.field]: changed }),
  });
}

function collectionOf(place: Place, declaration: Collection): Items<object> {
  const owner = {
    client: place.client,
    name: place.name,
    record: () => describe(place),
    item: (name: () => Promise<string>) => createObject(place, declaration.object, name),
    change: (command: NameOfCommand, fields: Fields) => send(place, command, fields),
  };
  return new Items(declaration, owner, async (item) => String(await named(item)));
}

/** `groups["web"]` and `groups[0]` are `groups.Item("web")` and `groups.Item(0)`. */
function indexed(items: Items<object>): object {
  return new Proxy(items, {
    get(target, key) {
      // Whoever awaits it asks whether it is a promise.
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

async function send({ client, declaration, name }: Place, command: NameOfCommand, fields: Fields): Promise<void> {
  const own = declaration.field === null || declaration.field in fields ? {} : { [declaration.field]: await name() };
  const values = await Promise.all(
    Object.entries(fields).map(async ([field, value]) => [field, await named(value)] as const),
  );
  const given = Object.fromEntries(values.filter(([, value]) => value !== undefined));
  await client.run(command, { ...own, ...given } as never);
}

/** @returns whether it still goes on when the time has passed; nothing for what is done at once */
async function call(place: Place, method: Method, given: readonly unknown[]): Promise<boolean | void> {
  const { command, fields, settles } = method;
  const values = Object.fromEntries(fields.map((field, position) => [field, given[position]]));
  const most = fields.length + (settles === undefined ? 0 : 1);
  if (given.length > most) throw invalid(command, `it takes at most ${most} arguments`);
  const waitS = given[fields.length] ?? WAIT_DEFAULT_S;
  if (typeof waitS !== "number" || Number.isNaN(waitS)) throw invalid("timeout", "a number of seconds is required");
  await send(place, command, values);
  if (settles === undefined) return;
  const untilMs = monotonicMs() + waitS * 1_000;
  for (;;) {
    const now = await describe(place);
    if (hasSettled(now, settles) && (await isSteady(place, now))) {
      const node = settles.at === undefined ? undefined : await named(values["node"]);
      await checkOutcome(place, now, settles, node as string | undefined);
      return false;
    }
    if (monotonicMs() >= untilMs) return true;
    await sleepMs(ASK_EVERY_MS);
  }
}

function hasSettled(now: Fields, { reads, until, unless, unlessRule }: Settles): boolean {
  const isOnItsWay = unless !== undefined && (now[unless] ?? null) !== null;
  const isRuled = unlessRule !== undefined && at(now, "reason.rule") === unlessRule;
  return [...until, "Failed"].includes(String(now[reads])) && !isOnItsWay && !isRuled;
}

/** A program that cannot work is online as well, for a moment. */
async function isSteady({ client }: Place, { state, type, name, resources }: Fields): Promise<boolean> {
  if (state !== "Online") return true;
  const names = type === undefined ? (resources as readonly string[]) : [String(name)];
  const found = await Promise.all(names.map((one) => client.ask("resource show", one)));
  return !found.some(mayBeShortLived);
}

/** @throws MusterError when it came otherwise than it was asked */
async function checkOutcome(
  { declaration, name }: Place,
  now: Fields,
  { reads, until, at: where }: Settles,
  node: string | undefined,
): Promise<void> {
  const own = await name();
  const reason = String(at(now, "reason.text"));
  const command = `muster why ${quoteWord(own)}`;
  if (now[reads] === "Failed" && !until.includes("Failed"))
    throw new MusterError(declaration.failure, { name: own, reason, what: `${own}: ${reason}`, command });
  const is = where === undefined ? null : now[where];
  if (node !== undefined && !same(String(is), node))
    throw new MusterError("MUSTER_NOT_AS_ASKED", { what: `${own} is not on ${node}: ${reason}`, command });
}
