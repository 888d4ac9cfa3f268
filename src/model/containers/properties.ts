import { builtInTable } from "../properties/definition.ts";
import { healthCheckProperties } from "../properties/health-checks.ts";
import { DATA_DIRECTORY, PORT } from "../properties/references.ts";
import { IMAGE } from "./images.ts";
import { OPTIONS } from "./options.ts";
import { PORTS } from "./ports.ts";
import { FILES } from "./secret-files.ts";
import { VOLUME_LIST, VOLUMES } from "./volumes.ts";

const TEXT = { type: "string", default: "", onChange: "restart" } as const;
const LIST = { type: "stringList", default: [], onChange: "restart", items: "values" } as const;
const SWITCH = { type: "number", default: 0, minimum: 0, maximum: 1, onChange: "restart" } as const;

/** The name of the container of `role create --image`. */
export const MAIN_CONTAINER = "main";

/**
 * The health check properties that differ from those of a program: Podman starts a command in the container, which
 * takes longer.
 */
const HEALTH_CHECKS: Readonly<Record<string, object>> = {
  HealthCheckCommand: { description: "A program that runs in the container, and whose exit code 0 means alive." },
  HealthCheckTimeout: { default: 30_000 },
};

/** The private properties of a Container. */
export const containerProperties = builtInTable([
  {
    ...TEXT,
    name: IMAGE,
    required: true,
    description: "The image, with its digest. Change it with: muster role set-image",
  },
  {
    ...TEXT,
    name: "ContainerName",
    default: MAIN_CONTAINER,
    description: "The name by which commands and the other containers of its role find it.",
  },
  { ...LIST, name: "Aliases", description: "Further names by which the other containers of its role find it." },
  { ...TEXT, name: "Hostname", description: "Its own host name; empty = ContainerName." },
  {
    ...TEXT,
    name: "Entrypoint",
    secret: "byForm",
    description: "Replaces the entry point of the image, and its command. Quoted as for a shell; '' = none.",
  },
  {
    ...TEXT,
    name: "Command",
    secret: "byForm",
    description: "Replaces the command of the image. Quoted as for a shell. %PORT% is Port, and %ADDRESS% its own one.",
  },
  {
    ...LIST,
    name: "Environment",
    secret: "byName",
    description: "NAME=VALUE pairs for the container. A value is secret unless it is written plain:VALUE.",
  },
  { ...TEXT, name: "User", description: "USER or USER:GROUP of the image, by name or number; empty = its default." },
  {
    name: PORT,
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 65_535,
    onChange: "restart",
    description: "A TCP port that is published under its own number, checked, and passed as PORT; 0 = none.",
  },
  {
    ...LIST,
    name: PORTS,
    description:
      "Further ports that are published at the role's address, such as 8080:80, 53/udp or 5000-5010/udp. Without " +
      "Port or a health check, it is healthy while one of these accepts TCP connections.",
  },
  {
    ...TEXT,
    name: DATA_DIRECTORY,
    onChange: "data",
    description: "The directory of its volumes, on a cluster disk that it depends on.",
  },
  {
    ...LIST,
    name: VOLUMES,
    items: VOLUME_LIST,
    description:
      "Each is like '/var/lib/app source=NAME readonly=1'. The source is a directory in DataDirectory, or a path of " +
      "the node. Add one with: muster role keep",
  },
  {
    ...LIST,
    name: "DisposablePaths",
    onChange: "live",
    description: "Paths outside its volumes whose files may be lost, so that 'muster status' does not report them.",
  },
  {
    ...LIST,
    name: FILES,
    secret: true,
    description: "PATH=CONTENT pairs, in base64: read-only files that stay in memory, such as /run/secrets/password.",
  },
  { ...LIST, name: "ExtraHosts", description: "NAME=ADDRESS pairs for its /etc/hosts. host-gateway is the node." },
  { ...LIST, name: "NameServers", description: "The addresses of its DNS servers; none = those of the node." },
  { ...LIST, name: OPTIONS, description: "Further options of 'podman run', each as one word, such as --shm-size=1g." },
  {
    ...SWITCH,
    name: "NodeNetwork",
    description: "1 = it uses the node's network, where all its ports are open. Ports below 1024 also need NodeUsers.",
  },
  {
    ...SWITCH,
    name: "NodeUsers",
    description: "1 = its root is the node's root, as devices and shared volumes need. 0 = its role has its own ids.",
  },
  {
    ...TEXT,
    name: "Completion",
    default: "never",
    oneOf: ["never", "allowed", "awaited"],
    description:
      "never = every exit is a failure. allowed = it stays online after the exit code 0. awaited = it is online " +
      "only after that, as a migration that other containers wait for.",
  },
  ...healthCheckProperties.map((one) => ({ ...one, ...HEALTH_CHECKS[one.name] })),
  {
    name: "StopTimeout",
    type: "number",
    // As long as Podman and Docker wait.
    default: 10_000,
    minimum: 0,
    maximum: 3_600_000,
    unit: "ms",
    onChange: "live",
    description: "Time it has to exit after the stop signal of its image; then it is killed, with a warning.",
  },
]);

/** The private properties of a Container Network. */
export const containerNetworkProperties = builtInTable([
  {
    ...TEXT,
    name: "Subnet",
    description:
      "The private IPv4 network, such as 192.168.200.0/24. No other role of a node may have it. Empty = one of " +
      "10.252.0.0/14, or of 172.24.0.0/14 if the node has an address there.",
  },
  {
    ...TEXT,
    name: "ComposeFile",
    onChange: "generated",
    atStandby: "same",
    description: "The compose file that the containers were last made from. `cluster export` refers to it.",
  },
  {
    name: "ComposeOverrides",
    type: "stringList",
    default: [],
    items: "values",
    onChange: "generated",
    atStandby: "same",
    description: "The further compose files that were given with that file.",
  },
  {
    name: "ComposeProfiles",
    type: "stringList",
    default: [],
    items: "values",
    onChange: "generated",
    atStandby: "same",
    description: "The profiles that were given with that file.",
  },
  {
    name: "ComposeVariables",
    type: "stringList",
    default: [],
    items: "values",
    secret: true,
    onChange: "generated",
    atStandby: "same",
    description: "The variables that were given with that file, each as NAME=VALUE.",
  },
]);
