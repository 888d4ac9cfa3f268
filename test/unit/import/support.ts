import assert from "node:assert/strict";
import { readYaml, writeCommentedYaml } from "../../../src/cli/cluster-yaml.ts";
import { importKeepalived, importPacemaker } from "../../../src/core/import/index.ts";
import type { ImportedFile } from "../../../src/core/import/index.ts";
import { readXml } from "../../../src/platform/xml/reader.ts";
import type { XmlElement } from "../../../src/platform/xml/reader.ts";
import { escapeXml } from "../../../src/platform/xml/writer.ts";
import { accountFor, planningMistakes } from "./account.ts";

/** Builds small configurations, and imports them. Every result is also planned, and must lose nothing. */

type Entries = Readonly<Record<string, Readonly<Record<string, unknown>>>>;
interface Written {
  readonly roles?: Readonly<Record<string, { properties?: Entries[string]; resources?: Entries } & Entries[string]>>;
  readonly rules?: Entries;
  readonly nodes?: Entries;
}

function resultOf({ values, header, comments, remarks, secrets }: ImportedFile, source: XmlElement | string) {
  const text = writeCommentedYaml(values, header, comments);
  assert.deepEqual(planningMistakes(text, typeof source === "string" ? undefined : source), [], text);
  const { roles = {}, rules = {}, nodes = {} } = readYaml<Written>(text);
  const named = remarks.map(({ kind, subject }) => `${kind}: ${subject}`);
  const lost = accountFor(source, text).filter(({ outcome }) => outcome === "lost");
  return { text, roles, rules, nodes, remarks, named, secrets, lost };
}

export function fromCib(xml: string) {
  const cib = readXml(xml);
  const result = resultOf(importPacemaker(cib), cib);
  assert.deepEqual(result.lost, [], result.text);
  return result;
}

export function fromKeepalived(text: string, files: Readonly<Record<string, string>> = {}) {
  const include = (name: string) => (Object.hasOwn(files, name) ? [{ name, text: files[name]! }] : []);
  return resultOf(importKeepalived({ name: "keepalived.conf", text }, include), text);
}

export function cibOf(resources: string, constraints = "", more = ""): string {
  const nodes = ["n1", "n2", "n3"].map((name) => `<node id="${name}" uname="${name}"/>`).join("");
  const objects = `<resources>${resources}</resources>\n<constraints>${constraints}</constraints>`;
  return `<cib><configuration><nodes>${nodes}</nodes>\n${objects}${more}</configuration></cib>`;
}

export function pairs(kind: string, values: Readonly<Record<string, string>>): string {
  const quoted = (text: string): string => escapeXml(text).replaceAll("\n", "&#10;").replaceAll("\r", "&#13;");
  const items = Object.entries(values).map(
    ([name, value]) => `<nvpair name="${quoted(name)}" value="${quoted(value)}"/>`,
  );
  return `<${kind}>${items.join("")}</${kind}>`;
}

export const meta = (values: Readonly<Record<string, string>>): string => pairs("meta_attributes", values);

/** @param agent such as systemd:nginx, or a bare name for one of heartbeat */
export function primitive(
  id: string,
  agent: string,
  parameters: Readonly<Record<string, string>> = {},
  inner = "",
): string {
  const [standard, ...rest] = (agent.includes(":") ? agent : `ocf:heartbeat:${agent}`).split(":");
  const provider = rest.length > 1 ? ` provider="${rest[0]}"` : "";
  const head = `<primitive id="${id}" class="${standard}"${provider} type="${rest.at(-1)}">`;
  return `${head}${pairs("instance_attributes", parameters)}${inner}</primitive>\n`;
}
