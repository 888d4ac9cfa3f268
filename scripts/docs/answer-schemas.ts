import { join } from "node:path";
import {
  createFormatter,
  createParser,
  DEFAULT_CONFIG,
  LiteralType,
  ObjectType,
  SchemaGenerator,
  ts,
  UnionType,
} from "ts-json-schema-generator";
import type { CompletedConfig, Definition, SubNodeParser } from "ts-json-schema-generator";
import { forwardedSchemas } from "./forwarded-schemas.ts";

/** Generates the JSON Schemas of the API's answers from their types and doc comments. */

const SOURCE = "src/api/schemas/answer-types.ts";

/** The types that /openapi.json knows by name; all others are inlined. Generated clients depend on these names. */
const COMPONENTS: Readonly<Record<string, string>> = {
  AffinityRuleView: "Rule",
  AlertView: "Alert",
  ClusterAnswer: "Cluster",
  ClusterEvent: "Event",
  DiskView: "Disk",
  Done: "Done",
  Explanation: "RoleExplanation",
  Failover: "Failover",
  FaultDomainView: "Site",
  FileServerView: "FileServer",
  GroupSetView: "Order",
  GroupView: "Role",
  HealthView: "Health",
  HeartbeatView: "Heartbeat",
  HoldView: "Hold",
  IscsiTargetView: "IscsiTarget",
  KnownView: "Known",
  LeaseView: "Lease",
  VmView: "Machine",
  NetworkInterfaceView: "NetworkInterface",
  NetworkView: "Network",
  NodeAnswer: "Node",
  NodeExplanation: "NodeExplanation",
  NodeUsage: "NodeUsage",
  OperationView: "Operation",
  OutputLine: "OutputLine",
  OverviewView: "Overview",
  Plan: "Plan",
  ProcedureOutcome: "MachineOutcome",
  QuorumExplanation: "QuorumExplanation",
  QuorumView: "Quorum",
  ReadinessView: "Readiness",
  ReasonView: "Reason",
  ResourceExplanation: "ResourceExplanation",
  ResourceTypeAnswer: "ResourceTypeAnswer",
  ResourceTypeView: "ResourceType",
  ResourceView: "Resource",
  UpdateRunSummary: "UpdateRunSummary",
  UpdateRunView: "UpdateReport",
  UpdateStatus: "UpdateStatus",
  UsageView: "Usage",
  RealmView: "Realm",
  UserView: "User",
  VolumeView: "Volume",
};

/** It is also a request, so its component is written by hand. */
const DOCUMENT = "ClusterDocument";

/**
 * TypeScript has no integers. A number is declared as one unless its name states that it can have a fraction: durations
 * and moments of a monotonic clock, shares of something, and values that can be anything. `@asType integer` overrides
 * it.
 */
const MAY_HAVE_FRACTION = /^(?!.*[wW]all(Time)?Ms$).*Ms$|^(fraction|processors|details|value)$/;

/** Answers may gain fields in later releases. */
const CONFIG: CompletedConfig = { ...DEFAULT_CONFIG, jsDoc: "extended", additionalProperties: true };

/**
 * The content of `answers.json`, with one line for each schema.
 *
 * @throws Error if a type cannot be expressed, or a component is in no answer
 */
export function answerSchemas(root: string): string {
  const program = ts.createProgram([join(root, SOURCE)], {
    strict: true,
    module: ts.ModuleKind.NodeNext,
    lib: ["lib.es2024.d.ts"],
    types: [],
  });
  const checker = program.getTypeChecker();
  const parser = createParser(program, CONFIG, (parsers) => parsers.addNodeParser(computedTypes(checker)));
  const generator = new SchemaGenerator(program, parser, createFormatter(CONFIG), CONFIG);
  const components = new Map<string, unknown>();
  const schemaOf = (type: ts.Type): unknown => {
    if (checker.isArrayType(type))
      return { type: "array", items: schemaOf(checker.getTypeArguments(type as ts.TypeReference)[0]!) };
    if (type.flags === ts.TypeFlags.String) return { type: "string" };
    const declaration = (type.aliasSymbol ?? type.getSymbol())?.declarations?.[0];
    if (declaration === undefined) throw new Error(`The answer ${checker.typeToString(type)} needs a named type.`);
    const { $schema: _, definitions = {}, ...schema } = generator.createSchemaFromNodes([declaration]);
    return resolved(schema, definitions as Record<string, Definition>, components);
  };
  const exported = checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(join(root, SOURCE))!)!);
  const table = checker.getDeclaredTypeOfSymbol(exported.find(({ name }) => name === "Answers")!);
  const answers = new Map(table.getProperties().map((one) => [one.name, schemaOf(checker.getTypeOfSymbol(one))]));
  const unused = Object.entries(COMPONENTS).flatMap(([type, name]) => (components.has(name) ? [] : [type]));
  if (unused.length > 0) throw new Error(`No answer contains these components: ${unused.join(", ")}`);
  const forwarded = forwardedSchemas();
  const own = (schemas: ReadonlyMap<string, unknown>) =>
    [...schemas].map(([name, schema]) => [name, withIntegers(schema, "")] as const);
  const parts = Object.entries({
    components: new Map([...own(components), ...forwarded.components]),
    answers: new Map([...own(answers), ...forwarded.answers]),
    requests: forwarded.requests,
  });
  return `{\n${parts.map(([name, schemas]) => `  "${name}": {\n${lines(schemas)}\n  }`).join(",\n")}\n}\n`;
}

/** @param field the name of the nearest property that the schema is part of */
function withIntegers(schema: unknown, field: string): unknown {
  if (Array.isArray(schema)) return schema.map((part) => withIntegers(part, field));
  if (typeof schema !== "object" || schema === null) return schema;
  const mapped = (object: object, map: (key: string, part: unknown) => unknown): object =>
    Object.fromEntries(Object.entries(object).map(([key, part]) => [key, map(key, part)]));
  const whole = (type: unknown): unknown => (type === "number" && !MAY_HAVE_FRACTION.test(field) ? "integer" : type);
  return mapped(schema, (key, part) => {
    if (key === "type") return Array.isArray(part) ? part.map(whole) : whole(part);
    if (key === "properties") return mapped(part as object, (name, inner) => withIntegers(inner, name));
    return withIntegers(part, field);
  });
}

function lines(schemas: ReadonlyMap<string, unknown>): string {
  return [...schemas.keys()]
    .sort()
    .map((name) => `    "${name}": ${JSON.stringify(schemas.get(name))}`)
    .join(",\n");
}

/** The generator reads syntax, and cannot follow the types that are computed from our tables of declarations. */
function computedTypes(checker: ts.TypeChecker): SubNodeParser {
  const isCommand = (node: ts.Node): boolean => ts.isTypeReferenceNode(node) && node.typeName.getText() === "Command";
  const stringsOf = (node: ts.Node): readonly ts.StringLiteralType[] | null => {
    if (!ts.isIndexedAccessTypeNode(node) && !ts.isTypeOperatorNode(node)) return null;
    const type = checker.getTypeFromTypeNode(node);
    return type.isUnion() && type.types.every((one) => one.isStringLiteral()) ? type.types : null;
  };
  return {
    supportsNode: (node) => node.pos >= 0 && (isCommand(node) || stringsOf(node) !== null),
    createType: (node) =>
      isCommand(node)
        ? new ObjectType("command", [], [], true)
        : new UnionType(
            stringsOf(node)!
              .map(({ value }) => value)
              .sort()
              .map((value) => new LiteralType(value)),
          ),
  };
}

/** Inlines the definitions that a schema refers to, except for components, which it adds to `components`. */
function resolved(schema: unknown, definitions: Record<string, Definition>, components: Map<string, unknown>): unknown {
  const resolve = (part: unknown): unknown => resolved(part, definitions, components);
  if (Array.isArray(schema)) return schema.map(resolve);
  if (typeof schema !== "object" || schema === null) return schema;
  const { $ref, ...rest } = schema as Definition;
  if ($ref === undefined) return Object.fromEntries(Object.entries(rest).map(([key, part]) => [key, resolve(part)]));
  const type = decodeURIComponent($ref.replace("#/definitions/", ""));
  if (type === DOCUMENT) return { $ref: `${DOCUMENT}#` };
  const name = COMPONENTS[type];
  if (name === undefined) return resolve({ ...definitions[type], ...rest });
  if (!components.has(name)) components.set(name, resolve(definitions[type]));
  return { $ref: `${name}#` };
}
