import { existsSync, readdirSync } from "node:fs";
import { DATABASE_SERVERS, databasePart } from "../model/database-templates.ts";
import { invalid } from "../model/errors.ts";
import type { NewRole, RolePart } from "../model/new-role.ts";

/** Debian has a directory for each major version. */
const POSTGRESQL = "/usr/lib/postgresql";

/**
 * What `role create --template NAME` runs. The major version of PostgreSQL becomes part of the command line: its data
 * fit no other, and nodes without it are then known not to be ready.
 *
 * @param name `mariadb`, `postgresql` for the newest version on this machine, or `postgresql-15`
 * @throws MusterError MUSTER_INVALID_ARGUMENT
 */
export function templatePart(name: string, disks: NonNullable<NewRole["disks"]>): RolePart {
  const [, server, version] = /^(?:mariadb|(postgresql)(?:-(\d+))?)$/.exec(name) ?? refuse();
  if (disks.length === 0) throw invalid("--template", "a database needs --disk NAME. See: muster disk list");
  const { mountPoint } = disks[0]!;
  return server === undefined
    ? databasePart("mariadb", "/usr/sbin", mountPoint)
    : databasePart("postgresql", `${POSTGRESQL}/${version ?? newestVersion()}/bin`, mountPoint);
}

function refuse(): never {
  throw invalid("--template", `one of ${DATABASE_SERVERS.join(", ")}`);
}

function newestVersion(): number {
  const versions = (existsSync(POSTGRESQL) ? readdirSync(POSTGRESQL) : []).filter((version) =>
    existsSync(`${POSTGRESQL}/${version}/bin/postgres`),
  );
  if (versions.length > 0) return Math.max(...versions.map(Number));
  throw invalid(
    "--template",
    "this machine has no PostgreSQL. Install it on every node, or name the version that they have: postgresql-15",
  );
}
