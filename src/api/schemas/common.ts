import * as Type from "typebox";
import type { Mutable } from "../../http/answers.ts";
import { closed, component, number, orNull, text } from "../../http/schemas.ts";

/** Schemas shared by many responses. */

export const NameSchema = Type.String({ minLength: 1, maxLength: 64, description: "Name or id." });

export const PropertyValueSchema = Type.Union([
  Type.String(),
  Type.Number(),
  Type.Boolean(),
  Type.Array(Type.String(), { maxItems: 256 }),
]);

export const PropertyBagSchema = Type.Record(Type.String({ maxLength: 64 }), PropertyValueSchema, {
  description: "Property names and values; see docs/reference/properties.",
});

export const ReasonSchema = component(
  "Reason",
  Type.Object({
    text: text("The reason for its state, in a sentence."),
    rule: text("Short name of the rule that decided."),
    sinceMs: number("Cluster time."),
    forMs: number("Time in this state."),
    command: orNull(text("The one command that helps.")),
  }),
);

export const KnownSchema = component(
  "Known",
  Type.Object(
    {
      by: text("The responding node."),
      forMs: orNull(number("For how long it has not known more; null = since its service started, or longer.")),
      lastState: orNull(text("The state that it knew last.")),
    },
    { description: "Set when the state is only the last one known to a node without quorum." },
  ),
);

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
        pattern: "^[0-9]{1,8}$",
        description: "Wait up to this long for a start, stop, move or drain; the answer then has `effect`.",
      }),
    ),
  },
  closed,
);

/** Whether a model type and a schema match, ignoring "readonly". */
export type Same<A, B> = [Mutable<A>] extends [Mutable<B>] ? true : never;

const settingChange = { name: Type.String(), from: Type.String(), to: Type.String() };

export const SettingChangesSchema = Type.Array(Type.Object(settingChange), {
  description: "Old and new values, as they are written on the command line. Secrets are hidden.",
});

export const PendingChangesSchema = Type.Array(Type.Object({ resource: Type.String(), ...settingChange }), {
  description: "Values that running resources were started with (from), and that their next start will use (to).",
});
