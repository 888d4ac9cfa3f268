import type { AnswerOf } from "../client/queries.ts";
import type { DomainOutcome } from "../model/domain.ts";
import type { ShareSession } from "../model/file-servers/settings.ts";
import type { ProcedureOutcome } from "../model/procedures/declaration.ts";
import type { ValidationReport } from "../model/validation.ts";
import type { VmSnapshot } from "../model/vms/requests.ts";
import type { FieldsOf } from "./requests.ts";
import type { Changes, Collection, Creates, Deletes, Everything, Indexed, Properties } from "./types.ts";

/** Made by `npm run docs` from src/automation/declaration.ts; do not edit. */

/** A cluster. */
export interface Cluster extends Everything {
  /** Its name. */
  readonly Name: Promise<AnswerOf<"cluster show">["name"]>;
  /** Changes it. */
  SetName(value: string): Promise<void>;
  /** Active, or Waiting when the responding node is in no active view. */
  readonly State: Promise<AnswerOf<"cluster show">["state"]>;
  /** Descriptions of current problems. */
  readonly Problems: Promise<AnswerOf<"cluster show">["problems"]>;
  /** The version of Muster on the responding node. */
  readonly Version: Promise<AnswerOf<"cluster show">["answeredBy"]["version"]>;
  /** NodeMajority or NodeAndWitnessMajority. */
  readonly QuorumType: Promise<AnswerOf<"quorum show">["type"]>;
  /** The witness; null = there is none. */
  readonly QuorumWitness: Promise<AnswerOf<"quorum show">["witness"]>;
  /** Its domain and its account there; null = there is none. */
  readonly Domain: Promise<AnswerOf<"cluster domain">["joined"]>;
  /** The stored options of update runs. */
  readonly UpdateOptions: Promise<AnswerOf<"update status">["properties"]>;
  /** The update run or scan in progress, or else the last run; null = there is none. */
  readonly UpdateRun: Promise<AnswerOf<"update status">["run"]>;
  /** The targets and jobs of backups, and each role's last backup. */
  readonly BackupStatus: Promise<AnswerOf<"backup status">>;
  /** The complete backups in all targets, and the targets that could not be read. It runs restic. */
  readonly BackupList: Promise<AnswerOf<"backup list">>;
  /** Properties of the cluster. */
  readonly CommonProperties: Promise<Properties>;
  /** All nodes. */
  readonly Nodes: Collection<Node> & Deletes & Indexed<Node>;
  /** All roles. */
  readonly ResourceGroups: Collection<ResourceGroup> &
    Creates<
      ResourceGroup,
      [
        name: FieldsOf<"role create">["name"],
        properties?: FieldsOf<"role create">["properties"],
        preferredOwners?: FieldsOf<"role create">["preferredOwners"],
      ]
    > &
    Deletes &
    Indexed<ResourceGroup>;
  /** All resources. */
  readonly Resources: Collection<Resource> &
    Creates<
      Resource,
      [
        name: FieldsOf<"resource create">["name"],
        type: FieldsOf<"resource create">["type"],
        group: string | ResourceGroup,
        privateProperties?: FieldsOf<"resource create">["privateProperties"],
        dependency?: FieldsOf<"resource create">["dependency"],
      ]
    > &
    Deletes &
    Indexed<Resource>;
  /** The types that resources can have. */
  readonly ResourceTypes: Collection<ResourceType> & Indexed<ResourceType>;
  /** All cluster disks. */
  readonly Disks: Collection<Disk> &
    Creates<
      Disk,
      [
        name: FieldsOf<"disk add">["name"],
        disk: FieldsOf<"disk add">["disk"],
        fileSystem?: FieldsOf<"disk add">["fileSystem"],
        force?: FieldsOf<"disk add">["force"],
        driver?: FieldsOf<"disk add">["driver"],
      ]
    > &
    Deletes &
    Indexed<Disk>;
  /** All file servers. */
  readonly FileServers: Collection<FileServer> & Indexed<FileServer>;
  /** All shared volumes. */
  readonly SharedVolumes: Collection<SharedVolume> &
    Creates<
      SharedVolume,
      [
        name?: FieldsOf<"volume add">["name"],
        disk?: string | Disk,
        cephfs?: FieldsOf<"volume add">["cephfs"],
        cephUser?: FieldsOf<"volume add">["cephUser"],
        cephConf?: FieldsOf<"volume add">["cephConf"],
        network?: FieldsOf<"volume add">["network"],
      ]
    > &
    Deletes &
    Indexed<SharedVolume>;
  /** All virtual machines. */
  readonly VirtualMachines: Collection<VirtualMachine> &
    Creates<
      VirtualMachine,
      [
        name: FieldsOf<"vm create">["name"],
        volume?: FieldsOf<"vm create">["volume"],
        image?: FieldsOf<"vm create">["image"],
        sizeBytes?: FieldsOf<"vm create">["sizeBytes"],
        memoryMib?: FieldsOf<"vm create">["memoryMib"],
        processors?: FieldsOf<"vm create">["processors"],
        bridges?: FieldsOf<"vm create">["bridges"],
        sshKeys?: FieldsOf<"vm create">["sshKeys"],
      ]
    > &
    Deletes &
    Indexed<VirtualMachine>;
  /** The subnets that nodes share. */
  readonly Networks: Collection<Network> & Indexed<Network>;
  /** The adapters of all nodes. */
  readonly NetInterfaces: Collection<NetInterface> & Indexed<NetInterface>;
  /**
   * Give the cluster a computer account in Active Directory, or repair that account. `domain`: its name in DNS. `user`:
   * someone who may create the computer object, or has full control of a prestaged one. `password`: it is not stored.
   * `name`: of the account, at most 15 characters; default: the name of the cluster. `ou`: where a new computer object
   * goes, as OU=Servers,DC=example,DC=org.
   */
  JoinDomain(
    domain: FieldsOf<"cluster join-domain">["domain"],
    user: FieldsOf<"cluster join-domain">["user"],
    password: FieldsOf<"cluster join-domain">["password"],
    name?: FieldsOf<"cluster join-domain">["name"],
    ou?: FieldsOf<"cluster join-domain">["ou"],
  ): Promise<DomainOutcome>;
  /**
   * Remove the cluster's name from DNS, and forget its computer account. `force`: do not contact the domain: the
   * account and the DNS record stay as they are.
   */
  LeaveDomain(force?: FieldsOf<"cluster leave-domain">["force"]): Promise<DomainOutcome>;
  /** Change the password of the cluster's computer account now. This happens every 30 days anyway. */
  ChangeDomainPassword(): Promise<DomainOutcome>;
  /** Validate the cluster, and return the report. `fix`: make the repairs that findings name. */
  Validate(fix?: FieldsOf<"cluster validate">["fix"]): Promise<ValidationReport>;
  /**
   * Take a stopped domain over from libvirt, with its disks where they are. `xml`: libvirt's domain XML; the command
   * line also takes the name of a domain. `name`: default: the domain's name. `path`: a directory on shared storage for
   * its saved memory; default: the volume of its disks. `acceptedLosses`: a kind of loss to accept, so that the domain
   * is imported anyway.
   */
  ImportVirtualMachine(
    xml: FieldsOf<"vm import">["xml"],
    name?: FieldsOf<"vm import">["name"],
    path?: FieldsOf<"vm import">["path"],
    acceptedLosses?: FieldsOf<"vm import">["acceptedLosses"],
  ): Promise<ProcedureOutcome>;
  /** Set the options of all later update runs, and their schedule. `properties`: properties, as NAME=VALUE. */
  SetUpdateOptions(properties?: FieldsOf<"update set">["properties"]): Promise<void>;
  /**
   * Preview an update run: what would be installed and restarted, and where roles would be meanwhile. `properties`:
   * options for this time only, as NAME=VALUE.
   */
  StartUpdateScan(properties?: FieldsOf<"update scan">["properties"]): Promise<void>;
  /**
   * Update the nodes one after the other, while their roles run on the others. `properties`: options for this time
   * only, as NAME=VALUE.
   */
  StartUpdateRun(properties?: FieldsOf<"update run">["properties"]): Promise<void>;
  /** Stop the update run; a node that has begun to install is finished first. */
  StopUpdateRun(): Promise<void>;
  /** Raise the functional level when all nodes run the new release; afterwards no node can be downgraded. */
  UpgradeFunctionalLevel(): Promise<void>;
}

/** A node. */
export interface Node {
  /** The cluster it belongs to. */
  readonly Cluster: Cluster;
  /** Its name. */
  readonly Name: Promise<AnswerOf<"node show">["name"]>;
  /** Its number. */
  readonly NodeID: Promise<AnswerOf<"node show">["id"]>;
  /** Up, Down, Paused, Joining or StateUnknown. */
  readonly State: Promise<AnswerOf<"node show">["state"]>;
  /** Why it is in this state, as a sentence. */
  readonly Reason: Promise<AnswerOf<"node show">["reason"]["text"]>;
  /** Properties of the node. */
  readonly CommonProperties: Promise<Properties>;
  /** The roles that it owns. */
  readonly ResourceGroups: Collection<ResourceGroup> & Indexed<ResourceGroup>;
  /** Its adapters. */
  readonly NetInterfaces: Collection<NetInterface> & Indexed<NetInterface>;
  /**
   * Keep new roles off a node; its current roles stay. Waits up to `timeout` seconds, and returns true if it is still
   * pending.
   */
  Pause(timeout?: number): Promise<boolean>;
  /**
   * Move all roles off a node, and pause it. `target`: the preferred target node. Waits up to `timeout` seconds, and
   * returns true if it is still pending.
   */
  Drain(target?: string | Node, timeout?: number): Promise<boolean>;
  /**
   * Let a node host roles again. `failback`: whether the roles that were drained come back. Waits up to `timeout`
   * seconds, and returns true if it is still pending.
   */
  Resume(failback?: FieldsOf<"node resume">["failback"], timeout?: number): Promise<boolean>;
  /**
   * Remove a node from the cluster, with its vote and owner list entries. `force`: even if it is down or not drained.
   * This also replaces the cluster's keys and root token.
   */
  Evict(force?: FieldsOf<"node remove">["force"]): Promise<void>;
}

/** A role: resources that run together on one node. */
export interface ResourceGroup {
  /** The cluster it belongs to. */
  readonly Cluster: Cluster;
  /** Its name. */
  readonly Name: Promise<AnswerOf<"role show">["name"]>;
  /** Changes it. */
  SetName(value: string): Promise<void>;
  /** Online, Offline, Failed, PartialOnline, Pending or StateUnknown. */
  readonly State: Promise<AnswerOf<"role show">["state"]>;
  /** Why it is in this state, as a sentence. */
  readonly Reason: Promise<AnswerOf<"role show">["reason"]["text"]>;
  /** The node that has it; null = there is none. */
  readonly OwnerNode: Promise<Node | null>;
  /** Properties of the role. */
  readonly CommonProperties: Promise<Properties>;
  /** Its resources. */
  readonly Resources: Collection<Resource> &
    Creates<
      Resource,
      [
        name: FieldsOf<"resource create">["name"],
        type: FieldsOf<"resource create">["type"],
        privateProperties?: FieldsOf<"resource create">["privateProperties"],
        dependency?: FieldsOf<"resource create">["dependency"],
      ]
    > &
    Deletes &
    Indexed<Resource>;
  /** Its disks. */
  readonly Disks: Collection<Disk> & Indexed<Disk>;
  /** The targets of its iSCSI Target Server. */
  readonly IscsiTargets: Collection<IscsiTarget> &
    Creates<
      IscsiTarget,
      [
        target: FieldsOf<"iscsi target add">["target"],
        initiators?: FieldsOf<"iscsi target add">["initiators"],
        iqn?: FieldsOf<"iscsi target add">["iqn"],
        chapUser?: FieldsOf<"iscsi target add">["chapUser"],
        chapSecret?: FieldsOf<"iscsi target add">["chapSecret"],
        mutualUser?: FieldsOf<"iscsi target add">["mutualUser"],
        mutualSecret?: FieldsOf<"iscsi target add">["mutualSecret"],
        chap?: FieldsOf<"iscsi target add">["chap"],
      ]
    > &
    Deletes &
    Indexed<IscsiTarget>;
  /** The nodes it prefers, best first. */
  readonly PreferredOwnerNodes: Collection<Node> & Changes<Node> & Indexed<Node>;
  /**
   * Bring a role online. `node`: the node; without it, its owner. Waits up to `timeout` seconds, and returns true if it
   * is still pending.
   */
  Online(node?: string | Node, timeout?: number): Promise<boolean>;
  /** Take a role offline. Waits up to `timeout` seconds, and returns true if it is still pending. */
  Offline(timeout?: number): Promise<boolean>;
  /**
   * Move a role to another node. `node`: the target node; default: the best other node. Waits up to `timeout` seconds,
   * and returns true if it is still pending.
   */
  Move(node?: string | Node, timeout?: number): Promise<boolean>;
  /** Delete a role and its resources. `force`: even if it is online. */
  Delete(force?: FieldsOf<"role delete">["force"]): Promise<void>;
  /**
   * Give a file server a computer account in the cluster's domain, or repair it. This restarts the server. `ou`: where
   * a new computer object goes, as OU=Servers,DC=example,DC=org.
   */
  JoinDomain(ou?: FieldsOf<"role join-domain">["ou"]): Promise<DomainOutcome>;
  /**
   * Disable the computer account of a file server, and remove its name from DNS. This restarts the server. `force`: do
   * not contact the domain: the account and the DNS record stay as they are.
   */
  LeaveDomain(force?: FieldsOf<"role leave-domain">["force"]): Promise<DomainOutcome>;
}

/** A resource: a part of a role. */
export interface Resource {
  /** The cluster it belongs to. */
  readonly Cluster: Cluster;
  /** Its name. */
  readonly Name: Promise<AnswerOf<"resource show">["name"]>;
  /** Changes it. */
  SetName(value: string): Promise<void>;
  /** Online, Offline, Failed, OnlinePending, OfflinePending and others. */
  readonly State: Promise<AnswerOf<"resource show">["state"]>;
  /** Why it is in this state, as a sentence. */
  readonly Reason: Promise<AnswerOf<"resource show">["reason"]["text"]>;
  /** The name of its type. */
  readonly TypeName: Promise<AnswerOf<"resource show">["type"]>;
  /** Its type. */
  readonly Type: Promise<ResourceType>;
  /** Its role. */
  readonly Group: Promise<ResourceGroup>;
  /** The node that has it; null = there is none. */
  readonly OwnerNode: Promise<Node | null>;
  /** What it needs: [a] and ([b] or [c]); empty = nothing. */
  readonly DependencyExpression: Promise<AnswerOf<"resource show">["dependency"]>;
  /** Changes it. */
  SetDependencyExpression(value: string): Promise<void>;
  /** Properties that every resource has. */
  readonly CommonProperties: Promise<Properties>;
  /** Properties that its type has. */
  readonly PrivateProperties: Promise<Properties>;
  /** The resources that need it. */
  readonly Dependents: Collection<Resource> & Indexed<Resource>;
  /** The nodes that may run it. */
  readonly PossibleOwnerNodes: Collection<Node> & Changes<Node> & Indexed<Node>;
  /**
   * Bring a resource online, with what it depends on. Waits up to `timeout` seconds, and returns true if it is still
   * pending.
   */
  Online(timeout?: number): Promise<boolean>;
  /**
   * Take a resource offline, with what depends on it. Waits up to `timeout` seconds, and returns true if it is still
   * pending.
   */
  Offline(timeout?: number): Promise<boolean>;
  /** Simulate a failure; it counts like a real one. */
  Fail(): Promise<void>;
  /** Move an offline resource, with its dependencies and dependents, to another role. `group`: the role. */
  ChangeResourceGroup(group: string | ResourceGroup): Promise<void>;
  /** Delete a resource. `force`: even if it is online. */
  Delete(force?: FieldsOf<"resource delete">["force"]): Promise<void>;
}

/** A type of resources. */
export interface ResourceType {
  /** The cluster it belongs to. */
  readonly Cluster: Cluster;
  /** Its name. */
  readonly Name: Promise<AnswerOf<"type show">["name"]>;
  /** What it is for. */
  readonly Description: Promise<AnswerOf<"type show">["description"]>;
  /** Properties of the type. */
  readonly CommonProperties: Promise<Properties>;
  /** The resources of this type. */
  readonly Resources: Collection<Resource> & Indexed<Resource>;
}

/** A cluster disk. */
export interface Disk {
  /** The cluster it belongs to. */
  readonly Cluster: Cluster;
  /** Its name. */
  readonly Name: Promise<AnswerOf<"disk list">[number]["name"]>;
  /** What identifies it on every node. */
  readonly DiskId: Promise<AnswerOf<"disk list">[number]["id"]>;
  /** How a former owner is kept from writing. */
  readonly Driver: Promise<AnswerOf<"disk list">[number]["driver"]>;
  /** The state of its resource. */
  readonly State: Promise<AnswerOf<"disk list">[number]["state"]>;
  /** Why it is in this state, as a sentence. */
  readonly Reason: Promise<AnswerOf<"disk list">[number]["reason"]>;
  /** ext4 or xfs. */
  readonly FileSystem: Promise<AnswerOf<"disk list">[number]["fileSystem"]>;
  /** Where its owner mounts it; empty = nowhere. */
  readonly MountPoint: Promise<AnswerOf<"disk list">[number]["mountPoint"]>;
  /** Its resource, which starts, stops and moves it. */
  readonly Resource: Promise<Resource>;
  /** Its role. */
  readonly Group: Promise<ResourceGroup>;
  /** The node that has it; null = there is none. */
  readonly OwnerNode: Promise<Node | null>;
  /** The nodes that reach it. */
  readonly ReachedBy: Collection<Node> & Indexed<Node>;
  /**
   * Enlarge a disk, or use the space that was added to it at the storage. Its role keeps running. `sizeBytes`: for a
   * disk of a pool or a Ceph image: its new size, such as 20G.
   */
  Grow(sizeBytes?: FieldsOf<"disk grow">["sizeBytes"]): Promise<ProcedureOutcome>;
  /**
   * Replace or rebuild one copy of a replicated disk. Its role keeps running. `copy`: the new copy, as NODE:DEVICE, or
   * in a pool as NODE; naming a present copy rebuilds it. `force`: use the new device even if it holds data, which is
   * lost.
   */
  ReplaceCopy(
    copy: FieldsOf<"disk replace">["copy"],
    force?: FieldsOf<"disk replace">["force"],
  ): Promise<ProcedureOutcome>;
  /**
   * Create the file system of a cluster disk that lacks it, at its next start. `force`: format it even if it is not
   * empty.
   */
  Format(force?: FieldsOf<"disk format">["force"]): Promise<void>;
  /** Take a cluster disk from whatever holds it, at its next start. */
  TakeOver(): Promise<void>;
  /** Put the role of a disk on hold, so that the disk can be unmounted and repaired on its owner. */
  Suspend(): Promise<void>;
  /** Release the hold of a disk. */
  Resume(): Promise<void>;
  /** Take it out of the cluster; its data stays. */
  Delete(): Promise<void>;
}

/** A shared volume. */
export interface SharedVolume {
  /** The cluster it belongs to. */
  readonly Cluster: Cluster;
  /** Its name. */
  readonly Name: Promise<AnswerOf<"volume list">[number]["name"]>;
  /** Its directory on every node. */
  readonly Path: Promise<AnswerOf<"volume list">[number]["path"]>;
  /** Active, Paused or Unavailable: the best state that it has on a node. */
  readonly State: Promise<AnswerOf<"volume list">[number]["state"]>;
  /** Why it is in this state, as a sentence. */
  readonly Reason: Promise<AnswerOf<"volume list">[number]["reason"]>;
  /** Its state on each node, with the reason. */
  readonly NodeStates: Promise<AnswerOf<"volume list">[number]["nodes"]>;
  /** Whether it is in maintenance. */
  readonly MaintenanceMode: Promise<AnswerOf<"volume list">[number]["isInMaintenance"]>;
  /** Of its file system, in bytes; null = there is none. */
  readonly Size: Promise<AnswerOf<"volume list">[number]["sizeBytes"]>;
  /** How much of that is free; null = there is none. */
  readonly PercentFree: Promise<AnswerOf<"volume list">[number]["freePercent"]>;
  /** Its coordinator; null = there is none. */
  readonly OwnerNode: Promise<Node | null>;
  /** Its role, which moves the coordinator. */
  readonly Group: Promise<ResourceGroup>;
  /** Its server; while that is set to offline, it is in maintenance. */
  readonly Resource: Promise<Resource>;
  /** Its cluster disk; null = there is none. */
  readonly Disk: Promise<Disk | null>;
  /** The roles that use it. */
  readonly UsedBy: Collection<ResourceGroup> & Indexed<ResourceGroup>;
  /** Unmount a volume, and leave its disk unused. Its files are kept. */
  Delete(): Promise<void>;
}

/** A file server. */
export interface FileServer {
  /** The cluster it belongs to. */
  readonly Cluster: Cluster;
  /** Its NetBIOS name. */
  readonly Name: Promise<AnswerOf<"share list">[number]["name"]>;
  /** Whether all nodes serve it at once. */
  readonly ScaleOut: Promise<AnswerOf<"share list">[number]["isScaleOut"]>;
  /** Its shares, each with its state. */
  readonly Shares: Promise<AnswerOf<"share list">[number]["shares"]>;
  /** Its local users. */
  readonly Users: Promise<AnswerOf<"share list">[number]["users"]>;
  /** Its role. */
  readonly Group: Promise<ResourceGroup>;
  /** Its resource. */
  readonly Resource: Promise<Resource>;
  /**
   * Share a directory of a file server. `share`: the share. `write`: who may change files. SMB: users, @groups or
   * everyone. NFS: addresses or subnets. `read`: who may only read. `comment`: shown to clients that list the shares.
   * `rootAccess`: NFS: root on a client is root on the share. `protocol`: default: smb. `path`: on the role's disk or
   * volume; default: a directory with the share's name. Waits up to `timeout` seconds, and returns true if it is still
   * pending.
   */
  AddShare(
    share: FieldsOf<"share add">["share"],
    write?: FieldsOf<"share add">["write"],
    read?: FieldsOf<"share add">["read"],
    comment?: FieldsOf<"share add">["comment"],
    rootAccess?: FieldsOf<"share add">["rootAccess"],
    protocol?: FieldsOf<"share add">["protocol"],
    path?: FieldsOf<"share add">["path"],
    timeout?: number,
  ): Promise<boolean>;
  /**
   * Change who may use a share. `share`: the share. `write`: who may change files. SMB: users, @groups or everyone.
   * NFS: addresses or subnets. `read`: who may only read. `comment`: shown to clients that list the shares.
   * `rootAccess`: NFS: root on a client is root on the share. Waits up to `timeout` seconds, and returns true if it is
   * still pending.
   */
  SetShare(
    share: FieldsOf<"share set">["share"],
    write?: FieldsOf<"share set">["write"],
    read?: FieldsOf<"share set">["read"],
    comment?: FieldsOf<"share set">["comment"],
    rootAccess?: FieldsOf<"share set">["rootAccess"],
    timeout?: number,
  ): Promise<boolean>;
  /**
   * Stop sharing a directory. Its files are kept. `share`: the share. Waits up to `timeout` seconds, and returns true
   * if it is still pending.
   */
  RemoveShare(share: FieldsOf<"share remove">["share"], timeout?: number): Promise<boolean>;
  /**
   * Add a local user to a file server. `user`: the user. `password`: only its NT hash is sent. `groups`: the user's
   * groups; a new one is created. Waits up to `timeout` seconds, and returns true if it is still pending.
   */
  AddUser(
    user: FieldsOf<"share user add">["user"],
    password: FieldsOf<"share user add">["password"],
    groups?: FieldsOf<"share user add">["groups"],
    timeout?: number,
  ): Promise<boolean>;
  /**
   * Change the password or the groups of a file server's local user. `user`: the user. `password`: only its NT hash is
   * sent. `groups`: the user's groups; a new one is created. Waits up to `timeout` seconds, and returns true if it is
   * still pending.
   */
  SetUser(
    user: FieldsOf<"share user set">["user"],
    password?: FieldsOf<"share user set">["password"],
    groups?: FieldsOf<"share user set">["groups"],
    timeout?: number,
  ): Promise<boolean>;
  /**
   * Remove a local user from a file server and its shares. The user's files are kept. `user`: the user. Waits up to
   * `timeout` seconds, and returns true if it is still pending.
   */
  RemoveUser(user: FieldsOf<"share user remove">["user"], timeout?: number): Promise<boolean>;
  /**
   * The connected SMB clients, each with its open files. `file`: only clients that have this file open; the end of its
   * path is enough. `user`: only this user. `client`: only the client with this address. `share`: only this share.
   */
  GetSessions(
    file?: FieldsOf<"share clients">["file"],
    user?: FieldsOf<"share clients">["user"],
    client?: FieldsOf<"share clients">["client"],
    share?: FieldsOf<"share clients">["share"],
  ): Promise<readonly ShareSession[]>;
  /**
   * Disconnect the SMB clients that match, and return them. That closes all their files in the share. `file`: only
   * clients that have this file open; the end of its path is enough. `user`: only this user. `client`: only the client
   * with this address. `share`: only this share.
   */
  CloseSessions(
    file?: FieldsOf<"share close">["file"],
    user?: FieldsOf<"share close">["user"],
    client?: FieldsOf<"share close">["client"],
    share?: FieldsOf<"share close">["share"],
  ): Promise<readonly ShareSession[]>;
}

/** A target of an iSCSI Target Server. */
export interface IscsiTarget {
  /** The cluster it belongs to. */
  readonly Cluster: Cluster;
  /** Its name in its role. */
  readonly Name: Promise<AnswerOf<"iscsi list">[number]["name"]>;
  /** Its iSCSI name. */
  readonly TargetIqn: Promise<AnswerOf<"iscsi list">[number]["iqn"]>;
  /** Online, Pending, Failed or Offline. */
  readonly State: Promise<AnswerOf<"iscsi list">[number]["state"]>;
  /** Why it is Failed; null = there is none. */
  readonly Problem: Promise<AnswerOf<"iscsi list">[number]["problem"]>;
  /** Where it listens, as ADDRESS:PORT. */
  readonly Portals: Promise<AnswerOf<"iscsi list">[number]["portals"]>;
  /** The iSCSI names that may log in. */
  readonly Initiators: Promise<AnswerOf<"iscsi list">[number]["initiators"]>;
  /** The name that initiators log in with; null = there is none. */
  readonly ChapUser: Promise<AnswerOf<"iscsi list">[number]["chapUser"]>;
  /** The name that it answers with; null = there is none. */
  readonly MutualUser: Promise<AnswerOf<"iscsi list">[number]["mutualUser"]>;
  /** Its virtual disks, each with its LUN, WWID and state. */
  readonly VirtualDisks: Promise<AnswerOf<"iscsi list">[number]["disks"]>;
  /** Its role. */
  readonly Group: Promise<ResourceGroup>;
  /** Its server. */
  readonly Resource: Promise<Resource>;
  /**
   * Change who may log in to an iSCSI target. `addInitiators`: initiators that may log in from now on.
   * `removeInitiators`: initiators that lose their sessions and reservations. Waits up to `timeout` seconds, and
   * returns true if it is still pending.
   */
  ChangeInitiators(
    addInitiators?: FieldsOf<"iscsi target set">["addInitiators"],
    removeInitiators?: FieldsOf<"iscsi target set">["removeInitiators"],
    timeout?: number,
  ): Promise<boolean>;
  /**
   * Require CHAP, or turn it off. `chapUser`: initiators log in with this name and the CHAP secret; empty = no CHAP.
   * `chapSecret`: 12 to 255 characters. `mutualUser`: the target answers with this name and its secret; empty = no.
   * `mutualSecret`: 12 to 255 characters. Waits up to `timeout` seconds, and returns true if it is still pending.
   */
  SetChap(
    chapUser?: FieldsOf<"iscsi target set">["chapUser"],
    chapSecret?: FieldsOf<"iscsi target set">["chapSecret"],
    mutualUser?: FieldsOf<"iscsi target set">["mutualUser"],
    mutualSecret?: FieldsOf<"iscsi target set">["mutualSecret"],
    timeout?: number,
  ): Promise<boolean>;
  /**
   * Add a virtual disk to a target. If its file exists on the role's disk, its data is kept. `disk`: the virtual disk.
   * `size`: such as 20G. `thin`: allocate its space only when it is written. `lun`: default: the lowest that is free.
   * Waits up to `timeout` seconds, and returns true if it is still pending.
   */
  AddDisk(
    disk: FieldsOf<"iscsi disk add">["disk"],
    size: FieldsOf<"iscsi disk add">["size"],
    thin?: FieldsOf<"iscsi disk add">["thin"],
    lun?: FieldsOf<"iscsi disk add">["lun"],
    timeout?: number,
  ): Promise<boolean>;
  /**
   * Enlarge a virtual disk while it is in use. `disk`: the virtual disk. `size`: such as 20G. Waits up to `timeout`
   * seconds, and returns true if it is still pending.
   */
  GrowDisk(
    disk: FieldsOf<"iscsi disk grow">["disk"],
    size: FieldsOf<"iscsi disk grow">["size"],
    timeout?: number,
  ): Promise<boolean>;
  /**
   * Remove a virtual disk from its target. Its file is kept. `disk`: the virtual disk. Waits up to `timeout` seconds,
   * and returns true if it is still pending.
   */
  RemoveDisk(disk: FieldsOf<"iscsi disk remove">["disk"], timeout?: number): Promise<boolean>;
  /** Remove an iSCSI target that has no virtual disks. */
  Delete(): Promise<void>;
}

/** A virtual machine. */
export interface VirtualMachine {
  /** The cluster it belongs to. */
  readonly Cluster: Cluster;
  /** Its name, which is that of its role. */
  readonly Name: Promise<AnswerOf<"vm show">["name"]>;
  /** The state of its resource. */
  readonly State: Promise<AnswerOf<"vm show">["state"]>;
  /** Why it is in this state, as a sentence. */
  readonly Reason: Promise<AnswerOf<"vm show">["reason"]["text"]>;
  /** Its memory, processors, disks and networks. */
  readonly Hardware: Promise<AnswerOf<"vm show">["hardware"]>;
  /** Changes that are not in force yet. */
  readonly RestartPending: Promise<AnswerOf<"vm show">["restartPending"]>;
  /** The node that has it; null = there is none. */
  readonly OwnerNode: Promise<Node | null>;
  /** Its role. */
  readonly Group: Promise<ResourceGroup>;
  /** Its resource, which has all its settings. */
  readonly Resource: Promise<Resource>;
  /**
   * Bring a role online. `node`: the node; without it, its owner. Waits up to `timeout` seconds, and returns true if it
   * is still pending.
   */
  Start(node?: string | Node, timeout?: number): Promise<boolean>;
  /**
   * Take a role offline. `mode`: how a virtual machine is stopped, instead of by its OfflineAction. Waits up to
   * `timeout` seconds, and returns true if it is still pending.
   */
  Stop(mode?: FieldsOf<"role stop">["mode"], timeout?: number): Promise<boolean>;
  /**
   * Move a role to another node. `node`: the target node; default: the best other node. `migration`: how a virtual
   * machine moves; without it, live or else quick. Waits up to `timeout` seconds, and returns true if it is still
   * pending.
   */
  Move(node?: string | Node, migration?: FieldsOf<"role move">["migration"], timeout?: number): Promise<boolean>;
  /**
   * Change the hardware of a virtual machine: devices and media at once, if it runs. `memoryMib`: such as 512M or 4G; a
   * new machine has 1G. `processors`: a new machine has 1. `cpuModel`: a named model of QEMU; a new machine has the
   * best that all nodes support.
   */
  SetHardware(
    memoryMib?: FieldsOf<"vm set">["memoryMib"],
    processors?: FieldsOf<"vm set">["processors"],
    cpuModel?: FieldsOf<"vm set">["cpuModel"],
  ): Promise<ProcedureOutcome>;
  /**
   * Add a disk, at once if the guest allows it, or else at the next start. `addDiskBytes`: the size of a new, empty
   * disk, such as 20G. `attachDisk`: an existing file or rbd:POOL/IMAGE, with ,format=qcow2|raw. `addSharedDisk`: a
   * virtual disk of Muster's iSCSI target, as DISK or ROLE/DISK, or an iscsi:// URL.
   */
  AddDisk(
    addDiskBytes?: FieldsOf<"vm set">["addDiskBytes"],
    attachDisk?: FieldsOf<"vm set">["attachDisk"],
    addSharedDisk?: FieldsOf<"vm set">["addSharedDisk"],
  ): Promise<ProcedureOutcome>;
  /**
   * Remove a disk, at once if the guest allows it, or else at the next start. `removeDisk`: the name of a disk; its
   * data is kept.
   */
  RemoveDisk(removeDisk?: FieldsOf<"vm set">["removeDisk"]): Promise<ProcedureOutcome>;
  /**
   * Add a network adapter, at once if the guest allows it, or else at the next start. `addNetwork`: the bridge of a new
   * adapter.
   */
  AddNetwork(addNetwork?: FieldsOf<"vm set">["addNetwork"]): Promise<ProcedureOutcome>;
  /**
   * Remove a network adapter, at once if the guest allows it, or else at the next start. `removeNetwork`: the name of
   * an adapter, such as net1.
   */
  RemoveNetwork(removeNetwork?: FieldsOf<"vm set">["removeNetwork"]): Promise<ProcedureOutcome>;
  /**
   * Change its medium, at once if the guest allows it, or else at the next start. `iso`: an installation medium: a name
   * in the library, or a path that all nodes have.
   */
  SetIso(iso?: FieldsOf<"vm set">["iso"]): Promise<ProcedureOutcome>;
  /**
   * Grow a disk of a virtual machine, running or stopped. `sizeBytes`: the new size, such as 40G. `disk`: its name, if
   * there are several.
   */
  ResizeDisk(
    sizeBytes: FieldsOf<"vm resize">["sizeBytes"],
    disk?: FieldsOf<"vm resize">["disk"],
  ): Promise<ProcedureOutcome>;
  /** Its snapshots, oldest first. */
  GetSnapshots(): Promise<readonly VmSnapshot[]>;
  /**
   * Take a snapshot of all disks of a virtual machine at one instant, running or stopped. `snapshot`: the name of the
   * snapshot.
   */
  CreateSnapshot(snapshot: FieldsOf<"vm snapshot create">["snapshot"]): Promise<ProcedureOutcome>;
  /**
   * Return the disks of a stopped virtual machine to a snapshot. Later data and saved memory are lost. `snapshot`: the
   * name of the snapshot.
   */
  RevertToSnapshot(snapshot: FieldsOf<"vm snapshot revert">["snapshot"]): Promise<ProcedureOutcome>;
  /** Delete a snapshot. The disks stay as they are. `snapshot`: the name of the snapshot. */
  DeleteSnapshot(snapshot: FieldsOf<"vm snapshot delete">["snapshot"]): Promise<ProcedureOutcome>;
  /** Its hardware as libvirt's domain XML. */
  Export(): Promise<{ readonly xml: string }>;
  /**
   * Delete a virtual machine that is off. By default its disks are kept. `deleteFiles`: also delete the disks that
   * Muster created for it, with their snapshots.
   */
  Delete(deleteFiles?: FieldsOf<"vm delete">["deleteFiles"]): Promise<ProcedureOutcome>;
}

/** A network: a subnet that nodes share. */
export interface Network {
  /** The cluster it belongs to. */
  readonly Cluster: Cluster;
  /** Its name. */
  readonly Name: Promise<AnswerOf<"network show">["name"]>;
  /** Changes it. */
  SetName(value: string): Promise<void>;
  /** Its id. */
  readonly NetworkID: Promise<AnswerOf<"network show">["id"]>;
  /** Up, Partitioned, Down, Unavailable or StateUnknown. */
  readonly State: Promise<AnswerOf<"network show">["state"]>;
  /** Properties of the network. */
  readonly CommonProperties: Promise<Properties>;
  /** Its adapters. */
  readonly NetInterfaces: Collection<NetInterface> & Indexed<NetInterface>;
}

/** An adapter of a node. */
export interface NetInterface {
  /** The cluster it belongs to. */
  readonly Cluster: Cluster;
  /** Its name: node - adapter. */
  readonly Name: Promise<AnswerOf<"interface list">[number]["name"]>;
  /** Up, Unreachable, Failed, Unavailable or StateUnknown. */
  readonly State: Promise<AnswerOf<"interface list">[number]["state"]>;
  /** Its addresses. */
  readonly Addresses: Promise<AnswerOf<"interface list">[number]["addresses"]>;
  /** Its node. */
  readonly Node: Promise<Node>;
  /** Its network. */
  readonly Network: Promise<Network>;
  /** Properties of the adapter. */
  readonly CommonProperties: Promise<Properties>;
}
