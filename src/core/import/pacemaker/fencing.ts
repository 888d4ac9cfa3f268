import type { Text } from "../draft.ts";
import { childrenNamed, reasonTable } from "../ledger.ts";
import { dismissTimes } from "./operations.ts";
import { addParameter } from "./primitives.ts";
import { booleanOf } from "./settings.ts";
import type { Primitive, Site } from "./site.ts";

/** Fence devices as the FenceAgent of nodes. Muster trusts its report of "off", so a doubtful device is declined. */

const NO_POWER_SWITCH = reasonTable(
  "fence_scsi fence_mpath | Muster reserves its cluster disks by itself.",
  "fence_sbd external/sbd fence_watchdog | Give the watchdog to Muster: muster node set NODE Watchdog=/dev/watchdog",
  "fence_kdump fence_heuristics_ping fence_compute fence_evacuate fence_ifmib fence_brocade fence_cisco_mds " +
    "fence_sanbox2 | A fence agent of Muster must switch the node's power.",
);

/** These control the one host that they are built into, and take no name of an outlet or a guest. */
const BOARDS = /^fence_(ipmilan(plus)?|ilo\w*|idrac|drac5?|imm|redfish|amt(_ws)?|rsa|rsb|alom|dummy)$/;

/** Of several devices for a node, that of the first fencing level is taken. */
export function translateFencing(site: Site, devices: readonly Primitive[]): void {
  const levels = childrenNamed(site.section("fencing-topology"), "fencing-level").map(({ attributes }) => ({
    index: Number(attributes.get("index")) || 0,
    ids: (attributes.get("devices") ?? "").split(",").map((id) => id.trim()),
  }));
  const combined = new Set(levels.flatMap(({ ids }) => (ids.length > 1 ? ids : [])));
  const ranks = new Map<string, number>();
  for (const { index, ids } of levels.toSorted((one, other) => one.index - other.index))
    for (const id of ids) ranks.getOrInsert(id, index);
  const rankOf = ({ id }: Primitive): number => ranks.get(id) ?? Number.MAX_SAFE_INTEGER;
  for (const device of devices.toSorted((one, other) => rankOf(one) - rankOf(other))) {
    site.ledger.place(device.element, ["nodes"]);
    const reason = combined.has(device.id)
      ? "Its fencing level needs several devices together, and a node of Muster has one agent."
      : (obstacleOf(site, device) ?? translateDevice(site, device));
    if (reason !== undefined) site.ledger.decline(device.element, reason);
  }
}

function obstacleOf({ options }: Site, { type, meta }: Primitive): string | undefined {
  if (NO_POWER_SWITCH.has(type)) return NO_POWER_SWITCH.get(type);
  if (!/^fence_[a-z\d_]{1,50}$/.test(type)) return "Muster runs only the programs of the package fence-agents.";
  const isEnabled = booleanOf(options.peek("fencing-enabled") ?? options.peek("stonith-enabled"));
  const isStopped = meta.take("target-role")?.toLowerCase() === "stopped";
  return isEnabled === false || isStopped ? "It is disabled in the old cluster." : undefined;
}

/** The hosts that it fences, each with the name that the device has for it. */
function plugsOf({ parameters }: Primitive): Map<string, string> {
  const items = (name: string, separator: RegExp): string[] =>
    (parameters.take(name) ?? "").split(separator).filter((item) => item !== "");
  const listed = items("pcmk_host_list", /[\s,;]+/).map((host) => [host, host] as const);
  const mapped = items("pcmk_host_map", /[\s;]+/).map((item) => {
    const [host = ""] = item.split(/[:=]/);
    return [host, item.slice(host.length + 1)] as const;
  });
  return new Map([...listed, ...mapped]);
}

function translateDevice(site: Site, device: Primitive): string | undefined {
  const { id, type, element, parameters } = device;
  const plugs = plugsOf(device);
  if (plugs.size === 0) return "It does not list its nodes. Add pcmk_host_list or pcmk_host_map, and import again.";
  if (plugs.values().some((plug) => !/^[^,\\]+$/.test(plug))) return "Muster switches exactly one outlet for a node.";
  const argument = parameters.take("pcmk_host_argument") ?? (/^fence_(xvm|virt)$/.test(type) ? "port" : "plug");
  const hasOwnPlug = ["plug", "port", argument].some((name) => parameters.peek(name) !== undefined);
  const takesPlug = !BOARDS.test(type) && !hasOwnPlug && argument !== "none";
  if (!takesPlug && plugs.size > 1) return "It controls one host, but lists several.";
  if (takesPlug && !/^\w+$/.test(argument)) return "Its pcmk_host_argument is not the name of a parameter.";
  const nodes = site.nodes.filter((node) => plugs.has(node) && !site.draft.nodes.has(node));
  if (nodes.length === 0) return "It fences no cluster node that lacks an agent. A node of Muster has one.";
  if (nodes.length < plugs.size)
    site.ledger.note(element, "differs", "Some of its hosts are not cluster nodes, or have another agent already.");
  const common = new Map<string, Text>();
  for (const name of parameters.names.filter((one) => !/^(pcmk_|(stonith-timeout|priority|provides)$)/.test(one)))
    parameters.translate(name, (value) => {
      if (name !== "action") return addParameter(common, id, name, value);
      return value === "reboot" ? undefined : "Muster switches a lost node off, and then on again.";
    });
  if (parameters.peek("pcmk_host_check") === "static-list") parameters.take("pcmk_host_check");
  for (const node of nodes) {
    const own = new Map(common);
    if (takesPlug) own.set(argument, plugs.get(node)!);
    site.draft.nodes.set(node, { origins: [id], agent: type, parameters: own });
  }
  dismissTimes(site, device);
  site.fencedBy.set(id, nodes);
  site.ledger.place(element, ["nodes", nodes[0]!]);
  return undefined;
}
