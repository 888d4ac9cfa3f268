import { describeCluster, describeResource, domainMemberOf, domainOf, ownAddresses } from "../../core/index.ts";
import { describeDomain, domainMembers, refusalOf } from "../../core/index.ts";
import type { DomainMember } from "../../core/index.ts";
import { claimAccount, disableAccount, findAccount, isMarked, newPassword } from "../../drivers/domain/accounts.ts";
import { planClaim, provisionMember } from "../../drivers/domain/accounts.ts";
import type { Claim } from "../../drivers/domain/accounts.ts";
import { readWorkgroup } from "../../drivers/domain/directory.ts";
import { parentOf } from "../../drivers/domain/ldif.ts";
import { refuseForeignName, registerAddresses } from "../../drivers/domain/secure-dns.ts";
import { Session } from "../../drivers/domain/session.ts";
import type { Command } from "../../model/commands/index.ts";
import { checkComputerName, checkDomainName, DOMAIN_JOIN, hostNameOf } from "../../model/domain.ts";
import type { DomainOutcome, DomainRecord, JoinRequest, NameRequest } from "../../model/domain.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { normalizeAddress } from "../../model/networks/addresses.ts";
import type { RunSliced } from "../../model/sliced.ts";
import { muster } from "../../model/text/quote.ts";
import { withinMs } from "../../platform/clock.ts";
import { asCluster, LOG_LIMIT_MS, ownObject, readAccount, recordAccount } from "./cluster-account.ts";
import type { DomainService } from "./cluster-account.ts";

/**
 * Joining and leaving a domain, on the node that is asked. Every check comes before the first change. All functions
 * throw MusterError.
 */

const NOT_ASKED: DomainOutcome = { object: "", warnings: [] };

export interface Leaving {
  readonly isDryRun: boolean;
  /** Leave without asking the domain. */
  readonly isForced: boolean;
}

/** On a cluster that is in this domain already, it repairs the account: that gets a new password. */
export async function joinCluster(
  service: DomainService,
  request: JoinRequest,
  isDryRun: boolean,
): Promise<DomainOutcome> {
  const domain = checkDomainName("domain", request.domain);
  const user = userOf(request.user, domain);
  await service.read(LOG_LIMIT_MS);
  const before = domainOf(service.state());
  const name = checkComputerName("name", request.name ?? before?.account ?? describeCluster(service.state()).name);
  if (before !== null && (before.domain !== domain || before.account !== name))
    throw invalid(
      before.domain === domain ? "name" : "domain",
      `the cluster is in ${before.domain} as ${before.account}. Leave it first: muster cluster leave-domain`,
    );
  const addresses = ownAddresses(service.state());
  return Session.with(domain, async (session) => {
    await session.logOn(user, request.password);
    const workgroup = await readWorkgroup(session);
    const claim = await planClaim(session, { name, mark: markOf(service, "Cluster"), container: request.ou ?? null });
    if (addresses.length > 0 && !claim.isOurs) await refuseForeignName(session, hostNameOf(name, domain), addresses);
    if (isDryRun) return { object: claim.dn, warnings: [] };
    const password = newPassword();
    await claimAccount(session, claim, password);
    const record = { domain, workgroup, account: name, password: service.secrets.seal(password) };
    await recordAccount(service, before, { ...record, changedAtWallMs: Date.now() });
    const warnings = await warningsOf(async () => {
      await session.logOn(`${name}$`, password);
      if (addresses.length > 0) await registerAddresses(session, hostNameOf(name, domain), addresses);
    });
    return { object: claim.dn, warnings };
  });
}

/** An account cannot disable itself, so the computer object stays. Only this cluster can claim it again. */
export async function leaveCluster(service: DomainService, { isDryRun, isForced }: Leaving): Promise<DomainOutcome> {
  const record = await readAccount(service);
  const [own, member] = describeDomain(service.state()).names;
  if (member !== undefined)
    throw invalid(
      "cluster",
      `role '${member.role}' is in the domain. First run: ${muster`role leave-domain ${member.role!}`}`,
    );
  const leave = (): Promise<void> => recordAccount(service, record, null);
  if (isForced) return isDryRun ? NOT_ASKED : leave().then(() => NOT_ASKED);
  return asCluster(service, record, async (session) => {
    const object = await ownObject(session, record);
    if (isDryRun) return { object, warnings: [] };
    await leave();
    const isRegistered = own!.addresses.length > 0;
    return { object, warnings: isRegistered ? await warningsOf(() => registerAddresses(session, own!.name, [])) : [] };
  });
}

/** Whether a role with this name could join. Changes nothing. */
export async function checkRoleName(service: DomainService, request: NameRequest): Promise<DomainOutcome> {
  const record = await readAccount(service);
  const claim = await asCluster(service, record, (session) => planRole(service, session, record, request));
  return { object: claim.dn, warnings: [] };
}

/** For a role that is in the domain already, it repairs the account. A server that runs is restarted. */
export async function joinRole(
  service: DomainService,
  role: string,
  { ou, isDryRun, run }: { readonly ou: string | undefined; readonly isDryRun: boolean; readonly run: RunSliced },
): Promise<DomainOutcome> {
  const record = await readAccount(service);
  const { domain, workgroup } = record;
  const member = domainMemberOf(service.state(), role);
  const twin = domainMembers(service.state()).find(
    (one) =>
      one.resource.id !== member.resource.id &&
      one.domain === domain &&
      one.name.toUpperCase() === member.name.toUpperCase(),
  );
  if (twin !== undefined) throw invalid("ServerName", `role '${twin.role}' is in the domain as ${twin.name}`);
  const restart = restartOf(service, member);
  // The nodes are asked whether they can run a member.
  const { error: refusal } = await service.dryRun(settingOf(member, domain, workgroup, ""), run);
  if (refusal !== null) throw MusterError.fromBody(refusal);
  return asCluster(service, record, async (session) => {
    const claim = await planRole(service, session, record, { name: member.name, addresses: member.addresses, ou });
    if (isDryRun) return { object: claim.dn, warnings: [] };
    await claimAccount(session, claim, newPassword());
    try {
      const join = await provisionMember(session, claim, workgroup);
      await service.command(settingOf(member, domain, workgroup, join), LOG_LIMIT_MS);
    } catch (error) {
      // After a time-out the command may still take effect.
      if (MusterError.from(error).code !== "MUSTER_TIMEOUT") await disableAccount(session, claim.dn).catch(() => {});
      throw error;
    }
    const addresses = member.onlineAddresses.length > 0 ? member.onlineAddresses : member.addresses;
    const warnings = await warningsOf(() =>
      registerAddresses(session, hostNameOf(claim.name, domain), addresses, member.ttlS),
    );
    return { object: claim.dn, warnings, ...(await restart()) };
  });
}

/** Disables the role's account and removes its name from DNS. A server that runs is restarted. */
export async function leaveRole(service: DomainService, role: string, leaving: Leaving): Promise<DomainOutcome> {
  await service.read(LOG_LIMIT_MS);
  const member = domainMemberOf(service.state(), role);
  if (member.domain === "") throw invalid("role", `'${member.role}' is not in a domain`);
  const restart = restartOf(service, member);
  const leave = async (): Promise<DomainOutcome> => {
    if (leaving.isDryRun) return NOT_ASKED;
    await service.command(settingOf(member, "", "", ""), LOG_LIMIT_MS);
    return { ...NOT_ASKED, ...(await restart()) };
  };
  const record = domainOf(service.state());
  if (leaving.isForced || record?.domain !== member.domain) return leave();
  return asCluster(service, record, async (session) => {
    const object = await objectOf(service, session, member);
    const left = await leave();
    if (object === null) return left;
    return { ...left, object, warnings: leaving.isDryRun ? [] : await release(session, object, member) };
  });
}

/**
 * Does in the domain what {@link leaveRole} does, for the members that a command has deleted.
 *
 * @param before the members before that command
 * @returns sentences that describe what became of their accounts
 */
export function releaseDeleted(
  service: DomainService,
  before: readonly DomainMember[],
  limitMs: number,
): Promise<string[]> {
  const state = service.state();
  const record = domainOf(state);
  const deleted = before.filter(({ resource, domain }) => domain !== "" && !state.tables.resources.has(resource.id));
  return Promise.all(
    deleted.map(async (member) => {
      const account = member.name.toUpperCase();
      const host = hostNameOf(member.name, member.domain);
      const left = (why: readonly string[]): string =>
        `The computer account ${account} and the DNS name ${host} may be left in the domain. ${why.join(" ")} ` +
        `Have a domain administrator delete them, for example with: samba-tool computer delete ${account}`;
      if (record?.domain !== member.domain) return left(["The cluster is not in that domain."]);
      const work = asCluster(service, record, async (session) => {
        const object = await objectOf(service, session, member);
        if (object === null)
          return `The domain has no account ${account} of this cluster, so the DNS name ${host} was not touched.`;
        const warnings = await release(session, object, member);
        return warnings.length > 0
          ? left(warnings)
          : `The computer account ${account} was disabled, and ${host} was removed from DNS.`;
      }).catch((error: unknown) => left([MusterError.from(error).message]));
      return withinMs(work, limitMs, left(["No controller has answered in time."]));
    }),
  );
}

/** The account; null = it has been deleted, and another machine may have the name by now. */
async function objectOf(service: DomainService, session: Session, { name }: DomainMember): Promise<string | null> {
  const account = await findAccount(session, checkComputerName("ServerName", name));
  return account !== null && isMarked(account, markOf(service, "Role")) ? account["dn"]![0]! : null;
}

/** @returns warnings */
async function release(session: Session, object: string, { name, domain }: DomainMember): Promise<string[]> {
  return [
    ...(await warningsOf(() => disableAccount(session, object))),
    ...(await warningsOf(() => registerAddresses(session, hostNameOf(name, domain), []))),
  ];
}

/** As in Windows, new objects of roles go beside that of the cluster. */
async function planRole(
  service: DomainService,
  session: Session,
  record: DomainRecord,
  request: NameRequest,
): Promise<Claim> {
  const name = checkComputerName("name", request.name);
  if (name === record.account) throw invalid("name", `${name} is the name of the cluster in the domain`);
  const container = request.ou ?? parentOf(await ownObject(session, record));
  const claim = await planClaim(session, { name, mark: markOf(service, "Role"), container });
  const addresses = request.addresses.map((one) => normalizeAddress(one, "addresses"));
  if (!claim.isOurs) await refuseForeignName(session, hostNameOf(name, record.domain), addresses);
  return claim;
}

function markOf(service: DomainService, kind: "Cluster" | "Role"): string {
  return `${kind} name account of Muster cluster ${describeCluster(service.state()).id}`;
}

/** The restart of the server, if it is running. @throws MusterError if the cluster would refuse that, as on hold */
function restartOf(service: DomainService, { resource }: DomainMember): () => Promise<Pick<DomainOutcome, "restart">> {
  if (describeResource(service.state(), resource.name).state === "Offline") return async () => ({});
  const command: Command = { verb: "resource.restart", resource: resource.name };
  const refusal = refusalOf(service.state(), command);
  if (refusal !== null) throw MusterError.fromBody(refusal);
  return async () => ({ restart: { resource: resource.name, at: (await service.command(command, LOG_LIMIT_MS)).at } });
}

function settingOf({ resource }: DomainMember, domain: string, workgroup: string, join: string): Command {
  const privateProperties = { Domain: domain, DomainWorkgroup: workgroup, [DOMAIN_JOIN]: join };
  return { verb: "resource.set", resource: resource.name, privateProperties };
}

/** Accepts USER, WORKGROUP\USER and USER@DOMAIN. */
function userOf(text: string, domain: string): string {
  const [, user, suffix = domain] = /^(?:[^\\]+\\)?([^\p{C}\\/@]+)(?:@(.+))?$/u.exec(text) ?? [];
  if (user === undefined || suffix.toLowerCase() !== domain)
    throw invalid("user", `a user of the domain ${domain} is required, such as Administrator`);
  return user;
}

/** For steps after the change itself, which has taken effect. */
function warningsOf(step: () => Promise<void>): Promise<string[]> {
  return step().then(
    () => [],
    (error: unknown) => [MusterError.from(error).message],
  );
}
