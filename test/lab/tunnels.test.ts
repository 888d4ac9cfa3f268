import assert from "node:assert/strict";
import { test } from "node:test";
import { formCluster } from "../../src/cli/lab-cluster.ts";
import type { Lab, LabHost } from "../../src/lab/lab.ts";
import { standardNetworks } from "../../src/lab/plan.ts";
import { DRBD_PORTS } from "../../src/model/storage/drbd.ts";
import { sh } from "../storage/rounds/commands.ts";
import { PROFILE } from "../storage/rounds/database.ts";
import { LabCluster } from "./support/cluster.ts";
import { markersOnSwitch, reachedByImpostor, untilStorageIs } from "./support/wire.ts";
import { withLab } from "./support/with-lab.ts";

/** A volume on a replicated disk, with the kernel's WireGuard, DRBD and NFS. */

const LOGS = ["/var/lib/muster/nodes/*/*.log"];
const MARKER = "plain-text-marker";

/** Each node writes a file. That passes NFS on one of them, and DRBD on both. */
function markersOfWrites(lab: Lab, hosts = lab.hosts): Promise<string[]> {
  return markersOnSwitch(lab, [MARKER], async () => {
    for (const host of hosts)
      await sh(host, `yes ${MARKER} | head -c 300000 | dd of=/ClusterStorage/data/${host.name} conv=fsync status=none`);
  });
}

async function assertEncrypted(lab: Lab, hosts = lab.hosts): Promise<void> {
  assert.deepEqual(await markersOfWrites(lab, hosts), []);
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
      // In QEMU, that name is a link.
      const device = (await sh(n1, "readlink -f /dev/ubdb")).trim();
      const create = `disk create data --copy n1:${device} --copy n2:${device} --timeout 3m`;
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
        assert.deepEqual(await markersOfWrites(lab), [MARKER], "the capture must see plain traffic");
        assert.deepEqual(await reachedByImpostor(lab, n1, n2, DRBD_PORTS.first), { volume: true, replica: true });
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
        assert.deepEqual(await markersOfWrites(lab), [MARKER]);
        await sh(n2, "nft delete table inet zones");
      });

      await context.test("then it switches, and a machine with a node's address is not heard", async () => {
        await untilStorageIs("encrypted", lab.hosts);
        assert.match(await sh(n1, "ip -details link show muster-wg0"), /\bwireguard\b/);
        await assertEncrypted(lab);
        assert.deepEqual(await reachedByImpostor(lab, n1, n2, DRBD_PORTS.first), { volume: false, replica: false });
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
        await assertEncrypted(lab);
      });

      await context.test("it is encrypted on the fallback network, and after its rules were removed", async () => {
        await lab.cut("n2", { from: "n1", network: "net0" });
        await cluster.until("it falls back", async () => (await status()).includes("uses the fallback network"));
        await assertEncrypted(lab);
        await lab.heal();
        await sh(n1, "ip rule flush protocol 79");
        await assertEncrypted(lab);
      });

      await context.test("the tunnels outlive the service, and go with the cluster", async () => {
        await cluster.until("it is back", async () => !(await status()).includes("fallback network"));
        await muster("role move", "data volume", "--to", "n1", "--timeout", "3m");
        await cluster.muster("n2", "node", "stop", "--timeout", "3m");
        await assertEncrypted(lab, [n1]);
        assert.match(await sh(n1, "cat /proc/drbd"), /cs:Connected .*UpToDate\/UpToDate/);
        await cluster.muster("n1", "cluster", "destroy", "--force");
        await cluster.until("nothing is left", async () => !/muster-wg|3343/.test(await sh(n1, "ip link; ip rule")));
      });
    },
  ));
