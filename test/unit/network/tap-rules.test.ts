import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { tapRules } from "../../../src/drivers/qemu/tap-rules.ts";
import { addressBytes } from "../../../src/model/networks/addresses.ts";

/** The rules of a tap in the kernel, with one frame of each kind. A pair of veths stands in for the tap. */

const UUID = "11111111-2222-4333-8444-555555555555";
const [MAC, OTHER_MAC] = ["525400000001", "525400000002"];
const [OWN, NODE, OWN_6, NODE_6] = ["10.0.0.100", "10.0.0.1", "fd00::100", "fd00::1"];
const SENDER = fileURLToPath(new URL("send-frames.py", import.meta.url));
/** With one processor, frames cannot overtake each other. */
const SCRIPT = `ip link add guest type veth peer name tap; ip link add outside type veth peer name uplink
  ip link add br0 type bridge mcast_snooping 0
  for protocol in ip ip6 arp; do echo 0 > /proc/sys/net/bridge/bridge-nf-call-$protocol"tables" || :; done 2>/dev/null
  for port in tap uplink; do ip link set $port master br0; done
  for device in guest tap outside uplink br0; do ip link set $device up; done
  until [ "$(bridge link | grep -c 'state forwarding')" = 2 ]; do sleep 0.05; done
  printf %s "$1" | nft --file -
  exec taskset --cpu-list "$(taskset -pc $$ | sed 's/.* //; s/[-,].*//')" python3 "$2"`;

const hex = (address: string): string => Buffer.from(addressBytes(address)).toString("hex");
const frame = (packet: string, mac = MAC): string => `ffffffffffff${mac}${packet}`;
const arp = (from: string, to: string, mac = MAC): string =>
  `08060001080006040001${mac}${hex(from)}000000000000${hex(to)}`;
const ipv4 = (from: string): string => `0800450000140000000040fd0000${hex(from)}${hex(NODE)}`;
const discovery = (type: "87" | "88", from: string, target: string): string =>
  `86dd6000000000183aff${hex(from)}${hex("ff02::1")}${type}00000000000000${hex(target)}`;
const tagged = (packet: string): string => `81000000${packet}`;

const FORGED = {
  "another MAC address": frame(ipv4(OWN), OTHER_MAC),
  "another MAC address in ARP": frame(arp(OWN, NODE, OTHER_MAC)),
  "a node's address": frame(ipv4(NODE)),
  "a node's address in a VLAN": frame(tagged(ipv4(NODE))),
  "a node's address in ARP": frame(arp(NODE, OWN)),
  "a node's address in ARP in a VLAN": frame(tagged(arp(NODE, OWN))),
  "a probe for a node's address": frame(arp("0.0.0.0", NODE)),
  "a node's IPv6 address": frame(discovery("87", NODE_6, OWN_6)),
  "an advertisement of it": frame(discovery("88", OWN_6, NODE_6)),
  "an advertisement of it in a VLAN": frame(tagged(discovery("88", OWN_6, NODE_6))),
  "a probe for it": frame(discovery("87", "::", NODE_6)),
  "two VLAN tags": frame(tagged(tagged(ipv4(NODE)))),
  "two VLAN tags in ARP": frame(tagged(tagged(arp(NODE, OWN)))),
  "a service tag": frame(`88a80000${arp(NODE, OWN)}`),
  "a service tag and a VLAN tag": frame(`88a80000${tagged(arp(NODE, OWN))}`),
};
const HONEST = {
  "a request for a node": frame(arp(OWN, NODE)),
  "a probe for its own address": frame(arp("0.0.0.0", OWN)),
  "a DHCP client": frame(ipv4("0.0.0.0")),
  "a VLAN": frame(tagged(ipv4(OWN))),
  "ARP in a VLAN": frame(tagged(arp(OWN, NODE))),
  "a solicitation for a node": frame(discovery("87", OWN_6, NODE_6)),
  "its own advertisement": frame(discovery("88", OWN_6, OWN_6)),
  "a probe for its own IPv6 address": frame(discovery("87", "::", OWN_6)),
  "the announcement after a migration": frame(`80350001080006040003${MAC}00000000${MAC}00000000`),
  "a packet to a node": frame(ipv4(OWN)),
};
const FRAMES = { ...FORGED, ...HONEST };
const FILTER = tapRules(UUID, [{ tap: "tap", mac: MAC.replaceAll(/..(?!$)/g, "$&:") }], ["10.0.0.2", NODE, NODE_6]);
const skip = process.getuid!() !== 0 && "needs root";

function passing(rules: string): string[] {
  const args = ["--net", "sh", "-ec", SCRIPT, "sh", rules, SENDER];
  return JSON.parse(execFileSync("unshare", args, { input: JSON.stringify(FRAMES), encoding: "utf8" })) as string[];
}

test("a filtered tap passes a guest's own frames, and no forged one", { skip }, () => {
  assert.deepEqual(passing(FILTER), Object.keys(HONEST));
});

test("every frame passes when the filter is turned off", { skip }, () => {
  assert.deepEqual(passing(FILTER + tapRules(UUID, [], [])), Object.keys(FRAMES));
});
