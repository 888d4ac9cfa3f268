import type { GroupId } from "../../model/identifiers.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { replicationPartOf, traitsOf } from "../../model/resource-types.ts";
import { isCoreRole } from "../../model/roles/core-roles.ts";
import { holdersOfData } from "../backups/sources.ts";
import type { StepContext } from "../context/context.ts";
import { restartHere } from "../roles/moving.ts";
import { allFormerData } from "../state/former-data.ts";
import { instancesOf, primaryOf, roleOf } from "../state/instances.ts";
import { followsPeer, pairingOf, siteRests } from "../state/pairing.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { vmOf } from "../state/vms.ts";

/**
 * At a site that does not serve, the roles _rest_: their storage is mounted, their databases follow the other site, and
 * nothing else runs. Their desired states stay as they are, so one entry of the log starts or stops the whole site.
 */

/** To be called when a command has changed the configuration, before instances are copied. */
export function followResting(state: ClusterState): (context: StepContext) => void {
  const { cluster, formerData, groups, resources } = state.tables;
  const side = pairingOf(state)?.side;
  const hasTurned = cluster.former.has(ONLY) && cluster.former.get(ONLY)?.pairing?.side !== side;
  if (side === undefined && !hasTurned) return () => undefined;
  const mixed = allFormerData(state).flatMap((one) => (one.isAhead && one.phase === "exchanging" ? one.role : []));
  // The users of a volume wait for it too.
  const rests = (role: GroupRecord): boolean =>
    siteRests(state) || (mixed.length > 0 && holdersOfData(state, role).some((id) => mixed.includes(id)));
  const turned = new Map<GroupId, boolean>();
  for (const id of hasTurned || formerData.former.size > 0 ? resources.keys() : [...resources.former.keys()]) {
    const resource = resources.get(id);
    const group = groups.get(resource?.group ?? "");
    if (resource === undefined || group === undefined || group.instance?.number) continue;
    const role = groups.get(roleOf(group))!;
    const atRest = !isCoreRole(role.name) && rests(role) ? stateAtRest(resource) : undefined;
    const { atRest: before, ...others } = resource;
    if (atRest === before) continue;
    resources.put(id, { ...others, ...(atRest && { atRest }) });
    turned.set(role.id, atRest !== undefined);
  }
  return (context) => {
    for (const [role, isResting] of turned) react(context, role, isResting);
  };
}

function stateAtRest(resource: ResourceRecord): NonNullable<ResourceRecord["atRest"]> {
  const isFollower = replicationPartOf(resource.type) === "member" && followsPeer(resource);
  return isFollower || traitsOf(resource.type).isStorage === true ? "online" : "offline";
}

function react(context: StepContext, role: GroupId, isResting: boolean): void {
  const { state } = context;
  const primary = primaryOf(state, role);
  for (const id of [...instancesOf(state, role), ...(primary === undefined ? [] : [primary.id])]) {
    // Memory that is saved would keep a guest's last writes from its disks.
    const stopMode = vmOf(state, id) !== undefined && { stopMode: isResting ? ("shutDown" as const) : null };
    const start = { startGate: "woken", automatic: false, gateSinceMs: null, startedAtMs: null } as const;
    context.setGroup(id, { ...stopMode, ...(isResting ? { ignoreLocked: true } : start) });
    if (!isResting) wake(context, state.tables.groups.get(id)!);
    context.touched.add(id);
  }
}

/** Its resources have joined storage that was running, but they have served at the other site, and are not on trial. */
function wake(context: StepContext, group: GroupRecord): void {
  restartHere(context, group);
  for (const { id } of context.resourcesOf(group.id))
    if (context.resource(id).isAddition) context.setResource(id, { isAddition: false });
}
