import { escapeXml } from "../../src/platform/xml/writer.ts";

/** Requests in CIM-XML as clients write them. */

export const NAMESPACE = "root/MSCluster";

export const value = (text: string | boolean): string => `<VALUE>${escapeXml(String(text))}</VALUE>`;
export const className = (name: string): string => `<CLASSNAME NAME="${name}"/>`;
export const keyOf = (name: string, text: string): string =>
  `<KEYBINDING NAME="${name}"><KEYVALUE VALUETYPE="string">${escapeXml(text)}</KEYVALUE></KEYBINDING>`;
export const instanceName = (of: string, name: string, key = "Name"): string =>
  `<INSTANCENAME CLASSNAME="${of}">${keyOf(key, name)}</INSTANCENAME>`;
export const property = (name: string, text: string, type = "string"): string =>
  `<PROPERTY NAME="${name}" TYPE="${type}">${value(text)}</PROPERTY>`;
export const instance = (of: string, properties: string): string =>
  `<INSTANCE CLASSNAME="${of}">${properties}</INSTANCE>`;

function message(inside: string): string {
  return (
    '<?xml version="1.0" encoding="utf-8" ?><CIM CIMVERSION="2.0" DTDVERSION="2.0"><MESSAGE ID="4711" ' +
    `PROTOCOLVERSION="1.0"><SIMPLEREQ>${inside}</SIMPLEREQ></MESSAGE></CIM>`
  );
}

function namespacePath(namespace: string): string {
  const names = namespace.split("/").map((name) => `<NAMESPACE NAME="${name}"/>`);
  return `<LOCALNAMESPACEPATH>${names.join("")}</LOCALNAMESPACEPATH>`;
}

/** An operation of the standard. */
export function operation(
  name: string,
  parameters: Readonly<Record<string, string>> = {},
  namespace = NAMESPACE,
): string {
  const all = Object.entries(parameters).map(([one, inside]) => `<IPARAMVALUE NAME="${one}">${inside}</IPARAMVALUE>`);
  return message(`<IMETHODCALL NAME="${name}">${namespacePath(namespace)}${all.join("")}</IMETHODCALL>`);
}

/** A method of a class or an object. */
export function method(
  name: string,
  target: string,
  parameters: Readonly<Record<string, string>> = {},
  namespace = NAMESPACE,
): string {
  const element = target.startsWith("<CLASSNAME") ? "LOCALCLASSPATH" : "LOCALINSTANCEPATH";
  const all = Object.entries(parameters).map(([one, inside]) => `<PARAMVALUE NAME="${one}">${inside}</PARAMVALUE>`);
  return message(
    `<METHODCALL NAME="${name}"><${element}>${namespacePath(namespace)}${target}</${element}>${all.join("")}` +
      "</METHODCALL>",
  );
}
