import { builtInTable } from "./definition.ts";
import { configurationTestProperties, healthCheckProperties } from "./health-checks.ts";
import { DATA_DIRECTORY } from "./references.ts";

export const SERVICE_NAME = "ServiceName";
export const STOPS_OTHER_COPIES = "StopOtherCopies";
export const ADDS_ROLE_SETTINGS = "AddRoleSettings";
export const SERVICE_DIRECTORIES = "ServiceDirectories";
export const LOCAL_DATA = "LocalData";
/** The functional level that has that property. */
export const LOCAL_DATA_LEVEL = 8;

export const localDataProperty = {
  name: LOCAL_DATA,
  type: "number",
  default: 0,
  minimum: 0,
  maximum: 1,
  onChange: "live",
  description:
    "1 = its data need no disk of the role. They are shared in another way, or each node has its own, as for a " +
    "cache. After a failover, clients get what that node has.",
} as const;

export const genericServiceProperties = builtInTable([
  {
    name: SERVICE_NAME,
    type: "string",
    default: "",
    required: true,
    onChange: "restart",
    description: "The systemd unit, as systemctl names it: redis-server, or postgresql@15-main.",
  },
  {
    name: "StartupParameters",
    secret: "byForm",
    type: "string",
    default: "",
    onChange: "restart",
    description: "Arguments that are added to those in the unit; quotes and backslashes as in a shell.",
  },
  {
    name: "Environment",
    secret: "byName",
    type: "stringList",
    default: [],
    onChange: "restart",
    items: "values",
    description:
      "NAME=VALUE pairs added to the environment of the service. The unit's EnvironmentFile= takes precedence.",
  },
  {
    name: STOPS_OTHER_COPIES,
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 1,
    onChange: "live",
    description:
      "1 = a copy that the cluster did not start is stopped, wherever it runs, unless the role is on hold. 0 = it is " +
      "reported, and the role does not start on another node while it runs.",
  },
  {
    name: ADDS_ROLE_SETTINGS,
    type: "number",
    default: 1,
    minimum: 0,
    maximum: 1,
    onChange: "restart",
    description:
      "1 = redis-server, cups and kea-dhcp4-server are started with what they need in a role, such as its address. " +
      "Their own files are not changed. 0 = only their own configuration applies.",
  },
  {
    name: DATA_DIRECTORY,
    type: "string",
    default: "",
    onChange: "data",
    description:
      "A directory on a disk that all nodes of the role can reach. The service keeps its data there, and not on the " +
      "node. The node's existing data is copied at the first start.",
  },
  {
    name: SERVICE_DIRECTORIES,
    type: "stringList",
    default: [],
    onChange: "data",
    items: "values",
    description:
      "Directories of the service that are kept in DataDirectory, such as /var/lib/redis. " +
      "Muster knows those of Redis, Valkey, CUPS, Kea, PostgreSQL and MariaDB.",
  },
  localDataProperty,
  ...healthCheckProperties,
  ...configurationTestProperties,
]);
