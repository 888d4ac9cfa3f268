import { MusterError } from "../../model/errors.ts";
import { child, readXml } from "../../platform/xml/reader.ts";
import type { XmlElement } from "../../platform/xml/reader.ts";
import type { Raw, RawPart } from "../core/raw.ts";
import type { CimPath } from "../schema/definition.ts";

/** A request in CIM-XML (DSP0200). */
export interface Call {
  readonly id: string;
  readonly name: string;
  /** Whether it is one of the standard's operations; otherwise a method of a class. */
  readonly isIntrinsic: boolean;
  readonly namespace: string;
  /** The target of a method call; without keys it is a class. */
  readonly target: CimPath | null;
  /** By their names in lower case. */
  readonly parameters: ReadonlyMap<string, XmlElement>;
  readonly arguments: ReadonlyMap<string, Raw>;
}

function misread(problem: string): MusterError {
  return new MusterError("MUSTER_INVALID_ARGUMENT", { field: "XML", problem });
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT */
export function readCall(text: string): Call {
  const message = child(readXml(text), "MESSAGE");
  if (message === undefined) throw misread("there is no MESSAGE in it");
  const request = child(message, "SIMPLEREQ");
  if (request === undefined) throw misread("only single requests (SIMPLEREQ) are taken");
  const call = request.children.find(({ name }) => name === "IMETHODCALL" || name === "METHODCALL");
  if (call === undefined) throw misread("there is no IMETHODCALL or METHODCALL in it");
  const isIntrinsic = call.name === "IMETHODCALL";
  const target = call.children.find(({ name }) => /^LOCAL(?:INSTANCE|CLASS)PATH$/.test(name));
  const where = isIntrinsic ? call : target;
  const path = where === undefined ? undefined : child(where, "LOCALNAMESPACEPATH");
  const values = call.children.filter(({ name }) => name === "IPARAMVALUE" || name === "PARAMVALUE");
  return {
    id: message.attributes.get("ID") ?? "",
    name: call.attributes.get("NAME") ?? "",
    isIntrinsic,
    namespace: (path?.children ?? []).map((one) => one.attributes.get("NAME") ?? "").join("/"),
    target: target === undefined ? null : targetOf(target),
    parameters: new Map(values.map((one) => [(one.attributes.get("NAME") ?? "").toLowerCase(), one])),
    arguments: isIntrinsic ? new Map() : new Map(values.map((one) => [one.attributes.get("NAME") ?? "", rawOf(one)])),
  };
}

function targetOf(target: XmlElement): CimPath {
  const named = target.children.find(({ name }) => name === "INSTANCENAME" || name === "CLASSNAME");
  if (named === undefined) throw misread("the method has nothing that it is called on");
  return readPath(named);
}

/** Reads INSTANCENAME, CLASSNAME, or an element that contains one. */
export function readPath(element: XmlElement): CimPath {
  if (element.name === "CLASSNAME") return { className: element.attributes.get("NAME") ?? "", keys: [] };
  if (element.name !== "INSTANCENAME") {
    const inner = element.children.find(({ name }) => /PATH$|NAME$|^VALUE/.test(name) && !/NAMESPACE/.test(name));
    if (inner === undefined) throw misread(`there is no name of an object in ${element.name}`);
    return readPath(inner);
  }
  return {
    className: element.attributes.get("CLASSNAME") ?? "",
    keys: element.children.map((binding) => {
      if (binding.name !== "KEYBINDING") return ["", binding.text];
      const [value] = binding.children;
      const isText = value === undefined || value.name === "KEYVALUE";
      return [binding.attributes.get("NAME") ?? "", isText ? (value?.text ?? "") : readPath(value)];
    }),
  };
}

/** The value in a parameter or property; null = there is none. */
export function rawOf(element: XmlElement): Raw {
  const value = element.children.find(({ name }) => name !== "QUALIFIER");
  if (value === undefined) return null;
  if (value.name === "VALUE.ARRAY") return value.children.filter(({ name }) => name === "VALUE").map(textIn);
  if (value.name !== "VALUE") return value.name === "INSTANCE" ? readInstance(value) : readPath(value);
  // One client sends an object inside of another one as it is, not as text.
  const inner = child(value, "INSTANCE");
  if (inner !== undefined) return readInstance(inner);
  return value.text.startsWith("<INSTANCE ") ? readInstance(readXml(value.text)) : value.text;
}

function textIn({ text }: XmlElement): string {
  return text;
}

export function readInstance(element: XmlElement): RawPart {
  const properties = element.children.filter(({ name }) => name.startsWith("PROPERTY"));
  return {
    className: element.attributes.get("CLASSNAME") ?? "",
    values: new Map(properties.map((one) => [one.attributes.get("NAME") ?? "", rawOf(one)])),
  };
}
