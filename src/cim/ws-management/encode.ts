import type { PropertyValue } from "../../model/properties/definition.ts";
import { escapeXml } from "../../platform/xml/writer.ts";
import { pathOf } from "../core/objects.ts";
import type { CimObject } from "../core/objects.ts";
import type { CimPart, CimPath, CimScalar, CimTyped, CimValue } from "../schema/definition.ts";
import { ANONYMOUS, NAMESPACES } from "./names.ts";

/**
 * Answers in WS-Management, in the form that the clients' own parsers expect: some look for lines of text. So the
 * prefixes are always the same, and all of them stand on the envelope.
 */

/** How objects are named for one client. */
export interface Naming {
  /** URIs of classes begin so. */
  readonly base: string;
  /** Whether the base does not have it. */
  readonly namespace: string | null;
  /** Where this server answers. */
  readonly address: string;
  /** Prefixes of classes, by class; it grows while an answer is written. */
  readonly prefixes: Map<string, string>;
}

export function prefixOf({ prefixes }: Naming, className: string): string {
  let prefix = prefixes.get(className);
  if (prefix === undefined) prefixes.set(className, (prefix = prefixes.size === 0 ? "p" : `p${prefixes.size}`));
  return prefix;
}

export function envelope(
  { base, prefixes }: Pick<Naming, "base" | "prefixes">,
  header: Readonly<Record<string, string>>,
  more: string,
  body: string,
): string {
  const all = [
    ...Object.entries(NAMESPACES),
    ...[...prefixes].map(([className, prefix]) => [prefix, `${base}/${className}`] as const),
  ];
  const declared = all.map(([prefix, uri]) => ` xmlns:${prefix}="${escapeXml(uri)}"`).join("");
  const headers = Object.entries({ "wsa:To": ANONYMOUS, ...header });
  const inside = headers.map(([name, text]) => `<${name}>${escapeXml(text)}</${name}>`).join("");
  return (
    `<?xml version="1.0" encoding="UTF-8"?><s:Envelope${declared}><s:Header>${inside}${more}</s:Header>` +
    `<s:Body>${body}</s:Body></s:Envelope>`
  );
}

/** @param wanted names of properties in lower case; null = all */
export function objectXml({ of, view }: CimObject, naming: Naming, wanted: ReadonlySet<string> | null): string {
  const prefix = prefixOf(naming, of.name);
  const properties = of.properties
    .filter(({ name }) => wanted === null || wanted.has(name.toLowerCase()))
    .sort((one, other) => (one.name < other.name ? -1 : 1))
    .map((one) => valueXml(one, one.read(view), prefix, naming));
  return `<${prefix}:${of.name}>${properties.join("")}</${prefix}:${of.name}>`;
}

export function valueXml(
  { name, type }: Pick<CimTyped, "name" | "type">,
  value: CimValue,
  prefix: string,
  naming: Naming,
): string {
  const element = `${prefix}:${name}`;
  const isNone = value === null || (Array.isArray(value) && value.length === 0);
  if (isNone) return `<${element} xsi:nil="true"></${element}>`;
  const all = Array.isArray(value) ? (value as readonly CimScalar[]) : [value as CimScalar];
  return all.map((one) => `<${element}>${scalar(type, one, prefix, naming)}</${element}>`).join("");
}

function scalar(type: CimTyped["type"], value: CimScalar, prefix: string, naming: Naming): string {
  if (typeof value !== "object") return escapeXml(String(value));
  if (type === "reference") return reference(value as CimPath, naming);
  const inner = Object.entries((value as CimPart).values) as [string, PropertyValue][];
  return inner.map(([name, one]) => valueXml({ name, type: "string" }, one, prefix, naming)).join("");
}

/** Address of an object, without an element around it. */
export function reference(path: CimPath, naming: Naming): string {
  const { base, namespace, address } = naming;
  const selectors: readonly (readonly [string, string | CimPath])[] = [
    ...(namespace === null ? [] : [["__cimnamespace", namespace] as const]),
    ...path.keys,
  ];
  const written = selectors.map(([name, value]) => {
    const inside = typeof value === "string" ? escapeXml(value) : endpoint(value, naming);
    return `<wsman:Selector Name="${name}">${inside}</wsman:Selector>`;
  });
  return (
    `<wsa:Address>${escapeXml(address)}</wsa:Address><wsa:ReferenceParameters><wsman:ResourceURI>` +
    `${escapeXml(`${base}/${path.className}`)}</wsman:ResourceURI><wsman:SelectorSet>${written.join("")}` +
    "</wsman:SelectorSet></wsa:ReferenceParameters>"
  );
}

export function endpoint(path: CimPath, naming: Naming): string {
  return `<wsa:EndpointReference>${reference(path, naming)}</wsa:EndpointReference>`;
}

export function endpointOf(object: CimObject, naming: Naming): string {
  return endpoint(pathOf(object), naming);
}
