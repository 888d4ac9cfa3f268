import { Ajv } from "ajv";
import type { AnySchema, ValidateFunction } from "ajv";
import type { FastifyRequest, FastifyServerOptions } from "fastify";

type Compilers = NonNullable<NonNullable<FastifyServerOptions["schemaController"]>["compilersFactory"]>;
type Check = (value: unknown) => true | { readonly error: unknown };

/**
 * The schema compilers for Fastify. A check is compiled for the first request that needs it: most routes of a node are
 * never asked, and each check takes memory. Answers are written as they are.
 */
export const compilers = {
  buildValidator: (named: Readonly<Record<string, AnySchema>>) => {
    let ajv: Ajv | undefined;
    return ({ schema }: { readonly schema: AnySchema }) => onFirstUse(() => (ajv ??= createAjv(named)).compile(schema));
  },
  buildSerializer: () => () => (value: unknown) => JSON.stringify(value),
  // Fastify's types describe its own compilers, and not what it needs of others.
} as unknown as Compilers;

/** Checks a part of a body that Fastify has not read. @throws what Fastify throws for a whole body */
export function checkPart<Part>(request: FastifyRequest, schema: Record<string, unknown>, part: unknown): Part {
  const result = (request.compileValidationSchema(schema) as Check)(part);
  if (result !== true) throw Object.assign(new Error("not valid"), { validation: result.error });
  return part as Part;
}

/** Wrong types and unknown fields are errors with a name, not silently corrected. */
function createAjv(named: Readonly<Record<string, AnySchema>>): Ajv {
  return new Ajv({
    schemas: Object.values(named),
    useDefaults: true,
    addUsedSchema: false,
    // The schemas are our own, and a test checks them.
    meta: false,
    validateSchema: false,
    // Compiling blocks the event loop, and the cluster file has a large schema.
    code: { optimize: false },
  });
}

function onFirstUse(compile: () => ValidateFunction): Check {
  let isValid: ValidateFunction | undefined;
  return (value) => (isValid ??= compile())(value) || { error: isValid.errors };
}
