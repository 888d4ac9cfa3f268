import { domainOf } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { changeOwnPassword, findAccount, newPassword } from "../../drivers/domain/accounts.ts";
import { Session } from "../../drivers/domain/session.ts";
import type { Command } from "../../model/commands/index.ts";
import { versionOf } from "../../model/domain.ts";
import type { DomainRecord } from "../../model/domain.ts";
import { MusterError } from "../../model/errors.ts";
import type { Done, DryRun } from "../../model/explanations.ts";
import type { RunSliced } from "../../model/sliced.ts";
import { muster } from "../../model/text/quote.ts";
import type { Secrets } from "../../platform/security/secrets.ts";

/** The service's interface for domain operations. */
export interface DomainService {
  readonly secrets: Secrets;
  state(): ClusterState;
  dryRun(command: Command, run: RunSliced): Promise<DryRun>;
  read(timeoutMs: number): Promise<void>;
  command(command: Command, timeoutMs: number): Promise<Pick<Done, "at">>;
}

export const LOG_LIMIT_MS = 30_000;

/** @throws MusterError MUSTER_DOMAIN_NOT_JOINED, MUSTER_NO_QUORUM */
export async function readAccount(service: DomainService): Promise<DomainRecord> {
  await service.read(LOG_LIMIT_MS);
  const record = domainOf(service.state());
  if (record === null) throw new MusterError("MUSTER_DOMAIN_NOT_JOINED", { what: "The cluster" });
  return record;
}

/** @throws MusterError MUSTER_DOMAIN_CHANGED if `before` is no longer what the log has */
export async function recordAccount(
  service: DomainService,
  before: DomainRecord | null,
  record: DomainRecord | null,
): Promise<void> {
  await service.command({ verb: "domain.record", replaces: versionOf(before), record }, LOG_LIMIT_MS);
}

/** Runs `body` with a ticket of the cluster's account. A change of its password may be half done. */
export function asCluster<Result>(
  { secrets }: DomainService,
  { domain, account, password, nextPassword }: DomainRecord,
  body: (session: Session, hasNextPassword: boolean) => Promise<Result>,
): Promise<Result> {
  return Session.with(domain, async (session) => {
    const whyNot = (sealed: string): Promise<MusterError | null> =>
      session.logOn(`${account}$`, secrets.read(sealed)).then(() => null, MusterError.from);
    if (nextPassword !== undefined && (await whyNot(nextPassword)) === null) return body(session, true);
    const error = await whyNot(password);
    if (error === null) return body(session, false);
    if (error.code !== "MUSTER_DOMAIN_LOGON") throw error;
    const next = `If the account was reset or disabled: ${muster`cluster join-domain ${domain} --user USER`}`;
    throw new MusterError(error.code, { ...error.details, next });
  });
}

/** The distinguished name of the cluster's computer object. An administrator may have moved it. */
export async function ownObject(session: Session, { account }: DomainRecord): Promise<string> {
  const dn = (await findAccount(session, account))?.["dn"]?.[0];
  if (dn === undefined) throw session.refusal(`find ${account}`, "the account cannot read its own object");
  return dn;
}

/**
 * The log gets the new password before the domain does, and forgets the old one afterwards. Any node can finish a
 * change that was interrupted.
 *
 * @returns the cluster's computer object
 */
export async function changePassword(service: DomainService, isDryRun = false): Promise<string> {
  const before = await readAccount(service);
  const { secrets } = service;
  return asCluster(service, before, async (session, isChanged) => {
    const dn = await ownObject(session, before);
    if (isDryRun) return dn;
    const { nextPassword = secrets.seal(newPassword()), ...rest } = before;
    const pending = { ...rest, nextPassword };
    if (before.nextPassword === undefined) await recordAccount(service, before, pending);
    if (!isChanged) await changeOwnPassword(session, dn, secrets.read(before.password), secrets.read(nextPassword));
    await recordAccount(service, pending, { ...rest, password: nextPassword, changedAtWallMs: Date.now() });
    return dn;
  });
}
