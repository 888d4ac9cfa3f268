import type { Command } from "../commands/index.ts";
import type { PropertyBag } from "../properties/definition.ts";
import { READS_FROM, SOURCE } from "../replicas/members.ts";
import { POSTGRESQL_PRIMARY, POSTGRESQL_SERVER, POSTGRESQL_SWITCHOVER, readerOf } from "../replicas/postgresql.ts";
import { addressResource } from "./new-role.ts";

/** The role that the template of replicated PostgreSQL makes. */

export interface ReplicatedRole {
  readonly name: string;
  readonly properties?: PropertyBag | undefined;
  readonly preferredOwners?: readonly string[] | undefined;
  /** Node names. The first one gets the first copy. */
  readonly members: readonly string[];
  readonly address: string;
  readonly readAddress: string | null;
  /** The private properties of the server. */
  readonly values: PropertyBag;
  /** The data directory on the first member that is taken over; null = the role begins with an empty database. */
  readonly adopt: string | null;
}

/** Giving up helps no client: a failover loses nothing, and a member that has failed is a copy less. */
const KEEP_TRYING = { RestartPeriod: 30_000, RetryPeriodOnFailure: 30_000 };
const KEEP_MOVING = { FailoverThreshold: 20, FailoverPeriod: 1 };

/** The commands that make the role, and another one for its read address. Both stay offline. */
export function newReplicatedRole(role: ReplicatedRole): readonly Command[] {
  const { name, members, preferredOwners } = role;
  const properties = { ...KEEP_MOVING, ...role.properties };
  const resource = (word: string, type: string) =>
    ({ verb: "resource.create", name: `${name} ${word}`, group: name, type, properties: KEEP_TRYING }) as const;
  // The primary's resources need only the server, so nodes that are not members need no monitor to check them.
  const ofPrimary = { primary: true, properties: { ...KEEP_TRYING, CheckReadiness: 0 } };
  const readers = readerOf(name);
  return [
    { verb: "group.create", name, properties, preferredOwners, instances: "all" },
    { ...resource("database", POSTGRESQL_SERVER), possibleOwners: members, privateProperties: role.values },
    { ...resource("primary", POSTGRESQL_PRIMARY), ...ofPrimary },
    { ...addressResource(name, role.address), properties: KEEP_TRYING, primary: true, dependency: `[${name} primary]` },
    { ...resource("switchover", POSTGRESQL_SWITCHOVER), ...ofPrimary, dependency: `[${name} address]` },
    // The first primary of a role that follows a source is chosen at its takeover.
    ...(role.values[SOURCE]
      ? []
      : [{ verb: "replica.choose", group: name, node: members[0]!, source: role.adopt ?? "" } as const]),
    ...(role.readAddress === null
      ? []
      : [
          { verb: "group.create", name: readers, properties: { ...KEEP_MOVING, [READS_FROM]: name } } as const,
          { ...addressResource(readers, role.readAddress), properties: KEEP_TRYING },
        ]),
  ];
}
