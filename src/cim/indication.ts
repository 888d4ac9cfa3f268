import type { ClusterEvent } from "../model/events.ts";
import { instance } from "./cim-xml/encode.ts";
import { parseQuery } from "./core/wql.ts";
import { event as eventClass } from "./schema/cluster/events.ts";
import type { CimClass } from "./schema/definition.ts";

/**
 * The message that a CIM-XML listener receives for an event (DSP0200, ExportIndication).
 *
 * @param query in WQL, as its subscription has it
 * @returns null = the query does not pick this event
 */
export function indicationOf(query: string, event: ClusterEvent): string | null {
  const { properties, filterFor } = parseQuery(query);
  const object = { of: eventClass as CimClass, view: event };
  if (!filterFor(object.of)(object)) return null;
  const wanted = properties === null ? null : new Set(properties.map((name) => name.toLowerCase()));
  return (
    '<?xml version="1.0" encoding="utf-8"?><CIM CIMVERSION="2.0" DTDVERSION="2.0">' +
    `<MESSAGE ID="${event.id}" PROTOCOLVERSION="1.0"><SIMPLEEXPREQ><EXPMETHODCALL NAME="ExportIndication">` +
    `<EXPPARAMVALUE NAME="NewIndication">${instance(object, wanted)}</EXPPARAMVALUE>` +
    "</EXPMETHODCALL></SIMPLEEXPREQ></MESSAGE></CIM>"
  );
}
