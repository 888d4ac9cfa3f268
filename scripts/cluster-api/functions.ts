import { family } from "./table.ts";
import type { Family } from "./table.ts";

const HANDLES = "There are no handles: names and ids are enough.";
const ONE_ANSWER = "One answer has all of them.";
const CODES = "By names instead of numbers: see [control codes](#control-codes).";
const CLOUD = "Nothing depends on whose machines the nodes are.";
const STORAGE = "There are no storage pools, and file servers have no control codes.";
const KEYS = "A key is a path and needs no opening. What belongs to an object are its properties.";
const ALL_OF_THEM = "Replaces the whole list.";

/** All functions of the library, family by family. */
export const functions: readonly Family[] = [
  family(
    "The cluster",
    `
ClusapiSetReasonHandler | - | No reason is asked for. Who changed what is in \`muster audit\`.
GetNodeClusterState | ask node show
OpenCluster, OpenClusterEx | call constructor | The cluster enforces the user's permissions.
CloseCluster | - | ${HANDLES}
SetClusterName, SetClusterNameEx | run cluster set | With the field \`name\`.
GetClusterInformation | ask cluster show
GetClusterQuorumResource | ask quorum show
SetClusterQuorumResource, SetClusterQuorumResourceEx | send quorum.set | The witness is not a resource.
SetClusterNetworkPriorityOrder | run network set | With the property \`Metric\`.
SetClusterServiceAccountPassword | - | Nodes know each other by certificates.
ClusterControl, ClusterControlEx | ask cluster show; run cluster set | ${CODES}
ClusterUpgradeFunctionalLevel | run cluster upgrade
ClusterOpenEnum, ClusterGetEnumCount, ClusterEnum, ClusterCloseEnum | ask node list; ask role list; ask resource
  list; ask type list; ask network list; ask interface list | ${ONE_ANSWER}
ClusterOpenEnumEx, ClusterGetEnumCountEx, ClusterEnumEx, ClusterCloseEnumEx | ask node list; ask role list; ask
  resource list; ask type list; ask network list; ask interface list | ${ONE_ANSWER}
ClusterSetAccountAccess | run user create; run user set; run user delete
CreateCluster, CreateClusterCNOless | muster cluster create | On the first machine, which has no API before.
CreateClusterNameAccount, RepairClusterNameAccount | muster cluster join-domain
RemoveClusterNameAccount | muster cluster leave-domain | The computer object stays.
DetermineCNOResTypeFromNodelist, DetermineCNOResTypeFromCluster | - | The name of a cluster is never a distributed one.
DetermineClusterCloudTypeFromNodelist, DetermineClusterCloudTypeFromCluster, GetNodeCloudTypeDW | - | ${CLOUD}
DestroyCluster | muster cluster destroy`,
  ),
  family(
    "Notifications",
    `
CreateClusterNotifyPortV2, CreateClusterNotifyPort | call changes | The filter is given with it.
RegisterClusterNotifyV2, RegisterClusterNotify, RegisterClusterResourceTypeNotifyV2 | call changes | Another
  stream, with another filter.
GetClusterNotifyV2, GetClusterNotify, GetNotifyEventHandle | call changes | The stream is read with \`for await\`.
CloseClusterNotifyPort | call changes | By leaving the loop, or by its signal.
ClusterRegCreateBatchNotifyPort, ClusterRegGetBatchNotification | GET /v1/database/changes | \`stream\` of the client
  reads it.
ClusterRegCloseBatchNotifyPort, ClusterRegBatchCloseNotification | - | ${HANDLES}`,
  ),
  family(
    "Group sets, dependencies between groups, affinity rules",
    `
CreateClusterGroupSet | run order create | Group sets are called orders.
OpenClusterGroupSet | ask order show
CloseClusterGroupSet | - | ${HANDLES}
DeleteClusterGroupSet, DeleteClusterGroupSetEx | run order delete
ClusterAddGroupToGroupSet | run order set | ${ALL_OF_THEM}
ClusterAddGroupToGroupSetWithDomains, ClusterAddGroupToGroupSetWithDomainsEx | run order set; run rule create | A
  rule of the type DifferentFaultDomain keeps roles apart.
ClusterRemoveGroupFromGroupSet, ClusterRemoveGroupFromGroupSetEx | run order set | Names the roles that stay.
ClusterGroupSetControl, ClusterGroupSetControlEx | ask order show; run order set | ${CODES}
AddClusterGroupDependency, AddClusterGroupDependencyEx | run role set | With \`startsAfter\`, which names all.
SetGroupDependencyExpression, SetGroupDependencyExpressionEx | run role set | With \`startsAfter\`: all of them are
  needed.
RemoveClusterGroupDependency, RemoveClusterGroupDependencyEx | run role set | With \`startsAfter\`, which names those
  that stay.
AddClusterGroupSetDependency, AddClusterGroupSetDependencyEx | run order set | With \`startsAfter\`, which names all.
SetClusterGroupSetDependencyExpression, SetClusterGroupSetDependencyExpressionEx | run order set | With
  \`startsAfter\`: all of them are needed.
RemoveClusterGroupSetDependency, RemoveClusterGroupSetDependencyEx | run order set | With \`startsAfter\`, which
  names those that stay.
AddClusterGroupToGroupSetDependency, AddClusterGroupToGroupSetDependencyEx | run role set | \`startsAfter\` takes
  roles and orders.
RemoveClusterGroupToGroupSetDependency, RemoveClusterGroupToGroupSetDependencyEx | run role set | With
  \`startsAfter\`, which names those that stay.
ClusterGroupSetOpenEnum, ClusterGroupSetGetEnumCount, ClusterGroupSetEnum, ClusterGroupSetCloseEnum | ask order list
  | ${ONE_ANSWER}
GetClusterFromGroupSet | - | ${HANDLES}
AddCrossClusterGroupSetDependency, RemoveCrossClusterGroupSetDependency | - | A cluster knows nothing of others.
CreateClusterAvailabilitySet | run rule create | With the type DifferentFaultDomain.
ClusterNodeReplacement | - | Nothing has to be mapped: add the new node, then remove the old one.
ClusterCreateAffinityRule | run rule create
ClusterRemoveAffinityRule | run rule delete
ClusterAddGroupToAffinityRule | run rule set | ${ALL_OF_THEM}
ClusterRemoveGroupFromAffinityRule | run rule set | Names the roles that stay.
ClusterAffinityRuleControl | ask rule show; run rule set | ${CODES}`,
  ),
  family(
    "The database",
    `
GetClusterKey, GetClusterResourceTypeKey, GetClusterGroupKey, GetClusterResourceKey, GetClusterNodeKey,
  GetClusterNetworkKey, GetClusterNetInterfaceKey | - | ${KEYS}
ClusterRegOpenKey, ClusterRegCloseKey | - | ${KEYS}
ClusterRegCreateKey, ClusterRegCreateKeyEx | send database.batch | A key is there as soon as it has a value.
ClusterRegDeleteKey, ClusterRegDeleteKeyEx, ClusterRegDeleteValue, ClusterRegDeleteValueEx | send database.batch
ClusterRegEnumKey, ClusterRegEnumValue, ClusterRegQueryInfoKey | GET /v1/database | With the prefix of the keys.
ClusterRegSetValue, ClusterRegSetValueEx | send database.batch
ClusterRegQueryValue | GET /v1/database/value/{key}
ClusterRegGetKeySecurity, ClusterRegSetKeySecurity, ClusterRegSetKeySecurityEx | - | Who may use the cluster may read
  all of it. Users with full access may write.
ClusterRegSyncDatabase | - | A change that was confirmed is on the disks of a majority. Add \`consistent=true\` to
  read what is newest.
ClusterRegCreateBatch, ClusterRegBatchAddCommand, ClusterRegCloseBatch, ClusterRegCloseBatchEx | send database.batch
  | All operations and conditions in one command.
ClusterRegBatchReadCommand | GET /v1/database/changes
ClusterRegCreateReadBatch, ClusterRegReadBatchAddCommand, ClusterRegCloseReadBatch, ClusterRegCloseReadBatchEx,
  ClusterRegReadBatchReplyNextCommand, ClusterRegCloseReadBatchReply | GET /v1/database/value/{key} | One value at a
  time.`,
  ),
  family(
    "Backup",
    `
BackupClusterDatabase | ask cluster export | The configuration as a document. Each node has a copy of the database
  itself.
RestoreClusterDatabase | muster cluster apply`,
  ),
  family(
    "Network interfaces",
    `
ClusterNetInterfaceOpenEnum, ClusterNetInterfaceEnum, ClusterNetInterfaceCloseEnum | ask interface list |
  ${ONE_ANSWER}
OpenClusterNetInterface, OpenClusterNetInterfaceEx, GetClusterNetInterface, GetClusterNetInterfaceEx,
  GetClusterNetInterfaceState | ask interface list | Each names its node and its network.
CloseClusterNetInterface, GetClusterFromNetInterface | - | ${HANDLES}
ClusterNetInterfaceControl, ClusterNetInterfaceControlEx | ask interface list | ${CODES}`,
  ),
  family(
    "Networks",
    `
OpenClusterNetwork, OpenClusterNetworkEx, GetClusterNetworkState, GetClusterNetworkId | ask network show
CloseClusterNetwork, GetClusterFromNetwork | - | ${HANDLES}
ClusterNetworkOpenEnum, ClusterNetworkGetEnumCount, ClusterNetworkEnum, ClusterNetworkCloseEnum | ask network show |
  It names its interfaces.
SetClusterNetworkName, SetClusterNetworkNameEx | run network set | With the field \`name\`.
ClusterNetworkControl, ClusterNetworkControlEx | ask network show; run network set | ${CODES}`,
  ),
  family(
    "Resource types",
    `
ClusterResourceTypeControl, ClusterResourceTypeControlEx, ClusterResourceTypeControlAsUser,
  ClusterResourceTypeControlAsUserEx | ask type show | ${CODES}
CreateClusterResourceType, CreateClusterResourceTypeEx | muster resource-type new; POST /v1/resource-types/reload | A
  type is
  a module in a directory of each node.
DeleteClusterResourceType, DeleteClusterResourceTypeEx | POST /v1/resource-types/reload | After its module was
  deleted.
ClusterResourceTypeOpenEnum, ClusterResourceTypeGetEnumCount, ClusterResourceTypeEnum, ClusterResourceTypeCloseEnum |
  ask resource list | Each names its type.`,
  ),
  family(
    "Resources and shared volumes",
    `
ClusterResourceOpenEnumEx, ClusterResourceGetEnumCountEx, ClusterResourceEnumEx, ClusterResourceCloseEnumEx | ask
  resource list | ${ONE_ANSWER}
OnlineClusterResource, OnlineClusterResourceEx, OnlineClusterResourceEx2 | run resource start
OfflineClusterResource, OfflineClusterResourceEx, OfflineClusterResourceEx2 | run resource stop
RestartClusterResource, RestartClusterResourceEx | run resource restart
CreateClusterResource, CreateClusterResourceEx | run resource create | \`SeparateMonitor\` is a property.
OpenClusterResource, OpenClusterResourceEx, GetClusterResourceState | ask resource show
CloseClusterResource, GetClusterFromResource | - | ${HANDLES}
DeleteClusterResource, DeleteClusterResourceEx | run resource delete
SetClusterResourceName, SetClusterResourceNameEx | run resource set | With the field \`name\`.
FailClusterResource, FailClusterResourceEx | run resource fail
ChangeClusterResourceGroup, ChangeClusterResourceGroupEx, ChangeClusterResourceGroupEx2 | run resource move
AddClusterResourceNode, AddClusterResourceNodeEx | run resource set | With \`possibleOwners\`, which names all.
RemoveClusterResourceNode, RemoveClusterResourceNodeEx | run resource set | With \`possibleOwners\`, which names
  those that stay.
AddClusterResourceDependency, AddClusterResourceDependencyEx, RemoveClusterResourceDependency,
  RemoveClusterResourceDependencyEx | run resource depend | Replaces the whole expression.
SetClusterResourceDependencyExpression | run resource depend
GetClusterResourceDependencyExpression | ask resource show | In \`dependency\`.
CanResourceBeDependent | run resource depend | With \`dryRun\`: what would be refused is refused.
AddResourceToClusterSharedVolumes | send volume.add
RemoveResourceFromClusterSharedVolumes | send volume.remove | The role of the volume must be offline.
IsFileOnClusterSharedVolume | ask volume list | It is if its path is below the \`path\` of a volume.
ClusterSharedVolumeSetSnapshotState | - | There is no volume shadow copy service.
ClusterResourceControl, ClusterResourceControlEx, ClusterResourceControlAsUser, ClusterResourceControlAsUserEx | ask
  resource show; run resource set | ${CODES}
GetClusterResourceNetworkName | ask resource list | The resource of the type Network Name in the same role.
ClusterResourceOpenEnum, ClusterResourceGetEnumCount, ClusterResourceEnum, ClusterResourceCloseEnum | ask resource
  show | In \`dependency\`, \`dependents\` and \`possibleOwners\`.`,
  ),
  family(
    "Groups",
    `
CreateClusterGroup, CreateClusterGroupEx | run role create | Groups are called roles. \`GroupType\` is a property.
OpenClusterGroup, OpenClusterGroupEx, GetClusterGroupState | ask role show
ClusterGroupOpenEnumEx, ClusterGroupGetEnumCountEx, ClusterGroupEnumEx, ClusterGroupCloseEnumEx | ask role list |
  ${ONE_ANSWER}
OnlineClusterGroup, OnlineClusterGroupEx, OnlineClusterGroupEx2 | run role start
OfflineClusterGroup, OfflineClusterGroupEx, OfflineClusterGroupEx2 | run role stop
MoveClusterGroup, MoveClusterGroupEx, MoveClusterGroupEx2 | run role move | The flags are fields with names.
CancelClusterGroupOperation | run role cancel
CloseClusterGroup, GetClusterFromGroup | - | ${HANDLES}
SetClusterGroupName, SetClusterGroupNameEx | run role set | With the field \`name\`.
SetClusterGroupNodeList, SetClusterGroupNodeListEx | run role set | With \`preferredOwners\`.
DeleteClusterGroup, DeleteClusterGroupEx, DestroyClusterGroup, DestroyClusterGroupEx | run role delete | Its
  resources go as well.
ClusterGroupOpenEnum, ClusterGroupGetEnumCount, ClusterGroupEnum, ClusterGroupCloseEnum | ask role show | In
  \`resources\` and \`preferredOwners\`.
ClusterGroupControl, ClusterGroupControlEx | ask role show; run role set | ${CODES}`,
  ),
  family(
    "Nodes",
    `
OpenClusterNode, OpenClusterNodeEx, OpenClusterNodeById, GetClusterNodeState, GetClusterNodeId | ask node show
CloseClusterNode, GetClusterFromNode | - | ${HANDLES}
PauseClusterNode | run node pause
PauseClusterNodeEx, PauseClusterNodeEx2 | run node drain; run node pause
ResumeClusterNode, ResumeClusterNodeEx, ResumeClusterNodeEx2 | run node resume | With \`failback\`.
EvictClusterNode, EvictClusterNodeEx, EvictClusterNodeEx2 | run node remove
ClusterNodeOpenEnum, ClusterNodeGetEnumCount, ClusterNodeEnum, ClusterNodeCloseEnum | ask node show; ask interface
  list | Roles are in \`groups\`.
ClusterNodeOpenEnumEx, ClusterNodeGetEnumCountEx, ClusterNodeEnumEx, ClusterNodeCloseEnumEx | ask node show; ask
  interface list | Roles are in \`groups\`.
ClusterNodeControl, ClusterNodeControlEx | ask node show; run node set | ${CODES}
AddClusterNode, AddClusterNodeEx | POST /v1/join-tokens; muster node join | With the token, on the new machine.
AddClusterStorageNode, RemoveClusterStorageNode | - | ${STORAGE}`,
  ),
];
