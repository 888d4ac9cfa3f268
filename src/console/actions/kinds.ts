/** The kinds of things that the console shows, and where. The names are the nouns of the command line. */

interface KindOfThing {
  /** For people: "Virtual machine". */
  readonly title: string;
  /** The page that lists them, and offers the actions that need no existing one. */
  readonly list: string;
  /** Each has a page of its own, below the list. */
  readonly hasPage?: true;
}

export const kinds = {
  cluster: { title: "Cluster", list: "/cluster" },
  configuration: { title: "Configuration", list: "/backup" },
  domain: { title: "Domain", list: "/domain" },
  database: { title: "Key", list: "/database" },
  role: { title: "Role", list: "/roles", hasPage: true },
  resource: { title: "Resource", list: "/resources", hasPage: true },
  replica: { title: "Replica", list: "/roles" },
  postgresql: { title: "PostgreSQL", list: "/roles" },
  rule: { title: "Affinity rule", list: "/affinity-rules", hasPage: true },
  order: { title: "Start order", list: "/start-orders", hasPage: true },
  type: { title: "Resource type", list: "/resource-types" },
  vm: { title: "Virtual machine", list: "/machines", hasPage: true },
  image: { title: "Image", list: "/images" },
  node: { title: "Node", list: "/nodes", hasPage: true },
  site: { title: "Site", list: "/sites", hasPage: true },
  pool: { title: "Pool", list: "/pools", hasPage: true },
  disk: { title: "Disk", list: "/disks", hasPage: true },
  volume: { title: "Shared volume", list: "/volumes", hasPage: true },
  "iscsi target": { title: "iSCSI target", list: "/iscsi" },
  "iscsi disk": { title: "Virtual disk", list: "/iscsi" },
  share: { title: "Share", list: "/shares", hasPage: true },
  "share user": { title: "Share user", list: "/share-users" },
  backup: { title: "Backup", list: "/backups" },
  "backup target": { title: "Backup target", list: "/backups" },
  "backup job": { title: "Backup job", list: "/backups" },
  standby: { title: "Standby", list: "/standby" },
  network: { title: "Network", list: "/networks", hasPage: true },
  witness: { title: "Witness", list: "/quorum" },
  alert: { title: "Alert", list: "/alerts", hasPage: true },
  operation: { title: "Operation", list: "/operations" },
  validation: { title: "Validation", list: "/validation" },
  update: { title: "Update run", list: "/updates" },
  user: { title: "User", list: "/users", hasPage: true },
  "second-factor": { title: "Second factor", list: "/users" },
  realm: { title: "Realm", list: "/users" },
  nlb: { title: "Load balancing", list: "/balancing" },
  "nlb host": { title: "Host", list: "/balancing" },
  "nlb rule": { title: "Port rule", list: "/balancing" },
  "nlb address": { title: "Address", list: "/balancing" },
} as const satisfies Record<string, KindOfThing>;

export type Kind = keyof typeof kinds;

export function hasPage(kind: Kind): boolean {
  return "hasPage" in kinds[kind];
}

/** The address of one object's page, or of its list if it has no page. @param tab "settings"; "" = its overview */
export function pathOf(kind: Kind, name: string, tab = ""): string {
  const { list } = kinds[kind];
  return hasPage(kind) ? `${list}/${encodeURIComponent(name)}${tab && `/${tab}`}` : list;
}
