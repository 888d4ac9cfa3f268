import { procedure } from "./declaration.ts";
import { line, shownAs } from "./field.ts";

export const clusterProcedures = {
  "cluster set-address": procedure({
    api: "PUT /cluster/address",
    subject: null,
    description: "Set the address at which the cluster's console and API answer, whichever node is up",
    arguments: ["address"],
    waits: true,
    fields: { address: shownAs("address", line("an unused address in a network of the nodes")) },
  }),
};
