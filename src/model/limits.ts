/**
 * The limits that users can meet. Each is above real use, and docs/reference/limits.md is made from them. Past a limit,
 * throw `beyond` of errors.ts. A bound on Muster's own work, such as the length of a queue, stays beside its code.
 */

import { NODES_MAX } from "./identifiers.ts";

export interface Limit {
  readonly max: number;
  /** "" counts objects. */
  readonly unit: "" | "bytes" | "characters" | "levels";
  /** The subject of "… is limited to". */
  readonly what: string;
}

const KIB = 1024;
const MIB = 1024 * KIB;

const count = (max: number, objects: string): Limit => ({ max, unit: "", what: `The number of ${objects}` });
const size = (max: number, of: string): Limit => ({ max, unit: "bytes", what: `The size of ${of}` });
const length = (max: number, of: string): Limit => ({ max, unit: "characters", what: `The length of ${of}` });
const nesting = (max: number, of: string): Limit => ({ max, unit: "levels", what: `The nesting of ${of}` });

const files = {
  clusterFile: size(4 * MIB, "a cluster file or a configuration of load balancing"),
  expandedClusterFile: size(16 * MIB, "a cluster file with its aliases (*name) written out"),
  referredFile: size(MIB, "a file that a cluster file refers to"),
  composeFile: size(256 * KIB, "a compose file, and of each file that it reads,"),
  composeFiles: count(32, "compose files of a role"),
  expandedComposeFile: size(2 * MIB, "a compose file with its aliases (*name) written out"),
  yamlTokens: count(1_000_000, "keys, values, punctuation marks and line breaks of a YAML file"),
  yamlNesting: nesting(32, "a YAML file"),
  secretFile: size(64 * KIB, "a file with a password or a token"),
  clusterBackup: size(128 * MIB, "a backup of the cluster's configuration"),
  optionFile: size(MIB, "any other file that a command reads as text"),
  xmlNesting: nesting(48, "an XML document"),
  xmlElements: count(50_000, "elements of an XML document"),
  cib: size(16 * MIB, "a CIB of Pacemaker"),
  keepalivedFile: size(MIB, "a configuration of keepalived, with the files that it includes,"),
  keepalivedNesting: nesting(16, "the blocks of a configuration of keepalived"),
  includedFiles: count(256, "files that a configuration of keepalived includes"),
  includeNesting: nesting(8, "the files that a configuration of keepalived includes"),
};

const objects = {
  nodes: count(NODES_MAX, "nodes"),
  name: length(64, "a name"),
  roles: count(10_000, "roles, with their instances,"),
  resourcesOfRole: count(256, "resources in a role"),
  /** A restore creates a resource with one command. */
  resourceSettings: size(60 * KIB, "the settings of a resource"),
  dependency: length(8_192, "a dependency expression"),
  startOrders: count(500, "start orders"),
  affinityRules: count(1_000, "affinity rules"),
  rolesOfAffinityRule: count(1_000, "roles in an affinity rule"),
  faultDomains: count(1_000, "fault domains"),
  resourceTypes: count(1_000, "resource types"),
  propertiesOfType: count(256, "properties of a type"),
  users: count(1_000, "users"),
  realms: count(16, "realms"),
  alerts: count(100, "alerts"),
  adaptersOfNode: count(32, "adapters of a node"),
  addressesOfAdapter: count(32, "addresses of an adapter"),
  pools: count(16, "pools"),
  volumes: count(64, "volumes"),
  shares: count(256, "shares, users or groups of a file server"),
  backupTargets: count(16, "backup targets"),
  backupJobs: count(32, "backup jobs"),
};

const requests = {
  request: size(64 * KIB, "a request"),
  procedureRequest: size(MIB, "a request that starts a procedure, or asks what-if,"),
  /** It is one entry of the log. */
  command: size(64 * KIB, "one change, such as a batch,"),
  documentRequest: size(16 * MIB, "a request with a cluster file"),
  loginRequest: size(16 * KIB, "a request to log in"),
  /** Parsing cannot be done in slices. */
  userRequest: size(MIB, "a request of a user without full access"),
  userXmlRequest: size(64 * KIB, "an XML request of a user without full access"),
  wrongTokens: count(20, "wrong tokens from one address in a minute"),
};

const store = {
  keys: count(100_000, "keys"),
  key: length(256, "a key"),
  value: length(16_384, "a value"),
  /** Half of what a backup may have, so that each one can be restored. */
  store: size(64 * MIB, "all keys and values"),
  batch: count(1_000, "operations in a batch"),
};

const loadBalancing = {
  portRules: count(64, "port rules"),
  balancedAddresses: count(64, "virtual addresses, or dedicated addresses of a host,"),
};

/** By the headings of the page. */
export const LIMITS_BY_SUBJECT = {
  Files: files,
  Objects: objects,
  "Keys and values": store,
  Requests: requests,
  "Load balancing": loadBalancing,
};

export const limits = { ...files, ...objects, ...store, ...requests, ...loadBalancing };
