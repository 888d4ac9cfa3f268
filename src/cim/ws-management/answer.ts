import { MusterError } from "../../model/errors.ts";
import { version } from "../../model/version.ts";
import { child } from "../../platform/xml/reader.ts";
import type { XmlElement } from "../../platform/xml/reader.ts";
import { propertyNamed } from "../core/objects.ts";
import type { CimObject } from "../core/objects.ts";
import type { CimPath } from "../schema/definition.ts";
import type { Asked, Surroundings } from "./asked.ts";
import { readMessage, readValues } from "./decode.ts";
import type { Message } from "./decode.ts";
import { envelope, objectXml, prefixOf, reference, valueXml } from "./encode.ts";
import type { Naming } from "./encode.ts";
import { enumerate, pull } from "./enumeration.ts";
import { subscribe } from "./eventing.ts";
import { faultFrom, notUnderstood } from "./faults.ts";
import type { Answer } from "./faults.ts";
import { NAMESPACES, readResourceUri } from "./names.ts";

interface Content {
  readonly body: string;
  /** More of the header. */
  readonly header?: string;
}

/** Answers a request in WS-Management. What goes wrong is a fault, whose text clients show. */
export async function answerWsManagement(around: Surroundings, read: () => string): Promise<Answer> {
  let message: Message | null = null;
  try {
    message = readMessage(read());
    if (message.notUnderstood !== null)
      return notUnderstood(message.notUnderstood, message.id, `uuid:${around.newId()}`);
    if (message.body?.name === "Identify") return { status: 200, text: identity() };
    const asked = askedIn(around, message);
    const { body, header = "" } = await operationOf(message)(asked);
    return { status: 200, text: envelope(asked.naming, headersFor(asked), header, body) };
  } catch (error) {
    return faultFrom(MusterError.from(error), message?.id ?? "", `uuid:${around.newId()}`);
  }
}

function identity(): string {
  const values = { ProtocolVersion: NAMESPACES.wsman, ProductVendor: "Muster", ProductVersion: version };
  const inside = Object.entries(values).map(([name, value]) => `<wsmid:${name}>${value}</wsmid:${name}>`);
  const body = `<wsmid:IdentifyResponse>${inside.join("")}</wsmid:IdentifyResponse>`;
  return envelope({ base: "", prefixes: new Map() }, {}, "", body);
}

function askedIn(around: Surroundings, message: Message): Asked {
  const resource = readResourceUri(message.resourceUri);
  if (resource === null)
    throw new MusterError("MUSTER_CIM_NOT_SUPPORTED", {
      what: /\/shell/i.test(message.resourceUri) ? "A remote shell" : `'${message.resourceUri.slice(0, 200)}'`,
      instead: "This is a cluster. Ask for its classes, such as MSCluster_ResourceGroup.",
    });
  const name = resource.namespace ?? message.namespace;
  const namespace = name === null ? around.provider.first : around.provider.namespace(name);
  const naming: Naming = {
    base: resource.base,
    namespace: resource.namespace === null ? namespace.name : null,
    address: around.address,
    prefixes: new Map(),
  };
  const { className } = resource;
  if (className !== "*") prefixOf(naming, around.provider.class(namespace, className).name);
  return { ...around, message, namespace, className, naming };
}

function headersFor({ message, newId }: Asked): Readonly<Record<string, string>> {
  return {
    "wsa:Action": `${message.action}Response`,
    "wsa:MessageID": `uuid:${newId()}`,
    ...(message.id === "" ? {} : { "wsa:RelatesTo": message.id }),
    "wsman:ResourceURI": message.resourceUri,
  };
}

type Operation = (asked: Asked) => Promise<Content>;

const operations: Readonly<Record<string, Operation>> = {
  [`${NAMESPACES.wxf}/Get`]: async (asked) => {
    const found = await asked.provider.object(asked.namespace, pathIn(asked));
    return show(asked, found);
  },
  [`${NAMESPACES.wxf}/Put`]: async (asked) => {
    const { provider, namespace, message } = asked;
    await provider.modify(namespace, pathIn(asked), readValues(bodyOf(message)));
    return show(asked, await provider.object(namespace, pathIn(asked)));
  },
  [`${NAMESPACES.wxf}/Create`]: async ({ provider, namespace, className, message, naming }) => {
    const path = await provider.create(namespace, className, readValues(bodyOf(message)));
    return { body: `<wxf:ResourceCreated>${reference(path, naming)}</wxf:ResourceCreated>` };
  },
  [`${NAMESPACES.wxf}/Delete`]: async (asked) => {
    await asked.provider.remove(asked.namespace, pathIn(asked));
    return { body: "" };
  },
  [`${NAMESPACES.wsen}/Enumerate`]: async (asked) => ({ body: await enumerate(asked) }),
  [`${NAMESPACES.wsen}/Pull`]: async (asked) => ({ body: await pull(asked) }),
  [`${NAMESPACES.wsen}/Release`]: async ({ lists, message, nowMs }) => {
    lists.take(child(bodyOf(message), "EnumerationContext")?.text.trim() ?? "", nowMs());
    return { body: "" };
  },
  [`${NAMESPACES.wse}/Subscribe`]: async (asked) => ({ body: await subscribe(asked) }),
  [`${NAMESPACES.wse}/Unsubscribe`]: async ({ lists, message, nowMs }) => {
    lists.take(message.identifier, nowMs());
    return { body: "" };
  },
};

function operationOf({ action, resourceUri }: Message): Operation {
  const known = Object.hasOwn(operations, action) ? operations[action] : undefined;
  if (known !== undefined) return known;
  const at = action.lastIndexOf("/");
  if (readResourceUri(action.slice(0, at)) === null && action.slice(0, at) !== resourceUri)
    throw new MusterError("MUSTER_CIM_NOT_SUPPORTED", {
      what: `'${action.slice(0, 200)}'`,
      instead: "Objects can be listed, read, changed, made and deleted, and their methods called.",
    });
  return async (asked) => invoke(asked, action.slice(at + 1));
}

async function invoke(asked: Asked, name: string): Promise<Content> {
  const { provider, namespace, message, className, naming } = asked;
  const given = message.body === null ? new Map() : readValues(message.body);
  const path = { className, keys: message.selectors };
  const { method, values, returned } = await provider.invoke(namespace, path, name, given);
  const outputs = method.parameters
    .filter(({ name: one }) => (values[one] ?? null) !== null)
    .map((one) => valueXml(one, values[one.name]!, "p", naming));
  const inside = `${outputs.join("")}<p:ReturnValue>${returned}</p:ReturnValue>`;
  return { body: `<p:${method.name}_OUTPUT>${inside}</p:${method.name}_OUTPUT>` };
}

function pathIn({ className, message }: Asked): CimPath {
  return { className, keys: message.selectors };
}

function bodyOf({ body }: Message): XmlElement {
  if (body === null) throw new MusterError("MUSTER_CIM_EMPTY", { field: "Body" });
  return body;
}

/** The object, or the one property that it is about. */
function show({ message, naming }: Asked, found: CimObject): Content {
  if (message.fragment === null) return { body: objectXml(found, naming, null) };
  const [name = "", isText] = message.fragment.split("/");
  const property = propertyNamed(found.of, name.replace(/^\w+:/, ""));
  const written = valueXml(property, property.read(found.view), prefixOf(naming, found.of.name), naming);
  const inside = isText === undefined ? written : written.replace(/^<[^>]*>|<\/[^>]*>$/g, "");
  const header = `<wsman:FragmentTransfer>${property.name}</wsman:FragmentTransfer>`;
  return { header, body: `<wsman:XmlFragment>${inside}</wsman:XmlFragment>` };
}
