import { family } from "./table.ts";
import type { Family } from "./table.ts";

const STORAGE = "There are no storage pools, and file servers have no control codes.";
const ACCOUNTS = "The tokens and passwords of computer accounts are not available to programs.";
const TYPES = "Resource types have [an interface of their own](../how-to/resource-types.md).";
const UPGRADE = "Nodes are upgraded one by one, and `muster cluster upgrade` commits it. Types are not notified.";

/**
 * Control codes by their names without the object. An asterisk stands for any part. The first line that fits a code is
 * its own.
 */
export const controlCodes: Family = family(
  "Control codes",
  `
*UNKNOWN | - | Unknown codes are refused with MUSTER_INVALID_ARGUMENT.
VALIDATE_COMMON_PROPERTIES, VALIDATE_PRIVATE_PROPERTIES | run role set; run resource set; run node set; run network
  set; run cluster set | With \`dryRun\`: nothing is changed.
SET_COMMON_PROPERTIES | run role set; run resource set; run node set; run network set; run order set; run rule set;
  run cluster set | In \`properties\`. Interfaces and types have none that can be set.
SET_PRIVATE_PROPERTIES | run resource set | In \`privateProperties\`. Only resources have them.
ENUM_*_PROPERTIES, GET_*_PROPERTY_FMTS | ask type show | Names, types and ranges; those that all objects have are in
  the [reference](../reference/properties/index.md).
GET_RO_*_PROPERTIES, GET_*_PROPERTIES | ask role show; ask resource show; ask node show; ask network show; ask
  interface list; ask order show; ask rule show; ask type show; ask cluster show | In \`properties\` and
  \`privateProperties\`.
GET_NAME, GET_ID, GET_FQDN, GET_RESOURCE_TYPE, GET_NODE, GET_NETWORK | ask role show; ask resource show; ask node
  show; ask network show; ask interface list; ask cluster show | Fields of the answer.
GET_CHARACTERISTICS, GET_FLAGS, GET_CLASS_INFO, GET_REQUIRED_DEPENDENCIES | ask type show | If the type declares them.
GET_FAILURE_INFO | ask role show; ask resource show | In \`failovers\` and \`failures\`.
GET_LAST_MOVE_TIME, GET_STATE_CHANGE_TIME | ask role show; ask resource show | In \`reason\`, which includes the time.
GET_GROUPS, GET_PROVIDER_GROUPS, GET_PROVIDER_GROUPSETS | ask order show; ask role show | In \`groups\` and
  \`startsAfter\`.
GET_GROUPNAMES | ask rule show | In \`groups\`.
ENUM_AFFINITY_RULE_NAMES | ask rule list
GET_NODES_IN_FD | ask site show | In \`children\`.
QUERY_DELETE | run role delete; run resource delete | With \`dryRun\`.
CHECK_VOTER_* | ask quorum show; call whatIf | In \`survives\`.
IS_QUORUM_BLOCKED | ask quorum show
SHUTDOWN | muster node stop | With the names of all nodes.
REMOVE_NODE | run node remove
SET_ACCOUNT_ACCESS | run user set
GET_CLUSDB_TIMESTAMP | ask node show | In \`information.tag\`.
BATCH_BLOCK_KEY, BATCH_UNBLOCK_KEY | - | Notifications do not have to be held back: each names its place in the log.
FORCE_FLUSH_DB, RW_MODIFY_NOOP | - | A change that was confirmed is on the disks of a majority.
GET_GUM_LOCK_OWNER | ask cluster show | The \`orderer\`. There is no lock.
GET_STUCK_NODES, GET_GEMID_VECTOR | - | A node that confirms nothing is left out of the view.
INJECT_GEM_FAULT, INTRODUCE_GEM_REPAIR_DELAY, SEND_DUMMY_GEM_MESSAGES, BLOCK_GEM_SEND_RECV | - | Faults are tested in
  [the lab](../how-to/lab.md).
CLEAR_NODE_CONNECTION_INFO, SET_CCF_FROM_MASTER, RELOAD_AUTOLOGGER_CONFIG | - | There is nothing of that kind to look
  after.
SET_DNS_DOMAIN | run resource set | With \`DnsZone\` of a Network Name.
*_CHECKPOINT*, GET_REGISTRY_CHECKPOINTS, GET_CRYPTO_CHECKPOINTS | run resource set; ask resource show | In
  \`checkpoints\`: files and directories.
QUERY_MAINTENANCE_MODE, SET_MAINTENANCE_MODE | run resource hold; run resource release | The whole role is left as it
  is.
GET_LOADBAL_PROCESS_LIST | ask resource show | In \`processId\`.
GET_NETWORK_NAME, GET_DNS_NAME, NETNAME_REGISTER_DNS_RECORDS | ask resource show; run resource restart | Of the type
  Network Name. It registers its records whenever it starts.
NETNAME_VALIDATE_NETNAME | run resource create | With \`dryRun\`.
NETNAME_*, RLUA_*, GET_CLUSTER_SERVICE_ACCOUNT_NAME, GET_CLMUSR_TOKEN | - | ${ACCOUNTS}
IPADDRESS_* | - | Addresses of roles are fixed.
GEN_APP_VALIDATE_*, GEN_SCRIPT_VALIDATE_PATH | muster resource test | On the node, with the real program.
WITNESS_VALIDATE_PATH, CLOUD_WITNESS_*, FSWITNESS_* | send quorum.set | A witness is tried out before it is used.
GET_ARB_TIMEOUT | - | Witnesses are not resources.
UPGRADE_DLL, PREPARE_UPGRADE, UPGRADE_COMPLETED, FIXUP_ON_UPGRADE, CLUSTER_VERSION_CHANGED | - | ${UPGRADE}
*SHARED_VOLUME* | ask volume list | Volumes are not renamed, and have no backup mode.
SET_CSV_MAINTENANCE_MODE | run resource stop; run role start | With the \`server\` and the \`role\` of the volume.
*STORAGE_*, *S2D*, POOL_*, REPLICATION_*, *SOFS*, SCALEOUT_* | - | ${STORAGE}
DELETE, UNDELETE, INSTALL_NODE, EVICT_NODE, ADD_*, REMOVE_*, SET_NAME, *NAME_CHANGED, FORCE_QUORUM, INITIALIZE,
  STATE_CHANGE_REASON, PROVIDER_STATE_CHANGE, *ING_GROUP, GET_OPERATION_CONTEXT, *NOTIFY_*, VALIDATE_CHANGE_GROUP,
  CHECK_DRAIN_VETO, STARTING_*, *_IO | - | Sent to resource DLLs, never by programs. ${TYPES}`,
);
