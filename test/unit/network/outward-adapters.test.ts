import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { describedAdapters, inwardAdapters } from "../../../src/platform/network/outward-adapters.ts";
import type { AdapterDescription } from "../../../src/platform/network/outward-adapters.ts";
import { CANNOT, TestNetwork } from "./test-network.ts";

/** As /sys/class/net shows them; omitted fields have typical values. */
const made = (name: string, more: Partial<AdapterDescription> = {}): AdapterDescription => ({
  name,
  hasDevice: false,
  kind: "",
  hardwareType: 1,
  isTap: false,
  below: [],
  ...more,
});
const card = (name: string): AdapterDescription => made(name, { hasDevice: true });
const LOOPBACK = made("lo", { hardwareType: 772 });

const HOSTS: readonly {
  readonly what: string;
  readonly adapters: readonly AdapterDescription[];
  readonly inward: readonly string[];
}[] = [
  { what: "cards, one of them wireless", adapters: [card("eth0"), card("wlan0")], inward: [] },
  {
    what: "a bond, a VLAN on it, and a bridge on that",
    adapters: [
      card("eth0"),
      card("eth1"),
      made("bond0", { kind: "bond", below: ["eth0", "eth1"] }),
      made("bond0.5", { kind: "vlan", below: ["bond0"] }),
      made("br5", { kind: "bridge", below: ["bond0.5", "vnet0"] }),
      made("vnet0", { isTap: true }),
    ],
    inward: ["vnet0"],
  },
  {
    what: "containers and virtual machines",
    adapters: [
      card("eth0"),
      made("docker0", { kind: "bridge", below: ["veth1"] }),
      made("veth1"),
      made("virbr0", { kind: "bridge", below: ["vnet1"] }),
      made("vnet1", { isTap: true }),
      made("br-empty", { kind: "bridge" }),
      // Host-only networks of VMware and VirtualBox.
      made("vmnet1"),
      made("vboxnet0"),
      made("dummy0"),
    ],
    inward: ["docker0", "veth1", "virbr0", "vnet1", "br-empty", "vmnet1", "vboxnet0", "dummy0"],
  },
  {
    what: "VPNs and tunnels",
    adapters: [
      card("eth0"),
      made("tun0", { hardwareType: 65534, isTap: true }),
      made("wg0", { kind: "wireguard", hardwareType: 65534 }),
      made("flannel.1", { kind: "vxlan", below: ["eth0"] }),
      made("gre1", { hardwareType: 778 }),
    ],
    inward: ["tun0", "wg0", "flannel.1", "gre1"],
  },
  {
    what: "a container, with containers inside",
    adapters: [
      made("eth0"),
      made("eth1", { kind: "macvlan" }),
      made("eth0.7", { kind: "vlan", below: ["eth0"] }),
      made("docker0", { kind: "bridge", below: ["veth1"] }),
      made("tun0", { hardwareType: 65534, isTap: true }),
    ],
    inward: ["docker0", "tun0"],
  },
];

for (const { what, adapters, inward } of HOSTS)
  test(`what leads to no other machine: ${what}`, () =>
    assert.deepEqual(inwardAdapters([LOOPBACK, ...adapters]), ["lo", ...inward]));

describe("the kernel's own description", { skip: CANNOT }, () => {
  test("of a namespace with a bridge, a tap, a tunnel and a virtual cable", () => {
    const lab = new TestNetwork(1);
    try {
      for (const text of [
        "link add br0 type bridge",
        "link add inside type veth peer name other",
        "link set inside master br0",
        "tuntap add dev tap0 mode tap",
        "link add x0 type vxlan id 5 dstport 4789 dev eth0",
      ])
        lab.on(1, ["ip", ...text.split(" ")]);
      const module = new URL("../../../src/platform/network/outward-adapters.ts", import.meta.url).href;
      const script =
        `import { describedAdapters } from ${JSON.stringify(module)};` +
        "console.log(JSON.stringify(describedAdapters()))";
      const shown = lab.on(1, [process.execPath, "--input-type=module", "--no-warnings", "--eval", script]);
      const described = JSON.parse(shown) as readonly AdapterDescription[];
      assert.deepEqual(
        described.filter(({ name }) => name !== "lo" && name !== "other"),
        [
          made("br0", { kind: "bridge", below: ["inside"] }),
          made("eth0"),
          made("inside"),
          made("tap0", { isTap: true }),
          made("x0", { kind: "vxlan", below: ["eth0"] }),
        ],
      );
      assert.deepEqual(inwardAdapters(described), ["br0", "lo", "tap0", "x0"]);
    } finally {
      lab.close().catch(() => undefined);
    }
  });

  test("of this machine has its loopback, and nothing where there is no such directory", () => {
    assert.equal(describedAdapters().find(({ name }) => name === "lo")?.hardwareType, 772);
    assert.deepEqual(describedAdapters("/no/such"), []);
  });
});
