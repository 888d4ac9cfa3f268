import * as Type from "typebox";
import type { Static, TSchema } from "typebox";

export const text = (description: string) => Type.String({ description });
export const number = (description: string) => Type.Number({ description });
export const orNull = <Schema extends TSchema>(schema: Schema) => Type.Union([schema, Type.Null()]);
export const names = <Key extends string>(states: Readonly<Record<Key, number>>) =>
  Type.Unsafe<Key>({ type: "string", enum: Object.keys(states) });
/** One of a list of words. */
export const choice = <const Choices extends readonly string[]>(choices: Choices, description?: string) =>
  Type.Unsafe<Choices[number]>({
    type: "string",
    enum: [...choices],
    ...(description === undefined ? {} : { description }),
  });

/** A schema with a name of its own in the description of the API: generators make a type of it. */
export const component = <Schema extends TSchema>(name: string, schema: Schema): Schema => ({ ...schema, $id: name });
/** The named schema, where it is used. */
export const ref = <Schema extends TSchema>(schema: Schema) =>
  Type.Unsafe<Static<Schema>>({ $ref: `${(schema as { readonly $id?: string }).$id}#` });

export const closed = { additionalProperties: false };
export const ErrorSchema = component(
  "Error",
  Type.Object({
    error: Type.Object({
      code: Type.String(),
      message: Type.String(),
      field: orNull(Type.String()),
      next: text("What to do."),
      details: Type.Record(Type.String(), Type.Union([Type.String(), Type.Number()])),
    }),
  }),
);
