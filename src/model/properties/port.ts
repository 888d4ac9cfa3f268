import { builtInTable } from "./definition.ts";
import { PORT } from "./references.ts";

/** Where a program or a service listens. */
export const portProperties = builtInTable([
  {
    name: PORT,
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 65_535,
    onChange: "restart",
    description:
      "Muster's own: the port it serves; 0 = none. Health checks and commands refer to it as %PORT%, and to the " +
      "address it depends on as %ADDRESS%. A Generic Application gets them as PORT and MUSTER_ADDRESS.",
  },
]);
