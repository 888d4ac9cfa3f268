import {
  asRunning,
  describeReplicaSet,
  findReplicaSet,
  idOfInstance,
  instanceOn,
  pendingOfRole,
  replicaSets,
} from "../../core/index.ts";
import type { ClusterState, ReplicaSet } from "../../core/index.ts";
import { shownValues } from "../../core/index.ts";
import { readOwnCertificate } from "../../drivers/postgresql/certificates.ts";
import { invalid } from "../../model/errors.ts";
import { propertyOf } from "../../model/properties.ts";
import { certificatesIn } from "../../model/replicas/credential.ts";
import { protectionOf } from "../../model/replicas/postgresql-settings.ts";
import {
  connectionString,
  POSTGRESQL_PORT,
  POSTGRESQL_SERVER,
  postgresqlProperties,
  psqlCommand,
} from "../../model/replicas/postgresql.ts";
import type { PostgresqlView } from "../../model/replicas/postgresql.ts";
import type { Connections, ReplicaSetView } from "../../model/replicas/views.ts";
import { clientAddressOf } from "../../model/resource-types.ts";
import type { Secrets } from "../../platform/security/secrets.ts";
import type { Rpc } from "../peers/rpc.ts";

/** Replicated roles with what the core does not know: the figures of their members, and how clients connect. */
export async function replicaSetWithFigures(state: ClusterState, rpc: Rpc, name: string): Promise<ReplicaSetView> {
  const set = findReplicaSet(state, name);
  const view = { ...describeReplicaSet(state, set), ...connectionsOf(state, set) };
  const members = view.members.map(async (member) => {
    const answer = member.activity === "stopped" ? null : await rpc.ask(member.node, "replicaFigures");
    return { ...member, figures: answer?.[set.role.id] ?? null };
  });
  return { ...view, members: await Promise.all(members) };
}

export function replicaSetsWithFigures(state: ClusterState, rpc: Rpc): Promise<ReplicaSetView[]> {
  const names = replicaSets(state).map(({ role }) => role.name);
  return Promise.all(names.sort().map((name) => replicaSetWithFigures(state, rpc, name)));
}

function connectionsOf(state: ClusterState, set: ReplicaSet): { connections?: Connections } {
  const { role, resource, readers, members } = set;
  if (resource.type !== POSTGRESQL_SERVER) return {};
  // The members that run share their port, also while a new one is pending.
  const running = members.map(({ id }) => instanceOn(state, set, id)?.server).find((one) => one?.state === "Online");
  const values = asRunning(state, state.tables.resources.get(running?.id ?? "") ?? resource).privateProperties;
  const stringsOf = (group: string): string[] =>
    state
      .resourceIdsOf(group)
      .flatMap((id) => clientAddressOf(asRunning(state, state.tables.resources.get(id)!)) ?? [])
      .map((address) => connectionString(address, Number(values["Port"] ?? POSTGRESQL_PORT), protectionOf(values)));
  const writers = stringsOf(idOfInstance(role.id, 0));
  return { connections: { writers, readers: readers.flatMap(stringsOf), shell: psqlCommand(values) } };
}

/** With secrets as they are stored. @throws MusterError if the role is not one of replicated PostgreSQL */
export function configurationOf(state: ClusterState, name: string): Omit<PostgresqlView, "certificate"> {
  const { role, resource } = findReplicaSet(state, name);
  if (resource.type !== POSTGRESQL_SERVER) throw invalid("group", `role '${role.name}' has no ${POSTGRESQL_SERVER}`);
  const valueOf = (property: (typeof postgresqlProperties)[number]["name"]) =>
    propertyOf(postgresqlProperties, resource.privateProperties, property);
  return {
    name: role.name,
    version: Number(valueOf("Version")),
    settings: valueOf("Settings") as readonly string[],
    accessRules: valueOf("AccessRules") as readonly string[],
    userMaps: valueOf("UserMaps") as readonly string[],
    restartPending: pendingOfRole(state, role).restartPending ?? [],
  };
}

/** Of the credential, only the certificate leaves the node. */
export function describePostgresql(state: ClusterState, secrets: Secrets, name: string): PostgresqlView {
  const stored = configurationOf(state, name);
  const shown = shownValues(state, postgresqlProperties, {
    Settings: stored.settings,
    AccessRules: stored.accessRules,
  });
  const configuration = {
    ...stored,
    settings: shown["Settings"] as string[],
    accessRules: shown["AccessRules"] as string[],
  };
  const values = findReplicaSet(state, name).resource.privateProperties;
  const certificate = certificatesIn(secrets.read(String(values["Credential"])))[0]?.trim() ?? null;
  const own = values["Certificate"] ? secrets.read(String(values["Certificate"])) : "";
  if (certificatesIn(own).length === 0) return { ...configuration, certificate };
  const { names, expiresAtWallMs } = readOwnCertificate(own);
  return { ...configuration, certificate, ownCertificate: { names, expiresAtWallMs } };
}
