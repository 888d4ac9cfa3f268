import { globSync } from "node:fs";
import { dirname } from "node:path";
import type { Lab } from "../../src/lab/lab.ts";
import { recoveryOption } from "../../src/model/roles/database-templates.ts";
import { ADDRESS, DATA } from "../../test/storage/rounds/database.ts";
import { DISK } from "../../test/storage/rounds/rig.ts";
import { pairs, PacemakerCluster } from "../support/pacemaker.ts";
import type { Contender } from "./contender.ts";

const PREPARE = `mkdir -p /srv/${DISK}; install -d -o postgres /run/postgresql`;

/** Pacemaker with its Filesystem, IPaddr2 and pgsql agents and fence_scsi, on the database that Muster has left. */
export async function startPacemaker(lab: Lab, tokenMs: number): Promise<Contender> {
  const cluster = await PacemakerCluster.start(lab, tokenMs, resources(lab), PREPARE);
  return {
    name: "Pacemaker",
    startNode: (name) => cluster.startNode(name),
    settledOwner: () => cluster.settledOwner(["server", "disk", "address"]),
  };
}

function resources(lab: Lab): string {
  const { device } = lab.storage!.disks[0]!;
  const agent = (id: string, type: string, values: Readonly<Record<string, string>>): string =>
    `<primitive id="${id}" class="ocf" provider="heartbeat" type="${type}">${pairs("instance_attributes", id, values)}
      <operations>
        <op id="${id}-start" name="start" interval="0" timeout="120s"/>
        <op id="${id}-monitor" name="monitor" interval="30s" timeout="60s"/>
      </operations></primitive>`;
  const fence = {
    devices: device,
    pcmk_host_list: lab.hosts.map(({ name }) => name).join(" "),
    pcmk_reboot_action: "off",
  };
  const pgctl = globSync("/usr/lib/postgresql/*/bin/pg_ctl").sort().at(-1)!;
  // With the options of Muster's template.
  const server = { pgctl, pgdata: DATA, start_opt: `-h 0.0.0.0${recoveryOption(dirname(pgctl))}` };
  return `<resources>
    <primitive id="fence" class="stonith" type="fence_scsi">
      ${pairs("instance_attributes", "fence", fence)}${pairs("meta_attributes", "fence", { provides: "unfencing" })}
    </primitive>
    <group id="db">${pairs("meta_attributes", "db", { "resource-stickiness": "100" })}
      ${agent("disk", "Filesystem", { device, directory: `/srv/${DISK}`, fstype: "ext4" })}
      ${agent("address", "IPaddr2", { ip: ADDRESS, cidr_netmask: "24", nic: "eth0" })}
      ${agent("server", "pgsql", server)}
    </group></resources>`;
}
