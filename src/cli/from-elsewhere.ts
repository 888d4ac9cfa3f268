/**
 * Muster equivalents of the commands of other cluster products: `muster help Move-ClusterGroup`. The table of the docs
 * is made from it, and a test checks that every command exists.
 */

import { quoteWord } from "../model/text/quote.ts";

export interface Known {
  /** The command in the other product. */
  readonly foreign: string;
  /** The equivalent Muster commands, if any. */
  readonly commands: readonly string[];
  /** How the equivalent differs, or why there is none. */
  readonly note: string;
}

export interface Elsewhere {
  readonly tool: string;
  readonly known: readonly Known[];
}

/** "WORDS | COMMAND; COMMAND | NOTE": one line for each. */
function table(tool: string, text: string): Elsewhere {
  const known = text
    .trim()
    .split("\n")
    .map((line) => {
      const [phrase = "", commands = "", note = ""] = line.split(" | ").map((part) => part.trim());
      return {
        foreign: phrase,
        note,
        commands: commands === "-" ? [] : commands.split("; ").map((one) => `muster ${one}`),
      };
    });
  return { tool, known };
}

const OF_VOLUME = "The role of a volume is 'NAME volume'.";
const WINDOWS = "Specific to Windows.";
const ONE_BY_SSH = "Run the second on the new machine. Or do both over ssh:";
const OF_PRIMARY = "resource create RESOURCE --role ROLE --type TYPE --primary";
const PRIMARY = "One instance is the primary, and has this resource. Agents of OCF are not promoted.";
const WHOLE_LIST = "Each option replaces its whole list.";
const OF_TASK = "resource create RESOURCE --role ROLE --type 'Scheduled Task'";

export const elsewhere: readonly Elsewhere[] = [
  table(
    "Failover clustering (PowerShell)",
    `
Add-ClusterCheckpoint | resource set RESOURCE --checkpoints PATHS | Files and directories instead of registry keys.
Add-ClusterDisk | disk add DISK DEVICE
Add-ClusterExcludedAdapter | network set NETWORK Role=none
Add-ClusterFileServerRole | role create ROLE --template file-server --disk DISK --address ADDRESS
Add-ClusterGenericApplicationRole | role create ROLE --address ADDRESS -- PROGRAM
Add-ClusterGenericScriptRole | role create ROLE --address ADDRESS --script FILE
Add-ClusterGenericServiceRole | role create ROLE --address ADDRESS --unit UNIT
Add-ClusterGroup | role create ROLE
Add-ClusterGroupSetDependency | start-order set ORDER --starts-after ORDERS
Add-ClusterGroupToAffinityRule | affinity set RULE --roles ROLES | Names all roles of the rule.
Add-ClusterGroupToSet | start-order set ORDER --roles ROLES | Names all roles of the order.
Add-ClusterNode | node token; node join TOKEN | ${ONE_BY_SSH} muster node add MACHINE
Add-ClusterResource | resource create RESOURCE --role ROLE --type TYPE
Add-ClusterResourceDependency | resource depend RESOURCE --needs RESOURCES | Names all that it needs.
Add-ClusterResourceType | resource-type new FILE; resource-type check FILE | Modules need no registration.
Add-ClusterScaleOutFileServerRole | role create ROLE --template scale-out-file-server --volume VOLUME
Add-ClusterServerRole | role create ROLE --address ADDRESS
Add-ClusterSharedVolume | volume add DISK
Add-ClusterSharedVolumeToAffinityRule | affinity set RULE --roles ROLES | Names all roles of the rule. ${OF_VOLUME}
Add-ClusterVMMonitoredItem | resource set RESOURCE MonitoredServices+=UNIT | It needs the guest agent.
Add-ClusterVirtualMachineRole | vm import FILE | From libvirt. A machine that Muster creates is a role already.
Add-ClusteriSCSITargetServerRole | role create ROLE --template iscsi-target --disk DISK --address ADDRESS
Add-WorkgroupClusterNode | node token; node join TOKEN | Every cluster of Muster is one without a domain.
Block-ClusterAccess | user delete USER | Only users, and root on the nodes, have access.
Clear-ClusterDiskReservation | disk take-over DISK | Takes effect at the next start of the disk.
Clear-ClusterNode | node reset | On the machine itself.
Disable-AccelNetManagement | - | ${WINDOWS}
Disable-AccelNetVM | - | ${WINDOWS}
Disable-ClusterStorageSpacesDirect | - | ${WINDOWS}
Enable-AccelNetManagement | - | ${WINDOWS}
Enable-AccelNetVM | - | ${WINDOWS}
Enable-ClusterStorageSpacesDirect | - | ${WINDOWS}
Get-AccelNetManagement | - | ${WINDOWS}
Get-AccelNetManagementPreReq | - | ${WINDOWS}
Get-AccelNetVM | - | ${WINDOWS}
Get-Cluster | status; cluster show
Get-ClusterAccess | user list
Get-ClusterAffinityRule | affinity list
Get-ClusterAvailableDisk | disk list --available
Get-ClusterCheckpoint | resource show RESOURCE
Get-ClusterCredential | - | Nodes know each other by certificates.
Get-ClusterDiagnosticInfo | events --json; history list
Get-ClusterExcludedAdapter | network list
Get-ClusterFaultDomain | site list
Get-ClusterFaultDomainXML | site list --json
Get-ClusterGroup | role list
Get-ClusterGroupSet | start-order list
Get-ClusterGroupSetDependency | start-order show ORDER
Get-ClusterLog | support-bundle --since 2h | One archive for all nodes. -TimeSpan is --since, -Node is --node.
Get-ClusterNetwork | network list
Get-ClusterNetworkInterface | interface list
Get-ClusterNode | node list
Get-ClusterOwnerNode | role show ROLE; resource show RESOURCE
Get-ClusterParameter | resource show RESOURCE
Get-ClusterQuorum | quorum show; why quorum
Get-ClusterResource | resource list
Get-ClusterResourceDependency | resource show RESOURCE
Get-ClusterResourceDependencyReport | role show ROLE
Get-ClusterResourceType | resource-type list
Get-ClusterSharedVolume | volume list
Get-ClusterSharedVolumeState | volume show VOLUME | Active, Paused or Unavailable on each node.
Get-ClusterStorageSpacesDirect | - | ${WINDOWS}
Get-ClusterVMMonitoredItem | resource show RESOURCE
Get-VMAdaptersConnectedToEnabledIntentSwitch | - | ${WINDOWS}
Grant-ClusterAccess | user create USER --access full; user token USER
Move-ClusterGroup | role move ROLE --to NODE
Move-ClusterResource | resource move RESOURCE --to-role ROLE
Move-ClusterSharedVolume | volume move VOLUME --to NODE
Move-ClusterVirtualMachineRole | role move ROLE --to NODE --migration live; role cancel ROLE | Also quick and restart.
New-Cluster | cluster create NAME | On the first machine.
New-ClusterAffinityRule | affinity create RULE --type different-node --roles ROLES
New-ClusterFaultDomain | site create SITE --type site
New-ClusterGroupSet | start-order create ORDER --roles ROLES
New-ClusterNameAccount | cluster join-domain DOMAIN --user USER
New-WorkgroupCluster | cluster create NAME | On the first machine.
Remove-Cluster | cluster destroy
Remove-ClusterAccess | user delete USER
Remove-ClusterAffinityRule | affinity delete RULE
Remove-ClusterCheckpoint | resource set RESOURCE --checkpoints none
Remove-ClusterExcludedAdapter | network set NETWORK Role=clusterAndClient
Remove-ClusterFaultDomain | site delete SITE
Remove-ClusterGroup | role delete ROLE
Remove-ClusterGroupFromAffinityRule | affinity set RULE --roles ROLES | Names the roles that stay.
Remove-ClusterGroupFromSet | start-order set ORDER --roles ROLES | Names the roles that stay.
Remove-ClusterGroupSet | start-order delete ORDER
Remove-ClusterGroupSetDependency | start-order set ORDER --starts-after none
Remove-ClusterNode | node remove NODE
Remove-ClusterResource | resource delete RESOURCE
Remove-ClusterResourceDependency | resource depend RESOURCE --needs RESOURCES | Names all that it still needs.
Remove-ClusterResourceType | - | Delete its module on every node.
Remove-ClusterSharedVolume | volume remove VOLUME
Remove-ClusterSharedVolumeFromAffinityRule | affinity set RULE --roles ROLES | Names the roles that stay. ${OF_VOLUME}
Remove-ClusterVMMonitoredItem | resource set RESOURCE MonitoredServices-=UNIT
Remove-WorkgroupCluster | cluster destroy
Remove-WorkgroupClusterNode | node remove NODE
Repair-ClusterNameAccount | cluster join-domain DOMAIN --user USER; role join-domain ROLE | Joining again repairs it.
Repair-ClusterStorageSpacesDirect | - | ${WINDOWS}
Reset-ClusterVMMonitoredState | - | The guest keeps no such state: the services are asked at each check.
Resume-ClusterNode | node resume NODE --failback now
Resume-ClusterResource | disk release DISK; volume resume VOLUME
Set-AccelNetManagement | - | ${WINDOWS}
Set-AccelNetVM | - | ${WINDOWS}
Set-ClusterAffinityRule | affinity set RULE --type same-node; affinity set RULE --disable
Set-ClusterExcludedAdapter | network set NETWORK Role=none
Set-ClusterFaultDomain | site set SITE --in SITE
Set-ClusterFaultDomainXML | cluster apply FILE | With the section sites of a YAML file.
Set-ClusterGroupSet | start-order set ORDER StartupCount=1
Set-ClusterLog | support-bundle | The log is in the journal, whose size journald.conf limits.
Set-ClusterOwnerNode | role set ROLE --preferred-owners NODES; resource set RESOURCE --possible-owners NODES
Set-ClusterParameter | resource set RESOURCE NAME=VALUE
Set-ClusterQuorum | witness set fileShare SharePath=PATH; witness set disk Device=DEVICE; witness remove
Set-ClusterResourceDependency | resource depend RESOURCE --needs '[a] and ([b] or [c])'
Set-ClusterStorageSpacesDirect | - | ${WINDOWS}
Set-ClusterStorageSpacesDirectDisk | - | ${WINDOWS}
Set-WorkgroupClusterRemotingConfiguration | - | ${WINDOWS}
Start-Cluster | cluster start | Where the service is stopped, first: muster node start
Start-ClusterGroup | role start ROLE
Start-ClusterNode | node start | With --force-quorum and --prevent-quorum, too.
Start-ClusterResource | resource start RESOURCE
Stop-Cluster | cluster stop | It stops the roles. The services keep running until the machines are powered off.
Stop-ClusterGroup | role stop ROLE
Stop-ClusterNode | node stop
Stop-ClusterResource | resource stop RESOURCE
Suspend-ClusterNode | node drain NODE; node pause NODE | The first one moves its roles away.
Suspend-ClusterResource | disk hold DISK; volume drain VOLUME
Test-Cluster | validate; validate --with HOSTS; disk fence-test DISK | The last one tests reservations.
Test-ClusterResourceFailure | resource fail RESOURCE
Test-WorkgroupCluster | validate --with HOSTS
Test-WorkgroupClusterRemoting | - | ${WINDOWS}
Update-ClusterFunctionalLevel | cluster upgrade
Update-ClusterIPResource | - | Addresses of roles are fixed ones, not from DHCP.
Update-ClusterNetworkNameResource | resource restart RESOURCE
Update-ClusterVirtualMachineConfiguration | - | The configuration is in the cluster database, so it is always current.
`,
  ),
  table(
    "Tasks of a cluster (PowerShell)",
    `
Register-ClusteredScheduledTask | ${OF_TASK}
Get-ClusteredScheduledTask | resource list
Set-ClusteredScheduledTask | resource set RESOURCE NAME=VALUE
Unregister-ClusteredScheduledTask | resource delete RESOURCE
`,
  ),
  table(
    "SMB and NFS shares (PowerShell)",
    `
Block-SmbShareAccess | - | There are no deny entries. Leave the user out of --write and --read.
Close-SmbOpenFile | share close --file PATH | It disconnects that client from the share.
Close-SmbSession | share close --client ADDRESS
Get-NfsShare | share list
Get-NfsSharePermission | share list
Get-SmbOpenFile | share files
Get-SmbSession | share clients
Get-SmbShare | share list
Get-SmbShareAccess | share list
Grant-NfsSharePermission | share set NAME --write SUBNETS --read SUBNETS | ${WHOLE_LIST}
Grant-SmbShareAccess | share set NAME --write USERS --read USERS | ${WHOLE_LIST}
New-LocalUser | share user add NAME | The user exists only in one file server.
New-NfsShare | share add NAME --protocol nfs --write SUBNETS
New-SmbShare | share add NAME --write USERS --read USERS | It is not continuously available.
Remove-NfsShare | share remove NAME
Remove-SmbShare | share remove NAME
Revoke-NfsSharePermission | share set NAME --write SUBNETS --read SUBNETS | ${WHOLE_LIST}
Revoke-SmbShareAccess | share set NAME --write USERS --read USERS | ${WHOLE_LIST}
Set-NfsShare | share set NAME --root-access
Set-SmbServerConfiguration | resource set RESOURCE SambaOptions=OPTIONS
Set-SmbShare | share set NAME --comment TEXT
`,
  ),
  table(
    "Hyper-V (PowerShell)",
    `
Add-VMHardDiskDrive | vm set NAME --add-disk SIZE; vm set NAME --add-shared-disk DISK | \
A SATA or shared disk needs a restart.
Add-VMNetworkAdapter | vm set NAME --add-network BRIDGE
Checkpoint-VM | vm snapshot create NAME SNAPSHOT | It has the disks, and not the memory.
Export-VM | vm export NAME | It prints libvirt's XML, and copies no disk.
Get-VM | vm list; vm show NAME
Get-VMSnapshot | vm snapshot list NAME
Import-VM | vm import FILE | It reads libvirt's XML.
Move-VMStorage | vm move-disk NAME --volume VOLUME
New-VM | vm create NAME --volume VOLUME --size SIZE --iso FILE --bridge BRIDGE
Remove-VM | vm delete NAME
Remove-VMHardDiskDrive | vm set NAME --remove-disk DISK
Remove-VMNetworkAdapter | vm set NAME --remove-network ADAPTER
Remove-VMSnapshot | vm snapshot delete NAME SNAPSHOT
Resize-VHD | vm resize NAME --size SIZE | It cannot shrink.
Restore-VMSnapshot | vm snapshot revert NAME SNAPSHOT | The machine must be stopped.
Save-VM | vm stop NAME --save
Set-VMDvdDrive | vm set NAME --iso FILE
Set-VMMemory | vm set NAME --memory SIZE | There is no dynamic memory.
Set-VMNetworkAdapterVlan | vm set NAME --vlan 22
Set-VMProcessor | vm set NAME --processors NUMBER
Start-VM | vm start NAME
Stop-VM | vm stop NAME; vm stop NAME --turn-off
`,
  ),
  table(
    "iSCSI Target Server (PowerShell)",
    `
Add-IscsiVirtualDiskTargetMapping | iscsi disk add NAME --target TARGET --size SIZE | A disk is in exactly one target.
Get-IscsiServerTarget | iscsi target list
Get-IscsiVirtualDisk | iscsi disk list
New-IscsiServerTarget | iscsi target add NAME --initiators IQNS
New-IscsiVirtualDisk | iscsi disk add NAME --target TARGET --size SIZE | It is a raw file on the role's disk.
Remove-IscsiServerTarget | iscsi target remove NAME
Remove-IscsiVirtualDisk | iscsi disk remove NAME
Remove-IscsiVirtualDiskTargetMapping | iscsi disk remove NAME | Its file is kept.
Resize-IscsiVirtualDisk | iscsi disk grow NAME --size SIZE | It cannot shrink.
Set-IscsiServerTarget | iscsi target set NAME --add-initiators IQNS --chap-user USER
`,
  ),
  table(
    "Cluster-Aware Updating (PowerShell)",
    `
Add-CauClusterRole | update set NAME=VALUE | No role is needed. Set Schedule, as in a crontab: '0 3 * * TUE#3'.
Get-CauClusterRole | update show
Set-CauClusterRole | update set NAME=VALUE | For -UpdateNow: muster update run
Enable-CauClusterRole | update set NAME=VALUE | Set Schedule again.
Disable-CauClusterRole | update set Schedule=
Remove-CauClusterRole | update set Schedule=
Invoke-CauRun | update run NAME=VALUE | -ForceRecovery is not needed: a run leaves no lock behind.
Invoke-CauScan | update scan
Get-CauRun | update status; update status --wait
Get-CauReport | update list; update report
Export-CauReport | update report --csv; update report --json
Stop-CauRun | update stop
Test-CauSetup | validate; update scan
Get-CauPlugin | update show | The plug-ins are system, apt, dnf, folder and script.
Register-CauPlugin | update set CauPluginName=script:/PATH | A plug-in of your own is a script.
Unregister-CauPlugin | update set CauPluginName=system
Save-CauDebugTrace | support-bundle
Get-CauDeviceInfoForFeatureUpdates | - | ${WINDOWS}
Invoke-ClusterlessCauRun | - | Without a cluster, use the tool that updates your other machines.
Get-ClusterlessCauRun | - | Without a cluster, use the tool that updates your other machines.
`,
  ),
  table(
    "Network load balancing (PowerShell)",
    `
New-NlbCluster | nlb create
Get-NlbCluster | nlb show
Set-NlbCluster | nlb set | The primary address cannot change, because it identifies the cluster.
Remove-NlbCluster | nlb destroy
Start-NlbCluster | nlb host start --all
Stop-NlbCluster | nlb host stop --all; nlb host drain --all
Suspend-NlbCluster | nlb host suspend --all
Resume-NlbCluster | nlb host resume --all
Add-NlbClusterNode | nlb token; nlb join TOKEN | ${ONE_BY_SSH} muster nlb host add HOST
Get-NlbClusterNode | nlb host list
Set-NlbClusterNode | nlb host set
Remove-NlbClusterNode | nlb host remove HOST
Start-NlbClusterNode | nlb host start HOST
Stop-NlbClusterNode | nlb host stop HOST
Suspend-NlbClusterNode | nlb host suspend HOST
Resume-NlbClusterNode | nlb host resume HOST
Add-NlbClusterVip | nlb address add ADDRESS
Get-NlbClusterVip | nlb address list
Set-NlbClusterVip | nlb address set
Remove-NlbClusterVip | nlb address remove ADDRESS
Add-NlbClusterNodeDip | nlb host set --dedicated ADDRESS | The adapter's own addresses are never balanced, set or not.
Get-NlbClusterNodeDip | nlb host show
Set-NlbClusterNodeDip | nlb host set --dedicated ADDRESS
Remove-NlbClusterNodeDip | nlb host set --dedicated ADDRESS
Add-NlbClusterPortRule | nlb rule create
Get-NlbClusterPortRule | nlb rule list
Set-NlbClusterPortRule | nlb rule set
Remove-NlbClusterPortRule | nlb rule delete RULE
Set-NlbClusterPortRuleNodeHandlingPriority | nlb rule set --host HOST --priority NUMBER
Set-NlbClusterPortRuleNodeWeight | nlb rule set --host HOST --weight NUMBER
Enable-NlbClusterPortRule | nlb rule enable
Disable-NlbClusterPortRule | nlb rule disable; nlb rule drain
Get-NlbClusterDriverInfo | nlb show; nlb who; nlb events; nlb affinity list; nlb connections --list
Get-NlbClusterNodeNetworkInterface | nlb show
New-NlbClusterIpv6Address | - | Choose an address of your network.
`,
  ),
  table(
    "cluster.exe",
    `
cluster /list | status | The cluster of this machine. A cluster elsewhere is named with --connect.
cluster /create | cluster create NAME
cluster /rename | cluster rename NAME
cluster /quorum | quorum show; witness set fileShare SharePath=PATH
cluster /prop | cluster show; cluster set NAME=VALUE
cluster node /status | node list
cluster node /start | node start
cluster node /stop | node stop
cluster node /pause | node pause NODE
cluster node /resume | node resume NODE
cluster node /evict | node remove NODE
cluster node /forcecleanup | node reset --force
cluster group /status | role list
cluster group /create | role create ROLE
cluster group /delete | role delete ROLE
cluster group /rename | role rename ROLE NAME
cluster group /move | role move ROLE --to NODE
cluster group /online | role start ROLE
cluster group /offline | role stop ROLE
cluster group /setowners | role set ROLE --preferred-owners NODES
cluster group /prop | role show ROLE; role set ROLE NAME=VALUE
cluster resource /status | resource list
cluster resource /create | resource create RESOURCE --role ROLE --type TYPE
cluster resource /delete | resource delete RESOURCE
cluster resource /online | resource start RESOURCE
cluster resource /offline | resource stop RESOURCE
cluster resource /fail | resource fail RESOURCE
cluster resource /adddep | resource depend RESOURCE --needs RESOURCES
cluster resource /addcheckpoints | resource set RESOURCE --checkpoints PATHS
cluster resource /privprop | resource show RESOURCE; resource set RESOURCE NAME=VALUE
cluster resourcetype /list | resource-type list
cluster network /status | network list
cluster netinterface /status | interface list
`,
  ),
  table(
    "pcs",
    `
pcs status | status
pcs cluster setup | cluster create NAME
pcs cluster start | node start
pcs cluster stop | node stop | With --all: muster cluster stop
pcs cluster destroy | cluster destroy
pcs cluster node add | node token; node join TOKEN
pcs cluster node remove | node remove NODE
pcs cluster cib | cluster export FILE
pcs cluster cib-push | cluster apply FILE
pcs config | cluster export
pcs config backup | cluster export FILE
pcs node standby | node drain NODE
pcs node unstandby | node resume NODE
pcs node maintenance | cluster hold | The whole cluster. One role alone: muster role hold ROLE
pcs resource status | resource list
pcs resource list | resource-type list
pcs resource describe | resource-type show TYPE | An agent of OCF has the name ocf:PROVIDER:NAME here, too.
pcs resource create | role create ROLE --agent AGENT; resource create RESOURCE --role ROLE --type TYPE
pcs resource update | resource set RESOURCE NAME=VALUE
pcs resource meta | resource set RESOURCE NAME=VALUE
pcs resource defaults | role set ROLE NAME=VALUE; resource set RESOURCE NAME=VALUE | Each has its own values.
pcs resource delete | resource delete RESOURCE
pcs resource move | role move ROLE --to NODE | It leaves no constraint behind.
pcs resource clear | - | A move leaves no constraint behind.
pcs resource ban | resource set RESOURCE --possible-owners NODES | Names the nodes that may run it.
pcs resource enable | role start ROLE
pcs resource disable | role stop ROLE
pcs resource restart | role restart ROLE
pcs resource cleanup | role start ROLE | Failures are forgotten after RestartPeriod.
pcs resource failcount show | resource show RESOURCE
pcs resource group add | resource move RESOURCE --to-role ROLE | Groups are called roles.
pcs resource clone | role set ROLE --instances all
pcs resource promotable | role create ROLE --instances 3; ${OF_PRIMARY} | ${PRIMARY}
pcs resource manage | role release ROLE
pcs resource unmanage | role hold ROLE
pcs constraint location | role set ROLE --preferred-owners NODES
pcs constraint colocation add | affinity create RULE --type same-node --roles ROLES
pcs constraint order | role set ROLE --starts-after ROLES
pcs constraint | affinity list; start-order list
pcs property set | cluster set NAME=VALUE
pcs property config | cluster show
pcs stonith create | node set NODE FenceAgent=AGENT | Leases protect roles even without it. See docs/safety.md.
pcs stonith status | node show NODE
pcs quorum status | quorum show
pcs quorum device add | witness set daemon Address=HOST:PORT
pcs alert create | alert add PROGRAM | It gets the event as JSON and in its environment.
pcs acl | user list; user create USER --access read
`,
  ),
  table(
    "crm (crmsh)",
    `
crm status | status
crm_mon | status; events --follow
crm configure show | cluster export
crm configure edit | cluster export FILE; cluster apply FILE
crm configure primitive | resource create RESOURCE --role ROLE --type TYPE
crm configure group | role create ROLE
crm configure clone | role set ROLE --instances all
crm configure location | role set ROLE --preferred-owners NODES
crm configure colocation | affinity create RULE --type same-node --roles ROLES
crm configure order | role set ROLE --starts-after ROLES
crm configure property | cluster set NAME=VALUE
crm resource start | role start ROLE
crm resource stop | role stop ROLE
crm resource restart | role restart ROLE
crm resource move | role move ROLE --to NODE
crm resource cleanup | role start ROLE
crm resource maintenance | role hold ROLE
crm node standby | node drain NODE
crm node online | node resume NODE
crm node maintenance | cluster hold
crm node delete | node remove NODE
crm cluster init | cluster create NAME
crm cluster join | node join TOKEN
crm cluster stop | node stop
crm history | events; history list
crm report | events --json; history list
crm_simulate | what-if
`,
  ),
];

/** Finds commands of other products by exact match, or else by prefix or substring. Muster commands match nothing. */
export function findElsewhere(typed: string): readonly Known[] {
  const fold = (text: string): string => text.toLowerCase().replace(/\s+/g, " ").trim();
  const wanted = fold(typed);
  const all = elsewhere.flatMap(({ known }) => known);
  const exact = all.filter(({ foreign: phrase }) => fold(phrase) === wanted);
  if (exact.length > 0) return exact;
  const longer = all.filter(({ foreign: phrase }) => fold(phrase).startsWith(`${wanted} `));
  // "pcs resource move web node1"
  const shorter = all
    .filter(({ foreign: phrase }) => wanted.startsWith(`${fold(phrase)} `))
    .sort((left, right) => right.foreign.length - left.foreign.length);
  return shorter.length > 0 ? shorter.slice(0, 1) : longer;
}

/** The commands of pcs and crm whose operands are those of their equivalent, in the same order. */
const SAME_OPERANDS =
  /^\w+ (resource (move|enable|disable|start|stop|restart|cleanup|(un)?manage)|node ((un)?standby|online))$/;

/** Puts the names of a line such as `pcs resource move web n2` in the place of ROLE and NODE. */
export function withOperands(known: Known, line: readonly string[]): Known {
  const operands = line.slice(3);
  if (!SAME_OPERANDS.test(known.foreign) || operands.some((one) => /^-|=/.test(one))) return known;
  const fill = (command: string): string => {
    const rest = operands.map(quoteWord);
    const filled = command.replaceAll(/\b(ROLE|NODE)\b/g, (placeholder) => rest.shift() ?? placeholder);
    return rest.length === 0 ? filled : command;
  };
  return { ...known, commands: known.commands.map(fill) };
}
