import * as Type from "typebox";
import type { Static } from "typebox";
import { component } from "../../http/schemas.ts";
import type { OutputLine } from "../../model/history.ts";
import type { Same } from "./common.ts";

/** One line that a program of a role wrote. */
export const OutputLineSchema = component(
  "OutputLine",
  Type.Object({
    atMs: Type.Number({ description: "Wall time." }),
    node: Type.String(),
    resource: Type.String(),
    text: Type.String(),
  }),
);

true satisfies Same<OutputLine, Static<typeof OutputLineSchema>>;
