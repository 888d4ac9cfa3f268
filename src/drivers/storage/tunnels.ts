import { createHash } from "node:crypto";
import { readdirSync } from "node:fs";
import { installAdvice } from "../../model/metapackages.ts";
import { isVersion6 } from "../../model/networks/addresses.ts";
import { TUNNEL_PREFIX, tunnelDevice } from "../../model/networks/tunnels.ts";
import type { TunnelEnd } from "../../model/networks/tunnels.ts";
import { tunnelTable } from "../../platform/network/fallback-routes.ts";
import { adapterFact, ADAPTERS } from "../../platform/network/outward-adapters.ts";
import { isInstalled, runScript, runTool, startTool } from "../../platform/run.ts";

/** WireGuard's devices. They are in the kernel, and so outlast the service. Errors are clauses. */

export interface Tunnel {
  /** Of this node. What the tunnel carries has the same IP version. */
  readonly address: string;
  readonly port: number;
  /** The keys are in base64. */
  readonly privateKey: string;
  readonly presharedKey: string;
  readonly mtu: number;
  /** `sources` are the addresses that the peer's packets may have. */
  readonly peers: readonly (TunnelEnd & { readonly sources: readonly string[] })[];
}

const LIMIT_MS = 30_000;
/** Keeps a session ready on each fallback network, and repeats a failed handshake. */
const KEEPALIVE_S = 5;
/** Does the work of the module in a process, as it does for wg-quick. */
const USER_SPACE = "wireguard-go";
const IS_UP = 1;

/**
 * `syncconf` keeps the sessions, also when the preshared key changes. It reads the keys from a pipe, because every
 * user can read arguments. The alias is set last, and marks the device as complete.
 *
 * rp_filter would drop a peer's packets whenever the two nodes use different tunnels for a moment. WireGuard has
 * checked their sources already.
 */
const APPLY_SCRIPT = `
device=$1 mtu=$2 table=$3 version=$4 digest=$5
if [ ! -e "/sys/class/net/$device" ] && ! ip link add "$device" type wireguard; then
  [ ! -d /run/systemd/system ] || scope="systemd-run --quiet --collect --scope"
  $scope ${USER_SPACE} "$device" < /dev/null > /dev/null 2>&1
fi
cat | wg syncconf "$device" /dev/stdin
ip link set "$device" addrgenmode none 2> /dev/null || :
echo 0 > "/proc/sys/net/ipv4/conf/$device/rp_filter"
ip link set "$device" mtu "$mtu" up
ip "-$version" route replace default dev "$device" table "$table"
ip link set "$device" alias "$digest"`;

/** Loads the module. @returns why this node can have no tunnel, as a clause; null = it can */
export async function whyNoTunnel(): Promise<string | null> {
  if (!isInstalled("wg")) return `there is no program 'wg'. ${installAdvice("wireguard-tools")}`;
  if (isInstalled(USER_SPACE)) return null;
  // In a namespace of its own, the device is gone when the command is over.
  const trial = await runTool("unshare", ["--net", "ip", "link", "add", "type", "wireguard"], LIMIT_MS);
  return trial.code === 0 ? null : "the kernel module wireguard cannot be loaded. Try: modprobe wireguard";
}

function configurationOf({ port, privateKey, presharedKey, peers }: Tunnel): string {
  const lines = peers.flatMap(({ address, port: peerPort, publicKey, sources }) => [
    "[Peer]",
    `PublicKey = ${publicKey}`,
    `PresharedKey = ${presharedKey}`,
    `Endpoint = ${isVersion6(address) ? `[${address}]` : address}:${peerPort}`,
    `AllowedIPs = ${sources.join(", ")}`,
    `PersistentKeepalive = ${KEEPALIVE_S}`,
  ]);
  return ["[Interface]", `PrivateKey = ${privateKey}`, `ListenPort = ${port}`, ...lines, ""].join("\n");
}

function digestOf(tunnel: Tunnel): string {
  return createHash("sha256").update(JSON.stringify(tunnel)).digest("hex").slice(0, 16);
}

/** Whether the kernel has the device just so. It starts no process. */
export function isSetUp(tunnel: Tunnel): boolean {
  const device = tunnelDevice(tunnel.port);
  return adapterFact(device, "ifalias") === digestOf(tunnel) && (Number(adapterFact(device, "flags")) & IS_UP) !== 0;
}

/** Creates the device or changes it, without interrupting its traffic. */
export async function setUpTunnel(tunnel: Tunnel): Promise<void> {
  const { address, port, mtu } = tunnel;
  const args = [tunnelDevice(port), mtu, tunnelTable(port), isVersion6(address) ? 6 : 4, digestOf(tunnel)].map(String);
  const run = startTool("sh", ["-ec", APPLY_SCRIPT, "sh", ...args]);
  const { code, errors } = await run(configurationOf(tunnel), LIMIT_MS);
  if (code !== 0) throw new Error((await whyNoTunnel()) ?? `UDP port ${port} cannot have a tunnel (${errors})`);
}

/** Removes all devices but those with these ports. */
export async function removeTunnels(kept: readonly number[] = []): Promise<void> {
  const names = new Set(kept.map(tunnelDevice));
  for (const device of readdirSync(ADAPTERS).filter((name) => name.startsWith(TUNNEL_PREFIX) && !names.has(name)))
    await runScript("a tunnel cannot be removed", 'ip link delete "$1"', [device], LIMIT_MS);
}
