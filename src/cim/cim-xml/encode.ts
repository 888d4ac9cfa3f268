import type { PropertyBag } from "../../model/properties/definition.ts";
import { UNSET } from "../../model/states.ts";
import { escapeXml } from "../../platform/xml/writer.ts";
import { keysOf, pathOf } from "../core/objects.ts";
import type { CimObject } from "../core/objects.ts";
import type { Returned } from "../core/provider.ts";
import type {
  CimClass,
  CimMethod,
  CimParameter,
  CimPart,
  CimPath,
  CimProperty,
  CimScalar,
  CimType,
  CimTyped,
  CimValue,
} from "../schema/definition.ts";

/**
 * Answers in CIM-XML (DSP0201), in the form that every measured client reads: open and close tags everywhere, nothing
 * beyond the DTD, no value for null.
 */

/** Objects inside of others are texts with XML in them. */
function typeName(type: CimType): string {
  return type === "instance" ? "string" : type;
}

function scalar(value: CimScalar): string {
  if (typeof value === "boolean") return value ? "TRUE" : "FALSE";
  if (typeof value === "object") return escapeXml(part(value as CimPart));
  return typeof value === "number" ? String(value) : escapeXml(value);
}

/** The content of a property or parameter, or null. */
function content({ type }: { readonly type: CimType }, value: CimValue): string {
  if (value === null) return "";
  if (Array.isArray(value)) {
    const values = (value as readonly CimScalar[]).map((one) => `<VALUE>${scalar(one)}</VALUE>`);
    return `<VALUE.ARRAY>${values.join("")}</VALUE.ARRAY>`;
  }
  if (type === "reference") return `<VALUE.REFERENCE>${instanceName(value as CimPath)}</VALUE.REFERENCE>`;
  return `<VALUE>${scalar(value as CimScalar)}</VALUE>`;
}

function part({ className, values }: CimPart): string {
  return `<INSTANCE CLASSNAME="${className}">${partProperties(values)}</INSTANCE>`;
}

function partProperties(values: PropertyBag): string {
  return Object.entries(values)
    .map(([name, value]) => {
      const isArray = Array.isArray(value);
      const type = typeOfValue(value);
      return property({ name, type, about: "", ...(isArray ? { isArray } : {}) } as CimTyped, content({ type }, value));
    })
    .join("");
}

function typeOfValue(value: PropertyBag[string]): CimType {
  if (typeof value === "boolean") return "boolean";
  if (typeof value !== "number") return "string";
  return value < 0 ? "sint32" : value > UNSET ? "uint64" : "uint32";
}

function property(one: CimTyped, inside: string): string {
  const [open, close] = propertyTags(one);
  return `${open}${inside}${close}`;
}

function propertyTags({ name, type, isArray, refersTo }: CimTyped): readonly [open: string, close: string] {
  if (type === "reference")
    return [`<PROPERTY.REFERENCE NAME="${name}" REFERENCECLASS="${refersTo}">`, "</PROPERTY.REFERENCE>"];
  const element = isArray === true ? "PROPERTY.ARRAY" : "PROPERTY";
  const inside = type === "instance" ? ' EmbeddedObject="instance"' : "";
  return [`<${element} NAME="${name}" TYPE="${typeName(type)}"${inside}>`, `</${element}>`];
}

/** Names of properties that are wanted, in lower case; null = all. */
export type PropertyList = ReadonlySet<string> | null;

/** Writes objects of one class: what is the same for all of them is made once, and so is what many have in common. */
export function instanceWriter(of: CimClass, wanted: PropertyList): (view: unknown) => string {
  const parts = of.properties
    .filter(({ name }) => wanted === null || wanted.has(name.toLowerCase()))
    .map((one) => ({ one, tags: propertyTags(one), last: undefined as CimValue | undefined, text: "" }));
  return (view) => {
    let text = `<INSTANCE CLASSNAME="${of.name}">`;
    for (const part of parts) {
      const value = part.one.read(view);
      if (value !== part.last) {
        part.last = value;
        part.text = part.tags[0] + content(part.one, value) + part.tags[1];
      }
      text += part.text;
    }
    return `${text}</INSTANCE>`;
  };
}

export function instance({ of, view }: CimObject, wanted: PropertyList): string {
  return instanceWriter(of, wanted)(view);
}

export function instanceName({ className, keys }: CimPath): string {
  const bindings = keys.map(([name, value]) => {
    const inside =
      typeof value === "string"
        ? `<KEYVALUE VALUETYPE="string">${escapeXml(value)}</KEYVALUE>`
        : `<VALUE.REFERENCE>${instanceName(value)}</VALUE.REFERENCE>`;
    return `<KEYBINDING NAME="${name}">${inside}</KEYBINDING>`;
  });
  return `<INSTANCENAME CLASSNAME="${className}">${bindings.join("")}</INSTANCENAME>`;
}

/** With host and namespace. */
export function instancePath(namespace: string, host: string, path: CimPath): string {
  const names = namespace.split("/").map((name) => `<NAMESPACE NAME="${name}"></NAMESPACE>`);
  const where = `<HOST>${escapeXml(host)}</HOST><LOCALNAMESPACEPATH>${names.join("")}</LOCALNAMESPACEPATH>`;
  return `<INSTANCEPATH><NAMESPACEPATH>${where}</NAMESPACEPATH>${instanceName(path)}</INSTANCEPATH>`;
}

export function nameOf(object: CimObject): string {
  return instanceName(pathOf(object));
}

// ---- classes -----------------------------------------------------------------

export interface ClassOptions {
  readonly hasQualifiers: boolean;
  readonly properties: PropertyList;
}

export function classXml(of: CimClass, { hasQualifiers, properties: wanted }: ClassOptions): string {
  const qualifiers = (...all: string[]): string => (hasQualifiers ? all.join("") : "");
  const isAssociation = keysOf(of).some(({ type }) => type === "reference");
  const base = of.base === undefined ? "" : ` SUPERCLASS="${of.base}"`;
  const properties = of.properties
    .filter(({ name }) => wanted === null || wanted.has(name.toLowerCase()))
    .map((one) => property(one, qualifiers(...aboutProperty(one))));
  const methods = (of.methods ?? []).map((one) => methodXml(one, qualifiers));
  const own = qualifiers(
    textQualifier("Description", of.about),
    isAssociation ? flagQualifier("Association") : "",
    of.isAbstract === true ? flagQualifier("Abstract") : "",
  );
  return `<CLASS NAME="${of.name}"${base}>${own}${properties.join("")}${methods.join("")}</CLASS>`;
}

function aboutProperty(one: CimProperty): string[] {
  return [
    one.isKey === true ? flagQualifier("Key") : "",
    flagQualifier("Read"),
    one.written === undefined ? "" : flagQualifier("Write"),
    ...aboutTyped(one),
  ];
}

function aboutTyped({ about, words: choices, type, refersTo }: CimTyped): string[] {
  const entries = Object.entries(choices ?? {});
  const numbers = entries.map(([, number]) => String(number));
  return [
    textQualifier("Description", about),
    type === "instance" ? textQualifier("EmbeddedInstance", refersTo ?? "") : "",
    ...(entries.length === 0
      ? []
      : [
          textsQualifier("ValueMap", numbers),
          textsQualifier(
            "Values",
            entries.map(([word]) => word),
          ),
        ]),
  ];
}

function methodXml(method: CimMethod, qualifiers: (...all: string[]) => string): string {
  const own = qualifiers(
    textQualifier("Description", method.about),
    method.isStatic === true ? flagQualifier("Static") : "",
  );
  // No method is without a value: a client refuses the whole class for it.
  return `<METHOD NAME="${method.name}" TYPE="uint32">${own}${method.parameters
    .map((one) => parameterXml(one, qualifiers))
    .join("")}</METHOD>`;
}

function parameterXml(one: CimParameter, qualifiers: (...all: string[]) => string): string {
  const element = one.isArray === true ? "PARAMETER.ARRAY" : "PARAMETER";
  const inside = qualifiers(
    one.direction === "out" ? "" : flagQualifier("In"),
    one.direction === "in" ? "" : flagQualifier("Out"),
    one.isNeeded === true ? flagQualifier("Required") : "",
    ...aboutTyped(one),
  );
  return `<${element} NAME="${one.name}" TYPE="${typeName(one.type)}">${inside}</${element}>`;
}

function flagQualifier(name: string): string {
  return `<QUALIFIER NAME="${name}" TYPE="boolean"><VALUE>TRUE</VALUE></QUALIFIER>`;
}

function textQualifier(name: string, text: string): string {
  return `<QUALIFIER NAME="${name}" TYPE="string"><VALUE>${escapeXml(text)}</VALUE></QUALIFIER>`;
}

function textsQualifier(name: string, texts: readonly string[]): string {
  return `<QUALIFIER NAME="${name}" TYPE="string">${content({ type: "string" }, texts)}</QUALIFIER>`;
}

// ---- methods -----------------------------------------------------------------

/** Every success has a value, and every value a type; what has none is left out, because clients end there. */
export function returnedXml({ method, values, returned }: Returned): string {
  const outputs = method.parameters.flatMap((one) => {
    const value = values[one.name] ?? null;
    if (value === null) return [];
    return [`<PARAMVALUE NAME="${one.name}" PARAMTYPE="${typeName(one.type)}">${content(one, value)}</PARAMVALUE>`];
  });
  return `<RETURNVALUE PARAMTYPE="uint32"><VALUE>${returned}</VALUE></RETURNVALUE>${outputs.join("")}`;
}
