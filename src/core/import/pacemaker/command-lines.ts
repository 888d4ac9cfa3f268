import type { SourceElement } from "../ledger.ts";

/** A command line of pcs or crm as the CIB that it would make, so that one translation serves both. */

type Attributes = Readonly<Record<string, string | undefined>>;

export interface LineConfiguration {
  readonly configuration: SourceElement;
  /** The resources that the line refers to, and does not create. */
  readonly existing: ReadonlySet<string>;
}

/** Stands for the nodes that the line does not name. */
const OTHER_NODES = "OTHER-NODES";

export function element(
  name: string,
  attributes: Attributes = {},
  children: readonly SourceElement[] = [],
): SourceElement {
  const given = Object.entries(attributes).filter((pair): pair is [string, string] => pair[1] !== undefined);
  return { name, line: 0, attributes: new Map(given), children, text: "" };
}

function pairOf(arg: string): [name: string, value: string] {
  const [name = ""] = arg.split("=", 1);
  return [name, arg.slice(name.length + 1)];
}

export function isPair(arg: string): boolean {
  return arg.includes("=");
}

export function attributesOf(args: readonly string[]): Attributes {
  return Object.fromEntries(args.map(pairOf));
}

export function pairSet(kind: string, args: readonly string[]): SourceElement {
  const pairs = args.map(pairOf).map(([name, value]) => element("nvpair", { name, value }));
  return element(kind, {}, pairs);
}

/** Collects the sections of the CIB. */
export class LineBuilder {
  readonly resources: SourceElement[] = [];
  readonly constraints: SourceElement[] = [];
  /** Further sections, such as the defaults. */
  readonly sections: SourceElement[] = [];
  readonly nodes = new Set<string>();
  readonly #existing = new Set<string>();

  /** Adds a stand-in for a resource that exists already. @param state in which the line refers to it */
  refer(id: string, children: readonly SourceElement[] = [], state = ""): string {
    if (this.#existing.has(id)) return id;
    this.#existing.add(id);
    const agent = { class: "ocf", provider: "heartbeat", type: "Dummy" };
    const primitive = element("primitive", { id, ...agent }, children);
    this.resources.push(/^(promoted?|master)$/i.test(state) ? element("master", { id }, [primitive]) : primitive);
    return id;
  }

  /** Adds a stand-in for the ping that sets this attribute. */
  referToPing(attribute: string): void {
    if (this.#existing.has(attribute)) return;
    this.#existing.add(attribute);
    const parameters = pairSet("instance_attributes", [`name=${attribute}`, "host_list=HOST"]);
    const ping = element("primitive", { id: attribute, class: "ocf", provider: "pacemaker", type: "ping" }, [
      parameters,
    ]);
    this.resources.push(element("clone", { id: `${attribute}-clone` }, [ping]));
  }

  build(): LineConfiguration {
    const nodes = [...this.nodes, OTHER_NODES].map((uname) => element("node", { uname }));
    const sections = [
      element("nodes", {}, nodes),
      element("resources", {}, this.resources),
      element("constraints", {}, this.constraints),
    ];
    return { configuration: element("configuration", {}, [...sections, ...this.sections]), existing: this.#existing };
  }
}

/** Both tools complete a bare name of an agent. */
function agentOf(text: string): Attributes {
  const [standard = "", ...rest] = text.split(":");
  if (rest.length === 0) {
    if (text.startsWith("fence_")) return { class: "stonith", type: text };
    return {
      class: "ocf",
      provider: text === "drbd" ? "linbit" : /^pingd?$/.test(text) ? "pacemaker" : "heartbeat",
      type: text,
    };
  }
  if (standard !== "ocf") return { class: standard, type: rest.join(":") };
  return { class: standard, provider: rest.length > 1 ? rest[0] : "heartbeat", type: rest.at(-1) };
}

export interface Clauses {
  /** The parameters, meta attributes and operations of a primitive. */
  readonly children: SourceElement[];
  readonly parameters: readonly string[];
  readonly group: string | undefined;
  /** The meta attributes of its clone; undefined = it has none. */
  readonly clone: readonly string[] | undefined;
}

/** Reads what follows the agent. A word that has no known meaning becomes an element, so that it is named. */
export function clausesOf(args: readonly string[]): Clauses {
  const parameters: string[] = [];
  const meta: string[] = [];
  const operations: string[][] = [];
  const unknown: SourceElement[] = [];
  let clone: string[] | undefined;
  let group: string | undefined;
  let current = parameters;
  for (let at = 0; at < args.length; at++) {
    const arg = args[at]!;
    if (args[at - 1] === "op") operations.push((current = [isPair(arg) ? arg : `name=${arg}`]));
    else if (arg.startsWith("--group=")) group = pairOf(arg)[1];
    else if (/^--(wait(=.*)?|force|no-default-ops|future)$/.test(arg) || arg === "op") continue;
    else if (arg === "--disabled") meta.push("target-role=Stopped");
    else if (isPair(arg) && !arg.startsWith("--")) current.push(arg);
    else if (/^(--)?group$/.test(arg)) group = args[++at];
    else if (/^(--)?(clone|promotable|master)$/.test(arg)) {
      current = clone = arg.endsWith("clone") ? [] : ["promotable=true"];
    } else if (arg === "meta") current = clone ?? meta;
    else if (arg === "params") current = parameters;
    else if (current === operations.at(-1)) operations.push((current = [`name=${arg}`]));
    else unknown.push(element("argument", { number: String(at + 1) }));
  }
  const ops = operations.map((pairs) => {
    const attributes = attributesOf(pairs);
    // pcs gives a monitor this interval.
    return element("op", { ...(attributes["name"] === "monitor" && { interval: "60s" }), ...attributes });
  });
  const sets = [pairSet("instance_attributes", parameters), pairSet("meta_attributes", meta)];
  return { children: [...sets, element("operations", {}, ops), ...unknown], parameters, group, clone };
}

/** `ID AGENT …` of `pcs resource create`, `pcs stonith create` and `crm configure primitive`. */
export function addPrimitive(builder: LineBuilder, [id, agent, ...rest]: readonly string[]): boolean {
  if (id === undefined || agent === undefined) return false;
  const { children, parameters, group, clone } = clausesOf(rest);
  const attributes = agentOf(agent);
  const values = attributesOf(parameters);
  const mapped = (values["pcmk_host_map"] ?? "").split(/[\s;]+/).map((item) => item.split(/[:=]/)[0]!);
  for (const host of [...(values["pcmk_host_list"] ?? "").split(/[\s,;]+/), ...mapped])
    if (host) builder.nodes.add(host);
  const primitive = element("primitive", { id, ...attributes }, children);
  // crm clones a ping with a second command.
  const cloned = clone ?? (/^pingd?$/.test(attributes["type"]!) ? [] : undefined);
  const inner = group === undefined ? primitive : element("group", { id: group }, [primitive]);
  builder.resources.push(
    cloned ? element("clone", { id: `${id}-clone` }, [inner, pairSet("meta_attributes", cloned)]) : inner,
  );
  return true;
}

/** `not_defined pingd or pingd lt 1`. @returns undefined for a form that it does not read */
export function ruleOf(
  builder: LineBuilder,
  attributes: Attributes,
  args: readonly string[],
): SourceElement | undefined {
  const text = args.join(" ");
  const joints = new Set(text.match(/(?<= )(and|or)(?= )/g));
  const tests = text.split(/ (?:and|or) /).map((test) => {
    const [, unary, subject] = /^((?:not_)?defined) (\S+)$/.exec(test) ?? [];
    const [, attribute = subject, operation = unary, value] =
      /^(\S+) (?:\w+:)?(lt|lte|gt|gte|eq|ne) (?:(?:integer|number|string) )?(\S+)$/.exec(test) ?? [];
    if (attribute === "#uname" && value !== undefined) builder.nodes.add(value);
    if (attribute?.includes("ping") === true) builder.referToPing(attribute);
    return attribute === undefined ? undefined : element("expression", { attribute, operation, value });
  });
  if (joints.size > 1 || !tests.every((test) => test !== undefined)) return undefined;
  return element("rule", { ...attributes, "boolean-op": [...joints][0] }, tests);
}
