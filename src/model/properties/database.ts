import type { Upgrade } from "./definition.ts";
import { builtInTable } from "./definition.ts";
import { DATA_DIRECTORY } from "./references.ts";

/** A database server that runs as a program on a cluster disk. */

/** Debian has a directory in it for each major version. */
export const POSTGRESQL_ROOT = "/usr/lib/postgresql";

export const DATABASE_SERVERS = ["postgresql", "mariadb"] as const;
export type DatabaseServer = (typeof DATABASE_SERVERS)[number];

/** A major upgrade of PostgreSQL puts the new data into another directory. */
export const DATABASE_UPGRADE: Upgrade = {
  changes: DATA_DIRECTORY,
  onlyWith: { name: "DatabaseServer", value: "postgresql" },
};

/** Private properties of a Generic Application. */
export const databaseProperties = builtInTable([
  {
    name: DATA_DIRECTORY,
    type: "string",
    default: "",
    onChange: "data",
    description:
      "Muster's own: the data directory; commands refer to it as %DATA%. " +
      "It starts only if this is on a mounted cluster disk that it depends on.",
  },
  {
    name: "DatabaseServer",
    type: "string",
    default: "none",
    oneOf: ["none", ...DATABASE_SERVERS],
    onChange: "restart",
    description:
      "Muster's own: DataDirectory is prepared for this server. It is initialized at the first start, " +
      "owned by User on every node, and cleared of the lock files of a lost node.",
  },
]);
