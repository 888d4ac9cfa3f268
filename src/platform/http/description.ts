import fastifySwagger from "@fastify/swagger";
import type { SwaggerTransform } from "@fastify/swagger";
import Fastify from "fastify";
import type { RouteOptions } from "fastify";
import type { TSchema } from "typebox";
import { version } from "../../model/version.ts";
import { compilers } from "./validation.ts";

/** JSON Schemas that were generated from types, by name. */
export interface GeneratedSchemas {
  readonly components: Readonly<Record<string, object>>;
  readonly answers: Readonly<Record<string, object>>;
  /** For routes that another process checks: more of their schema, by the name of their answer. */
  readonly requests: Readonly<Record<string, object>>;
}

/** The input for the description of an API. */
export interface ApiOutline {
  readonly title: string;
  readonly description: string;
  /** Schemas with a name, which routes refer to. */
  readonly components: readonly TSchema[];
  readonly routes: readonly Pick<RouteOptions, "method" | "url" | "schema">[];
  readonly generated?: GeneratedSchemas;
}

/**
 * The API in OpenAPI 3.1. The library that writes it must be in a server before its routes are, so it gets a server of
 * its own: the one that answers need not carry it.
 */
export async function describeApi({ title, description, components, routes, generated }: ApiOutline): Promise<object> {
  const server = Fastify({ exposeHeadRoutes: false, schemaController: { compilersFactory: compilers } });
  await server.register(fastifySwagger, {
    openapi: {
      openapi: "3.1.0",
      info: { title, version, description },
      servers: [{ url: "/", description: "The machine from which this document was fetched." }],
      components: { securitySchemes: { token: { type: "http", scheme: "bearer" } } },
      security: [{ token: [] }],
    },
    transform: withNamedRest,
    refResolver: { buildLocalReference: (schema, _baseUri, _fragment, index) => String(schema["$id"] ?? index) },
  });
  for (const schema of components) server.addSchema(schema);
  for (const [$id, schema] of Object.entries(generated?.components ?? {})) server.addSchema({ ...schema, $id });
  for (const route of routes)
    server.route({ ...route, schema: withTypedQuery(withAnswer(route.schema, generated)), handler: () => null });
  await server.ready();
  return server.swagger();
}

/** Replaces the name of a route's answer with its generated schema. */
function withAnswer(schema: RouteOptions["schema"], generated?: GeneratedSchemas): RouteOptions["schema"] {
  const response = schema?.response as { readonly 200?: { readonly answer?: string } } | undefined;
  const { answer: name, ...more } = response?.[200] ?? {};
  if (name === undefined) return schema;
  const answer = generated?.answers[name];
  if (answer === undefined) throw new Error(`The answer '${name}' has no schema. Run: npm run docs`);
  // The library reads `headers` only beside `content`, if the answer refers to a component.
  const good = "headers" in more ? { ...more, content: { "application/json": { schema: answer } } } : answer;
  return { ...schema, ...generated?.requests[name], response: { ...response, 200: good } };
}

interface Parameter {
  readonly description?: string;
  readonly pattern?: string;
  readonly const?: string;
  readonly enum?: readonly string[];
  readonly anyOf?: readonly Parameter[];
}

/** A query is checked as the text that it is. Generated clients take booleans and integers, and write the same text. */
function withTypedQuery(schema: RouteOptions["schema"]): RouteOptions["schema"] {
  const query = schema?.querystring as { readonly properties?: Readonly<Record<string, Parameter>> } | undefined;
  if (query?.properties === undefined) return schema;
  const properties = Object.fromEntries(Object.entries(query.properties).map(([name, one]) => [name, typed(one)]));
  return { ...schema, querystring: { ...query, properties } };
}

function typed(parameter: Parameter): object {
  const { description, pattern = "" } = parameter;
  const choices = parameter.enum ?? (parameter.anyOf ?? [parameter]).map((one) => one.const);
  if (choices.every((choice) => choice === "true" || choice === "false"))
    return { type: "boolean", description, ...(choices.length === 1 && { enum: [choices[0] === "true"] }) };
  const isDigits = /^[\d^$[\]{},()?:|-]+$/.test(pattern);
  const length = /^\^\[0-9]\{1,(\d+)}\$$/.exec(pattern)?.[1];
  const limit = length !== undefined && { maximum: 10 ** Number(length) - 1 };
  return isDigits ? { type: "integer", description, minimum: 0, ...limit } : parameter;
}

/** The rest of a path has no name in a route, and generators of clients cannot do without one. */
const withNamedRest: SwaggerTransform = ({ schema, url }) => {
  const { "*": rest } =
    (schema?.params as { readonly properties?: Readonly<Record<string, unknown>> })?.properties ?? {};
  return rest === undefined
    ? { schema, url }
    : {
        schema: { ...schema, params: { type: "object", properties: { key: rest }, required: ["key"] } },
        url: url.replace("*", ":key"),
      };
};
