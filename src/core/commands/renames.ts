import { INCIDENT_KINDS } from "../../model/alerts/incidents.ts";
import { diskOf } from "../../model/storage/disks.ts";
import { quoteWord } from "../../model/text/quote.ts";
import { renameNetworksOfCluster, renameNetworksOfResource } from "../networks/names.ts";
import { foldName } from "../state/order.ts";
import type { ClusterState } from "../state/state.ts";
import type { Table } from "../state/table.ts";

/** Records refer to each other by id. The few that hold a name are rewritten in the command that changes it. */

/** The new names, by the former ones. */
type Names = ReadonlyMap<string, string>;
type Renames = Readonly<Record<"role" | "resource" | "network", Names>>;

/** The commands that have the name of a role behind their verb. */
const NOUNS_OF_ROLES = "role|vm snapshot|vm(?! snapshot )|replica|postgresql|backup";

/** To be called after `followStartedValues`: a setting that names the same thing as before needs no restart. */
export function followRenames(state: ClusterState): void {
  const { groups, resources, networks, nodeUpdates } = state.tables;
  const renames = { role: renamesIn(groups), resource: renamesIn(resources), network: renamesIn(networks) };
  if (Object.values(renames).every(({ size }) => size === 0)) return;
  followInIncidents(state, renames);
  followInStoredTexts(state, renames);
  followInPools(state);
  for (const [from, to] of renames.network) followNetwork(state, from, to);
  rewrite(nodeUpdates, (update) => ({
    ...update,
    places: update.places.map((place) => ({ ...place, role: renames.role.get(place.role) ?? place.role })),
  }));
}

function renamesIn<Row extends { readonly name: string }>(table: Table<Row>): Names {
  const names = new Map<string, string>();
  for (const [id, before] of table.former) {
    const after = table.get(id);
    if (before !== undefined && after !== undefined && before.name !== after.name) names.set(before.name, after.name);
  }
  return names;
}

function rewrite<Row extends object>(table: Table<Row>, change: (row: Row) => Row): void {
  for (const key of table.keys()) {
    const before = table.get(key)!;
    const after = change(before);
    if (after !== before && JSON.stringify(after) !== JSON.stringify(before)) table.put(key, after);
  }
}

/** Otherwise an open incident would be reported as over, or never. */
function followInIncidents({ tables }: ClusterState, renames: Renames): void {
  rewrite(tables.alerts, (alert) => {
    const incidents = alert.incidents?.map((one) => {
      const named = INCIDENT_KINDS[one.kind]?.subjectNames;
      return {
        ...one,
        group: renames.role.get(one.group) ?? one.group,
        resource: renames.resource.get(one.resource) ?? one.resource,
        subject: (named && renames[named].get(one.subject)) ?? one.subject,
      };
    });
    return incidents === undefined ? alert : { ...alert, incidents };
  });
}

/** The core of level 7 has stored sentences. A recovery among them must not act on a later role with the name. */
function followInStoredTexts({ tables }: ClusterState, { role, resource }: Renames): void {
  const inCommands = (line: string, nouns: string, names: Names): string =>
    line.replaceAll(
      new RegExp(`(?<=muster (?:${nouns}) [a-z-]+ )(?:'[^']*'|"[^"]*"|[^\\s;]+)`, "g"),
      (word) => [...names].flatMap(([from, to]) => (quoteWord(from) === word ? quoteWord(to) : []))[0] ?? word,
    );
  rewrite(tables.operations, (operation) => {
    if (operation.procedure === undefined || operation.activity !== undefined) return operation;
    const { subject, creates, recovery } = operation.procedure;
    const procedure = {
      ...operation.procedure,
      ...(subject !== undefined && { subject: role.get(subject) ?? resource.get(subject) ?? subject }),
      ...(creates !== undefined && { creates: resource.get(creates) ?? creates }),
      recovery: inCommands(inCommands(recovery!, NOUNS_OF_ROLES, role), "resource|disk", resource),
    };
    // A repetition finds the interrupted operation by its title.
    const isRepeatable = subject !== undefined && (operation.status === "running" || procedure.isInterrupted === true);
    const title = isRepeatable ? withName(operation.title!, subject, procedure.subject!) : operation.title;
    return { ...operation, title, procedure };
  });
}

/** An earlier name in the title may be that of a snapshot. */
function withName(title: string, from: string, to: string): string {
  const at = title.lastIndexOf(`'${from}'`);
  return at < 0 ? title : `${title.slice(0, at)}'${to}'${title.slice(at + from.length + 2)}`;
}

/** A pool keeps the name of a disk for the time after its resource is deleted. */
function followInPools({ tables: { pools, resources } }: ClusterState): void {
  for (const resource of [...resources.former.keys()].flatMap((id) => resources.get(id) ?? [])) {
    const id = diskOf(resource)?.id ?? "";
    rewrite(pools, (pool) =>
      Object.hasOwn(pool.disks, id)
        ? { ...pool, disks: { ...pool.disks, [id]: { ...pool.disks[id]!, name: resource.name } } }
        : pool,
    );
  }
}

function followNetwork({ tables }: ClusterState, from: string, to: string): void {
  const rename = (name: string): string => (foldName(name) === foldName(from) ? to : name);
  rewrite(tables.cluster, (one) => ({ ...one, properties: renameNetworksOfCluster(one.properties, rename) }));
  rewrite(tables.resources, (one) => ({ ...one, privateProperties: renameNetworksOfResource(one, rename) }));
}
