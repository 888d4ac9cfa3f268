import { propertyTable } from "./definition.ts";

/** Common properties of a network (Windows: properties of nodes, networks and sets). */
export const networkProperties = propertyTable([
  {
    name: "AdminExtensions",
    type: "string",
    default: "",
    stored: true,
    description: "Stored for administration tools.",
  },
  {
    name: "AdmitsContainers",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 1,
    description:
      "Muster's own: 1 = containers may connect into it, with their node's address, although only the cluster uses it.",
  },
  {
    name: "Address",
    type: "string",
    default: "",
    readOnly: true,
    computed: true,
    description: "Its first IPv4 prefix.",
  },
  { name: "AddressMask", type: "string", default: "", readOnly: true, computed: true, description: "Its subnet mask." },
  { name: "AutoMetric", type: "number", default: 1, minimum: 0, maximum: 1, description: "1 = Metric is computed." },
  { name: "Description", type: "string", default: "", description: "Free text." },
  {
    name: "IPv4Addresses",
    type: "stringList",
    default: [],
    readOnly: true,
    computed: true,
    description: "Its IPv4 prefixes.",
  },
  {
    name: "IPv4PrefixLengths",
    type: "stringList",
    default: [],
    readOnly: true,
    computed: true,
    description: "Their lengths.",
  },
  {
    name: "IPv6Addresses",
    type: "stringList",
    default: [],
    readOnly: true,
    computed: true,
    description: "Its IPv6 prefixes.",
  },
  {
    name: "IPv6PrefixLengths",
    type: "stringList",
    default: [],
    readOnly: true,
    computed: true,
    description: "Their lengths.",
  },
  {
    name: "Metric",
    type: "number",
    default: 100,
    minimum: 1,
    maximum: 268_435_455,
    description: "Messages between nodes use the network with the lowest metric; setting it clears AutoMetric.",
  },
  { name: "Name", type: "string", default: "", readOnly: true, computed: true, description: "Its name." },
  {
    name: "Private",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 1,
    description:
      "Muster's own: 1 = only the nodes are on it, so replication, volumes and CTDB are not encrypted there. Any " +
      "machine on it could change their data.",
  },
  {
    name: "Role",
    type: "number",
    default: 3,
    minimum: 0,
    maximum: 3,
    words: { none: 0, cluster: 1, both: 3 },
    description: "Who uses it: none, only the cluster, or both the cluster and clients.",
  },
]);
