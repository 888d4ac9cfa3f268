import type { ErrorDefinition } from "./definition.ts";

/** This machine, its disk and its membership. */
export const hostErrors = {
  MUSTER_DATABASE_UNWRITABLE: {
    httpStatus: 500,
    exitCode: 74,
    message: "The database directory {path} cannot be written: {problem}.",
    next: "Give this user write access to it, or choose another with --directory.",
  },
  MUSTER_DATABASE_IN_USE: {
    httpStatus: 500,
    exitCode: 74,
    message: "The database {path} is in use by another process.",
    next: "Another node or cluster uses this directory. Stop it, or choose another directory with --directory.",
  },
  MUSTER_DATABASE_CORRUPT: {
    httpStatus: 500,
    exitCode: 74,
    message: "The database {path} is damaged: {problem}.",
    next: "It was renamed to {aside}. The node fetches a new copy as soon as a node with a good copy is up.",
  },
  MUSTER_DATABASE_CORRUPT_ALONE: {
    httpStatus: 500,
    exitCode: 74,
    message: "The database {path} is damaged ({problem}) and there is no other node to copy from.",
    next: "Restore {path} from a file system backup, or remove it to start an empty cluster.",
  },
  MUSTER_DATABASE_FORMAT: {
    httpStatus: 500,
    exitCode: 78,
    message: "The database {path} was written by a newer release (format {found}, this release reads up to {known}).",
    next: "Install the release that wrote it, or choose another directory with --directory.",
  },
  MUSTER_FILE_DAMAGED: {
    httpStatus: 500,
    exitCode: 78,
    message: "The file {path} cannot be used: {problem}.",
    next: "Restore it from a file system backup, or copy it from another node.",
  },
  MUSTER_DISK_FULL: {
    httpStatus: 507,
    exitCode: 74,
    message: "The disk of {path} is full.",
    next: "Free some space. The node then rejoins by itself.",
  },
  MUSTER_COMPONENT_NOT_STARTED: {
    httpStatus: 500,
    exitCode: 75,
    message: "The {component} of this node did not start: {problem}.",
    next:
      "If it was not ready in time, the machine is probably overloaded or short of memory. If it exited, the log " +
      "of the service has its output. Afterwards: muster node start",
  },
  MUSTER_DIRECTORY_IN_USE: {
    httpStatus: 500,
    exitCode: 73,
    message: "Another cluster already runs in {path} (process {processId}).",
    next: "Stop it, or choose another with --directory.",
  },
  MUSTER_DIRECTORY_OTHER_CLUSTER: {
    httpStatus: 500,
    exitCode: 78,
    message: "{path} belongs to cluster '{found}', not '{wanted}'.",
    next: "Choose another directory, or give the name of that cluster with --name.",
  },
  MUSTER_VERSION_MISMATCH: {
    httpStatus: 500,
    exitCode: 78,
    message: "Node {node} uses protocol version {theirs}, this node uses {ours}.",
    next: "Install the same version of Muster on both.",
  },
  MUSTER_SERVICE_TOO_OLD: {
    httpStatus: 501,
    exitCode: 69,
    message:
      "The node runs an earlier release of Muster, which cannot carry out this '{request}'. Nothing was changed.",
    next: "Upgrade and restart its service, or use a node that was upgraded. To see the releases: muster node list",
  },
  MUSTER_LEVEL_UNSUPPORTED: {
    httpStatus: 500,
    exitCode: 78,
    message: "The cluster is at functional level {level}, and build {build} of this node supports only {levels}.",
    next: "Install a release that supports level {level}, and start the node again.",
  },
  MUSTER_LEVEL_TOO_LOW: {
    httpStatus: 409,
    exitCode: 65,
    message: "{what} needs functional level {needed}, and the cluster is at level {level}.",
    next: "When all nodes run the new release, raise the level: muster cluster upgrade",
  },
  MUSTER_UPGRADE_NOT_READY: {
    httpStatus: 409,
    exitCode: 75,
    message: "The functional level cannot be raised to {level}: {problem}.",
    next: "All nodes must be up and run the new release. Next: muster node list",
  },
  MUSTER_NODE_IN_USE: {
    httpStatus: 409,
    exitCode: 73,
    message: "Node {node} is already running in another process: {problem}.",
    next: "Stop that process, or start this node under another number.",
  },
  MUSTER_PROGRAM_MISSING: {
    httpStatus: 500,
    exitCode: 69,
    message: "The program '{program}' is not installed.",
    next: "Install it: apt-get install {package}",
  },
  MUSTER_NOT_ROOT: { httpStatus: 403, exitCode: 77, message: "{what} needs root.", next: "Run it as root." },
  MUSTER_ALREADY_MEMBER: {
    httpStatus: 409,
    exitCode: 73,
    message: "This machine is already node {node} of cluster '{cluster}' ({path}).",
    next:
      "Nothing was changed. If that is the cluster you want, see: muster status. Otherwise first remove it, on " +
      "another node of that cluster: muster node remove {node}. If it was removed while this " +
      "machine was off: muster node reset --force. If it is the only node: muster cluster destroy",
  },
  MUSTER_NOT_MEMBER: {
    httpStatus: 409,
    exitCode: 78,
    message: "This machine is not a member of a cluster: {path} has no configuration.",
    next: "Create a cluster: muster cluster create NAME. Or join one: muster node join TOKEN",
  },
  MUSTER_JOIN_TOKEN_UNKNOWN: {
    httpStatus: 403,
    exitCode: 77,
    message: "The join token is from another cluster, or it has expired.",
    next: "Make a new one on a node of the cluster: muster node token",
  },
  MUSTER_JOIN_TOKEN_USED: {
    httpStatus: 403,
    exitCode: 77,
    message: "The join token has already been used, by node {node}.",
    next: "Make a new one on a node of the cluster: muster node token",
  },
  MUSTER_JOIN_PORT_CLOSED: {
    httpStatus: 409,
    exitCode: 113,
    message: "The machine cannot join: {problem}.",
    next: "Open TCP 3343 and 3344, and UDP 3343 to 3345 and 5405 to 5412, between all nodes. The token stays valid.",
  },
  MUSTER_OTHER_CLUSTER: {
    httpStatus: 403,
    exitCode: 77,
    message: "The certificate of the server at {address} is not signed by the expected authority.",
    next:
      "Check the address and authority.pem. For the names in a certificate that you have installed, the system must " +
      "trust its issuer instead. To join, make a new token on a node: muster node token",
  },
  MUSTER_KEYS_UNAVAILABLE: {
    httpStatus: 409,
    exitCode: 113,
    message: "The keys cannot be replaced: {problem}.",
    next: "See: muster status",
  },
  MUSTER_CLOCKS_APART: {
    httpStatus: 409,
    exitCode: 113,
    message: "The clock of {node} differs from the cluster's clock by {seconds} s. At most {limit} s are allowed.",
    next: "Synchronize both with the same time server (chrony or systemd-timesyncd), then try again.",
  },
  MUSTER_SERVICE_ENDED: {
    httpStatus: 500,
    exitCode: 1,
    message: "{name} exited while it was starting: {problem}",
    next: "See its log: {path}",
  },
  MUSTER_SERVICE_RUNS: {
    httpStatus: 409,
    exitCode: 73,
    message: "The Cluster Service of this machine is already running (process {processId}).",
    next: "See: muster status",
  },
  MUSTER_NEEDS_CAPABILITY: {
    httpStatus: 500,
    exitCode: 77,
    message: "{what} needs the capability {capability}.",
    next: "Run the service as root, or give its systemd unit AmbientCapabilities={capability}.",
  },
  MUSTER_LIBRARY_MISSING: {
    httpStatus: 500,
    exitCode: 78,
    message: "The library {library} could not be loaded: {problem}.",
    next: "Install the package {package}.",
  },
  MUSTER_INTERNAL: {
    httpStatus: 500,
    exitCode: 70,
    message: "Internal error: {problem}",
    next: "Please report this, with the output of: muster events --json",
  },
} as const satisfies Record<string, ErrorDefinition>;
