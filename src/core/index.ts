/**
 * Every decision of the cluster, pure: the same entries of the log give the same state and the
 * same orders on every node. Imports the vocabulary and nothing else (docs/architecture.md).
 */
export type { Sight } from "./state/sight.ts";
export type { ClusterState } from "./state/state.ts";
export {
  createState,
  durableHash,
  durableRows,
  fork,
  loadState,
  mirrorRow,
  recomputedHashes,
  restore,
  snapshot,
  stateHash,
} from "./state/storage.ts";

export type { DurableRow, Genesis } from "./state/storage.ts";
export { isFailingOver } from "./roles/head-start.ts";
export { levelOf, levelOfRows, levelOfSnapshot, upgradeRow } from "./state/level.ts";
export { keptDefaultsNotes } from "./answers/kept-defaults.ts";
export { refusalOfLocalData } from "./answers/local-data.ts";
export { describeHold } from "./answers/hold.ts";
export { allDisks } from "./state/disks.ts";
export { checkedUpgrade } from "./answers/upgrade.ts";
export { step } from "./step.ts";
export type { StepOutcome, StepResult } from "./step.ts";
export {
  databaseKeys,
  databaseValue,
  describeGroup,
  describeGroups,
  describeNode,
  describeNodes,
  describeResource,
  describeResourceIfAny,
  describeResources,
  describeResourcesOf,
  describeResourcesOfType,
  nodeNames,
  describeResourceTypes,
  events,
} from "./answers/describe.ts";
export { changesOf, isWatched } from "./answers/changes.ts";
export type { Touched } from "./answers/changes.ts";
export { describeCluster } from "./answers/cluster.ts";
export { ownAddressOf } from "./answers/own-address.ts";
export { restoreShared, shareState } from "./answers/shared-state.ts";
export { describeOverview, waitingRoles } from "./answers/overview.ts";
export { brokenThings, describeHealth } from "./answers/health.ts";
export {
  guestAdaptersOf,
  innerHostAt,
  innerHostOfWitness,
  isCeph,
  sharedStorage,
  witnessServerOf,
} from "./answers/shared-fates.ts";
export { describeUnconfinedContainers, imagesInUse, runningInstancesOf } from "./answers/containers.ts";
export { claimRank, runsRoles } from "./answers/tie-break.ts";
export { checkLoss, lossesOf, risksByKind, risksOf } from "./answers/losses.ts";
export type { RisksByKind } from "./answers/losses.ts";
export { linkNumbers, hostsOf } from "./networks/links.ts";
export type { LossOutcome } from "./answers/losses.ts";
export { agentTypeOf, describeResourceType } from "./answers/describe.ts";
export {
  instanceInfo,
  describeRole,
  describeRoleResource,
  describeRoleResources,
  describeRoles,
} from "./answers/roles.ts";
export { describeAlert, describeAlerts, isIncidentOver } from "./answers/alerts.ts";
export { alertingNode, alertsNow, findAlert, isAwaited, mailSettings } from "./state/alerts.ts";
export { checkAccess, describeUser, describeUsers, userWith, viewOfUser } from "./answers/access.ts";
export {
  describeRealms,
  describeSecondFactors,
  loginMethods,
  rightsOfMember,
  userOfIdentity,
} from "./answers/realms.ts";
export { findRealm, groupsOfRealm, realmNamed } from "./state/realms.ts";
export { secondFactorOf } from "./state/second-factors.ts";
export { userNamed } from "./state/users.ts";
export type { Credentials, AccessRequest } from "./answers/access.ts";
export { auditedAs, describeAudit, isLoginRevoked } from "./answers/audit.ts";
export { describeDomain, domainMemberOf, domainMembers, domainOf, ownAddresses } from "./answers/domain.ts";
export type { DomainMember } from "./answers/domain.ts";
export { describeKeys, keyDuty, keyRotation, nodesInView } from "./answers/keys.ts";
export type { KeyDuty } from "./answers/keys.ts";
export { sealedValues } from "./state/sealed-values.ts";
export {
  asGivenInFile,
  storedTexts,
  keptProperties,
  staysIncomplete,
  valuesAfter,
  withoutSecrets,
} from "./answers/kept-properties.ts";
export { hasUnsortedValues, mapHooks, shownValues, unsortedValues } from "./state/unsorted-values.ts";
export { describeDocument } from "./documents/document.ts";
export { changesBackTo, describeBackup } from "./documents/cluster-backup.ts";
export { presentNamesOf, savedRoleOf } from "./documents/ids.ts";
export { PresentNames } from "./documents/present-names.ts";
export { changesTo, changesToSliced } from "./documents/changes.ts";
export { describeNetwork, describeNetworkInterfaces, describeNetworks } from "./answers/networks.ts";
export { discoveryChanges } from "./commands/network-discovery.ts";
export { connectivityOf } from "./inputs/connectivity.ts";
export { holderText, isClusterAddress, nodesThatReported, resourceWithAddress } from "./networks/address-holders.ts";
export { allInterfaces, interfaceId } from "./networks/networks.ts";
export {
  addressesInNetwork,
  findNetworks,
  networkAt,
  replicationAddresses,
  replicationPath,
  sourceAddresses,
  storagePath,
  volumeAddresses,
  volumePaths,
} from "./networks/traffic.ts";
export type { DataPath, NodeAddress } from "./networks/traffic.ts";
export { tunnelNeedOf } from "./networks/tunnel-need.ts";
export type { TunnelNeed } from "./networks/tunnel-need.ts";
export { choosePorts, tunnelPairsOf } from "./networks/tunnel-pairs.ts";
export type { TunnelPair } from "./networks/tunnel-pairs.ts";
export { networksAt, protectionBetween, protectionOn, tunnelEndsOf, unconfirmedNodes } from "./networks/tunnels.ts";
export { allNetworks } from "./networks/networks.ts";
export { forwardingLimits, needlessAdmissions } from "./networks/forwarding.ts";
export type { ForwardingLimits } from "./networks/forwarding.ts";
export { keyPrefixOfRole, keysOfResource } from "./state/key-prefixes.ts";
export { isCut } from "./networks/routes.ts";
export { migrationPath } from "./networks/migration-path.ts";
export { chooseRoute, isConnected, pairIn, reachableAddress } from "./networks/routes.ts";
export { whyNowhere } from "./placement/nowhere.ts";
export type { ExaminationResult } from "./placement/nowhere.ts";
export { describeGroupSet, describeGroupSets } from "./answers/group-sets.ts";
export {
  describeAffinityRule,
  describeAffinityRules,
  describeFaultDomain,
  describeFaultDomains,
} from "./answers/placement.ts";
export { explainGroup } from "./answers/explain.ts";
export { explainRole } from "./answers/explain-role.ts";
export { explainNode, explainResource } from "./answers/explain-parts.ts";
export { dryRunSliced, refusalOf, rolesTouchedSliced, whatIfSliced, dryRun, whatIf } from "./answers/plan.ts";
export { Rehearsal } from "./answers/rehearsal.ts";
export { clientCheckDuties } from "./answers/client-checks.ts";
export type { ClientCheckDuty } from "./answers/client-checks.ts";
export { describeQuorum, explainQuorum } from "./answers/quorum.ts";
export { describeHeartbeat, wantedRecord } from "./votes/heartbeat.ts";
export { configuredWitness, knownWeights, wantedWeights, witnessState } from "./votes/votes.ts";
export {
  clusterNumber,
  nodeList,
  nodeNumber,
  nodeText,
  steppedEpoch,
  steppedMembers,
} from "./state/cluster-properties.ts";
export { isIsolated, wantedPeriods } from "./state/resiliency.ts";
export { clusterHold, heldResourcesOn, holdInForceUntilMs, holdThatIsOver, isOnHold } from "./state/on-hold.ts";
export { copiesOnNode, isCheckedForCopies, newestCopyCheck, runsOn } from "./state/unmanaged-copies.ts";
export { describeReadiness, isCheckedOn, pathsOfRole, pathsThatFollow } from "./answers/readiness.ts";
export { readinessDigestOf } from "./state/readiness-digest.ts";
export { nodesStillChecking } from "./state/readiness.ts";
export { requiresFencing } from "./state/role-claims.ts";
export { versionsOf } from "./state/checkpoint-versions.ts";
export { idOfInstance, originalId } from "./state/instances.ts";
export { describeDisks, offlineProviders } from "./answers/disks.ts";
export { describeOperation, describeOperations } from "./answers/operations.ts";
export { busyNodes, whyComparisonYields } from "./operations/busy-nodes.ts";
export { lockDuties, refuseLocked } from "./commands/locks.ts";
export { changedBy, isDoing, operationOn, titleOfOperation } from "./state/activities.ts";
export { keysHeldBy } from "./state/locks.ts";
export { incarnationOf } from "./state/incarnations.ts";
export { operationDuties, runningDiskOperations, runningOperations } from "./operations/steps.ts";
export { nodesOfRun, runningUpdate, updateSettings } from "./state/updates.ts";
export { describeLatestUpdate, describeUpdateRun, describeUpdateRuns } from "./updates/describe.ts";
export { whyNotResettable } from "./updates/may-go-down.ts";
export { nextNodeStep, notRestarted } from "./updates/node-steps.ts";
export type { NodeStep } from "./updates/node-steps.ts";
export { flagToClear } from "./state/noout.ts";
export { nextUpdateCommand } from "./updates/run-steps.ts";
export { followingCopy, isNodeUp, ledgerOf, replicatedDisk, replicatedDisks } from "./state/disk-copies.ts";
export type { ReplicatedDisk } from "./state/disk-copies.ts";
export { disksComingToRest } from "./storage/unready-copies.ts";
export { adoptionsOf, whyNotOnFollower } from "./answers/adoptions.ts";
export { nextAdoptionStep, whyNotEqual } from "./storage/adoption-steps.ts";
export type { Adoption, AdoptionStep } from "./storage/adoption-steps.ts";
export { missingCheck } from "./answers/missing-check.ts";
export { expectedPrimary, followingMembers, newestFollower } from "./answers/followers.ts";
export { seeingSourceAlive, withLastRecord } from "./answers/followers.ts";
export type { Follower } from "./answers/followers.ts";
export { linkNetworks } from "./networks/traffic.ts";
export { belongingsOf } from "./backups/belongings.ts";
export type { Belongings } from "./backups/belongings.ts";
export { cablesLike, dataPlacesOf, endpointsOfRole, newestOfCluster, partsOfCopy } from "./sites/rehearsal.ts";
export { rehearsalMethodOf, rolesToRehearse } from "./sites/rehearsal.ts";
export type { RehearsalCable, RehearsalMethod } from "./sites/rehearsal.ts";
export { documentAtSite, foreignAddresses, roleAtSite, secretsWithOldAddress } from "./sites/other-site.ts";
export { backupOfStranger, backupOfSuccessor, roleOfStranger } from "./sites/stranger.ts";
export { withPlannedRoles } from "./sites/planned-roles.ts";
export { generationIn } from "./state/generations.ts";
export { howToHandOver } from "./state/copy-states.ts";
export { isStruck, nextCopyStep } from "./storage/copy-steps.ts";
export type { CopyStep } from "./storage/copy-steps.ts";
export { refuseLiveHost } from "./commands/node-replacement.ts";
export { resourceOfDisk } from "./commands/disks.ts";
export { describeFileServers, runningCopies } from "./answers/file-servers.ts";
export { changeOfFileServer } from "./commands/shares.ts";
export { scaleOutDuty } from "./storage/scale-out.ts";
export { findFileServer } from "./state/file-servers.ts";
export { chapLoginsOf, runningGuestsOf } from "./answers/guest-logins.ts";
export { describeIscsiTargets } from "./answers/iscsi.ts";
export { describeUnfitMounts } from "./state/guest-mounts.ts";
export { describeRunningVm, describeVm, describeVms, describeUnfilteredVms } from "./answers/vms.ts";
export { freezesWithGate, unprobedLosses } from "./roles/frozen-programs.ts";
export { awaitedResets } from "./state/virtual-nodes.ts";
export { describeVolumeNetworks } from "./answers/volume-networks.ts";
export { describeVolumes } from "./answers/volumes.ts";
export { checkVolumeNetwork, resourceOfVolume } from "./commands/volumes.ts";
export { sharedVolumes } from "./state/volumes.ts";
export { clientsToAdmit, expectedVolumesReport, hasVolumesReport, volumeDuties } from "./storage/volume-duties.ts";
export type { ServingDuty, VolumeDuty } from "./storage/volume-duties.ts";
export { nextMountStep } from "./storage/mount-steps.ts";
export type { MountStep } from "./storage/mount-steps.ts";
export { claimedFilesOf } from "./state/network-files.ts";
export { diskConsentOf } from "./state/disks.ts";
export { recordedFailure } from "./state/recorded.ts";
export { providersOf } from "./state/providers.ts";
export { parseDependency } from "./state/dependency.ts";

import { recordDeadline } from "./context/recording.ts";
import type { ClusterState } from "./state/state.ts";

/** The earliest cluster time at which the core wants a "due", null = it waits for nothing. */
export function nextDeadline(state: ClusterState): number | null {
  const record = recordDeadline(state);
  const next = state.nextDeadline();
  return record === null || next === null ? (record ?? next) : Math.min(record, next);
}
export { refuseIdleSettings, shownLine, withStoredValues } from "./answers/command-values.ts";
export { entryChangesText } from "./documents/entries.ts";
export { withoutUnits, withUnits } from "./documents/units.ts";
export { pendingOfResource, pendingOfRole } from "./answers/restart-pending.ts";
export { watchSettings } from "./answers/setting-changes.ts";
export { asRunning, runningAddressOf } from "./state/started-values.ts";
export { withAdvice } from "./answers/advice.ts";
export { withWholeFields } from "./commands/list-fields.ts";
export { proxyOf } from "./state/proxy.ts";
export { ONLY } from "./state/state.ts";
export { unguardedDisks } from "./storage/watchdogs.ts";
export { expectedAnswer } from "./answers/expected-answer.ts";
export { addressesForGuestFilters, unfencedPathsOf, vmOf } from "./state/vms.ts";
export { activeMigration, isSaveRequired, savedElsewhere, stopModeOf } from "./state/migrations.ts";
export { letsRunFinish } from "./state/task-runs.ts";
export { stalledResources } from "./state/stalled-storage.ts";
export { decideOutages } from "./answers/storage-verdicts.ts";
export { bridgesOf, hasUplinkElsewhere, uplinkOn } from "./state/bridges.ts";
export { cephClientsOf } from "./state/ceph.ts";
export { whyNotSaved } from "./roles/migration-obstacles.ts";
export { replicaAssignments } from "./answers/replica-assignments.ts";
export { describeReplicaSet } from "./answers/replicas.ts";
export { findMember, findReplicaSet } from "./commands/replicas.ts";
export { isPrepared, resourcesOfRole } from "./state/prepared.ts";
export { hasReplicatedPrimary, instanceOn, isComplete, isFollowing, isMemberUp } from "./state/replicas.ts";
export { replicaSetOf, replicaSets, reportOn, whereDataStay } from "./state/replicas.ts";
export type { ReplicaSet } from "./state/replicas.ts";
export { describePool, describePools } from "./answers/pools.ts";
export { allPools, choosePool, contentsOf, copiesOnMember, findPool, memberOfCopy } from "./state/pools.ts";
export { pooledDisk, poolOfDisk, volumeOfCopy } from "./state/pools.ts";
export type { PoolContents, PooledDisk } from "./state/pools.ts";
export { finishedErasures, nextMemberSteps, planOfMember, reportOf } from "./pools/member-steps.ts";
export type { MemberPlan } from "./pools/member-steps.ts";
export { poolDuties, userOfDisk } from "./pools/duties.ts";
export { currentReport, disksWithoutSpace, placeCopies } from "./pools/placement.ts";
export { otherOwnerOf, requireOwnership } from "./state/ownership.ts";
export { commandToAdd } from "./storage/new-disk.ts";
export { diskSpecNamed } from "./state/disks.ts";
export { backupRisks, describeBackupStatus, describeBackupTask } from "./answers/backup-status.ts";
export { obstacleOfWork, whyTargetIsAtRisk } from "./answers/backup-status.ts";
export { backupDuties, isStopped, nextBackupTask, viewOfAttempt } from "./backups/duties.ts";
export { isLastNodeFor, newestRecordOf, testOf } from "./backups/restore-tests.ts";
export { notesOnCopy } from "./backups/copy-isolation.ts";
export { copiesForTest } from "./backups/test-copy.ts";
export type { DatabaseCopy, GuestCopy } from "./backups/test-copy.ts";
export { adoptionFrom, clustersNamed } from "./backups/adoption.ts";
export { ownerByManifest, recordsToImport } from "./backups/attribution.ts";
export { backupTasksOf, chainPlanOf, isInFullPool, siteOfGuest, wantedSnapshotsOf } from "./backups/chains.ts";
export { removalFrom } from "./backups/cleanup.ts";
export type { Removal } from "./backups/cleanup.ts";
export { describeBackups, differencesOf, entriesToCheck, entryOfBackup } from "./backups/inventory.ts";
export { settledSnapshots } from "./backups/inventory.ts";
export { parentOfFiles } from "./backups/parents.ts";
export type { Listing } from "./backups/inventory.ts";
export { backupCount, damageOfTarget, whyDamaged, unrecordedInTarget, warningForNewBackup } from "./backups/losses.ts";
export { expiredRecords, isDoubtful } from "./backups/retention.ts";
export { expiredOnServer, isMisdated } from "./backups/server-retention.ts";
export type { ReceivedEntry } from "./backups/server-retention.ts";
export { inventoryOf, recordsOf } from "./state/backup-records.ts";
export { databaseOf, databaseServerOf } from "./backups/sources.ts";
export { holdersOfData, rolesOfJob, rolesWithData, sourcesOf, whySnapshotMustWait } from "./backups/sources.ts";
export { backupJobs, backupTargets, backupTasks, findBackupJob, findBackupTarget } from "./state/backups.ts";
export { lastingIdOf, rolesByLastingId, targetOfWork, taskOf, titleOfWork } from "./state/backups.ts";
export { chooseRoleBackup, clusterOfBackup, newestUsable, whyForeign } from "./backups/choice.ts";
export type { BackupFilter } from "./backups/choice.ts";
export { checkCopyInPlace, checkExchange, checkIscsiTargets } from "./answers/restore-refusals.ts";
export { refuseInitiators, requireWhole } from "./answers/restore-refusals.ts";
export { chooseRun, rolesOfRun } from "./backups/run-choice.ts";
export type { RoleOfRun } from "./backups/run-choice.ts";
export { discardCommandOf, formerDataDuties, siteOfFormer, titleOfFormer } from "./backups/former-data.ts";
export { whyInUse } from "./state/ownership.ts";
export { whyFormerInUse } from "./backups/former-data.ts";
export { allFormerData, formerDataOf, isBeingUndone, isRestoreRunning } from "./state/former-data.ts";
export { roleNameOfFormer, unfinishedExchangeOf } from "./state/former-data.ts";
export { exchangeOfUndo, replacementsNow } from "./backups/undo.ts";
export { fileNameOf, hardwareChangeOf } from "./backups/guest-hardware.ts";
export type { GuestPlace } from "./backups/guest-hardware.ts";
export { withDatabaseAt, withFreeNames, withGuestAt } from "./new-roles/restored.ts";
export { destinationAsBefore, destinationAsCopy, storageOf, withDisks } from "./new-roles/restored.ts";
export { destinationInPlace, isStorage, replacementsOf } from "./backups/replacements.ts";
export type { Destination } from "./backups/replacements.ts";
export { configurationAfterRoles } from "./documents/cluster-restore.ts";
export { filesOfRole, siteOfFiles } from "./backups/sources.ts";
export { availableDisk, checkedAddress, clashOn, diskNamed } from "./new-roles/places.ts";
export { freePlace, planRole } from "./new-roles/plan.ts";
export { replicatedRoleAt, standInContainers, statedServerValues } from "./new-roles/role.ts";
export type { ComposedContainer, OldServer, Place, RoleFacts } from "./new-roles/role.ts";
export { exportFile } from "./cluster-file/export.ts";
export { NO_FACTS } from "./cluster-file/facts.ts";
export type { ComposeFacts, FileFacts } from "./cluster-file/facts.ts";
export { planFile } from "./cluster-file/plan.ts";
export type { Admission } from "./cluster-file/planner.ts";
export { presentDevices } from "./cluster-file/pools.ts";
export { asStored } from "./commands/stricter-rules.ts";
export { describeStandby } from "./answers/standby.ts";
export { refuseNewPairing, requirePairing } from "./commands/standby.ts";
export { hasOwnSource, isStreamed, renamedAhead, roleAhead, shapeOf } from "./sites/role-ahead.ts";
export { copiesOf, siteRoles } from "./standby/copies.ts";
export { backupProgressOf, nodesOfSite, whyNoSwitchover, whyStillServing } from "./standby/feeding.ts";
export { backupsOfPeer, backupsToCopy, expiredStates, newestForStandby } from "./standby/kept-states.ts";
export type { Complete } from "./standby/kept-states.ts";
export { afterTurn } from "./standby/position.ts";
export { refuseAtRest } from "./standby/refusals.ts";
export { awaitsStandby, followsPeer, mayBeSuperseded, isStandby, pairingOf, standbyReportOf } from "./state/pairing.ts";
export { shareUserNames } from "./documents/revoked-share-users.ts";
export { hasUnreadDisk } from "./sites/role-ahead.ts";
export { diskSizesAhead } from "./standby/disk-sizes.ts";
export { generatedAhead } from "./sites/role-ahead.ts";
