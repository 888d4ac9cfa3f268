import { builtInTable } from "./definition.ts";

export const STOP_SIGNALS = ["SIGTERM", "SIGINT", "SIGQUIT", "SIGHUP", "SIGUSR1", "SIGUSR2", "SIGWINCH"];

/** Where and as whom the programs of a resource run. */
export const programPlaceProperties = builtInTable([
  {
    name: "CurrentDirectory",
    type: "string",
    default: "",
    onChange: "restart",
    description: "Working directory; empty = the directory of the cluster.",
  },
  {
    name: "Environment",
    type: "stringList",
    default: [],
    secret: "byName",
    onChange: "restart",
    items: "values",
    description:
      "NAME=VALUE pairs added to the environment of the service. A value is secret unless it is written plain:VALUE.",
  },
  {
    name: "User",
    type: "string",
    default: "",
    onChange: "restart",
    description: "Name or number of the user it runs as, with the user's groups; empty = the user of the service.",
  },
]);
