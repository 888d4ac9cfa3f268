import { MusterError } from "../../model/errors.ts";
import type { ErrorBody } from "../../model/errors.ts";
import type { Done } from "../../model/explanations.ts";
import { closest } from "../../model/text/closest.ts";
import type {
  CimAssociation,
  CimClass,
  CimMethod,
  CimPath,
  CimValue,
  Given,
  Namespace,
  Read,
  Request,
} from "../schema/definition.ts";
import { classOf } from "./associations.ts";
import type { Pair, Wanted } from "./associations.ts";
import { changesOf, keyIn, keysOf, pathOf, textOfPath } from "./objects.ts";
import type { CimObject } from "./objects.ts";
import { isPath, readArguments, sameName } from "./raw.ts";
import type { Raw } from "./raw.ts";
import { parseQuery } from "./wql.ts";
import type { Query } from "./wql.ts";

/** How the cluster is asked and changed: its API, with the rights of the caller. The path is below its version. */
export type Ask = (
  method: Request["method"] | "GET",
  path: string,
  body?: unknown,
) => Promise<{ readonly status: number; readonly body: unknown }>;

export interface ProviderOptions {
  readonly namespaces: readonly Namespace[];
  readonly ask: Ask;
}

export interface Returned {
  /** Output parameters, with their types. */
  readonly method: CimMethod;
  readonly values: Readonly<Record<string, CimValue>>;
  readonly returned: number;
}

const WAIT_MAX_S = 600;

/**
 * The provider for management tools, without a protocol: classes, objects, methods, associations and queries. One is
 * made for each request, and asks the API for the same only once. Everything throws MusterError; `statusOf` has the
 * numbers that tools know.
 */
export class Provider {
  readonly #options: ProviderOptions;
  readonly #known = new Map<string, Promise<unknown>>();

  constructor(options: ProviderOptions) {
    this.#options = options;
  }

  /** The default namespace. */
  get first(): Namespace {
    return this.#options.namespaces[0]!;
  }

  /** @param name "root/MSCluster", in any case, also with `\` */
  namespace(name: string): Namespace {
    const wanted = name.replaceAll("\\", "/").replace(/^\/+|\/+$/g, "");
    const { namespaces } = this.#options;
    const found = namespaces.find((one) => sameName(one.name, wanted));
    if (found !== undefined) return found;
    const known = namespaces.map((one) => one.name).join(", ");
    throw new MusterError("MUSTER_CIM_NAMESPACE_NOT_FOUND", { name, known });
  }

  /** The subclasses of `base`; null = all without a base. */
  classes({ classes, associations }: Namespace, base: string | null, isDeep: boolean): CimClass[] {
    const all = [...classes, ...associations.map((one) => classOf(one) as CimClass)];
    if (base === null) return isDeep ? all : all.filter((one) => one.base === undefined);
    return all.filter((one) => one.base !== undefined && sameName(one.base, base));
  }

  class(namespace: Namespace, name: string): CimClass {
    const all = this.classes(namespace, null, true);
    const found = all.find((one) => sameName(one.name, name));
    if (found !== undefined) return found;
    const names = all.map((one) => one.name);
    const known = closest(name, names) ?? names.join(", ");
    throw new MusterError("MUSTER_CIM_CLASS_NOT_FOUND", { name, namespace: namespace.name, known });
  }

  /** Objects of a class and of those that stand on it. */
  async objects(namespace: Namespace, className: string): Promise<CimObject[]> {
    const of = this.class(namespace, className);
    const association = namespace.associations.find((one) => one.name === of.name);
    if (association !== undefined) return this.#pairs(namespace, association, null);
    const concrete = [of, ...this.classes(namespace, of.name, true)].filter((one) => one.all !== undefined);
    const found = await Promise.all(
      concrete.map(async (one) => (await one.all!(this.#read)).map((view) => ({ of: one, view }))),
    );
    return found.flat();
  }

  /** The events after a given one, queried each time. @param key null = the newest alone */
  async happened(of: CimClass, key: string | null): Promise<CimObject[]> {
    if (of.after === undefined) throw notPossible(`Subscribing to ${of.name}`, of);
    const found = await of.after((path) => this.#answerOf("GET", path) as Promise<never>, key);
    return found.map((view) => ({ of, view }));
  }

  async object(namespace: Namespace, path: CimPath): Promise<CimObject> {
    const of = this.class(namespace, path.className);
    const { keys } = this.#meant(namespace, path);
    const [[, only] = ["", ""]] = keys;
    if (keys.length === 1 && of.find !== undefined && typeof only === "string")
      return { of, view: await of.find(this.#read, only) };
    const wanted = textOfPath({ className: "", keys });
    const all = await this.objects(namespace, of.name);
    const found = all.find((one) => textOfPath({ ...pathOf(one), className: "" }) === wanted);
    if (found !== undefined) return found;
    const written = keys.map(([name, value]) => `${name} '${typeof value === "string" ? value : value.className}'`);
    throw new MusterError("MUSTER_CIM_OBJECT_NOT_FOUND", { class: of.name, keys: written.join(", ") });
  }

  /** Changes what differs; nothing differs = nothing is asked for. */
  async modify(namespace: Namespace, path: CimPath, raws: ReadonlyMap<string, Raw>): Promise<void> {
    const { of, view } = await this.object(namespace, path);
    const changes = changesOf(of, view, raws);
    if (changes === null) return;
    if (of.change === undefined) throw notPossible(`Changing a ${of.name}`, of);
    await this.#send(of.change(view, changes));
  }

  async create(namespace: Namespace, className: string, raws: ReadonlyMap<string, Raw>): Promise<CimPath> {
    const of = this.class(namespace, className);
    if (of.create === undefined) throw notPossible(`Creating a ${of.name} in this way`, of);
    const given = [...raws].filter((one): one is [string, string | CimPath] => {
      return typeof one[1] === "string" || isPath(one[1]);
    });
    const path = this.#meant(namespace, { className: of.name, keys: given });
    const changes = changesOf(of, null, raws)!;
    for (const { name, isQuery } of of.properties)
      if (isQuery === true && changes.properties[name] !== undefined)
        this.#checkQuery(String(changes.properties[name]));
    await this.#send(await of.create(Object.fromEntries(path.keys), changes, this.#read));
    return path;
  }

  /** With all keys of its class, as the objects themselves have them. */
  #meant(namespace: Namespace, path: CimPath): CimPath {
    const of = this.class(namespace, path.className);
    const keys = keysOf(of).map(({ name, only }) => {
      const value = only ?? keyIn(path, name);
      if (value === undefined || value === "") throw new MusterError("MUSTER_CIM_EMPTY", { field: name });
      return [name, typeof value === "string" ? value : this.#meant(namespace, value)] as const;
    });
    return { className: of.name, keys };
  }

  /** Checks a query for events, which are in the first namespace. */
  #checkQuery(text: string): void {
    const query = parseQuery(text);
    const of = this.class(this.first, query.className);
    if (of.after === undefined) throw notPossible(`Subscribing to ${of.name}`, of);
    query.filterFor(of);
  }

  async remove(namespace: Namespace, path: CimPath): Promise<void> {
    const { of, view } = await this.object(namespace, path);
    if (of.remove === undefined) throw notPossible(`Deleting a ${of.name}`, of);
    await this.#send(await of.remove(view, this.#read));
  }

  /** @param path without keys for a method of the class */
  async invoke(namespace: Namespace, path: CimPath, name: string, raws: ReadonlyMap<string, Raw>): Promise<Returned> {
    const of = this.class(namespace, path.className);
    const method = of.methods?.find((one) => sameName(one.name, name));
    if (method === undefined) {
      const known = of.methods?.map((one) => one.name).join(", ") ?? "none";
      throw new MusterError("MUSTER_CIM_METHOD_NOT_FOUND", { class: of.name, name, known });
    }
    const given = readArguments(method.name, method.parameters, raws);
    const before = method.isStatic === true ? null : await this.object(namespace, path);
    const requests = (await method.asks?.(given, before?.view, this.#read)) ?? [];
    const waitMs = 1_000 * Math.min(WAIT_MAX_S, Number(given["TimeOut"] ?? 0));
    const answer = await this.#send(
      waitMs === 0 ? requests : requests.map((one) => ({ ...one, path: `${one.path}?waitMs=${waitMs}` })),
    );
    const error = (answer as Partial<Done> | null)?.effect?.error ?? null;
    // Unfinished work continues after the timeout.
    if (error !== null && error.code !== "MUSTER_GROUP_PENDING") throw MusterError.fromBody(error);
    const returned = method.returns?.(answer) ?? 0;
    if (method.answers === undefined) return { method, values: {}, returned };
    const { view } = await this.#after(namespace, of, before, method, given);
    return { method, values: method.answers(view, given), returned };
  }

  /** Objects that belong to one. */
  async associators(namespace: Namespace, path: CimPath, wanted: Wanted): Promise<CimObject[]> {
    const pairs = await this.references(namespace, path, wanted);
    const others = pairs.map(({ other }) => other);
    const classes = new Set(others.map(({ className }) => className));
    const all = new Map<string, CimObject>();
    for (const name of classes)
      for (const one of await this.objects(namespace, name)) all.set(textOfPath(pathOf(one)), one);
    const found = new Set(others.map(textOfPath));
    return [...found].flatMap((text) => all.get(text) ?? []);
  }

  /** The pairs that an object is in. */
  async references(
    namespace: Namespace,
    path: CimPath,
    { association, result, role, resultRole }: Wanted,
  ): Promise<(CimObject & { readonly other: CimPath })[]> {
    // The names of the schema, and an error when there is no such object.
    const source = pathOf(await this.object(namespace, path));
    const text = textOfPath(source);
    const fits = (wanted: string | null, name: string): boolean => wanted === null || sameName(wanted, name);
    const found: (CimObject & { readonly other: CimPath })[] = [];
    for (const one of namespace.associations) {
      if (!fits(association, one.name)) continue;
      const sides = ([0, 1] as const).filter((side) => {
        const here = one.ends[side];
        const there = one.ends[side === 0 ? 1 : 0];
        const isWanted = fits(role, here.role) && fits(resultRole, there.role) && fits(result, there.className);
        return here.className === source.className && isWanted;
      });
      if (sides.length === 0) continue;
      for (const pair of await this.#pairs(namespace, one, source))
        for (const side of sides) {
          const ends = pair.view as Pair;
          if (textOfPath(ends[side]) === text) found.push({ ...pair, other: ends[side === 0 ? 1 : 0] });
        }
    }
    return found;
  }

  /** @param text WQL @returns with the names of the properties that are wanted; null = all */
  async query(namespace: Namespace, text: string): Promise<{ readonly query: Query; readonly found: CimObject[] }> {
    const query = parseQuery(text);
    const of = this.class(namespace, query.className);
    const fits = query.filterFor(of);
    return { query, found: (await this.objects(namespace, of.name)).filter(fits) };
  }

  async #pairs(namespace: Namespace, one: CimAssociation, source: CimPath | null): Promise<CimObject[]> {
    const of = classOf(one) as CimClass;
    const [knows, known] = one.knows === 0 ? one.ends : [one.ends[1], one.ends[0]];
    const isHolder = source?.className === knows.className && knows.className !== known.className;
    const holders = isHolder ? [await this.object(namespace, source)] : await this.objects(namespace, knows.className);
    const keyName = keysOf(this.class(namespace, known.className))[0]!.name;
    let all: readonly CimPath[] | null = null;
    const pairs: CimObject[] = [];
    for (const holder of holders) {
      const names = one.names(holder.view);
      if (names === null) all ??= (await this.objects(namespace, known.className)).map(pathOf);
      const others =
        names === null ? all! : names.map((name): CimPath => ({ className: known.className, keys: [[keyName, name]] }));
      const path = pathOf(holder);
      for (const other of others) pairs.push({ of, view: one.knows === 0 ? [path, other] : [other, path] });
    }
    return pairs;
  }

  readonly #read: Read = <Answer>(path: string): Promise<Answer> => {
    let answer = this.#known.get(path);
    if (answer === undefined) {
      answer = this.#answerOf("GET", path);
      this.#known.set(path, answer);
    }
    return answer as Promise<Answer>;
  };

  /** @returns the last answer */
  async #send(requests: readonly Request[]): Promise<unknown> {
    let answer: unknown = null;
    for (const { method, path, body } of requests) answer = await this.#answerOf(method, path, body);
    this.#known.clear();
    return answer;
  }

  async #answerOf(method: Request["method"] | "GET", path: string, body?: unknown): Promise<unknown> {
    const answer = await this.#options.ask(method, path, body);
    if (answer.status < 400) return answer.body;
    const { error } = answer.body as { readonly error: ErrorBody };
    throw MusterError.fromBody(error);
  }

  /** The object as it is now. */
  async #after(
    namespace: Namespace,
    of: CimClass,
    before: CimObject | null,
    method: CimMethod,
    given: Given,
  ): Promise<CimObject> {
    const name = method.nameAfter?.(given);
    const path =
      name === undefined ? pathOf(before!) : { className: of.name, keys: [[keysOf(of)[0]!.name, name] as const] };
    return this.object(namespace, path);
  }
}

function notPossible(what: string, { methods = [] }: CimClass): MusterError {
  const names = methods.map(({ name }) => name).join(", ");
  const instead = names === "" ? "Use the muster command." : `Its methods: ${names}.`;
  return new MusterError("MUSTER_CIM_NOT_SUPPORTED", { what, instead });
}
