import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Lab } from "../../src/lab/lab.ts";
import { DRBD_PING } from "../../src/model/fault-times.ts";
import { withLab } from "../../test/lab/support/with-lab.ts";
import { ASK_MS, sh, until } from "../../test/storage/rounds/commands.ts";
import { ADDRESS, DEVICE, PREFIX_BITS } from "../failover/role.ts";
import { pairs, PacemakerCluster } from "../support/pacemaker.ts";
import { DIRECTORY, DISK_MIB, PROGRAM, ROLE } from "./role.ts";
import type { Contender } from "./role.ts";

/** Pacemaker with DRBD on two hosts, as in "Clusters from Scratch" and the DRBD 8.4 User's Guide. */

const NODES = ["n1", "n2"];

/** An LSB script is the least that Pacemaker can run. */
const INIT_SCRIPT = `#!/bin/sh
runs() { read -r id 2> /dev/null < /run/${ROLE}.pid && kill -0 "$id"; }
case $1 in
  start) runs || { setsid ${PROGRAM} < /dev/null > /dev/null 2>&1 & echo $! > /run/${ROLE}.pid; } ;;
  stop) while runs; do kill "$id"; sleep 0.1; done; rm -f /run/${ROLE}.pid ;;
  status) runs || exit 3 ;;
esac`;

const CONSTRAINTS = `<constraints>
  <rsc_colocation id="with-data" rsc="${ROLE}" with-rsc="data" with-rsc-role="Promoted" score="INFINITY"/>
  <rsc_order id="after-data" first="data" first-action="promote" then="${ROLE}" then-action="start"/>
</constraints>`;

export async function withPacemaker<Result>(
  tokenMs: number,
  body: (lab: Lab, contender: Contender) => Promise<Result>,
): Promise<Result> {
  const power = mkdtempSync(join(tmpdir(), "muster-power-"));
  const kernel = { storage: "drbd", disks: [DISK_MIB * 1024 ** 2], needsGate: true } as const;
  return withLab({ hosts: NODES, kernel, visible: [power], logs: ["/var/lib/muster/pacemaker.log"] }, async (lab) => {
    const prepare = prepareScript(lab, power);
    await Promise.all(
      lab.hosts.map((host) => sh(host, `${prepare}drbdadm create-md --force ${ROLE}; drbdadm up ${ROLE}`)),
    );
    await sh(
      lab.hosts[0]!,
      `drbdadm wait-connect ${ROLE}; drbdadm new-current-uuid --clear-bitmap ${ROLE}/0; drbdadm primary ${ROLE}
      mkfs.ext4 -q -E nodiscard -O ea_inode /dev/drbd1; drbdadm secondary ${ROLE}`,
    );
    const cluster = await PacemakerCluster.start(lab, tokenMs, resources(), prepare, CONSTRAINTS);
    // The handler's constraint keeps the other copy from being promoted until it has caught up.
    const isRedundant = `grep -q ds:UpToDate/UpToDate /proc/drbd && ! cibadmin --query | grep -q drbd-fence-by-handler`;
    return body(lab, {
      name: "Pacemaker",
      async untilWhole() {
        const check = async (): Promise<boolean> => (await lab.hosts[0]!.run(["sh", "-c", isRedundant])).code === 0;
        await until("both copies are complete", check, { everyMs: ASK_MS });
        await cluster.settledOwner(["server", "files", "address"]);
      },
      async powerOff(node) {
        await lab.powerOff(node);
        writeFileSync(join(power, `${node}.off`), "");
      },
      async powerOn(node) {
        rmSync(join(power, `${node}.off`));
        await lab.powerOn(node);
        await cluster.startNode(node);
      },
    });
  }).finally(() => rmSync(power, { recursive: true }));
}

/** With DRBD's default timers a lost peer is noticed only after 10 s, so it gets those of Muster. */
function prepareScript({ hosts }: Lab, power: string): string {
  const copies = hosts.map(({ name, addresses }) => `on ${name} { address ${addresses[0]!.ipv4}:7789; }`);
  return `
cat > /etc/drbd.d/${ROLE}.res <<'END'
resource ${ROLE} {
  device /dev/drbd1; disk /dev/ubdb; meta-disk internal;
  disk { fencing resource-and-stonith; c-min-rate 0; c-fill-target 2M; }
  net {
    protocol C; timeout 15; connect-int 2;
    ping-int ${DRBD_PING.intervalMs / 1_000}; ping-timeout ${DRBD_PING.timeoutMs / 100};
  }
  handlers {
    fence-peer "/usr/lib/drbd/crm-fence-peer.sh";
    after-resync-target "/usr/lib/drbd/crm-unfence-peer.sh";
  }
  ${copies.join("\n  ")}
}
END
cat > /etc/init.d/${ROLE} <<'END'
${INIT_SCRIPT}
END
cat > /usr/sbin/fence_lab <<'END'
${fenceAgent(power)}
END
chmod +x /etc/init.d/${ROLE} /usr/sbin/fence_lab
mkdir -p ${DIRECTORY}
modprobe drbd
export PCMK_logfile=/var/lib/muster/pacemaker.log
`;
}

/** It confirms that a host is off, and fails for one that runs. No real agent is as fast. */
function fenceAgent(power: string): string {
  return `#!/bin/sh
while IFS='=' read -r name value; do case $name in action) action=$value ;; plug | port) plug=$value ;; esac; done
case $action in
  metadata)
    echo '<resource-agent name="fence_lab"><parameters><parameter name="plug"/></parameters>'
    echo '<actions><action name="off"/><action name="monitor"/></actions></resource-agent>' ;;
  monitor) ;;
  off) [ -e "${power}/$plug.off" ] ;;
  *) exit 1 ;;
esac`;
}

function resources(): string {
  const operation = (id: string, name: string, more: string): string =>
    `<op id="${id}" name="${name}" timeout="120s" ${more}/>`;
  const primitive = (id: string, agent: string, values: Readonly<Record<string, string>>, monitors = ""): string =>
    `<primitive id="${id}" ${agent}>${pairs("instance_attributes", id, values)}<operations>
      ${operation(`${id}-start`, "start", 'interval="0"')}
      ${monitors || operation(`${id}-monitor`, "monitor", 'interval="30s"')}
    </operations></primitive>`;
  const ocf = (provider: string, type: string): string => `class="ocf" provider="${provider}" type="${type}"`;
  const fence = { pcmk_host_list: NODES.join(" "), pcmk_reboot_action: "off" };
  const clone = { promotable: "true", "promoted-max": "1", "clone-max": "2", "clone-node-max": "1", notify: "true" };
  const files = { device: "/dev/drbd1", directory: DIRECTORY, fstype: "ext4" };
  const address = { ip: ADDRESS, cidr_netmask: String(PREFIX_BITS), nic: DEVICE };
  const monitors =
    operation("drbd-promoted", "monitor", 'interval="29s" role="Promoted"') +
    operation("drbd-unpromoted", "monitor", 'interval="31s" role="Unpromoted"');
  return `<resources>
    ${primitive("fence", 'class="stonith" type="fence_lab"', fence)}
    <clone id="data">${pairs("meta_attributes", "data", clone)}
      ${primitive("drbd", ocf("linbit", "drbd"), { drbd_resource: ROLE }, monitors)}
    </clone>
    <group id="${ROLE}">${pairs("meta_attributes", ROLE, { "resource-stickiness": "100" })}
      ${primitive("files", ocf("heartbeat", "Filesystem"), files)}
      ${primitive("address", ocf("heartbeat", "IPaddr2"), address)}
      ${primitive("server", `class="lsb" type="${ROLE}"`, {})}
    </group></resources>`;
}
