import type { InputOf, OutcomeOf, ProcedureName } from "../../model/procedures/index.ts";
import type { Work } from "./work.ts";

/** Functions that carry procedures out, by name. Their input has passed the schema. They throw MusterError. */
export type Handlers<Names extends string = ProcedureName> = {
  readonly [Name in Names & ProcedureName]: (work: Work, input: InputOf<Name>) => Promise<OutcomeOf<Name>>;
};
