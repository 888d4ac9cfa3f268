import { chownSync, closeSync, constants, existsSync, ftruncateSync, mkdirSync, openSync } from "node:fs";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { overlap } from "../../model/containers/ports.ts";
import type { PublishedPort } from "../../model/containers/ports.ts";
import { HOST_GATEWAY } from "../../model/containers/settings.ts";
import type { ContainerSettings } from "../../model/containers/settings.ts";
import { FORWARDING_FILE } from "../../platform/network/container-networks.ts";
import type { Forwarding } from "../../platform/network/container-networks.ts";
import { TOOL_PATH } from "../../platform/run.ts";
import { removeTreeSync } from "../../platform/safe-files.ts";
import { NameServerFiles, resolverText } from "./name-server.ts";
import { bridgeOf, cableOf, familiesOf, firstUserIdOf, GATEWAY, hardwareAddressOf } from "./network-rules.ts";
import { addressesIn, MEMBER_MAX } from "./network-rules.ts";
import type { RoleNetwork } from "./network-rules.ts";
import { claimNumber, readNetwork } from "./network.ts";

/** One container in the private network of its role: its address, and its files in memory. Errors are clauses. */

/** The facts about a container that the other containers of its role need. */
interface Entry {
  readonly names: readonly string[];
  readonly address: string;
  readonly ports: readonly PublishedPort[];
  /** The lines that only its own /etc/hosts has. */
  readonly ownHosts: readonly string[];
}

/**
 * The hook that the runtime calls when the container's namespaces exist, and before its program starts (OCI runtime
 * specification, "createRuntime"). The cable disappears with the container, however that is killed.
 */
const CONNECT = String.raw`pid=$(grep -o '"pid": *[0-9][0-9]*' | head -n 1 | tr -dc 0-9)
cable=$1 bridge=$2 hardware=$3; shift 3
[ ! -e "/sys/class/net/$cable" ] || ip link delete "$cable" || :
printf '%s\n' "link add $cable up master $bridge type veth peer name eth0 address $hardware netns $pid" \
  "link set $cable type bridge_slave hairpin on" | ip -batch -
printf '%s\n' "$@" | nsenter --target "$pid" --net ip -batch -`;

export class Member {
  readonly network: RoleNetwork;
  /** The last part of its address. */
  readonly number: number;
  /** Only root and the root of its role can enter it. */
  readonly directory: string;
  readonly nameServer: NameServerFiles;
  readonly #networkDirectory: string;
  readonly #all: string;

  /** Claims an address, which stays the resource's for as long as the network exists. */
  constructor(networkDirectory: string, resource: string) {
    this.network = readNetwork(networkDirectory);
    const range = { first: GATEWAY + 1, count: MEMBER_MAX - GATEWAY, start: 0 };
    const number = claimNumber(`${networkDirectory}/addresses`, resource, range);
    if (number === null) throw new Error("its network has no free address. Restart its role");
    this.number = number;
    this.#all = `${networkDirectory}/members`;
    this.directory = `${this.#all}/${number}`;
    this.#networkDirectory = networkDirectory;
    this.nameServer = new NameServerFiles(networkDirectory, number);
  }

  get address(): string {
    return familiesOf(this.network)[0].addressOf(this.number);
  }

  /** Podman writes the id of the container's first process there. */
  get pidFile(): string {
    return `${this.directory}/pid`;
  }

  /** Writes the files that Podman is given, and announces its names to the other containers. */
  join(settings: ContainerSettings, environment: ReadonlyMap<string, string>, hasNameServer: boolean): void {
    const { directory, network } = this;
    removeTreeSync(directory);
    for (const { names, ports } of this.#entries().values()) {
      if (names[0] === settings.names[0]) throw new Error(`another container of its role is named '${names[0]}'`);
      const taken = settings.ports.find((port) => ports.some((other) => overlap(port, other)));
      if (taken !== undefined) throw new Error(`the container '${names[0]}' publishes port ${taken.first} too`);
    }
    mkdirSync(this.#all, { recursive: true, mode: 0o711 });
    mkdirSync(directory, { mode: 0o710 });
    const root = settings.hasNodeUsers ? 0 : firstUserIdOf(network);
    chownSync(directory, 0, root);
    const write = (name: string, content: string | Buffer, mode: number): void => {
      writeFileSync(`${directory}/${name}`, content, { mode });
      if (mode !== 0o600) chownSync(`${directory}/${name}`, root, root);
    };
    const lines = [...environment].map(([name, value]) => `${name}=${value}\n`);
    write("environment", lines.join(""), 0o600);
    write("resolv.conf", resolverText(settings, hasNameServer), 0o644);
    write("hosts", "", 0o644);
    // As in Docker, every user of the container can read them.
    for (const [at, { base64 }] of settings.files.entries()) write(`file${at}`, Buffer.from(base64, "base64"), 0o444);
    mkdirSync(`${directory}/hooks`, { mode: 0o700 });
    if (!settings.hasNodeNetwork) write("hooks/network.json", JSON.stringify(this.#hook(hasNameServer)), 0o600);
    const gateway = familiesOf(network)[0].addressOf(GATEWAY);
    const entry: Entry = {
      names: [...new Set([...settings.names, settings.hostname])],
      address: settings.hasNodeNetwork ? gateway : this.address,
      ports: settings.hasNodeNetwork ? [] : settings.ports,
      ownHosts: settings.extraHosts.map(([name, address]) => `${address === HOST_GATEWAY ? gateway : address} ${name}`),
    };
    write("entry.json", JSON.stringify(entry), 0o600);
    this.announceNames();
  }

  /** Has the service report its clients to the other nodes, which reset their connections after a failover. */
  announcePorts(processId: number, published: readonly PublishedPort[]): void {
    const addresses = familiesOf(this.network).flatMap((family) =>
      addressesIn(this.network, family).map(({ address }) => ({
        outside: address,
        inside: family.addressOf(this.number),
      })),
    );
    const ports = published.filter(({ protocol }) => protocol === "tcp");
    if (addresses.length === 0 || ports.length === 0) return;
    const forwarding: Forwarding = { processId, addresses, ports };
    writeFileSync(`${this.directory}/${FORWARDING_FILE}`, JSON.stringify(forwarding), { mode: 0o600 });
  }

  /** Brings the /etc/hosts and the DNS servers of all containers of the role up to date. */
  announceNames(): void {
    const entries = this.#entries();
    const shared = [...entries.values()].map(({ address, names }) => `${address} ${names.join(" ")}`);
    for (const [name, { ownHosts }] of entries) {
      const text = ["127.0.0.1 localhost", "::1 localhost", ...ownHosts, ...shared, ""].join("\n");
      new NameServerFiles(this.#networkDirectory, name).announce(text);
      // The file is mounted, so it must stay the same one. Readers never see it empty.
      const file = openSync(`${this.#all}/${name}/hosts`, constants.O_WRONLY);
      try {
        writeFileSync(file, text);
        ftruncateSync(file, Buffer.byteLength(text));
      } finally {
        closeSync(file);
      }
    }
  }

  #entries(): Map<string, Entry> {
    const names = existsSync(this.#all) ? readdirSync(this.#all) : [];
    return new Map(
      names.flatMap((name) => {
        try {
          return [[name, JSON.parse(readFileSync(`${this.#all}/${name}/entry.json`, "utf8")) as Entry] as const];
        } catch {
          // That container is just joining or leaving.
          return [];
        }
      }),
    );
  }

  /** In the form of oci-hooks(5). */
  #hook(hasNameServer: boolean): object {
    const { network, number } = this;
    const { script, variable } = this.nameServer.hookPart;
    const inside = familiesOf(network).flatMap((family) => [
      `address add ${family.addressOf(number)}/${family.length} dev eth0${family.header === "ip6" ? " nodad" : ""}`,
      `route add default via ${family.addressOf(GATEWAY)}`,
    ]);
    const args = [cableOf(network, number), bridgeOf(network), hardwareAddressOf(network, number)];
    const up = ["link set lo up", "link set eth0 up"];
    return {
      version: "1.0.0",
      hook: {
        path: "/bin/sh",
        args: [
          "sh",
          "-ec",
          hasNameServer ? `${CONNECT}\n${script}` : CONNECT,
          "muster-connect",
          ...args,
          ...up,
          ...inside,
        ],
        env: [`PATH=${TOOL_PATH}`, variable],
      },
      when: { always: true },
      stages: ["createRuntime"],
    };
  }
}
