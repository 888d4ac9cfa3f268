import type { ErrorCode, MusterError } from "../../model/errors.ts";
import { escapeXml } from "../../platform/xml/writer.ts";
import { describe } from "../core/status.ts";
import { envelope } from "./encode.ts";
import { FAULT_DETAIL, NAMESPACES } from "./names.ts";

/** Errors as WS-Management faults; the text is the same as everywhere. */

type Fault = readonly [subcode: string, detail?: string];

const byCode: Readonly<Partial<Record<ErrorCode, Fault>>> = {
  MUSTER_CIM_NAMESPACE_NOT_FOUND: ["wsa:DestinationUnreachable", "InvalidNamespace"],
  MUSTER_CIM_CLASS_NOT_FOUND: ["wsa:DestinationUnreachable", "InvalidResourceURI"],
  MUSTER_CIM_METHOD_NOT_FOUND: ["wsa:ActionNotSupported"],
  MUSTER_CIM_NOT_SUPPORTED: ["wsa:ActionNotSupported"],
  MUSTER_CIM_QUERY: ["wsen:CannotProcessFilter"],
  MUSTER_CIM_QUERY_LANGUAGE: ["wsen:FilterDialectRequestedUnavailable"],
  MUSTER_CIM_NOTHING_NEW: ["wsman:TimedOut"],
  MUSTER_CIM_CONTEXT: ["wsen:InvalidEnumerationContext"],
  MUSTER_CIM_MISSING: ["wsman:InvalidParameter", "MissingValues"],
  MUSTER_UNKNOWN_PROPERTY: ["wsman:InvalidParameter", "InvalidName"],
  MUSTER_NAME_IN_USE: ["wsman:AlreadyExists"],
  MUSTER_FORBIDDEN: ["wsman:AccessDenied"],
  MUSTER_UNAUTHORIZED: ["wsman:AccessDenied"],
};

function faultOf({ code, httpStatus }: MusterError): Fault {
  const known = byCode[code];
  if (known !== undefined) return known;
  if (httpStatus === 404) return ["wsa:DestinationUnreachable"];
  return httpStatus < 500 ? ["wsman:InvalidParameter", "InvalidValue"] : ["wsman:InternalError"];
}

export interface Answer {
  readonly status: number;
  readonly text: string;
}

export function faultFrom(error: MusterError, relatesTo: string, messageId: string): Answer {
  const [subcode, detail] = faultOf(error);
  const isOurs = error.httpStatus >= 500;
  const side = isOurs ? "s:Receiver" : "s:Sender";
  const code = `<s:Value>${side}</s:Value><s:Subcode><s:Value>${subcode}</s:Value></s:Subcode>`;
  const more = detail === undefined ? "" : `<wsman:FaultDetail>${FAULT_DETAIL}${detail}</wsman:FaultDetail>`;
  const text = faultXml({ code, reason: describe(error), detail: more, header: "", relatesTo, messageId });
  return { status: isOurs ? 500 : 400, text };
}

/** A header that the client insists on is unknown here. */
export function notUnderstood(name: string, relatesTo: string, messageId: string): Answer {
  const header = `<s:NotUnderstood qname="${escapeXml(name)}"></s:NotUnderstood>`;
  const reason = `The header '${name}' is not known here. Send it without mustUnderstand.`;
  const code = "<s:Value>s:MustUnderstand</s:Value>";
  return { status: 500, text: faultXml({ code, reason, detail: "", header, relatesTo, messageId }) };
}

interface Parts {
  readonly code: string;
  readonly reason: string;
  readonly detail: string;
  readonly header: string;
  readonly relatesTo: string;
  readonly messageId: string;
}

function faultXml({ code, reason, detail, header, relatesTo, messageId }: Parts): string {
  const headers = {
    "wsa:Action": `${NAMESPACES.wsa}/fault`,
    "wsa:MessageID": messageId,
    ...(relatesTo === "" ? {} : { "wsa:RelatesTo": relatesTo }),
  };
  const body =
    `<s:Fault><s:Code>${code}</s:Code><s:Reason><s:Text xml:lang="en">${escapeXml(reason)}</s:Text></s:Reason>` +
    `<s:Detail>${detail}</s:Detail></s:Fault>`;
  return envelope({ base: "", prefixes: new Map() }, headers, header, body);
}
