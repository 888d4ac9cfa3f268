import { MusterError } from "../../model/errors.ts";
import { child } from "../../platform/xml/reader.ts";
import type { XmlElement } from "../../platform/xml/reader.ts";
import type { Wanted } from "../core/associations.ts";
import type { CimObject } from "../core/objects.ts";
import type { Asked } from "./asked.ts";
import { readReference } from "./decode.ts";
import { endpointOf, objectXml } from "./encode.ts";
import { heard } from "./eventing.ts";
import { LIST_LASTS_MS } from "./lists.ts";
import type { List } from "./lists.ts";

/** Lists in pages. The last objects and the end of the list come together: clients read an empty page as an error. */

/** When a client does not specify how many it wants: with one at a time, some start a program for each. */
const ELEMENTS_DEFAULT = 100;
const ELEMENTS_MAX = 32_000;
/** The overhead of the envelope around the objects. */
const ENVELOPE_BYTES = 4_096;

export async function enumerate(asked: Asked): Promise<string> {
  const body = asked.message.body!;
  const { found, wanted } = await foundFor(asked, child(body, "Filter"));
  const mode = child(body, "EnumerationMode")?.text.trim();
  const list: List = {
    objects: found,
    mode: mode === "EnumerateEPR" ? "names" : mode === "EnumerateObjectAndEPR" ? "both" : "objects",
    wanted,
    namespace: asked.naming.namespace,
  };
  const expires = `<wsen:Expires>PT${LIST_LASTS_MS / 1_000}S</wsen:Expires>`;
  const isOptimized = child(body, "OptimizeEnumeration") !== undefined;
  const page = isOptimized ? nextPage(asked, list, elementsIn(body)) : { items: "", context: keep(asked, list) };
  const context = `<wsen:EnumerationContext>${page.context ?? ""}</wsen:EnumerationContext>`;
  const items = isOptimized ? `<wsman:Items>${page.items}</wsman:Items>` : "";
  const end = page.context === null ? "<wsman:EndOfSequence></wsman:EndOfSequence>" : "";
  return `<wsen:EnumerateResponse>${expires}${context}${items}${end}</wsen:EnumerateResponse>`;
}

export async function pull(asked: Asked): Promise<string> {
  const body = asked.message.body!;
  const id = child(body, "EnumerationContext")?.text.trim() ?? "";
  const list = asked.lists.take(id, asked.nowMs());
  if ("after" in list) return heard(asked, id, list, elementsIn(body));
  const { items, context } = nextPage(asked, list, elementsIn(body));
  const before = context === null ? "" : `<wsen:EnumerationContext>${context}</wsen:EnumerationContext>`;
  const end = context === null ? "<wsen:EndOfSequence></wsen:EndOfSequence>" : "";
  return `<wsen:PullResponse>${before}<wsen:Items>${items}</wsen:Items>${end}</wsen:PullResponse>`;
}

function elementsIn(body: XmlElement): number {
  const wanted = Number(child(body, "MaxElements")?.text);
  return Number.isInteger(wanted) && wanted > 0 ? Math.min(wanted, ELEMENTS_MAX) : ELEMENTS_DEFAULT;
}

function keep({ lists, newId, nowMs }: Asked, list: List): string {
  const id = newId();
  lists.keep(id, list, nowMs());
  return id;
}

interface Page {
  readonly items: string;
  /** The context for the next request; null = that was all. */
  readonly context: string | null;
}

function nextPage(asked: Asked, list: List, most: number): Page {
  const naming = { ...asked.naming, namespace: list.namespace };
  const charactersLeft = Number(child(asked.message.body!, "MaxCharacters")?.text) || Number.POSITIVE_INFINITY;
  let bytesLeft = Math.min(asked.message.bytesMax - ENVELOPE_BYTES, charactersLeft);
  let items = "";
  let count = 0;
  for (const object of list.objects.slice(0, most)) {
    const item = itemOf(list, object, naming);
    bytesLeft -= Buffer.byteLength(item);
    // Return at least one item, so that the client makes progress.
    if (bytesLeft < 0 && count > 0) break;
    items += item;
    count += 1;
  }
  const left = list.objects.slice(count);
  return { items, context: left.length === 0 ? null : keep(asked, { ...list, objects: left }) };
}

function itemOf({ mode, wanted }: List, object: CimObject, naming: Asked["naming"]): string {
  if (mode === "names") return endpointOf(object, naming);
  const written = objectXml(object, naming, wanted);
  return mode === "objects" ? written : `<wsman:Item>${written}${endpointOf(object, naming)}</wsman:Item>`;
}

interface Found {
  readonly found: readonly CimObject[];
  readonly wanted: ReadonlySet<string> | null;
}

async function foundFor({ provider, namespace, className }: Asked, filter: XmlElement | undefined): Promise<Found> {
  if (filter === undefined) return { found: await provider.objects(namespace, className), wanted: null };
  // Clients name all kinds of dialects for the same text.
  const text = filter.text.trim();
  if (/^select\s/i.test(text)) {
    const { query, found } = await provider.query(namespace, text);
    return { found, wanted: query.properties && new Set(query.properties.map((name) => name.toLowerCase())) };
  }
  const [inside] = filter.children;
  if (inside?.name === "SelectorSet") {
    const wanted = inside.children.map((one) => [one.attributes.get("Name")?.toLowerCase(), one.text] as const);
    const fits = ({ of, view }: CimObject): boolean =>
      wanted.every(([name, value]) =>
        of.properties.some((one) => one.name.toLowerCase() === name && String(one.read(view)) === value),
      );
    return { found: (await provider.objects(namespace, className)).filter(fits), wanted: null };
  }
  const source = inside === undefined ? undefined : child(inside, "Object");
  if (inside === undefined || source === undefined)
    throw new MusterError("MUSTER_CIM_QUERY_LANGUAGE", { language: filter.attributes.get("Dialect") ?? "XPath" });
  const path = readReference(child(source, "EndpointReference") ?? source);
  const wanted = wantedIn(inside);
  const isPairs = inside.name === "AssociationInstances";
  const found = isPairs
    ? await provider.references(namespace, path, {
        ...wanted,
        association: wanted.result ?? wanted.association,
        result: null,
      })
    : await provider.associators(namespace, path, wanted);
  return { found, wanted: null };
}

function wantedIn(filter: XmlElement): Wanted {
  const text = (name: string): string | null => child(filter, name)?.text.trim() || null;
  return {
    association: text("AssociationClassName"),
    result: text("ResultClassName"),
    role: text("Role"),
    resultRole: text("ResultRole"),
  };
}
