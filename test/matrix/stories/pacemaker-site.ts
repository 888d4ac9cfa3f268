import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { corosyncText } from "../../../bench/failover/pacemaker.ts";
import { ADDRESS, DEVICE, PREFIX_BITS } from "../../../bench/failover/role.ts";
import { THIS_BUILD } from "../../../bench/support/builds.ts";
import { pairs } from "../../../bench/support/pacemaker.ts";
import { install } from "../../../scripts/testing/packages.ts";
import { WHOLE_PROGRAMS } from "../../../scripts/testing/suites.ts";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { Client } from "../client.ts";
import { startWitness, witnessCredentials } from "../deployments/witness.ts";
import { report } from "./pool-site.ts";
import { aptInstall, askAny, checkWrites, DETECTION_TIME, LIMIT_MS, sh, until } from "./whole-site.ts";
import { musterOn, untilRecovered } from "./whole-site.ts";

/** Debian 12's Pacemaker with DRBD, a file system, PostgreSQL and an address, and the guide that moves it in. */

const GUIDE = new URL("../../../docs/how-to/migrate-from-pacemaker.md", import.meta.url);
const PROGRAMS = "/usr/lib/postgresql/15/bin";
const DIRECTORY = "/srv/db";
/** For hosts that share a processor. It has no part in a planned move. */
const TOKEN_MS = 16_000;

/** It reports every machine as on, and switches none off. */
const FENCE_AGENT = `#!/bin/sh
while IFS='=' read -r name value; do [ "$name" != action ] || action=$value; done
[ "$1" != -o ] || action=$2
case $action in
  metadata)
    echo '<resource-agent name="fence_lab"><parameters><parameter name="plug"/></parameters><actions>'
    echo '<action name="on"/><action name="off"/><action name="reboot"/><action name="status"/><action name="monitor"/>'
    echo '</actions></resource-agent>' ;;
  monitor | status) ;;
  *) exit 1 ;;
esac`;

function resourceFile({ hosts }: Lab): string {
  const sections = hosts.map(({ name, addresses }) => `on ${name} { address ${addresses.at(-1)!.ipv4}:7789; }`);
  return `resource r0 {
  device /dev/drbd1; disk /dev/ubdb; meta-disk internal;
  disk { fencing resource-and-stonith; }
  handlers { fence-peer "/usr/lib/drbd/crm-fence-peer.sh"; after-resync-target "/usr/lib/drbd/crm-unfence-peer.sh"; }
  ${sections.join("\n  ")}
}\n`;
}

function configuration(): string {
  const primitive = (id: string, agent: string, values: Readonly<Record<string, string>>, roles = [""]): string => {
    const monitors = roles.map(
      (role, at) =>
        `<op id="${id}-${at}" name="monitor" interval="${30 + at}s" timeout="60s" ${role && `role="${role}"`}/>`,
    );
    return `<primitive id="${id}" ${agent}>${pairs("instance_attributes", id, values)}<operations>${monitors.join("")}
      <op id="${id}-start" name="start" interval="0" timeout="120s"/>
      <op id="${id}-stop" name="stop" interval="0" timeout="120s"/></operations></primitive>`;
  };
  const ocf = (provider: string, type: string): string => `class="ocf" provider="${provider}" type="${type}"`;
  const clone = { promotable: "true", "promoted-max": "1", "clone-max": "2", "clone-node-max": "1", notify: "true" };
  const files = { device: "/dev/drbd1", directory: DIRECTORY, fstype: "ext4" };
  const server = { pgctl: `${PROGRAMS}/pg_ctl`, psql: `${PROGRAMS}/psql`, pgdata: `${DIRECTORY}/data` };
  return `<configuration><resources>
    ${primitive("fence", 'class="stonith" type="fence_lab"', { pcmk_host_list: "n1 n2" })}
    <clone id="data">${pairs("meta_attributes", "data", clone)}
      ${primitive("drbd", ocf("linbit", "drbd"), { drbd_resource: "r0" }, ["Promoted", "Unpromoted"])}
    </clone>
    <group id="db">${pairs("meta_attributes", "db", { "resource-stickiness": "100" })}
      ${primitive("files", ocf("heartbeat", "Filesystem"), files)}
      ${primitive("address", ocf("heartbeat", "IPaddr2"), { ip: ADDRESS, cidr_netmask: `${PREFIX_BITS}`, nic: DEVICE })}
      ${primitive("server", ocf("heartbeat", "pgsql"), server)}
    </group></resources><constraints>
    <rsc_colocation id="with-data" rsc="db" with-rsc="data" with-rsc-role="Promoted" score="INFINITY"/>
    <rsc_order id="after-data" first="data" first-action="promote" then="db" then-action="start"/>
    <rsc_location id="home" rsc="db" node="n1" score="50"/>
  </constraints></configuration>`;
}

const CREATE_DATABASE = `drbdadm wait-connect r0; drbdadm new-current-uuid --clear-bitmap r0/0; drbdadm primary r0
mkfs.ext4 -q -E nodiscard /dev/drbd1; mount /dev/drbd1 ${DIRECTORY}
install -d -o postgres -g postgres -m 700 ${DIRECTORY}/data; cd ${DIRECTORY}/data
runuser -u postgres -- ${PROGRAMS}/initdb --no-sync .
echo "listen_addresses = '*'" >> postgresql.conf; echo 'host postgres postgres samenet trust' >> pg_hba.conf
echo 'create table ledger (id bigint primary key)' | runuser -u postgres -- ${PROGRAMS}/postgres --single -D .
cd /; umount ${DIRECTORY}; drbdadm secondary r0`;

export interface Typed {
  readonly host: string;
  readonly line: string;
}

/** The commands of the sections of the guide whose headings match. */
export function typedIn(heading: RegExp): Typed[] {
  const sections = readFileSync(GUIDE, "utf8").split(/^## /m);
  const text = sections.filter((section) => heading.test(section.split("\n")[0]!)).join("\n");
  return Array.from(text.matchAll(/^(n\d)# (.*)/gm), ([, host, line]) => ({ host: host!, line: line! }));
}

export class PacemakerSite {
  readonly lab: Lab;
  readonly n1: LabHost;
  readonly n2: LabHost;
  readonly client: Client;

  private constructor(lab: Lab) {
    this.lab = lab;
    [this.n1, this.n2] = [lab.host("n1"), lab.host("n2")];
    this.client = new Client(lab.client, { protocol: "postgresql", address: ADDRESS });
  }

  /** Runs the body when a client writes to the database on n1. Muster is installed, and no node. */
  static with<Result>(body: (site: PacemakerSite) => Promise<Result>): Promise<Result> {
    install(WHOLE_PROGRAMS);
    const kernel = { whole: { release: "12" }, storage: "drbd", disks: [1024 ** 3], progress: report } as const;
    const logs = ["/var/lib/muster/nodes/*/service.log"];
    return withLab({ hosts: ["n1", "n2"], kernel, logs, logLines: 60 }, async (lab) => {
      const site = new PacemakerSite(lab);
      await startWitness(lab.client, { build: THIS_BUILD });
      await Promise.all(lab.hosts.map((host) => site.#install(host)));
      await site.#start();
      return body(site);
    });
  }

  async #install(host: LabHost): Promise<void> {
    const quiet = "printf '#!/bin/sh\\nexit 101\\n' | install /dev/stdin /usr/sbin/policy-rc.d";
    await sh(host, `${quiet}; mkdir -p /etc/postgresql-common/createcluster.d ${DIRECTORY}`);
    await sh(host, "echo create_main_cluster = false > /etc/postgresql-common/createcluster.d/none.conf");
    // The files on the disk must have the same owner on both machines.
    await sh(host, "useradd --system --uid 400 --user-group --home /var/lib/postgresql --shell /bin/bash postgres");
    await aptInstall(host, "pacemaker pacemaker-cli-utils resource-agents psmisc postgresql");
    await sh(host, "cat > /usr/sbin/fence_lab; chmod +x /usr/sbin/fence_lab", { input: FENCE_AGENT });
    await sh(host, "cat > /etc/drbd.d/r0.res", { input: resourceFile(this.lab) });
    const text = corosyncText(this.lab, TOKEN_MS).replace("votequorum\n", "$&  two_node: 1\n");
    // With real-time priority, a starting corosync keeps all other programs from the only processor.
    const input = `${text}system {\n  sched_rr: no\n}\n`;
    await sh(host, "cat > /etc/corosync/corosync.conf", { input });
    await sh(host, "rm /usr/sbin/policy-rc.d; modprobe drbd; drbdadm create-md --force r0; drbdadm up r0");
  }

  async #start(): Promise<void> {
    const { lab, n1, n2 } = this;
    await sh(n1, CREATE_DATABASE);
    const key = await sh(n2, "ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519; cat /root/.ssh/id_ed25519.pub");
    await sh(n1, "mkdir -p /root/.ssh; cat > /root/.ssh/authorized_keys", { input: `${key}\n` });
    const input = `Host n1\n HostName ${n1.addresses[0]!.ipv4}\n StrictHostKeyChecking accept-new\n`;
    await sh(n2, "cat > /root/.ssh/config", { input });
    await Promise.all(lab.hosts.map((host) => sh(host, "systemctl enable --now corosync pacemaker")));
    await this.untilPacemaker(/Online: \[ n1 n2 \]/);
    await sh(n1, "cibadmin --modify --allow-create --scope configuration --xml-pipe", { input: configuration() });
    await this.untilPacemaker(/pgsql\):\s+Started/);
    if (!/pgsql\):\s+Started n1/.test(await sh(n1, "crm_mon -1"))) await this.moveTo("n1");
    await this.checkWrites();
  }

  async untilPacemaker(pattern: RegExp): Promise<void> {
    let seen = "";
    const holds = async (): Promise<boolean> => pattern.test((seen = await sh(this.n1, "crm_mon -1 -r 2>&1 || :")));
    await until(() => `Pacemaker shows ${pattern}: ${seen}`, holds, { limitMs: LIMIT_MS / 3 });
  }

  checkWrites(): Promise<void> {
    return checkWrites("db", this.client);
  }

  /** @returns the longest time without an acknowledged commit, from the step until the client writes again */
  async outageOf(step: () => Promise<unknown>): Promise<number> {
    await this.checkWrites();
    const first = this.client.writes.length - 1;
    await step();
    await this.checkWrites();
    const times = this.client.writes.slice(first).map(({ atMs }) => atMs);
    return Math.round(Math.max(...times.slice(1).map((atMs, at) => atMs - times[at]!)));
  }

  /** Pacemaker's own move. */
  async moveTo(node: string): Promise<void> {
    await sh(this.n1, `crm_resource --resource db --move --node ${node}; crm_resource --wait`);
    await sh(this.n1, "crm_resource --resource db --clear; crm_resource --wait");
    await this.untilPacemaker(new RegExp(String.raw`pgsql\):\s+Started ${node}`));
  }

  async type({ host, line }: Typed): Promise<void> {
    const witness = `Address=${this.lab.client.addresses[0]!.ipv4}:3345 ${await witnessCredentials(this.lab.client)}`;
    const script = `exec 2>&1; cd /root; ${line.replace(/Address=.*/, witness)}`;
    const { code, stdout } = await this.lab.host(host).run(["sh", "-c", script], { timeoutMs: LIMIT_MS });
    report(`${host}# ${line}\n${stdout}`);
    assert.equal(code, 0, await sh(this.n2, "cat /root/cluster.yaml || :"));
    if (!line.startsWith("muster cluster create")) return;
    // The lab's hosts are slow, and have no gateway by which Muster would recognize the clients' network.
    await sh(this.n2, `muster cluster set DetectionTime=${DETECTION_TIME}; muster network set 'Network 1' Role=both`);
  }

  async typeAll(heading: RegExp): Promise<void> {
    for (const typed of typedIn(heading)) await this.type(typed);
  }

  /** After step 3. The old resource used one network, and `status` has the command that adds the other. */
  async checkAndMove(): Promise<void> {
    const advice = async (): Promise<string | undefined> =>
      /muster resource set r0 \S+/.exec(await sh(this.n2, "muster status || :"))?.[0];
    await until("status offers the second network", async () => (await advice()) !== undefined);
    await sh(this.n2, (await advice())!);
    await untilRecovered(this.lab.hosts);
    await musterOn(this.n2)("role move db --to n1");
  }

  async goBack(): Promise<void> {
    await this.typeAll(/^The way back/);
    await this.untilPacemaker(/Unpromoted: .*pgsql\):\s+Started/s);
  }

  /** Step 2 of the guide, in two terminals. */
  async takeOver(): Promise<void> {
    const [wait, demote] = typedIn(/^2\./) as [Typed, Typed];
    const isWaiting = async (): Promise<boolean> =>
      (await askAny<{ status: string }[]>([this.n2], "/v1/operations"))?.at(-1)?.status === "running";
    await Promise.all([this.type(wait), until("the role waits", isWaiting).then(() => this.type(demote))]);
  }
}
