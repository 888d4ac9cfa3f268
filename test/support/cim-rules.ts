import assert from "node:assert/strict";
import { child, readXml } from "../../src/platform/xml/reader.ts";
import type { XmlElement } from "../../src/platform/xml/reader.ts";

/**
 * What every answer in CIM-XML must keep, so that the strictest client measured reads it: it refuses a whole answer for
 * one value. Elements, attributes and children are those of the DTD (DSP0203).
 */

type Shape = readonly [attributes: string, children: string];

const TYPED = "NAME TYPE CLASSORIGIN PROPAGATED EmbeddedObject";
const PROPERTIES = "PROPERTY PROPERTY.ARRAY PROPERTY.REFERENCE";
const SHAPES: Readonly<Record<string, Shape>> = {
  CIM: ["CIMVERSION DTDVERSION", "MESSAGE"],
  MESSAGE: ["ID PROTOCOLVERSION", "SIMPLERSP"],
  SIMPLERSP: ["", "METHODRESPONSE IMETHODRESPONSE"],
  METHODRESPONSE: ["NAME", "ERROR RETURNVALUE PARAMVALUE"],
  IMETHODRESPONSE: ["NAME", "ERROR IRETURNVALUE"],
  ERROR: ["CODE DESCRIPTION", ""],
  RETURNVALUE: ["PARAMTYPE", "VALUE"],
  PARAMVALUE: ["NAME PARAMTYPE", "VALUE VALUE.ARRAY VALUE.REFERENCE"],
  IRETURNVALUE: [
    "",
    "CLASS CLASSNAME INSTANCE INSTANCENAME VALUE VALUE.ARRAY VALUE.REFERENCE VALUE.NAMEDINSTANCE VALUE.OBJECT " +
      "VALUE.OBJECTWITHPATH OBJECTPATH",
  ],
  "VALUE.NAMEDINSTANCE": ["", "INSTANCENAME INSTANCE"],
  "VALUE.OBJECT": ["", "INSTANCE"],
  "VALUE.OBJECTWITHPATH": ["", "INSTANCEPATH INSTANCE"],
  OBJECTPATH: ["", "INSTANCEPATH"],
  INSTANCEPATH: ["", "NAMESPACEPATH INSTANCENAME"],
  NAMESPACEPATH: ["", "HOST LOCALNAMESPACEPATH"],
  HOST: ["", ""],
  LOCALNAMESPACEPATH: ["", "NAMESPACE"],
  NAMESPACE: ["NAME", ""],
  CLASSNAME: ["NAME", ""],
  INSTANCENAME: ["CLASSNAME", "KEYBINDING"],
  KEYBINDING: ["NAME", "KEYVALUE VALUE.REFERENCE"],
  KEYVALUE: ["VALUETYPE", ""],
  "VALUE.REFERENCE": ["", "INSTANCENAME"],
  "VALUE.ARRAY": ["", "VALUE"],
  VALUE: ["", ""],
  INSTANCE: ["CLASSNAME", PROPERTIES],
  CLASS: ["NAME SUPERCLASS", `QUALIFIER ${PROPERTIES} METHOD`],
  PROPERTY: [TYPED, "QUALIFIER VALUE"],
  "PROPERTY.ARRAY": [TYPED, "QUALIFIER VALUE.ARRAY"],
  "PROPERTY.REFERENCE": ["NAME REFERENCECLASS", "QUALIFIER VALUE.REFERENCE"],
  METHOD: ["NAME TYPE", "QUALIFIER PARAMETER PARAMETER.ARRAY"],
  PARAMETER: ["NAME TYPE", "QUALIFIER"],
  "PARAMETER.ARRAY": ["NAME TYPE", "QUALIFIER"],
  QUALIFIER: ["NAME TYPE", "VALUE VALUE.ARRAY"],
};
const NUMBERS: Readonly<Record<string, readonly [number, number]>> = {
  uint8: [0, 2 ** 8 - 1],
  uint16: [0, 2 ** 16 - 1],
  uint32: [0, 2 ** 32 - 1],
  uint64: [0, 2 ** 64],
  sint32: [-(2 ** 31), 2 ** 31 - 1],
};

/** Rules about bytes, which both protocols have. */
export function checkBytes(text: string): void {
  assert.match(text, /^<\?xml /, "the declaration comes first");
  assert.doesNotMatch(text, /\/>/, "never <x/>");
  assert.doesNotMatch(text, /&#|<!|&apos;/, "no numbers of characters, CDATA, comments or DOCTYPE");
  // oxlint-disable-next-line no-control-regex
  assert.doesNotMatch(text, /[\u0000-\u0008\u000B\u000C\u000E-\u001F\uFFFE\uFFFF]/, "no control characters");
}

/** @returns what is inside of the answer to the operation or method */
export function checkCimXml(text: string): XmlElement {
  checkBytes(text);
  const root = readXml(text);
  assert.equal(root.name, "CIM");
  checkElement(root);
  return child(child(root, "MESSAGE")!, "SIMPLERSP")!.children[0]!;
}

function checkElement(element: XmlElement): void {
  const { name, attributes, children, text } = element;
  const shape = SHAPES[name];
  assert.ok(shape !== undefined, `${name} is not in the DTD`);
  for (const attribute of attributes.keys())
    assert.ok(shape[0].split(" ").includes(attribute), `${name} has no attribute ${attribute}`);
  for (const one of children) assert.ok(shape[1].split(" ").includes(one.name), `${one.name} cannot be in ${name}`);
  if (!/VALUE$|HOST/.test(name)) assert.equal(text.trim(), "", `${name} has no text`);
  const named = children.filter((one) => /^(?:PROPERTY|METHOD|PARAM)/.test(one.name));
  const names = named.map((one) => one.attributes.get("NAME")!.toLowerCase());
  assert.equal(new Set(names).size, names.length, `each name once in ${name}: ${names.join()}`);
  if (name === "ERROR") assert.ok(Number(attributes.get("CODE")) >= 1 && Number(attributes.get("CODE")) <= 28);
  if (/^(?:METHOD|PROPERTY|PROPERTY.ARRAY|PARAMETER|PARAMETER.ARRAY|QUALIFIER)$/.test(name))
    checkValues(element, attributes.get("TYPE"));
  if (/^(?:RETURNVALUE|PARAMVALUE)$/.test(name)) checkValues(element, attributes.get("PARAMTYPE"));
  for (const one of children) checkElement(one);
}

function checkValues({ name, attributes, children }: XmlElement, type: string | undefined): void {
  const what = `${name} ${attributes.get("NAME") ?? ""}`;
  assert.ok(type !== undefined, `${what} has no type`);
  assert.ok(type in NUMBERS || ["string", "boolean", "reference"].includes(type), `${what}: ${type}`);
  const values = children.flatMap((one) => (one.name === "VALUE.ARRAY" ? one.children : [one]));
  for (const { name: element, text } of values) {
    if (element !== "VALUE") continue;
    if (type === "boolean") assert.match(text, /^(?:TRUE|FALSE)$/, what);
    const range: (typeof NUMBERS)[string] | undefined = NUMBERS[type];
    if (range === undefined) continue;
    assert.match(text, /^-?\d+$/, what);
    assert.ok(Number(text) >= range[0] && Number(text) <= range[1], `${what}: ${text} is no ${type}`);
  }
}
