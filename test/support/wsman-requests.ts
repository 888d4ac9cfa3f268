import { NAMESPACES } from "../../src/cim/ws-management/names.ts";
import { escapeXml } from "../../src/platform/xml/writer.ts";

/** Requests in WS-Management as clients write them. */

export const WMI = "http://schemas.microsoft.com/wbem/wsman/1/wmi/root/mscluster";
export const { wse, wsen, wxf } = NAMESPACES;

export interface Sent {
  readonly action: string;
  readonly uri: string;
  readonly selectors?: Readonly<Record<string, string>>;
  readonly header?: string;
  readonly body?: string;
  readonly id?: string;
}

export function message({ action, uri, selectors = {}, header = "", body = "", id = "uuid:1" }: Sent): string {
  const declared = Object.entries(NAMESPACES).map(([prefix, one]) => ` xmlns:${prefix}="${one}"`);
  const all = Object.entries(selectors).map(
    ([name, value]) => `<wsman:Selector Name="${name}">${escapeXml(value)}</wsman:Selector>`,
  );
  return (
    `<?xml version="1.0"?><s:Envelope${declared.join("")}><s:Header><wsa:Action s:mustUnderstand="true">${action}` +
    `</wsa:Action><wsa:To>http://elsewhere/wsman</wsa:To><wsman:ResourceURI>${uri}</wsman:ResourceURI><wsa:MessageID>` +
    `${id}</wsa:MessageID><wsman:SelectorSet>${all.join("")}</wsman:SelectorSet>${header}</s:Header>` +
    `<s:Body>${body}</s:Body></s:Envelope>`
  );
}

export function invocation(of: string, name: string, selectors: Sent["selectors"], inside: string): string {
  const uri = `${WMI}/${of}`;
  const body = `<p:${name}_INPUT xmlns:p="${uri}">${inside}</p:${name}_INPUT>`;
  return message({ action: `${uri}/${name}`, uri, selectors: selectors ?? {}, body });
}
