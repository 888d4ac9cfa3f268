import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { isIP } from "node:net";
import type { ContainerSettings } from "../../model/containers/settings.ts";
import { read } from "../../platform/control-group.ts";

/** DNS in a container: the node's servers, and a dnsmasq that knows the role's names (docs/design/containers.md). */

export const DNSMASQ = "dnsmasq";
/** As in Docker. Configurations of nginx and HAProxy name it. */
const ADDRESS = "127.0.0.11";
/** The container may be a DNS server itself, and listen on port 53 of all addresses. */
const PORT = 65_053;
/** The second has the real servers where the first names systemd-resolved. */
const RESOLVER_FILES = ["/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"];

const serverOf = (line: string): string | undefined => /^\s*nameserver\s+(\S+)/.exec(line)?.[1];

/** The C library skips any other entry, but dnsmasq would exit. A zone names an adapter that only the node has. */
const isUsable = (server: string): boolean => isIP(server) !== 0 && !server.includes("%");

/** The servers that know the names outside its role, and the other lines of the node's resolv.conf. */
function outerResolver({ nameServers, hasNodeNetwork }: ContainerSettings) {
  // A container cannot reach a server on the node's loopback address.
  const isReachable = (server: string): boolean => hasNodeNetwork || (isUsable(server) && !/^(127\.|::1)/.test(server));
  const serversIn = (lines: readonly string[]) => lines.flatMap((line) => serverOf(line) ?? []).filter(isReachable);
  const files = RESOLVER_FILES.filter((file) => existsSync(file)).map((file) => readFileSync(file, "utf8").split("\n"));
  const lines = files.find((one) => serversIn(one).length > 0) ?? [];
  return {
    servers: nameServers.length > 0 ? nameServers : serversIn(lines),
    rest: lines.filter((line) => serverOf(line) === undefined),
  };
}

/** Its /etc/resolv.conf. */
export function resolverText(settings: ContainerSettings, hasNameServer: boolean): string {
  const { servers, rest } = outerResolver(settings);
  return [...(hasNameServer ? [ADDRESS] : servers).map((address) => `nameserver ${address}`), ...rest, ""].join("\n");
}

/** Continues the hook that connects a container. It holds the program back until the monitor has started the server. */
const AWAIT_SERVER = `nsenter --target "$pid" --net nft 'add table ip muster_names
  add chain ip muster_names output { type nat hook output priority -100; }
  add rule ip muster_names output ip daddr ${ADDRESS} udp dport 53 dnat to ${ADDRESS}:${PORT}
  add rule ip muster_names output ip daddr ${ADDRESS} tcp dport 53 dnat to ${ADDRESS}:${PORT}'
echo "$pid" > "$MEMBER/namespace"
tries=3000
until [ -s "$MEMBER/dnsmasq" ]; do
  [ $((tries -= 1)) -gt 0 ] || { echo "its DNS server has not started" >&2; exit 1; }
  sleep 0.01
done`;

/** The files of one container's dnsmasq. */
export class NameServerFiles {
  readonly #member: string;
  readonly #all: string;
  readonly #names: string;

  /** @param number of the member */
  constructor(networkDirectory: string, number: number | string) {
    this.#member = `${networkDirectory}/members/${number}`;
    // dnsmasq gives up root, and only root can enter the member's directory.
    this.#all = `${networkDirectory}/names`;
    this.#names = `${this.#all}/${number}`;
  }

  /** For the hook, which has the id of the container's first process in `pid`. */
  get hookPart(): { readonly script: string; readonly variable: string } {
    return { script: AWAIT_SERVER, variable: `MEMBER=${this.#member}` };
  }

  /** A process in the container's network namespace; 0 = there is none yet. */
  get processInside(): number {
    return Number(read(`${this.#member}/namespace`));
  }

  /** The arguments of `nsenter`. dnsmasq writes its id after it has opened its sockets, and before it reads names. */
  arguments(settings: ContainerSettings): string[] {
    return [
      `--target=${this.processInside}`,
      "--net",
      DNSMASQ,
      "--keep-in-foreground",
      "--conf-file=/dev/null",
      "--log-facility=-",
      `--pid-file=${this.#member}/dnsmasq`,
      "--bind-interfaces",
      `--listen-address=${ADDRESS}`,
      `--port=${PORT}`,
      "--no-hosts",
      `--addn-hosts=${this.#names}`,
      // Otherwise the question for a sibling's IPv6 address would wait for an outer server.
      "--domain-needed",
      "--no-resolv",
      ...outerResolver(settings)
        .servers.filter(isUsable)
        .map((address) => `--server=${address}`),
      // It only passes questions on, as if the container had asked the outer servers itself.
      "--cache-size=0",
      "--dns-forward-max=1024",
      "--proxy-dnssec",
    ];
  }

  /** Has the server, if one runs, answer with these names. @param hosts as in /etc/hosts */
  announce(hosts: string): void {
    if (read(this.#names) === hosts) return;
    mkdirSync(this.#all, { recursive: true, mode: 0o711 });
    // Containers in different monitors may write it at the same moment.
    writeFileSync(`${this.#names}.${process.pid}`, hosts, { mode: 0o644 });
    renameSync(`${this.#names}.${process.pid}`, this.#names);
    const processId = Number(read(`${this.#member}/dnsmasq`));
    // Its --hostsdir would need no signal, but takes one of root's 128 inotify instances.
    if (!read(`/proc/${processId}/cmdline`).includes(`--addn-hosts=${this.#names}\0`)) return;
    try {
      process.kill(processId, "SIGHUP");
    } catch {
      // It has just exited, and its successor reads the file.
    }
  }
}
