import { SaxesParser } from "saxes";
import type { ResourceTypeRecord } from "../../model/objects.ts";
import type { PropertyDefinition } from "../../model/properties/definition.ts";
import { withDataChoice } from "../../model/roles/agent-data.ts";
import type { AgentName } from "../../model/roles/agents.ts";
import { AGENT_LIMIT_MIN_MS, AgentProperty, agentTypeName } from "../../model/roles/agents.ts";
import { isSecretName } from "../../model/secrets.ts";
import { QUERY_INSTANCE, waitFor } from "./environment.ts";

/** Turns an agent's `meta-data` into a resource type. Everything that can be checked is. */

const DESCRIPTION_MAX = 600;
const STOP_SECONDS = 20;
const CHECK_SECONDS = 20;
/** The default interval for these types: a check by an agent costs several processes. */
const IS_ALIVE_MS = 60_000;
const NUMBER_MAX = 1_000_000_000_000;

/** Names that an agent describes, and those that it obeys. */
const OBEYED: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  nginx: { testclient: "client" },
  varnish: { threads_pools: "thread_pools" },
  mpathpersist: { binary: "mpathpersist_binary" },
};

interface Element {
  readonly name: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly children: Element[];
  text: string;
}

/**
 * The resource type of an agent.
 *
 * @throws Error with what is wrong with the text
 */
export function typeOfAgent(name: AgentName, xml: string): ResourceTypeRecord {
  const [agent] = below(parse(xml), "resource-agent");
  if (agent === undefined) throw new Error("it does not describe itself as an OCF agent does");
  const actions = below(agent, "actions", "action").map(({ attributes }) => attributes);
  const checks = actions.filter(
    (action) =>
      action["name"] === "monitor" &&
      Number(action["depth"] ?? 0) === 0 &&
      !/^(Promoted|Master)$/.test(text(action["role"])),
  );
  const intervalMs = Math.max(0, ...checks.map((check) => lengthMs(check["interval"], 0)));
  const stop = actions.find((action) => action["name"] === "stop");
  const parameters = below(agent, "parameters", "parameter").map((parameter) =>
    propertyOf(parameter, OBEYED[name.agent] ?? {}),
  );
  const names = parameters.map((parameter) => parameter.name);
  return withDataChoice({
    name: agentTypeName(name),
    description: sentenceOf(below(agent, "shortdesc")) || `The OCF agent ${name.agent}`,
    properties: intervalMs > IS_ALIVE_MS ? { IsAlivePollInterval: intervalMs } : {},
    privateProperties: [
      ...parameters.filter((parameter, position) => names.indexOf(parameter.name) === position),
      ...ownProperties(
        waitFor(lengthMs(checks[0]?.["timeout"], CHECK_SECONDS)),
        waitFor(lengthMs(stop?.["timeout"], STOP_SECONDS)),
      ),
    ],
  });
}

function propertyOf(parameter: Element, obeyed: Readonly<Record<string, string>>): PropertyDefinition {
  const described = text(parameter.attributes["name"]);
  const content = below(parameter, "content")[0]?.attributes ?? {};
  // Defaults with the name of a resource are another one for each.
  const value = text(content["default"]).includes(QUERY_INSTANCE) ? "" : text(content["default"]);
  const common = {
    name: obeyed[described] ?? described,
    description:
      sentenceOf(below(parameter, "longdesc")) || sentenceOf(below(parameter, "shortdesc")) || "Not described.",
    // An agent may do something else without a value than with the one that it calls its default.
    keepDefault: true,
    ...(isTrue(text(parameter.attributes["required"])) ? { required: true } : {}),
  };
  const texts = content["type"] === "boolean" ? spellingsLike(value) : null;
  if (texts !== null) return { ...common, type: "string", default: value, oneOf: texts };
  if (content["type"] === "integer" && /^\d{1,12}$/.test(value))
    return { ...common, type: "number", default: Number(value), minimum: -1, maximum: NUMBER_MAX };
  return { ...common, type: "string", default: value, ...(isSecretName(common.name) ? { secret: true } : {}) };
}

/** Agents know few words for yes, and some only the one that they use themselves. */
function spellingsLike(value: string): readonly string[] | null {
  const pairs = [
    ["true", "false"],
    ["yes", "no"],
    ["1", "0"],
    ["on", "off"],
    ["YES", "NO"],
  ];
  return value === "" ? pairs[0]! : (pairs.find((pair) => pair.includes(value)) ?? null);
}

function ownProperties(checkMs: number, stopMs: number): readonly PropertyDefinition[] {
  const limit = { type: "number", minimum: AGENT_LIMIT_MIN_MS, maximum: 3_600_000, unit: "ms" } as const;
  return [
    {
      name: AgentProperty.Extra,
      type: "stringList",
      default: [],
      secret: "byName",
      description: "NAME=VALUE of parameters that the agent accepts but does not describe. They are passed unchecked.",
    },
    {
      name: AgentProperty.CheckLevel,
      type: "number",
      default: 0,
      minimum: 0,
      maximum: 100,
      description:
        "How thoroughly IsAlive asks the agent (OCF_CHECK_LEVEL); see the agent's description for its levels.",
    },
    { ...limit, name: AgentProperty.CheckTimeout, default: checkMs, description: "Longest time a check may take." },
    {
      ...limit,
      name: AgentProperty.StopTimeout,
      default: stopMs,
      description: "Time the agent has to stop it; then all its processes are killed, with a warning.",
    },
  ];
}

/** 20s, 2min, 500ms; a number alone is seconds. */
export function lengthMs(value: unknown, seconds: number): number {
  const [, number, unit = "s"] = /^(\d{1,6})\s*(ms|s|sec|m|min|h)?$/.exec(text(value)) ?? [];
  if (number === undefined) return seconds * 1000;
  return Number(number) * ({ ms: 1, s: 1000, sec: 1000, m: 60_000, min: 60_000, h: 3_600_000 }[unit] ?? 1000);
}

function isTrue(word: string): boolean {
  return /^(1|true|yes|on)$/i.test(word);
}

/** Descriptions are written in lines, some in several languages. */
function sentenceOf([first]: readonly Element[]): string {
  const phrase = text(first?.text).replaceAll(/\s+/g, " ");
  return phrase.length <= DESCRIPTION_MAX ? phrase : `${phrase.slice(0, DESCRIPTION_MAX - 1).replace(/\s\S*$/, "")} …`;
}

/** The elements at the end of a path of names. */
function below(parent: Element, ...[name, ...rest]: readonly string[]): Element[] {
  return name === undefined
    ? [parent]
    : parent.children.flatMap((one) => (one.name === name ? below(one, ...rest) : []));
}

/** Shell scripts print this XML without escaping, so errors are tolerated. No entity of a DOCTYPE is resolved. */
function parse(xml: string): Element {
  const open: Element[] = [{ name: "", attributes: {}, children: [], text: "" }];
  const parser = new SaxesParser();
  const addText = (more: string): void => void (open.at(-1)!.text += more);
  parser.on("error", () => undefined);
  parser.on("text", addText);
  parser.on("cdata", addText);
  parser.on("opentag", ({ name, attributes }) => {
    const element = { name, attributes, children: [], text: "" };
    open.at(-1)!.children.push(element);
    open.push(element);
  });
  parser.on("closetag", () => void open.pop());
  parser
    .write(xml.replaceAll(/(<!\[CDATA\[.*?(?:\]\]>|$))|&(?!#?\w+;)/gs, (_, data?: string) => data ?? "&amp;"))
    .close();
  return open[0]!;
}

function text(value: unknown): string {
  return typeof value === "string" ? value.trim() : "";
}
