import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import type { Uplinks } from "../../model/vms/bridges.ts";

/** Which adapters lead to other machines, by what the kernel shows of them in /sys/class/net. */

/** An adapter as the kernel describes it. */
export interface AdapterDescription {
  readonly name: string;
  /** A device carries it: a card, or one that a hypervisor gives to this machine. */
  readonly hasDevice: boolean;
  /** DEVTYPE: `bridge`, `vlan`, `bond`…; empty for cards and for some that programs made. */
  readonly kind: string;
  /** ARPHRD: 1 = Ethernet. Tunnels mostly have another one. */
  readonly hardwareType: number;
  /** A program is at its other end: a virtual machine, or a VPN. */
  readonly isTap: boolean;
  /** The underlying adapters: ports of a bridge, members of a bond, the adapter of a VLAN. */
  readonly below: readonly string[];
}

export const ADAPTERS = "/sys/class/net";
const ETHERNET = 1;
/** These are also based on a card, but their peer depends on their configuration. */
const TUNNELS: readonly string[] = ["vxlan", "geneve"];

/** @returns nothing when the kernel does not show it */
export function describedAdapters(directory = ADAPTERS): AdapterDescription[] {
  return namesIn(directory)
    .filter((name) => existsSync(join(directory, name, "type")))
    .map((name) => {
      const place = join(directory, name);
      return {
        name,
        hasDevice: existsSync(join(place, "device")),
        kind: /^DEVTYPE=(.*)$/m.exec(textOf(join(place, "uevent")))?.[1] ?? "",
        hardwareType: Number(textOf(join(place, "type"))),
        isTap: existsSync(join(place, "tun_flags")),
        below: namesIn(place)
          .filter((entry) => entry.startsWith("lower_"))
          .map((entry) => entry.slice("lower_".length)),
      };
    });
}

/**
 * The adapters that lead to no other machine: bridges of containers and virtual machines without a card as a port,
 * their veth devices, tunnels, VPNs, networks inside a hypervisor.
 *
 * A machine without any card is a container. What looks like a card there is the end of a cable that leads out.
 */
export function inwardAdapters(adapters: readonly AdapterDescription[]): string[] {
  const hasCards = adapters.some((one) => one.hasDevice);
  const leadsOut = ({ hasDevice, kind, hardwareType, isTap, below }: AdapterDescription): boolean => {
    if (hasDevice) return true;
    if (TUNNELS.includes(kind) || isTap) return false;
    // Other containers may be at the ports of a bridge in a container.
    if (below.length > 0 && (hasCards || kind !== "bridge"))
      return adapters.some((one) => below.includes(one.name) && leadsOut(one));
    return !hasCards && kind !== "bridge" && hardwareType === ETHERNET;
  };
  return adapters.filter((one) => !leadsOut(one)).map((one) => one.name);
}

/** The names of this machine's bridges. */
export function bridgeNames(): string[] {
  return namesIn(ADAPTERS).filter((name) => existsSync(join(ADAPTERS, name, "bridge")));
}

/** Reads the carriers of these bridges. A tap is not an uplink: it has a carrier whenever its guest runs. */
export function bridgeCarriers(bridges: readonly string[], directory = ADAPTERS): Uplinks {
  // An adapter that is set down has no readable carrier.
  const hasCarrier = (name: string): boolean => textOf(join(directory, name, "carrier")).trim() === "1";
  const entries = bridges.flatMap((bridge) => {
    const ports = namesIn(join(directory, bridge, "brif"));
    const uplinks = ports.filter((port) => !existsSync(join(directory, port, "tun_flags")));
    const state = hasCarrier(bridge) && uplinks.some(hasCarrier) ? "up" : "noCarrier";
    return uplinks.length === 0 ? [] : [[bridge, state] as const];
  });
  return Object.fromEntries(entries);
}

/** In bytes; that of Ethernet if it cannot be read. */
export function mtuOf(adapter: string): number {
  return Number(adapterFact(adapter, "mtu")) || 1_500;
}

/** A file of the adapter in sysfs; "" = there is none. */
export function adapterFact(adapter: string, name: string): string {
  return textOf(join(ADAPTERS, adapter, name)).trimEnd();
}

function namesIn(directory: string): string[] {
  try {
    return readdirSync(directory).sort();
  } catch {
    return [];
  }
}

/** A file of the kernel; empty when it cannot be read. */
function textOf(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
