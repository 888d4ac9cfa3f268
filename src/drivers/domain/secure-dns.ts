import { HOST_TTL_S } from "../../model/domain.ts";
import { MusterError } from "../../model/errors.ts";
import { hangSignal } from "../../platform/clock.ts";
import { DnsServer } from "../../platform/network/dns-query.ts";
import { addressType, DNS_PORT } from "../../platform/network/dns-text.ts";
import type { Session } from "./session.ts";

/**
 * Address records in the domain's zone, by updates that are signed with the session's ticket (RFC 3645). A name belongs
 * to the account that created it, even after its records are deleted, so only the cluster's account registers names.
 */

const QUERY_LIMIT_MS = 10_000;

/** The addresses that the controller returns, sorted. @throws MusterError MUSTER_DNS_UNREACHABLE */
export async function registeredAddresses({ controller, domain }: Session, name: string): Promise<string[]> {
  const server = { host: controller.address, port: DNS_PORT };
  const dns = await DnsServer.find(server, domain, hangSignal(QUERY_LIMIT_MS));
  return [...(await dns.lookUp(name)).addresses].sort();
}

/** @param addresses normalized @throws MusterError MUSTER_DOMAIN_NAME_IN_USE if the name has any other address */
export async function refuseForeignName(session: Session, name: string, addresses: readonly string[]): Promise<void> {
  const others = (await registeredAddresses(session, name)).filter((address) => !addresses.includes(address));
  if (others.length > 0)
    throw new MusterError("MUSTER_DOMAIN_NAME_IN_USE", {
      name,
      holder: `DNS has it for ${others.join(", ")}`,
      remedy: "delete its DNS record",
    });
}

/**
 * Replaces all addresses of the name. Against Samba, nsupdate exits with 2 even on success, so a query decides.
 *
 * @param addresses normalized; none = the records are removed
 * @throws MusterError MUSTER_DOMAIN_REFUSED, MUSTER_DNS_UNREACHABLE
 */
export async function registerAddresses(
  session: Session,
  name: string,
  addresses: readonly string[],
  ttlS = HOST_TTL_S,
): Promise<void> {
  const script = [
    `server ${session.controller.name}`,
    `realm ${session.domain.toUpperCase()}`,
    `zone ${session.domain}.`,
    `update delete ${name}. A`,
    `update delete ${name}. AAAA`,
    ...addresses.map((address) => `update add ${name}. ${ttlS} ${addressType(address)} ${address}`),
    "send\n",
  ];
  const { problem } = await session.run("nsupdate", ["-g", "-t", "10"], script.join("\n"));
  if (String(await registeredAddresses(session, name)) === String([...addresses].sort())) return;
  const isRefused = /update failed: (REFUSED|SERVFAIL)/.test(problem);
  throw session.refusal(
    `update ${name} in DNS`,
    isRefused
      ? `the record belongs to another account. Delete it, or give ${session.user} full control of it`
      : problem,
  );
}
