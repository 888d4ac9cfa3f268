import type { AnswerOf } from "../client/queries.ts";
import type { FieldsOf } from "../model/commands/index.ts";
import type { Changes, Collection, Creates, Deletes, Everything, Indexed, Properties } from "./types.ts";

/** Made by `npm run docs` from src/automation/declaration.ts; do not edit. */

/** A cluster. */
export interface Cluster extends Everything {
  /** Its name. */
  readonly Name: Promise<AnswerOf<"cluster show">["name"]>;
  /** Changes it. */
  SetName(value: string): Promise<void>;
  /** Active, or Waiting when the node that answers is in no active view. */
  readonly State: Promise<AnswerOf<"cluster show">["state"]>;
  /** Sentences about what is not as it should be. */
  readonly Problems: Promise<AnswerOf<"cluster show">["problems"]>;
  /** The version of Muster on the node that answers. */
  readonly Version: Promise<AnswerOf<"cluster show">["answeredBy"]["version"]>;
  /** NodeMajority or NodeAndWitnessMajority. */
  readonly QuorumType: Promise<AnswerOf<"quorum show">["type"]>;
  /** The witness; null = there is none. */
  readonly QuorumWitness: Promise<AnswerOf<"quorum show">["witness"]>;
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
  readonly Disks: Collection<Disk> & Deletes & Indexed<Disk>;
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
      ]
    > &
    Deletes &
    Indexed<SharedVolume>;
  /** The subnets that nodes share. */
  readonly Networks: Collection<Network> & Indexed<Network>;
  /** The adapters of all nodes. */
  readonly NetInterfaces: Collection<NetInterface> & Indexed<NetInterface>;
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
  /** Place nothing more on a node; its roles stay. */
  Pause(): Promise<void>;
  /**
   * Move all roles away from a node and place nothing there. `target`: the node that takes them, as far as it can.
   * Waits up to `timeout` seconds, and returns true when it still goes on then.
   */
  Drain(target?: string | Node, timeout?: number): Promise<boolean>;
  /**
   * Let a node host roles again. `failback`: whether the roles that were drained come back. Waits up to `timeout`
   * seconds, and returns true when it still goes on then.
   */
  Resume(failback?: FieldsOf<"node resume">["failback"], timeout?: number): Promise<boolean>;
  /**
   * Remove a node from the cluster: its vote and its places in lists of owners end. `force`: also when it is not
   * drained.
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
  /** The nodes it prefers, best first. */
  readonly PreferredOwnerNodes: Collection<Node> & Changes<Node> & Indexed<Node>;
  /**
   * Bring a role online. `node`: the node; without it, its owner. Waits up to `timeout` seconds, and returns true when
   * it still goes on then.
   */
  Online(node?: string | Node, timeout?: number): Promise<boolean>;
  /** Take a role offline. Waits up to `timeout` seconds, and returns true when it still goes on then. */
  Offline(timeout?: number): Promise<boolean>;
  /**
   * Move a role to another node. `node`: the node; without it, the best other one. Waits up to `timeout` seconds, and
   * returns true when it still goes on then.
   */
  Move(node?: string | Node, timeout?: number): Promise<boolean>;
  /** Delete a role and its resources. `force`: also when it is online. */
  Delete(force?: FieldsOf<"role delete">["force"]): Promise<void>;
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
   * Bring a resource online, with what it depends on. Waits up to `timeout` seconds, and returns true when it still
   * goes on then.
   */
  Online(timeout?: number): Promise<boolean>;
  /**
   * Take a resource offline, with what depends on it. Waits up to `timeout` seconds, and returns true when it still
   * goes on then.
   */
  Offline(timeout?: number): Promise<boolean>;
  /** Simulate a failure; it counts like a real one. */
  Fail(): Promise<void>;
  /** Move an offline resource, with all it is connected with, to another role. `group`: the role. */
  ChangeResourceGroup(group: string | ResourceGroup): Promise<void>;
  /** Delete a resource. `force`: also when it is online. */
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
   * Create the file system of a cluster disk that lacks it, at its next start. `force`: format it even if it is not
   * empty.
   */
  Format(force?: FieldsOf<"disk format">["force"]): Promise<void>;
  /** Take a cluster disk from whatever holds it, at its next start. */
  TakeOver(): Promise<void>;
  /** Put the role of a disk on hold, so that the disk can be unmounted and repaired on its owner. */
  Suspend(): Promise<void>;
  /** End the maintenance of a disk. */
  Resume(): Promise<void>;
  /** Take it out of the cluster; its data stay. */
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
  /** Return the disk of a volume to Available Storage. The role of the volume must be offline. */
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
