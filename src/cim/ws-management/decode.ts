import { MusterError } from "../../model/errors.ts";
import { child, readXml } from "../../platform/xml/reader.ts";
import type { XmlElement } from "../../platform/xml/reader.ts";
import type { Raw } from "../core/raw.ts";
import type { CimPath } from "../schema/definition.ts";
import { readResourceUri } from "./names.ts";

/** A request in WS-Management (DSP0226). */
export interface Message {
  readonly action: string;
  /** Kept verbatim, because clients compare it. */
  readonly id: string;
  readonly resourceUri: string;
  readonly selectors: readonly (readonly [name: string, value: string | CimPath])[];
  /** From `__cimnamespace`; null = not specified. */
  readonly namespace: string | null;
  /** The one property that it is about; null = it is about the whole object. */
  readonly fragment: string | null;
  /** Longest answer that the client takes. */
  readonly bytesMax: number;
  /** The subscription that it is about. */
  readonly identifier: string;
  /** How long the client waits for an answer, s; null = not specified. */
  readonly patienceS: number | null;
  /** A header that the client requires and this server does not understand. */
  readonly notUnderstood: string | null;
  readonly body: XmlElement | null;
}

const BYTES_MAX = 512_000;
const NAMESPACE_SELECTOR = "__cimnamespace";
/** Known request headers. Most have no effect. */
const KNOWN = new Set(
  (
    "To Action MessageID ReplyTo FaultTo From RelatesTo ResourceURI SelectorSet OptionSet OperationTimeout " +
    "MaxEnvelopeSize Locale DataLocale FragmentTransfer SessionId OperationID SequenceId ActivityId Identifier"
  ).split(" "),
);

/** @throws MusterError MUSTER_INVALID_ARGUMENT */
export function readMessage(text: string): Message {
  const envelope = readXml(text);
  const body = child(envelope, "Body");
  if (envelope.name !== "Envelope" || body === undefined)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", { field: "XML", problem: "there is no SOAP message in it" });
  const headers = child(envelope, "Header")?.children ?? [];
  const header = (name: string): string | null => headers.find((one) => one.name === name)?.text.trim() ?? null;
  const [resourceUri = "", query = ""] = (header("ResourceURI") ?? "").split("?");
  const set = headers.find(({ name }) => name === "SelectorSet")?.children ?? [];
  const selectors = [...set.map(readSelector), ...new URLSearchParams(query)];
  return {
    action: header("Action") ?? "",
    id: header("MessageID") ?? "",
    resourceUri,
    selectors: selectors.filter(([name]) => name !== NAMESPACE_SELECTOR),
    namespace: namespaceIn(selectors),
    fragment: header("FragmentTransfer"),
    bytesMax: Math.min(BYTES_MAX, Number(header("MaxEnvelopeSize")) || BYTES_MAX),
    identifier: header("Identifier") ?? "",
    patienceS: secondsIn(header("OperationTimeout")),
    notUnderstood: headers.find((one) => !KNOWN.has(one.name) && isInsistedOn(one))?.name ?? null,
    body: body.children[0] ?? null,
  };
}

/** Parses a duration such as PT60.000S. */
export function secondsIn(text: string | null | undefined): number | null {
  const match = /^PT(?:(\d{1,5})M)?(?:(\d{1,6})(?:\.\d+)?S)?$/.exec(text?.trim() ?? "");
  return match === null ? null : 60 * Number(match[1] ?? 0) + Number(match[2] ?? 0);
}

/** Also without the namespace of SOAP: one client writes it so. */
function isInsistedOn({ attributes }: XmlElement): boolean {
  return /^(?:true|1)$/i.test(attributes.get("mustUnderstand") ?? "");
}

type Selector = readonly [name: string, value: string | CimPath];

function readSelector(selector: XmlElement): Selector {
  const inner = child(selector, "EndpointReference");
  return [selector.attributes.get("Name") ?? "", inner === undefined ? selector.text : readReference(inner)];
}

function namespaceIn(selectors: readonly Selector[]): string | null {
  const value = selectors.find(([name]) => name === NAMESPACE_SELECTOR)?.[1];
  return typeof value === "string" ? value : null;
}

/** The object that an address names. */
export function readReference(reference: XmlElement): CimPath {
  const parameters = child(reference, "ReferenceParameters") ?? reference;
  const uri = child(parameters, "ResourceURI")?.text.trim().split("?")[0] ?? "";
  const selectors = (child(parameters, "SelectorSet")?.children ?? []).map(readSelector);
  return {
    className: readResourceUri(uri)?.className ?? uri,
    keys: selectors.filter(([name]) => name !== NAMESPACE_SELECTOR),
  };
}

/** Properties or arguments: what is there several times is a list. */
export function readValues({ children }: XmlElement): Map<string, Raw> {
  const all = new Map<string, Raw>();
  for (const one of children) {
    const before = all.get(one.name);
    const raw = rawOf(one);
    if (before === undefined) all.set(one.name, raw);
    else
      all.set(
        one.name,
        [before, raw].flat().filter((item) => typeof item === "string"),
      );
  }
  return all;
}

function rawOf(element: XmlElement): Raw {
  if (/^(?:true|1)$/i.test(element.attributes.get("nil") ?? "")) return null;
  if (element.children.length === 0) return element.text;
  const reference = child(element, "EndpointReference");
  if (reference !== undefined || child(element, "ReferenceParameters") !== undefined)
    return readReference(reference ?? element);
  return { className: element.name, values: readValues(element) };
}
