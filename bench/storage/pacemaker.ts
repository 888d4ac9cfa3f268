import { globSync } from "node:fs";
import { dirname } from "node:path";
import type { Lab } from "../../src/lab/lab.ts";
import { recoveryOption } from "../../src/model/database-templates.ts";
import { sh, until } from "../../test/storage/rounds/commands.ts";
import { ADDRESS, DATA } from "../../test/storage/rounds/database.ts";
import { DISK } from "../../test/storage/rounds/rig.ts";
import { corosyncText } from "../failover/pacemaker.ts";
import type { Contender } from "./contender.ts";

const LOOK_MS = 2_000;
const RESOURCES = ["disk", "address", "server"];

const START_SCRIPT = `
mkdir -p /etc/corosync /var/log/corosync /var/lib/corosync /srv/${DISK}
cat > /etc/corosync/corosync.conf
install -d -o hacluster -g haclient -m 0750 /run/crm /var/log/pacemaker
install -d -o hacluster -g haclient -m 0750 /var/lib/pacemaker /var/lib/pacemaker/cib /var/lib/pacemaker/pengine
install -d -o postgres /run/postgresql
mkdir -p /run/resource-agents
setsid --fork corosync -f < /dev/null > /dev/null 2>&1
until corosync-cfgtool -s; do sleep 0.5; done
setsid --fork pacemakerd < /dev/null > /dev/null 2>&1`;

/** Pacemaker with its Filesystem, IPaddr2 and pgsql agents and fence_scsi, on the database that Muster has left. */
export class Pacemaker implements Contender {
  readonly name = "Pacemaker";
  readonly #lab: Lab;
  readonly #tokenMs: number;
  #status = "";

  private constructor(lab: Lab, tokenMs: number) {
    this.#lab = lab;
    this.#tokenMs = tokenMs;
  }

  static async start(lab: Lab, tokenMs: number): Promise<Pacemaker> {
    const pacemaker = new Pacemaker(lab, tokenMs);
    await Promise.all(lab.hosts.map(({ name }) => pacemaker.startNode(name)));
    await pacemaker.#until("all nodes of Pacemaker are online", () => pacemaker.#areOnline());
    const script = `cibadmin --replace --scope resources --xml-pipe`;
    await sh(lab.hosts[0]!, script, resources(lab));
    return pacemaker;
  }

  async startNode(name: string): Promise<void> {
    await sh(this.#lab.host(name), START_SCRIPT, corosyncText(this.#lab, this.#tokenMs));
  }

  async settledOwner(): Promise<string> {
    const ownerOf = (id: string): string | undefined =>
      new RegExp(`<resource id="${id}"[^>]* role="Started"[^>]*>\\s*<node name="(\\w+)"`).exec(this.#status)?.[1];
    await this.#until("Pacemaker runs the database", () => this.#areOnline() && RESOURCES.every(ownerOf));
    // A node that has returned is still being unfenced and probed.
    await sh(this.#lab.hosts[0]!, "crm_resource --wait");
    return ownerOf("server")!;
  }

  #areOnline(): boolean {
    return (
      this.#status.match(/<node name="\w+"[^>]* online="true"[^>]* pending="false"/g)?.length === this.#lab.hosts.length
    );
  }

  async #until(what: string, holds: () => boolean): Promise<void> {
    const look = async (): Promise<boolean> => {
      this.#status = await sh(this.#lab.hosts[0]!, "crm_mon -1 --inactive --output-as=xml || :");
      return holds();
    };
    await until(what, look, LOOK_MS).catch((error: unknown) => {
      throw new Error(`${(error as Error).message}\n${this.#status}`);
    });
  }
}

function resources(lab: Lab): string {
  const { device } = lab.storage!.disks[0]!;
  const pairs = (kind: string, id: string, values: Readonly<Record<string, string>>): string =>
    `<${kind} id="${id}-${kind}">${Object.entries(values)
      .map(([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`)
      .join("")}</${kind}>`;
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
