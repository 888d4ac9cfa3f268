import { backupsOfPeer, backupsToCopy, expiredStates, findBackupTarget, ONLY } from "../../core/index.ts";
import type { Complete } from "../../core/index.ts";
import { script } from "../../drivers/backups/programs.ts";
import { withLogin } from "../../drivers/backups/repository.ts";
import type { Repository } from "../../drivers/backups/repository.ts";
import { snapshotsOf } from "../../model/backups/catalogue.ts";
import { variablesOf } from "../../model/backups/variables.ts";
import type { Pairing, Peer } from "../../model/standby/pairing.ts";
import { openRepository } from "../../service/backups/repository-access.ts";
import type { ServiceFacade } from "../../service/facade.ts";

/** What a pairing does with restic. Errors are clauses. */

const NEVER = new AbortController().signal;
const TERM = "term=";
/** A prune reads the whole index, so it waits until about an hour's backups have expired. */
const EXPIRED_PER_SERIES = 12;

export function repositoryOf(facade: ServiceFacade, target: string, signal = NEVER): Repository {
  return openRepository(facade, findBackupTarget(facade.state(), target), signal);
}

/** The snapshot lacks Muster's own tag, so no cleanup takes it for a part of a backup. */
const promotionTag = ({ id }: Pairing): string => `muster-promotion=${id}`;

export async function recordPromotion(facade: ServiceFacade, pairing: Pairing, signal: AbortSignal): Promise<void> {
  const host = facade.state().tables.cluster.get(ONLY)!.name;
  const tags = [promotionTag(pairing), `${TERM}${pairing.term}`];
  const producer = { command: script('printf "%s was promoted\\n" "$1"', host) };
  await repositoryOf(facade, pairing.target, signal).storeStream(producer, "promotion.txt", { host, tags });
}

/** The term of the last promotion that the shared target knows; 0 = none. */
export async function lastPromotion(facade: ServiceFacade, pairing: Pairing, signal: AbortSignal): Promise<number> {
  const snapshots = await repositoryOf(facade, pairing.target, signal).snapshots(`--tag=${promotionTag(pairing)}`);
  const terms = snapshots.flatMap(({ tags }) => tags?.filter((tag) => /^term=\d{1,9}$/.test(tag)) ?? []);
  return Math.max(0, ...terms.map((tag) => Number(tag.slice(TERM.length))));
}

/** Copies the new backups of the active site. restic reads only the pieces that the kept target lacks. */
export async function keepStates(facade: ServiceFacade, { target, keepIn, peer }: Pairing): Promise<void> {
  const shared = repositoryOf(facade, target);
  const kept = repositoryOf(facade, keepIn!);
  const [offered, known] = await Promise.all([backupsIn(shared, peer!), backupsIn(kept, peer!)]);
  const snapshots = backupsToCopy(offered, known).flatMap((one) => one.snapshots);
  if (snapshots.length === 0) return;
  const { repository, password, environment = "" } = shared.target;
  const from = {
    RESTIC_FROM_REPOSITORY: withLogin(repository, variablesOf(environment)),
    RESTIC_FROM_PASSWORD: password,
  };
  const variables = { ...variablesOf(environment), ...from };
  // A lock on the shared target would fail the active site's cleanup, for half an hour if this site dies meanwhile.
  const copy = () => kept.restic(["copy", "--quiet", "--no-lock", ...snapshots], { variables });
  // So that cleanup may move pieces during the copy. Its new index is written before it deletes the old ones.
  await copy().catch(copy);
}

async function backupsIn(repository: Repository, peer: Peer): Promise<Complete[]> {
  return backupsOfPeer(await repository.catalogue(), peer, Date.now());
}

/** @param known the backups that it has */
export async function expireStates(facade: ServiceFacade, keepIn: string, known: readonly Complete[]): Promise<void> {
  const kept = repositoryOf(facade, keepIn);
  const expired = expiredStates(known);
  const series = new Set(known.map(({ backup }) => backup.roleId)).size;
  if (expired.length === 0 || expired.length < EXPIRED_PER_SERIES * (series / 2) || kept.target.appendOnly) return;
  await kept.prune(expired.flatMap(snapshotsOf));
}
