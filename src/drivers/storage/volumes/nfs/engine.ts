import { existsSync, readFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { TUNNEL_HEADER_BYTES } from "../../../../model/networks/tunnels.ts";
import { nodeOfClient, VOLUME_PORT } from "../../../../model/storage/volumes.ts";
import { isInstalled, runScript, runTool } from "../../../../platform/run.ts";
import { withSafeOptions } from "../../mounts.ts";
import type { Site, Topology, VolumeEngine } from "../contract.ts";
import { addressOf, LINK, macOf, namesOf, SERVER_ADDRESS, SERVER_MAC } from "./names.ts";
import type { NfsNames } from "./names.ts";
import { NAMESPACE_FUNCTIONS } from "./namespaces.ts";
import { admitClients, endGrace } from "./server.ts";

/** A volume on a cluster disk, which its coordinator serves by the kernel's NFS 4.2. */

const LIMIT_MS = 30_000;
/** VXLAN's overhead per packet. */
const HEADER_BYTES = { ipv4: 50, ipv6: 70 };

/**
 * With cached names, a file that another node has created can stay invisible for half a minute, and one that it has
 * removed can stay visible. SQLite then fails transactions because of a journal that does not exist.
 */
export const MOUNT_OPTIONS = "vers=4.2,hard,lookupcache=none";

/**
 * The host name of the mount's UTS namespace is the name of the NFS client. The helper mount.nfs is not needed.
 *
 * A client that is connecting cannot be woken, and TCP would wait up to 32 s between its attempts. With one
 * retry, it starts again every 3 s.
 */
const MOUNT_SCRIPT = `
device=$1 namespace=$2 mac=$3 address=$4 name=$5 path=$6 options=$7
ip netns add "$namespace"
ip link add link "$device" name ${LINK} address "$mac" netns "$namespace" type macvlan mode bridge
ip -netns "$namespace" -batch - <<END
address add $address/8 dev ${LINK}
link set ${LINK} up
neighbor add ${SERVER_ADDRESS} lladdr ${SERVER_MAC} dev ${LINK}
END
nsenter "--net=/run/netns/$namespace" unshare --uts \\
  sh -c 'echo "$0" > /proc/sys/kernel/hostname && exec "$@"' "$name" \\
  mount -i -c -t nfs4 -o "$options,addr=${SERVER_ADDRESS},clientaddr=$address" ${SERVER_ADDRESS}:/ "$path"
nsenter "--net=/run/netns/$namespace" sh -ec '
  cd /proc/sys/net/ipv4
  echo 1 > tcp_syn_retries
  # Linux 6.5 adds four retries to those.
  [ ! -e tcp_syn_linear_timeouts ] || echo 0 > tcp_syn_linear_timeouts'`;

/** The way to a former coordinator goes first, because the rest can fail. The alias records what was set. */
const DEVICE_SCRIPT = `
device=$1 vni=$2 own=$3 mtu=$4 server=$5
[ -n "$server" ] || bridge fdb delete ${SERVER_MAC} dev "$device" 2> /dev/null || :
if ip link show "$device" > /dev/null 2>&1; then ip link set "$device" type vxlan local "$own"
else ip link add "$device" type vxlan id "$vni" dstport ${VOLUME_PORT} local "$own" nolearning
fi
ip link set "$device" addrgenmode none 2> /dev/null || :
ip link set "$device" mtu "$mtu" alias "$own/$mtu" arp off up`;

/** The kernel's client keeps its namespace alive, so the link has to go too. */
const CUT_SCRIPT = `${NAMESPACE_FUNCTIONS}
cut_off "$1"
retire "$1"`;

/**
 * Setting the address of a transport, as rpcctl(8) does, makes it connect again. Linux has that since 5.14. A write
 * that finds the transport busy can keep waiting after it is free, so it is interrupted and repeated.
 */
const WAKE_SCRIPT = `
for file in /sys/kernel/sunrpc/xprt-switches/*/xprt-*/dstaddr; do
  for limit in 1 1 2 4 8; do
    [ -e "$file" ] || continue 2
    timeout --foreground $limit echo ${SERVER_ADDRESS} > "$file" && continue 2
  done
  echo "its transport stays busy" >&2
  exit 1
done`;

export const nfsEngine: VolumeEngine = {
  async connect(site, topology) {
    if (!isInstalled("bridge")) throw new Error("there is no program 'bridge'. On Debian: apt install iproute2");
    await connect(namesAt(site), topology);
  },

  async disconnect({ clusterId }, name) {
    const script = '! ip link show "$1" > /dev/null 2>&1 || ip link delete "$1"';
    await runScript("its network cannot be removed", script, [namesOf(clusterId, name).device], LIMIT_MS);
  },

  async cutClient({ clusterId }, name) {
    await runScript("its client cannot be cut off", CUT_SCRIPT, [namesOf(clusterId, name).clientNamespace], LIMIT_MS);
  },

  async mount(site, client, path) {
    const { id, device, clientNamespace } = namesAt(site);
    const args = [device, clientNamespace, macOf(nodeOfClient(client)), addressOf(client), `muster-${id}-${client}`];
    args.push(path, `${withSafeOptions(site.volume.mountOptions)},${MOUNT_OPTIONS}`);
    await runScript("it cannot be mounted", MOUNT_SCRIPT, args, LIMIT_MS).catch(({ message }: Error) => {
      const advice = message.includes("unknown filesystem")
        ? "Try: modprobe nfsv4"
        : "Check the firewalls between the nodes: muster validate";
      throw new Error(`${message}. ${advice}`);
    });
  },

  async wake(site) {
    const args = [namesAt(site).clientNamespace, WAKE_SCRIPT];
    await runScript("its client cannot be woken", 'exec ip netns exec "$1" sh -c "$2"', args, LIMIT_MS);
  },

  admit: (site, clients) => admitClients(namesAt(site), clients),

  endGrace: (site) => endGrace(namesAt(site)),
};

function namesAt({ clusterId, volume }: Site): NfsNames {
  return namesOf(clusterId, volume.name);
}

/** Nothing is learned or flooded: a frame goes only to the node that the log names for its destination. */
async function connect({ device, vni }: NfsNames, topology: Topology): Promise<void> {
  const { self, nodes, adapters = [], isTunnelled = false, coordinator } = topology;
  const what = "its network cannot be set up";
  const own = nodes.find(({ id }) => id === self)?.address;
  if (own === undefined) throw new Error("this node has no address in its network. See: muster network list");
  const others = nodes.filter(({ id }) => id !== self);
  const server = others.find(({ id }) => id === coordinator)?.address;
  const mtu = mtuOver(own, adapters) - (isTunnelled ? TUNNEL_HEADER_BYTES : 0);
  const alias = `/sys/class/net/${device}/ifalias`;
  if (!existsSync(alias) || readFileSync(alias, "utf8").trim() !== `${own}/${mtu}`) {
    await runScript(what, DEVICE_SCRIPT, [device, String(vni), own, String(mtu), server ?? ""], LIMIT_MS);
  }
  const entry = (mac: string, address: string): string => `fdb replace ${mac} dev ${device} dst ${address}`;
  const commands = [
    // The deletion of a missing entry would fail. A frame for the unspecified address is dropped.
    entry(SERVER_MAC, server ?? (own.includes(":") ? "::" : "0.0.0.0")),
    ...(server === undefined ? [`fdb delete ${SERVER_MAC} dev ${device}`] : []),
    ...others.map(({ id, address }) => entry(macOf(id), address)),
  ];
  const { code, errors } = await runTool("bridge", ["-batch", "-"], LIMIT_MS, { input: `${commands.join("\n")}\n` });
  if (code !== 0) throw new Error(`${what} (${errors})`);
}

/** Frames must fit each network that they may move to. Node.js does not list an adapter that has no carrier. */
function mtuOver(address: string, adapters: readonly string[]): number {
  const holders = Object.entries(networkInterfaces()).filter(([, all]) => all?.some((one) => one.address === address));
  const files = [...holders.map(([name]) => name), ...adapters]
    .map((name) => `/sys/class/net/${name.replace(/:.*/, "")}/mtu`)
    .filter((file) => existsSync(file));
  if (files.length === 0) throw new Error(`no adapter has the address ${address} of this node`);
  const mtu = Math.min(...files.map((file) => Number(readFileSync(file, "utf8"))));
  return mtu - HEADER_BYTES[address.includes(":") ? "ipv6" : "ipv4"];
}
