import assert from "node:assert/strict";
import { test } from "node:test";
import { formCluster } from "../../src/cli/lab-cluster.ts";
import type { LabHost } from "../../src/lab/lab.ts";
import { standardNetworks } from "../../src/lab/plan.ts";
import { VOLUME_PORT } from "../../src/model/storage/volumes.ts";
import { sh } from "../storage/rounds/commands.ts";
import { PROFILE } from "../storage/rounds/database.ts";
import { LabCluster } from "./support/cluster.ts";
import { withLab } from "./support/with-lab.ts";

/** A volume on a replicated disk, with the kernel's WireGuard, DRBD and NFS. */

const LOGS = ["/var/lib/muster/nodes/*/*.log"];
const MARKER = "plain-text-marker";
/** Runs a command, and prints how many frames with the marker have passed the node's cables meanwhile. */
const CAPTURE = `
import select, socket, subprocess, sys
wire = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
wire.setsockopt(socket.SOL_SOCKET, 33, 1 << 24)
command, count = subprocess.Popen(sys.argv[1], shell=True), 0
while command.poll() is None or select.select([wire], [], [], 0)[0]:
    if select.select([wire], [], [], 0.05)[0]:
        frame, (adapter, *_) = wire.recvfrom(1 << 17)
        count += adapter.startswith("eth") and b"${MARKER}" in frame
print(count)
sys.exit(command.returncode)`;

/** Each node writes a file. That passes NFS on one of them, and DRBD on both. */
async function markersOnTheWire(hosts: readonly LabHost[]): Promise<number> {
  let count = 0;
  for (const host of hosts) {
    const write = `yes ${MARKER} | head -c 300000 | dd of=/ClusterStorage/data/${host.name} conv=fsync status=none`;
    const { code, stdout, stderr } = await host.run(["python3", "-c", CAPTURE, write], { timeoutMs: 120_000 });
    assert.equal(code, 0, stderr);
    count += Number(stdout);
  }
  return count;
}

async function assertEncrypted(hosts: readonly LabHost[]): Promise<void> {
  assert.equal(await markersOnTheWire(hosts), 0);
}

/** The client's kernel sends a frame of the volume's segment with the address of n2. @returns whether n1 took it */
async function takesForgedFrame(cluster: LabCluster): Promise<boolean> {
  const [n1, n2] = cluster.lab.hosts.map(({ addresses }) => addresses[0]!.ipv4);
  const node = cluster.host("n1");
  const vni = /vxlan id (\d+)/.exec(await sh(node, "ip -details link show type vxlan"))![1];
  const device = (await sh(node, "ip -brief link show type vxlan")).split(" ")[0];
  const counter = (hook: string, match: string): string =>
    `chain ${hook} { type filter hook ${hook} ${hook === "ingress" ? `device ${device} ` : ""}priority -100; ` +
    `${match} counter; }`;
  await sh(
    node,
    `nft 'table inet seen { ${counter("prerouting", `udp sport 9 udp dport ${VOLUME_PORT}`)}; }'
    nft 'table netdev seen { ${counter("ingress", "ether type 0x88b5")}; }'`,
  );
  const frame = `bytes([8, 0, 0, 0]) + (${vni} << 8).to_bytes(4, 'big') + bytes([2] * 12 + [0x88, 0xb5] + [0] * 46)`;
  await sh(
    cluster.lab.client,
    `python3 -c "import socket; s = socket.socket(type=socket.SOCK_DGRAM); s.setsockopt(0, 19, 1)
s.bind(('${n2}', 9)); s.sendto(${frame}, ('${n1}', ${VOLUME_PORT}))"`,
  );
  const has = async (family: string) => !(await sh(node, `nft list table ${family} seen`)).includes("packets 0 ");
  await cluster.until("the frame has reached n1", () => has("inet"));
  const isTaken = await has("netdev");
  await sh(node, "nft delete table inet seen; nft delete table netdev seen");
  return isTaken;
}

test("storage traffic is encrypted, and moves into the tunnels while it flows", (context) =>
  withLab(
    {
      hosts: 2,
      networks: standardNetworks(2),
      kernel: { storage: "drbd", disks: [2 ** 26], needsGate: true },
      logs: LOGS,
    },
    async (lab) => {
      const cluster = new LabCluster(lab);
      const [n1, n2] = lab.hosts as [LabHost, LabHost];
      const muster = (line: string, ...more: string[]) => cluster.muster("n1", ...line.split(" "), ...more);
      const status = async (): Promise<string> => (await cluster.try("n1", "status")).stdout;
      const connections = async (): Promise<string> => sh(n1, "dmesg | grep -c 'Handshake successful'");
      const create = "disk create data --copy n1:/dev/ubdb --copy n2:/dev/ubdb --timeout 3m";
      await formCluster(lab, PROFILE);

      await context.test("a disk is refused if a node cannot encrypt, and the advice helps", async () => {
        await sh(n2, "command -v wg > /run/wg-path; mount --bind /dev/null $(cat /run/wg-path)");
        const { stderr } = await cluster.try("n1", ...create.split(" "));
        assert.match(stderr, /n2 cannot encrypt storage traffic: there is no program 'wg'/);
        assert.match(stderr, /muster network set 'Network 1' Private=yes/);
        await muster("network set", "Network 1", "Private=yes");
        await muster(create);
        await muster("volume add data --timeout 3m");
        await cluster.until("the copies are equal", async () =>
          /UpToDate\/UpToDate/.test(await sh(n1, "cat /proc/drbd")),
        );
        assert.ok((await markersOnTheWire(lab.hosts)) > 0, "the capture must see plain traffic");
        assert.equal(await takesForgedFrame(cluster), true);
        await sh(n2, "umount $(cat /run/wg-path)");
      });

      const before = await connections();
      await context.test("it stays plain while a firewall drops what the tunnels carry", async () => {
        const rule = 'chain input { type filter hook input priority 0; iifname "muster-wg*" drop; }';
        await sh(n2, `nft 'table inet zones { ${rule}; }'`);
        await muster("network set", "Network 1", "Private=no");
        await cluster.until("status tells why", async () =>
          /does not work\. Storage traffic stays/.test(await status()),
        );
        assert.ok((await markersOnTheWire(lab.hosts)) > 0);
        await sh(n2, "nft delete table inet zones");
      });

      await context.test("then it switches, and a machine with a node's address is not heard", async () => {
        for (const host of lab.hosts)
          await cluster.until(`${host.name} sends nothing plain`, async () =>
            (await sh(host, "nft list ruleset")).includes('oifname != "muster-wg*"'),
          );
        assert.match(await sh(n1, "ip -details link show muster-wg0"), /\bwireguard\b/);
        await assertEncrypted(lab.hosts);
        assert.equal(await takesForgedFrame(cluster), false);
        assert.equal(await connections(), before);
        assert.equal(
          await sh(n1, "timeout 5 ip monitor link route rule || :"),
          "",
          "what is right is not set up again",
        );
      });

      await context.test("a rotation replaces its key", async () => {
        const keyOf = (host: LabHost) => sh(host, "wg show muster-wg0 preshared-keys | cut -f 2");
        const former = await keyOf(n1);
        await muster("cluster rotate-keys --timeout 3m");
        await cluster.until("both have the new key", async () => {
          const [one, other] = [await keyOf(n1), await keyOf(n2)];
          return one === other && one !== former;
        });
        await assertEncrypted(lab.hosts);
      });

      await context.test("it is encrypted on the fallback network, and after its rules were removed", async () => {
        await lab.cut("n2", { from: "n1", network: "net0" });
        await cluster.until("it falls back", async () => (await status()).includes("uses the fallback network"));
        await assertEncrypted(lab.hosts);
        await lab.heal();
        await sh(n1, "ip rule flush protocol 79");
        await assertEncrypted(lab.hosts);
      });

      await context.test("the tunnels outlive the service, and go with the cluster", async () => {
        await cluster.until("it is back", async () => !(await status()).includes("fallback network"));
        await muster("role move", "data volume", "--to", "n1", "--timeout", "3m");
        await cluster.muster("n2", "node", "stop", "--timeout", "3m");
        await assertEncrypted([n1]);
        assert.match(await sh(n1, "cat /proc/drbd"), /cs:Connected .*UpToDate\/UpToDate/);
        await cluster.muster("n1", "cluster", "destroy", "--force");
        await cluster.until("nothing is left", async () => !/muster-wg|3343/.test(await sh(n1, "ip link; ip rule")));
      });
    },
  ));
