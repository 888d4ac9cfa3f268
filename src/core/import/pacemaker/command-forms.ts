import { NODES_MAX } from "../../../model/identifiers.ts";
import {
  addPrimitive,
  attributesOf,
  clausesOf,
  element,
  isPair,
  LineBuilder,
  pairSet,
  ruleOf,
} from "./command-lines.ts";
import type { LineConfiguration } from "./command-lines.ts";

/** The commands of pcs and crm that configure something, each with the reader of its arguments. */

/** @returns false if the arguments have a form that it does not read */
type Reader = (builder: LineBuilder, args: readonly string[]) => boolean;

const STATE = /^(master|slave|promoted|unpromoted|started|stopped)$/i;
const ACTION = /^(start|stop|promote|demote)$/;
const SCORE = /^[+-]?(\d+|INFINITY)$/i;

const FORMS: readonly (readonly [RegExp, Reader])[] = [
  [/^(pcs (resource|stonith) create|crm configure primitive)$/, addPrimitive],
  [/^pcs resource meta$/, (builder, [id, ...pairs]) => change(builder, id, ["meta", ...pairs])],
  [/^pcs resource op add$/, (builder, [id, ...rest]) => change(builder, id, ["op", ...rest])],
  [/^pcs resource update$/, (builder, [id, ...rest]) => /^(op|meta)$/.test(rest[0] ?? "") && change(builder, id, rest)],
  [
    /^crm resource meta$/,
    (builder, [id, verb, name, value]) => verb === "set" && change(builder, id, ["meta", `${name}=${value}`]),
  ],
  [/^(pcs resource defaults( update)?|crm configure rsc_defaults)$/, defaults("rsc_defaults")],
  [/^(pcs resource op defaults( update)?|crm configure op_defaults)$/, defaults("op_defaults")],
  [/^(pcs property set|crm configure property)$/, clusterOptions],
  [/^pcs resource clone$/, (builder, [id, ...pairs]) => clone(builder, id, pairs)],
  [/^crm configure clone$/, (builder, [, id, ...pairs]) => clone(builder, id, pairs)],
  [/^pcs constraint location$/, pcsLocation],
  [/^pcs constraint colocation add$/, pcsColocation],
  [/^pcs constraint order$/, pcsOrder],
  [/^crm configure location$/, crmLocation],
  [/^crm configure colocation$/, crmColocation],
  [/^crm configure order$/, crmOrder],
];

/** @returns undefined if the line configures nothing, or has a form that is not read */
export function configurationOf(line: readonly string[]): LineConfiguration | undefined {
  // `pcs -f FILE` edits a copy of the CIB.
  const args = line[1] === "-f" ? line.toSpliced(1, 2) : line;
  for (const length of [5, 4, 3]) {
    const read = FORMS.find(([form]) => form.test(args.slice(0, length).join(" ")))?.[1];
    if (read === undefined || args.length <= length) continue;
    const builder = new LineBuilder();
    return read(builder, args.slice(length)) ? builder.build() : undefined;
  }
  return undefined;
}

function change(builder: LineBuilder, id: string | undefined, args: readonly string[]): boolean {
  if (id === undefined || args.length < 2) return false;
  builder.refer(id, clausesOf(args).children);
  return true;
}

/** Muster has no defaults, so they are shown for one role. */
function defaults(section: string): Reader {
  return (builder, pairs) => {
    builder.refer("ROLE");
    builder.sections.push(element(section, {}, [pairSet("meta_attributes", pairs)]));
    return pairs.every(isPair);
  };
}

function clusterOptions(builder: LineBuilder, pairs: readonly string[]): boolean {
  builder.sections.push(element("crm_config", {}, [pairSet("cluster_property_set", pairs)]));
  // Its meaning depends on the constraints.
  return pairs.every((pair) => isPair(pair) && !pair.startsWith("symmetric-cluster="));
}

function clone(builder: LineBuilder, id: string | undefined, args: readonly string[]): boolean {
  if (id === undefined) return false;
  const pairs = args.filter((arg) => arg !== "meta");
  builder.refer(id);
  // With as many instances as nodes, it would be "all".
  for (let number = 1; number < NODES_MAX; number++) builder.nodes.add(`NODE${number}`);
  builder.resources.push(
    element("clone", { id: `${id}-clone` }, [builder.resources.pop()!, pairSet("meta_attributes", pairs)]),
  );
  return pairs.every(isPair);
}

function addLocation(builder: LineBuilder, rsc: string, node: string, score: string): void {
  builder.nodes.add(node);
  builder.constraints.push(element("rsc_location", { id: `${rsc}-on-${node}`, rsc: builder.refer(rsc), node, score }));
}

function addRule(
  builder: LineBuilder,
  id: string,
  rsc: string,
  options: readonly string[],
  test: readonly string[],
): boolean {
  const attributes = attributesOf(options);
  const rule = ruleOf(
    builder,
    { ...(attributes["score-attribute"] === undefined && { score: "INFINITY" }), ...attributes },
    test,
  );
  if (rule === undefined) return false;
  builder.constraints.push(element("rsc_location", { id, rsc: builder.refer(rsc, [], attributes["role"]) }, [rule]));
  return true;
}

function pcsLocation(builder: LineBuilder, [rsc = "", verb = "", ...rest]: readonly string[]): boolean {
  if (verb === "rule")
    return addRule(
      builder,
      `${rsc}-rule`,
      rsc,
      rest.filter(isPair),
      rest.filter((arg) => !isPair(arg)),
    );
  if (!["prefers", "avoids"].includes(verb) || rest.length === 0) return false;
  for (const [node = "", score = "INFINITY"] of rest.map((arg) => arg.split("=")))
    addLocation(builder, rsc, node, verb === "avoids" ? `-${score}` : score);
  return true;
}

/** Reads `[STATE] ID`, or `[ACTION] ID`. @returns the id, the state and the remaining arguments */
function sideOf(args: readonly string[], prefix: RegExp): readonly [string | undefined, string | undefined, string[]] {
  return prefix.test(args[0] ?? "") ? [args[1], args[0], args.slice(2)] : [args[0], undefined, args.slice(1)];
}

function pcsColocation(builder: LineBuilder, args: readonly string[]): boolean {
  const [rsc, role, [joint, ...after]] = sideOf(args, STATE);
  const [other, otherRole, rest] = sideOf(after, STATE);
  const options = rest.map((arg) => (SCORE.test(arg) ? `score=${arg}` : arg));
  if (rsc === undefined || other === undefined || joint !== "with" || !options.every(isPair)) return false;
  return addColocation(builder, [rsc, role], [other, otherRole], {
    id: `${rsc}-${other}`,
    score: "INFINITY",
    ...attributesOf(options),
  });
}

function pcsOrder(builder: LineBuilder, args: readonly string[]): boolean {
  const [first, action, [joint, ...after]] = sideOf(args, ACTION);
  const [then, thenAction = "start", options] = sideOf(after, ACTION);
  if (first === undefined || then === undefined || joint !== "then" || !options.every(isPair)) return false;
  return addOrder(builder, [first, action], [then, thenAction], { id: `${first}-${then}`, ...attributesOf(options) });
}

type Named = readonly (string | undefined)[];
type Options = Readonly<Record<string, string | undefined>>;

function addColocation(
  builder: LineBuilder,
  [rsc = "", role]: Named,
  [other = "", otherRole]: Named,
  options: Options,
): true {
  const first = { rsc: builder.refer(rsc, [], role), "rsc-role": role };
  const second = {
    "with-rsc": builder.refer(other, [], otherRole ?? options["with-rsc-role"]),
    "with-rsc-role": otherRole,
  };
  builder.constraints.push(element("rsc_colocation", { ...first, ...second, ...options }));
  return true;
}

function addOrder(
  builder: LineBuilder,
  [first = "", action]: Named,
  [later = "", laterAction]: Named,
  options: Options,
): true {
  const sides = [
    ["first", builder.refer(first, [], action)],
    ["first-action", action],
    ["then", builder.refer(later, [], laterAction)],
    ["then-action", laterAction],
  ];
  builder.constraints.push(element("rsc_order", { ...Object.fromEntries(sides), ...options }));
  return true;
}

/** crm writes `inf:`, `-inf:` or `100:`. */
function crmScore(arg = ""): string | undefined {
  const score = arg.replace(/inf:$/i, "INFINITY:").slice(0, -1);
  return arg.endsWith(":") && SCORE.test(score) ? score : undefined;
}

function crmLocation(builder: LineBuilder, [id = "", rsc = "", ...rest]: readonly string[]): boolean {
  if (rest[0] !== "rule") {
    const score = crmScore(rest[0]);
    if (score !== undefined && rest.length === 2) addLocation(builder, rsc, rest[1]!, score);
    return builder.constraints.length > 0;
  }
  const options = rest.filter(isPair).map((pair) => pair.replace(/^\$/, ""));
  const [, first = "", ...test] = rest.filter((arg) => !isPair(arg));
  const score = crmScore(first) === undefined ? `score-attribute=${first.slice(0, -1)}` : `score=${crmScore(first)}`;
  return first.endsWith(":") && addRule(builder, id, rsc, [...options, score], test);
}

function crmColocation(builder: LineBuilder, [id, given, one, other, ...rest]: readonly string[]): boolean {
  const score = crmScore(given);
  if (score === undefined || one === undefined || other === undefined || !rest.every(isPair)) return false;
  return addColocation(builder, one.split(":"), other.split(":"), { id, score, ...attributesOf(rest) });
}

function crmOrder(builder: LineBuilder, [id, ...args]: readonly string[]): boolean {
  const given = args[0]?.endsWith(":") === true ? args[0] : undefined;
  const [first, later, ...rest] = args.slice(given === undefined ? 0 : 1);
  if (first === undefined || later === undefined || !rest.every(isPair)) return false;
  const strength = crmScore(given) === undefined ? { kind: given?.slice(0, -1) } : { score: crmScore(given) };
  return addOrder(builder, first.split(":"), later.split(":"), { id, ...strength, ...attributesOf(rest) });
}
