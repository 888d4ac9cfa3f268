import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { sh } from "../../storage/rounds/commands.ts";
import { until } from "../../support/until.ts";
import { inHost } from "./units.ts";

/** Debian's keepalived and nginx under systemd, as a site has them before it moves in. */

export const OLD_ADDRESSES = ["10.77.0.60", "10.77.0.61"] as const;
const WATCH_MS = 10;

/** The first host becomes the master. @param port at which nginx answers with the name of its host */
export async function startOldSite(hosts: readonly LabHost[], port: number): Promise<void> {
  for (const [at, host] of hosts.entries()) {
    const instance = `state BACKUP\n interface eth0\n virtual_router_id 51\n priority ${150 - 50 * at}`;
    const addresses = OLD_ADDRESSES.map((address) => `${address}/24`).join("\n");
    mkdirSync(inHost(host, "/etc/keepalived"), { recursive: true });
    writeFileSync(
      inHost(host, "/etc/keepalived/keepalived.conf"),
      `vrrp_instance web {\n ${instance}\n virtual_ipaddress {\n${addresses}\n }\n}\n`,
    );
    const server = `server { listen ${port}; return 200 "${host.name} $pid 0"; }`;
    writeFileSync(inHost(host, "/etc/nginx/conf.d/old.conf"), server);
  }
  await Promise.all(hosts.map((host) => sh(host, "systemctl enable --now nginx keepalived")));
  await untilOwner(hosts, hosts[0]!.name);
}

/** Read from outside, so that it can be asked all the time. */
export function ownersOf(hosts: readonly LabHost[], address: string): string[] {
  const has = (host: LabHost): boolean =>
    new RegExp(`-- ${address}\n(.*/\\d+ .*\n)*? +/32 host LOCAL`).test(
      readFileSync(`/proc/${host.initProcessId}/net/fib_trie`, "utf8"),
    );
  return hosts.filter((host) => host.isOn && has(host)).map(({ name }) => name);
}

export function untilOwner(hosts: readonly LabHost[], name: string): Promise<unknown> {
  const holds = (): boolean => OLD_ADDRESSES.every((address) => ownersOf(hosts, address).join() === name);
  return until(`${name} has the addresses`, holds, { everyMs: WATCH_MS });
}

/** @returns a function that stops it, and gives each set of hosts that had an address at the same time */
export function watchOwners({ hosts }: Lab): () => string[] {
  const shared = new Set<string>();
  const timer = setInterval(() => {
    for (const owners of OLD_ADDRESSES.map((address) => ownersOf(hosts, address)))
      if (owners.length > 1) shared.add(owners.join());
  }, WATCH_MS);
  timer.unref();
  return () => (clearInterval(timer), [...shared]);
}
