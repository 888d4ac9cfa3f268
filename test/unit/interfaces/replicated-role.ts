import { findReplicaSet } from "../../../src/core/index.ts";
import { isMemberUp } from "../../../src/core/state/replicas.ts";
import type { ReportedStatus } from "../../../src/model/inputs.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import type { ReplicaChange } from "../../../src/model/replicas/ledger.ts";
import type { ReplicaReport } from "../../../src/model/replicas/members.ts";
import { configurationDigest } from "../../../src/model/replicas/postgresql-settings.ts";
import { newReplicatedRole } from "../../../src/model/roles/new-replicated-role.ts";
import type { FacadeOfCore } from "../api/facade.ts";

/** The replicated role `orders`, with simulated members. */

export const ROLE = "orders";
export const CERTIFICATE = "-----BEGIN CERTIFICATE-----\npublic\n-----END CERTIFICATE-----\n";

export async function changeLedger(facade: FacadeOfCore, node: string, change: ReplicaChange): Promise<void> {
  const { id } = findReplicaSet(facade.state(), ROLE).role;
  await facade.command({ verb: "replica.ledger", id, node, lineage: 0, change });
}

/** Each running member reports that it is healthy, apart from `changes`, which are by node. */
export function reportAll(
  facade: FacadeOfCore,
  changes: Readonly<Record<string, Partial<ReplicaReport> & Pick<ReportedStatus, "conditions">>> = {},
): void {
  const set = findReplicaSet(facade.state(), ROLE);
  const applied = configurationDigest(set.resource.privateProperties);
  for (const { id, node } of set.members.filter((one) => isMemberUp(facade.state(), set, one.id))) {
    const activity = node === set.ledger.node ? "primary" : "following";
    const healthy = {
      fitness: "fit",
      problem: "",
      position: 1,
      isReadable: true,
      restartFor: [],
      refused: "",
    } as const;
    const { conditions, ...own } = changes[node] ?? {};
    facade.reportReplica(
      ROLE,
      id,
      { ...healthy, copy: `${node}:a`, activity, applied, ...own },
      conditions && { conditions },
    );
  }
}

async function startMembers(facade: FacadeOfCore, members: readonly string[], more: PropertyBag): Promise<void> {
  const Credential = facade.secrets.seal(
    `-----BEGIN PRIVATE KEY-----\nsecret\n-----END PRIVATE KEY-----\n${CERTIFICATE}`,
  );
  const values = { Directory: "/srv/orders", DataId: "1", Credential, ...more };
  const role = {
    name: ROLE,
    members,
    preferredOwners: members,
    address: "192.0.2.70",
    readAddress: null,
    values,
    adopt: null,
  };
  for (const command of newReplicatedRole(role)) await facade.command(command);
  await facade.command({ verb: "group.online", group: ROLE });
  facade.passTime(20_000);
  const { id } = findReplicaSet(facade.state(), ROLE).role;
  facade.answers.examine = () => ({ before: null, after: null });
  facade.answers.replicaFigures = (node) => {
    const [position, lagBytes] = node === members[0] ? [4_096, 0] : [2_048, 2_048];
    const figures = { position, positionText: `0/${position.toString(16)}`, lagBytes, lagMs: lagBytes };
    return { [id]: { ...figures, lastCommitWallMs: 0, fraction: null, retainedBytes: 0 } };
  };
}

/** It has not taken over. The first member has received the most. */
export function addFollowingRole(facade: FacadeOfCore, members: readonly string[]): Promise<void> {
  return startMembers(facade, members, { Source: "postgresql://replicator@old" });
}

/** The first member is the primary, and all synchronous ones are complete. */
export async function addReplicatedRole(facade: FacadeOfCore, members: readonly string[], more: PropertyBag = {}) {
  await startMembers(facade, members, more);
  const primary = members[0]!;
  await changeLedger(facade, primary, { kind: "take", start: 1, copy: `${primary}:a`, atLeast: 1 });
  for (const node of members.slice(1)) await changeLedger(facade, node, { kind: "rebuild", generation: 1 });
  const set = findReplicaSet(facade.state(), ROLE);
  const copies = set.members.flatMap(({ node, isSynchronous }) =>
    isSynchronous && node !== primary ? [`${node}:a`] : [],
  );
  await changeLedger(facade, primary, { kind: "add", generation: 1, version: set.ledger.version, copies });
  reportAll(facade);
}
