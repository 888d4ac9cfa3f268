import type { ClusterBackup } from "../model/backup.ts";
import { invalid } from "../model/errors.ts";
import { SEALED_PREFIX, SECRET_MARK } from "../model/secrets.ts";
import { Secrets } from "../security/secrets.ts";
import { readInput } from "./files.ts";

const SEALED = new RegExp(`${SEALED_PREFIX}[\\w-]+`, "g");

/** Whether a cluster with another key could not use it as it is. */
export function holdsSecrets({ document }: ClusterBackup): boolean {
  return JSON.stringify(document).search(SEALED) >= 0;
}

/**
 * A backup whose secrets any cluster can use.
 *
 * @param keyFile the file `key` of the cluster that made it
 * @throws MusterError MUSTER_INVALID_ARGUMENT when that is not its key
 */
export function openBackup(backup: ClusterBackup, keyFile: string): ClusterBackup {
  const secrets = new Secrets(Buffer.from(readInput(keyFile, "--key"), "hex"), backup.clusterId);
  const open = (text: string): string => {
    const opened = secrets.open(text);
    if (opened === null) throw invalid("--key", `${keyFile} is not the key of the cluster that made the backup`);
    return opened;
  };
  // The mark keeps a value secret in the new cluster, whatever its name is. Other sections have only declared secrets.
  const opened = Object.entries(backup.document).map(([section, part]: [string, unknown]) => {
    const mark = section === "roles" || section === "nodes" ? SECRET_MARK : "";
    const inside = (_name: string, value: unknown): unknown =>
      typeof value === "string" ? value.replaceAll(SEALED, (text) => mark + open(text)) : value;
    return [section, JSON.parse(JSON.stringify(part), inside)];
  });
  return { ...backup, document: Object.fromEntries(opened) as ClusterBackup["document"] };
}
