import assert from "node:assert/strict";
import { child, readXml } from "../../src/platform/xml/reader.ts";
import type { XmlElement } from "../../src/platform/xml/reader.ts";
import { checkBytes } from "./cim-rules.ts";

/**
 * What every answer in WS-Management must keep: some clients look for lines of text, and copy parts of an answer into
 * their next request.
 *
 * @returns what is in the body; null = nothing
 */
export function checkWsManagement(text: string): XmlElement | null {
  checkBytes(text);
  const start = /^<\?xml[^>]*\?><s:Envelope([^>]*)>/.exec(text);
  assert.ok(start !== null, `the prefix of SOAP is s: ${text.slice(0, 100)}`);
  for (const prefix of ["s", "wsa", "wsman", "wsen", "xsi"])
    assert.ok(start[1]!.includes(` xmlns:${prefix}="`), prefix);
  const rest = text.slice(start[0].length);
  assert.doesNotMatch(rest, /xmlns/, "all namespaces stand on the envelope");
  assert.doesNotMatch(rest, /<(?:\/)?\w+[ >]/, "everything has a prefix");
  const body = child(readXml(text), "Body")!;
  for (const [, properties = ""] of text.matchAll(/<p:MSCluster_\w+>(.*?)<\/p:MSCluster_/g)) {
    // Those of an object inside of another one are in an order of their own.
    if (properties.includes("<p:PrivateProperties>")) continue;
    const names = [...properties.matchAll(/<p:(\w+)/g)].map((match) => match[1]!);
    assert.deepEqual(names, [...names].sort(), "properties are in the order of their names");
  }
  return body.children[0] ?? null;
}
