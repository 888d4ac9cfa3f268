/** URIs of WS-Management, under the prefixes that clients look for as text. */
export const NAMESPACES = {
  s: "http://www.w3.org/2003/05/soap-envelope",
  wsa: "http://schemas.xmlsoap.org/ws/2004/08/addressing",
  wsman: "http://schemas.dmtf.org/wbem/wsman/1/wsman.xsd",
  wsen: "http://schemas.xmlsoap.org/ws/2004/09/enumeration",
  wse: "http://schemas.xmlsoap.org/ws/2004/08/eventing",
  wxf: "http://schemas.xmlsoap.org/ws/2004/09/transfer",
  wsmid: "http://schemas.dmtf.org/wbem/wsman/identity/1/wsmanidentity.xsd",
  xsi: "http://www.w3.org/2001/XMLSchema-instance",
} as const;

export const ANONYMOUS = `${NAMESPACES.wsa}/role/anonymous`;
export const FAULT_DETAIL = "http://schemas.dmtf.org/wbem/wsman/1/wsman/faultDetail/";

const SCHEMA = "http://schemas.dmtf.org/wbem/wscim/1/cim-schema/2";
const BY_SCHEMA = /^(https?:\/\/[^/]+\/wbem\/wscim\/1(?:\/cim-schema\/2)?)\/([\w*]+)$/i;
const BY_NAMESPACE = /^(https?:\/\/[^/]+\/wbem\/wsman\/1\/wmi\/(.+))\/([\w*]+)$/i;

/** Parses a resource URI. Whose schema it is named after does not matter: clients differ. */
export interface Resource {
  /** "*" = all classes. */
  readonly className: string;
  /** When the URI has it. */
  readonly namespace: string | null;
  /** URIs of classes begin so for this client. */
  readonly base: string;
}

/** The resource that a URI names; null = it names no class. */
export function readResourceUri(uri: string): Resource | null {
  const byNamespace = BY_NAMESPACE.exec(uri);
  if (byNamespace !== null) return { className: byNamespace[3]!, namespace: byNamespace[2]!, base: byNamespace[1]! };
  const bySchema = BY_SCHEMA.exec(uri);
  if (bySchema === null) return null;
  const [, base, className] = bySchema;
  return { className: className!, namespace: null, base: /cim-schema/i.test(base!) ? base! : SCHEMA };
}
