import { Repository } from "../../backup/repository.ts";
import { extract, replace } from "../../backup/restore.ts";
import { measureSetAside } from "../../backup/set-aside.ts";
import type { BackupAnswer, BackupOrder, BackupOrderName } from "../../model/backups/contents.ts";
import type { BackupResult, NamedBackupOrder } from "../../model/backups/contents.ts";
import type { BackupTarget } from "../../model/backups/records.ts";
import type { JobControl } from "../../model/operations.ts";
import type { Secrets } from "../../security/secrets.ts";
import { clusterPaths } from "../directory/cluster-files.ts";

/** This node's part of the procedures of backups. */

export interface RepositoryAccess {
  /** The node's state directory. */
  readonly directory: string;
  readonly nodeName: string;
  readonly secrets: Secrets;
}

/** @param target with its secrets encrypted */
export function openRepository(access: RepositoryAccess, target: BackupTarget, signal: AbortSignal): Repository {
  const { directory, nodeName, secrets } = access;
  return new Repository({
    target: { ...target, password: secrets.read(target.password), environment: secrets.read(target.environment ?? "") },
    cacheDirectory: clusterPaths.resticCache(directory, nodeName),
    signal,
  });
}

type Handlers = {
  readonly [Name in BackupOrderName]: (
    order: BackupOrder<Name>,
    access: RepositoryAccess,
    control: JobControl,
  ) => Promise<BackupResult<Name> | void>;
};

const handlers: Handlers = {
  async open({ target, creates }, access, { signal }) {
    const repository = openRepository(access, target, signal);
    if (creates) await repository.create();
    return repository.id();
  },
  replace: (order, access, control) =>
    replace(order.backup ? openRepository(access, order.backup.target, control.signal) : null, order, control),
  measure: (order, _access, { signal }) => measureSetAside(order, signal),
  extract: (order, access, control) =>
    extract(openRepository(access, order.backup.target, control.signal), order, control),
};

/** Never throws: a failure is the answer's `problem`. */
export async function answerBackupOrder<Name extends BackupOrderName>(
  { name, order }: NamedBackupOrder<Name>,
  access: RepositoryAccess,
  control: JobControl,
): Promise<BackupAnswer<Name>> {
  try {
    return { result: ((await handlers[name](order, access, control)) ?? null) as BackupResult<Name> };
  } catch (error) {
    return { problem: (error as Error).message };
  }
}
