import { MusterError } from "../../model/errors.ts";
import { child } from "../../platform/xml/reader.ts";
import type { XmlElement } from "../../platform/xml/reader.ts";
import type { Wanted } from "../core/associations.ts";
import { pathOf, propertyNamed } from "../core/objects.ts";
import type { CimObject } from "../core/objects.ts";
import type { Provider } from "../core/provider.ts";
import type { Raw } from "../core/raw.ts";
import type { CimPath, Namespace } from "../schema/definition.ts";
import { rawOf, readInstance, readPath } from "./decode.ts";
import type { Call } from "./decode.ts";
import { classXml, instance, instanceName, instancePath, instanceWriter, nameOf } from "./encode.ts";
import type { PropertyList } from "./encode.ts";

/** The context of an operation. */
export interface Asked {
  readonly provider: Provider;
  readonly namespace: Namespace;
  /** The name by which the client knows this server. */
  readonly host: string;
  readonly call: Call;
}

/** The pieces of what is answered, in order; null = the operation answers nothing. */
type Pieces = Iterable<string> | null;

export const operations: Readonly<Record<string, (asked: Asked) => Promise<Pieces> | Pieces>> = {
  GetClass: ({ provider, namespace, call }) => [
    classXml(provider.class(namespace, className(call)), classOptions(call)),
  ],
  EnumerateClasses: ({ provider, namespace, call }) =>
    provider
      .classes(namespace, optionalName(call, "ClassName"), flag(call, "DeepInheritance", false))
      .map((one) => classXml(one, classOptions(call))),
  EnumerateClassNames: ({ provider, namespace, call }) =>
    provider
      .classes(namespace, optionalName(call, "ClassName"), flag(call, "DeepInheritance", false))
      .map(({ name }) => `<CLASSNAME NAME="${name}"></CLASSNAME>`),
  GetInstance: async ({ provider, namespace, call }) => [
    instance(await provider.object(namespace, path(call, "InstanceName")), propertyList(call)),
  ],
  EnumerateInstances: async ({ provider, namespace, call }) => {
    const found = await provider.objects(namespace, className(call));
    return written(found, propertyList(call), (object, inside) => `${nameOf(object)}${inside}`, "VALUE.NAMEDINSTANCE");
  },
  EnumerateInstanceNames: async ({ provider, namespace, call }) =>
    (await provider.objects(namespace, className(call))).map(nameOf),
  CreateInstance: async ({ provider, namespace, call }) => {
    const { className: of, values } = readInstance(inside(call, "NewInstance", "INSTANCE"));
    return [instanceName(await provider.create(namespace, of, values))];
  },
  ModifyInstance: async ({ provider, namespace, call }) => {
    const named = inside(call, "ModifiedInstance", "VALUE.NAMEDINSTANCE");
    const { values } = readInstance(inside(call, "ModifiedInstance", "INSTANCE"));
    const wanted = propertyList(call);
    // A mistyped name would leave its change out, and the call would succeed.
    const of = provider.class(namespace, readPath(named).className);
    for (const name of wanted ?? []) propertyNamed(of, name);
    const changed = [...values].filter(([name]) => wanted === null || wanted.has(name.toLowerCase()));
    await provider.modify(namespace, readPath(named), new Map(changed));
    return null;
  },
  DeleteInstance: async ({ provider, namespace, call }) => {
    await provider.remove(namespace, path(call, "InstanceName"));
    return null;
  },
  GetProperty: async ({ provider, namespace, call }) => {
    const { of, view } = await provider.object(namespace, path(call, "InstanceName"));
    const { name } = propertyNamed(of, text(call, "PropertyName") ?? "");
    const written = instanceWriter(of, new Set([name.toLowerCase()]))(view);
    // Only the value of the property, not its element.
    return [/^<INSTANCE[^>]*><[^>]*>(.*)<\/[^>]*><\/INSTANCE>$/s.exec(written)?.[1] ?? ""];
  },
  SetProperty: async ({ provider, namespace, call }) => {
    const value: Raw = parameter(call, "NewValue") === undefined ? null : rawOf(parameter(call, "NewValue")!);
    const name = text(call, "PropertyName") ?? "";
    await provider.modify(namespace, path(call, "InstanceName"), new Map([[name, value]]));
    return null;
  },
  Associators: async (asked) => {
    const { provider, namespace, call } = asked;
    return withPaths(asked, await provider.associators(namespace, path(call, "ObjectName"), wantedOf(call)));
  },
  AssociatorNames: async (asked) => {
    const { provider, namespace, call } = asked;
    const found = await provider.associators(namespace, path(call, "ObjectName"), wantedOf(call));
    return paths(asked, found);
  },
  References: async (asked) => {
    const { provider, namespace, call } = asked;
    return withPaths(asked, await provider.references(namespace, path(call, "ObjectName"), referencesOf(call)));
  },
  ReferenceNames: async (asked) => {
    const { provider, namespace, call } = asked;
    return paths(asked, await provider.references(namespace, path(call, "ObjectName"), referencesOf(call)));
  },
  ExecQuery: async ({ provider, namespace, call }) => {
    const language = text(call, "QueryLanguage") ?? "WQL";
    if (!/^(?:WQL|DMTF:CQL|CQL)$/i.test(language)) throw new MusterError("MUSTER_CIM_QUERY_LANGUAGE", { language });
    const { query, found } = await provider.query(namespace, text(call, "Query") ?? "");
    const wanted = query.properties === null ? null : new Set(query.properties.map((name) => name.toLowerCase()));
    return written(found, wanted, (_object, inside) => inside, "VALUE.OBJECT");
  },
};

/** Long answers are made while they are sent. */
function* written(
  found: readonly CimObject[],
  wanted: PropertyList,
  make: (object: CimObject, inside: string) => string,
  element: string,
): Iterable<string> {
  const writers = new Map<unknown, (view: unknown) => string>();
  for (const object of found) {
    let write = writers.get(object.of);
    if (write === undefined) writers.set(object.of, (write = instanceWriter(object.of, wanted)));
    yield `<${element}>${make(object, write(object.view))}</${element}>`;
  }
}

function withPaths({ namespace, host, call }: Asked, found: readonly CimObject[]): Iterable<string> {
  const pathXml = (object: CimObject): string => instancePath(namespace.name, host, pathOf(object));
  return written(found, propertyList(call), (object, inside) => `${pathXml(object)}${inside}`, "VALUE.OBJECTWITHPATH");
}

function paths({ namespace, host }: Asked, found: readonly CimObject[]): string[] {
  return found.map((one) => `<OBJECTPATH>${instancePath(namespace.name, host, pathOf(one))}</OBJECTPATH>`);
}

// ---- parameters --------------------------------------------------------------

function parameter({ parameters }: Call, name: string): XmlElement | undefined {
  return parameters.get(name.toLowerCase());
}

function needed(call: Call, name: string): XmlElement {
  const found = parameter(call, name);
  if (found === undefined || found.children.length === 0) throw new MusterError("MUSTER_CIM_EMPTY", { field: name });
  return found;
}

function path(call: Call, name: string): CimPath {
  return readPath(needed(call, name));
}

function className(call: Call): string {
  return path(call, "ClassName").className;
}

function optionalName(call: Call, name: string): string | null {
  const found = parameter(call, name);
  return found === undefined || found.children.length === 0 ? null : readPath(found).className || null;
}

function text(call: Call, name: string): string | null {
  const raw = parameter(call, name);
  const value = raw === undefined ? null : rawOf(raw);
  return typeof value === "string" && value !== "" ? value : null;
}

function flag(call: Call, name: string, otherwise: boolean): boolean {
  const value = text(call, name);
  return value === null ? otherwise : /^true$/i.test(value.trim());
}

/** Names that no property has are ignored. */
function propertyList(call: Call): PropertyList {
  const found = parameter(call, "PropertyList");
  const value = found === undefined ? null : rawOf(found);
  return Array.isArray(value) ? new Set((value as readonly string[]).map((name) => name.toLowerCase())) : null;
}

function inside(call: Call, name: string, element: string): XmlElement {
  let found: XmlElement | undefined = needed(call, name);
  while (found !== undefined && found.name !== element) found = child(found, element) ?? found.children.at(-1);
  if (found === undefined) throw new MusterError("MUSTER_CIM_EMPTY", { field: name });
  return found;
}

function classOptions(call: Call): { readonly hasQualifiers: boolean; readonly properties: PropertyList } {
  return { hasQualifiers: flag(call, "IncludeQualifiers", true), properties: propertyList(call) };
}

function wantedOf(call: Call): Wanted {
  return {
    association: optionalName(call, "AssocClass"),
    result: optionalName(call, "ResultClass"),
    role: text(call, "Role"),
    resultRole: text(call, "ResultRole"),
  };
}

/** Here the class that is wanted is that of the association. */
function referencesOf(call: Call): Wanted {
  return { association: optionalName(call, "ResultClass"), result: null, role: text(call, "Role"), resultRole: null };
}
