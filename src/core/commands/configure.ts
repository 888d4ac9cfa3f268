import { MusterError } from "../../model/errors.ts";
import type { Command } from "../../model/inputs.ts";
import { refuseLateChange } from "../standby/refusals.ts";
import { followResting } from "../standby/resting.ts";
import { endPreparations } from "../state/prepared.ts";
import { affinityRulesHandlers } from "./affinity-rules.ts";
import { alertsHandlers } from "./alerts.ts";
import { auditHandlers } from "./audit.ts";
import { backupFindingsHandlers } from "./backup-findings.ts";
import { backupJobsHandlers } from "./backup-jobs.ts";
import { backupRecordsHandlers } from "./backup-records.ts";
import { backupTasksHandlers, followBackups } from "./backup-tasks.ts";
import { followChangedSettings } from "./changed-settings.ts";
import { checkpointHandlers, forgetCheckpoints } from "./checkpoints.ts";
import { clusterStopHandlers } from "./cluster-stop.ts";
import { coreRecordHandlers, forgetMemos } from "./core-record.ts";
import { databaseHandlers } from "./database.ts";
import { diskAdoptionHandlers } from "./disk-adoption.ts";
import { diskClaimsHandlers, followRoleClaims, followWatchdogs } from "./disk-claims.ts";
import { diskCopiesHandlers, followCopies } from "./disk-copies.ts";
import { diskMoveHandlers } from "./disk-moves.ts";
import { disksHandlers, forgetDisks } from "./disks.ts";
import { domainHandlers } from "./domain.ts";
import { faultDomainsHandlers } from "./fault-domains.ts";
import { groupSetsHandlers } from "./group-sets.ts";
import { groupsHandlers } from "./groups.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";
import { commandsFor, followRoles } from "./instances.ts";
import { iscsiHandlers } from "./iscsi.ts";
import { keysHandlers } from "./keys.ts";
import { withWholeFields } from "./list-fields.ts";
import { locksHandlers } from "./locks.ts";
import { migrationsHandlers } from "./migrations.ts";
import { refuseOverlappingMounts } from "./mount-points.ts";
import { movesHandlers } from "./moves.ts";
import { networkDiscoveryHandlers } from "./network-discovery.ts";
import { networksHandlers } from "./networks.ts";
import { nodeReplacementHandlers } from "./node-replacement.ts";
import { nodesHandlers } from "./nodes.ts";
import { onHoldHandlers } from "./on-hold.ts";
import { followCreations, operationsHandlers } from "./operations.ts";
import { checkPooledCopies, poolDisksHandlers } from "./pool-disks.ts";
import { poolsHandlers } from "./pools.ts";
import { refuseUnsafeChanges } from "./property-changes.ts";
import { quorumHandlers } from "./quorum.ts";
import { realmsHandlers } from "./realms.ts";
import { refuseOnHold } from "./refuse-on-hold.ts";
import { followRenames } from "./renames.ts";
import { followReplicaSets, replicasHandlers, withReaders } from "./replicas.ts";
import { resiliencyHandlers } from "./resiliency.ts";
import { resourceMovesHandlers } from "./resource-moves.ts";
import { refuseOversizedResources } from "./resource-sizes.ts";
import { resourceTypesHandlers } from "./resource-types.ts";
import { resourcesHandlers } from "./resources.ts";
import { restoresHandlers } from "./restores.ts";
import { runningHandlers } from "./running.ts";
import { secondFactorHandlers } from "./second-factors.ts";
import { refuseUnsafeFileServers, sharesHandlers } from "./shares.ts";
import { standbyHandlers } from "./standby.ts";
import { followStartedValues } from "./started-values.ts";
import { refuseDashedName } from "./stricter-rules.ts";
import { tunnelsHandlers } from "./tunnels.ts";
import { updatesHandlers } from "./updates.ts";
import { upgradeHandlers } from "./upgrade.ts";
import { usersHandlers } from "./users.ts";
import { volumesHandlers } from "./volumes.ts";
import { refuseSharedWitnessDisk } from "./witness-disk.ts";

/** The handler of each command. The compiler requires one for every verb. */
const handlers: Handlers = {
  ...runningHandlers,
  ...groupsHandlers,
  ...movesHandlers,
  ...migrationsHandlers,
  ...diskMoveHandlers,
  ...onHoldHandlers,
  ...groupSetsHandlers,
  ...resourcesHandlers,
  ...resourceMovesHandlers,
  ...checkpointHandlers,
  ...disksHandlers,
  ...diskCopiesHandlers,
  ...diskAdoptionHandlers,
  ...poolsHandlers,
  ...poolDisksHandlers,
  ...replicasHandlers,
  ...iscsiHandlers,
  ...volumesHandlers,
  ...sharesHandlers,
  ...operationsHandlers,
  ...locksHandlers,
  ...updatesHandlers,
  ...diskClaimsHandlers,
  ...nodesHandlers,
  ...nodeReplacementHandlers,
  ...faultDomainsHandlers,
  ...affinityRulesHandlers,
  ...networkDiscoveryHandlers,
  ...networksHandlers,
  ...tunnelsHandlers,
  ...clusterStopHandlers,
  ...upgradeHandlers,
  ...coreRecordHandlers,
  ...resiliencyHandlers,
  ...resourceTypesHandlers,
  ...databaseHandlers,
  ...quorumHandlers,
  ...usersHandlers,
  ...realmsHandlers,
  ...secondFactorHandlers,
  ...auditHandlers,
  ...alertsHandlers,
  ...backupFindingsHandlers,
  ...restoresHandlers,
  ...standbyHandlers,
  ...backupJobsHandlers,
  ...backupRecordsHandlers,
  ...backupTasksHandlers,
  ...keysHandlers,
  ...domainHandlers,
};

/**
 * First half of a command: checks it against the configuration and changes that, and that alone.
 *
 * @throws MusterError when the command is refused; then nothing was changed
 */
export function configure<Verb extends Command["verb"]>(configuring: Configuring, command: CommandOf<Verb>): Reaction {
  const verb: Verb = command.verb;
  // An entry of the log can hold a verb that this release does not have.
  if (!Object.hasOwn(handlers, verb))
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "verb",
      problem: `'${String(verb)}' is not a command`,
    });
  const handler: Handlers[Verb] = handlers[verb];
  refuseLateChange(configuring.state, command as Command);
  // Keys and the audit log have nothing to do with roles, and there may be thousands of batches a second.
  if (verb === "database.batch" || Object.hasOwn(auditHandlers, verb)) return handler(configuring, command);
  refuseDashedName(configuring.state, command as Command);
  // Every procedure sends two of these, and no record of a role has to follow them.
  if (Object.hasOwn(locksHandlers, verb)) return handler(configuring, command);
  // This command changes the secrets of instances together with those of their roles, so neither has to follow the
  // other.
  if (verb === "keys.record") return handler(configuring, command);
  // A hold must not keep a replicated disk frozen, or commits waiting.
  if (verb === "disk.ledger" || verb === "replica.ledger" || verb === "node.resiliency")
    return handler(configuring, command);
  refuseOnHold(configuring.state, command as Command);
  const reactions = commandsFor(configuring.state, withWholeFields(configuring.state, command as Command))
    .flatMap((one) => withReaders(configuring.state, one))
    .map((one) => handler(configuring, one as CommandOf<Verb>));
  refuseSharedWitnessDisk(configuring.state);
  refuseOverlappingMounts(configuring.state);
  refuseOversizedResources(configuring.state);
  refuseUnsafeFileServers(configuring.state);
  refuseUnsafeChanges(configuring.state, command as Command);
  const followMembers = followReplicaSets(configuring);
  const restOrWake = followResting(configuring.state);
  endPreparations(configuring.state);
  const follow = followRoles(configuring.state);
  const noteStartedValues = followStartedValues(configuring.state);
  const retryChanged = followChangedSettings(configuring.state);
  followRenames(configuring.state);
  followCreations(configuring.state);
  const forgetPromises = followWatchdogs(configuring.state);
  const forgetClaims = followRoleClaims(configuring.state);
  forgetCheckpoints(configuring.state);
  forgetDisks(configuring.state);
  checkPooledCopies(configuring.state, verb);
  followCopies(configuring.state);
  forgetMemos(configuring.state);
  followBackups(configuring);
  return (context) => {
    noteStartedValues(context);
    forgetPromises(context);
    forgetClaims(context);
    const notes = reactions.map((reaction) => reaction(context));
    follow(context);
    restOrWake(context);
    followMembers(context);
    retryChanged(context);
    // The roles that are deleted with it have no note of their own.
    return notes.includes(null) && verb !== "group.delete" ? null : (notes[0] ?? null);
  };
}
