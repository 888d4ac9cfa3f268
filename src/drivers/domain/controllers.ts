import { once } from "node:events";
import { connect } from "node:net";
import { MusterError } from "../../model/errors.ts";
import { hangSignal } from "../../platform/clock.ts";
import { isDomainName } from "../../platform/network/dns-text.ts";
import { runDomainProgram } from "./programs.ts";

export interface Controller {
  readonly name: string;
  readonly address: string;
}

const CONNECT_LIMIT_MS = 5_000;
const CONTROLLERS_MAX = 16;

/**
 * The controller that accepts a connection first. All steps of one request use it, so none waits for replication.
 *
 * @throws MusterError MUSTER_DOMAIN_UNREACHABLE
 */
export async function findController(domain: string): Promise<Controller> {
  const unreachable = (problem: string): MusterError =>
    new MusterError("MUSTER_DOMAIN_UNREACHABLE", { domain, problem });
  // Node's own resolver rejects the SRV records of Samba's name server (EBADRESP).
  const args = ["+short", "+time=2", "+tries=2", `_ldap._tcp.dc._msdcs.${domain}.`, "SRV"];
  const { isOk, output } = await runDomainProgram("dig", args, {}, "");
  const listed = [...output.matchAll(/^(\d+) \d+ (\d+) (\S+)\.$/gm)]
    .map(([, priority, port, name]) => ({ priority: Number(priority), port: Number(port), name: name! }))
    .filter(({ name }) => isDomainName(name))
    .sort((left, right) => left.priority - right.priority)
    .slice(0, CONTROLLERS_MAX);
  if (listed.length === 0) throw unreachable(isOk ? "DNS lists none" : "no name server answers");
  return Promise.any(listed.map(({ name, port }) => reach(name, port))).catch(() => {
    throw unreachable(`no LDAP connection to ${listed.map(({ name }) => name).join(", ")}`);
  });
}

async function reach(name: string, port: number): Promise<Controller> {
  const socket = connect({ host: name, port });
  try {
    await once(socket, "connect", { signal: hangSignal(CONNECT_LIMIT_MS) });
    return { name, address: socket.remoteAddress! };
  } finally {
    socket.destroy();
  }
}
