/**
 * The folders and top files of `src/model/`, in the order in which they may import each other: each only those before
 * it. A file and a folder with one name are one module. The table in docs/reference/layers.md is made from this.
 */
export const MODEL_ORDER: readonly (readonly [about: string, modules: string])[] = [
  [
    "identifiers, states and limits",
    "identifiers asked audit changes checkpoints demo event-details event-levels failovers findings hash health " +
      "job-failure keys limits locks metapackages node-inventory plain-names reasons running-time " +
      "secret-catalogue secret-forms sliced states take-over test-times unmanaged-copies usage validation version",
  ],
  [
    "texts, errors and events",
    "text activities operations errors parsing lines events status networks logins watchdogs",
  ],
  [
    "properties, and the records that have them",
    "properties alerts secrets secret-quotes domain standby objects votes heartbeat time-limits",
  ],
  ["the features", "storage file-servers pools vms containers replicas updates backups data-places"],
  ["the built-in resource types, and their traits", "fault-times resource-traits resource-types resource-readers"],
  ["commands, and the answers to queries", "commands views explanations overview calls"],
  ["saved configurations", "cluster-document cluster-backup cluster-restore backup-manifest"],
  ["procedures, and the roles that they make", "procedures roles"],
  ["the inputs of the core, their history, and the cluster file", "inputs history cluster-file"],
];

const MODULES = MODEL_ORDER.flatMap(([, modules]) => modules.split(" "));

function moduleOf(path: string): string | undefined {
  return /^src\/model\/([^/.]+)/.exec(path)?.[1];
}

/** The problems of one file. @param imports the files that it imports, by their paths below the repository */
export function modelOrderProblems(file: string, imports: readonly string[]): string[] {
  const own = moduleOf(file);
  if (own === undefined) return [];
  if (!MODULES.includes(own)) return [`${file}: add '${own}' to scripts/model-order.ts, after all that it imports`];
  return [...new Set(imports)]
    .filter((target) => MODULES.indexOf(moduleOf(target) ?? own) > MODULES.indexOf(own))
    .map((target) => `${file}: '${own}' must not import ${target}, which comes later in scripts/model-order.ts`);
}
