import * as Type from "typebox";
import { failures } from "../../platform/http/answers.ts";
import { closed } from "../../platform/http/schemas.ts";
import type { Answers } from "./answer-types.ts";

/** Schemas shared by many routes. */

export const NameSchema = Type.String({ minLength: 1, maxLength: 64, description: "Name or id." });

const Flag = Type.Unsafe<"true" | "false">({ type: "string", enum: ["true", "false"] });

const Milliseconds = Type.String({ pattern: "^[0-9]{1,6}$", description: "Milliseconds." });

export const ReadQuerySchema = Type.Object(
  { consistent: Type.Optional(Flag), timeoutMs: Type.Optional(Milliseconds) },
  closed,
);

export const ChangeQuerySchema = Type.Object(
  {
    dryRun: Type.Optional(Flag),
    timeoutMs: Type.Optional(Milliseconds),
    force: Type.Optional(Flag),
    waitMs: Type.Optional(
      Type.String({
        pattern: "^([0-9]{1,8}|auto)$",
        description:
          "Wait up to this long for a start, stop, move or drain; auto = while it advances. The answer has `effect`.",
      }),
    ),
  },
  closed,
);

const HEADERS = {
  Location: "The path of the new object. A dry run has none.",
  ETag: "Changes with the object. With it in If-None-Match, an unchanged object is answered with 304.",
};

/** The responses of a route. The compiler checks its handler against the type, and /openapi.json has the schema. */
export function responses<Name extends keyof Answers>(answer: Name, header?: keyof typeof HEADERS) {
  const headers = header && { headers: { [header]: { type: "string", description: HEADERS[header] } } };
  const unchanged = header === "ETag" && { 304: { type: "null", description: "The object has not changed." } };
  return { 200: Type.Unsafe<Answers[Name]>({ answer, ...headers }), ...(unchanged as object), ...failures };
}
