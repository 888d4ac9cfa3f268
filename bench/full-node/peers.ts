import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Lab } from "../../src/lab/lab.ts";
import { PROFILES } from "../../src/model/heartbeat.ts";
import { monotonicMs } from "../../src/platform/clock.ts";
import { withLab } from "../../test/lab/support/with-lab.ts";
import { ASK_MS, sh, until } from "../../test/storage/rounds/commands.ts";
import { Pacemaker } from "../failover/pacemaker.ts";
import { DEVICE, PREFIX_BITS } from "../failover/role.ts";
import { pairs } from "../support/pacemaker.ts";
import { outagesMs } from "./clients.ts";
import { repeat } from "./trials.ts";
import type { Trial, Trials } from "./trials.ts";
import { httpd, OWNER, PROGRAMS, rolesOf, webClients, writePage } from "./workloads.ts";
import type { Role } from "./workloads.ts";

/** The programs without Muster: under Pacemaker, and without any cluster. */

/** Pacemaker's usual interval. At one second, the checks of 200 resources would fill the processors. */
const MONITOR_SECONDS = 10;
const START_LIMIT_MS = 600_000;

function withPage<Value>(hosts: number, body: (lab: Lab, directory: string) => Promise<Value>): Promise<Value> {
  const directory = mkdtempSync(join(tmpdir(), "page-"));
  writePage(directory);
  return withLab({ hosts, visible: [directory] }, (lab) => body(lab, directory));
}

/** The limit: one shell adds all addresses and starts all programs. No failure has to be detected. */
export async function measureWithoutCluster(count: number): Promise<Trials> {
  const roles = rolesOf(PROGRAMS.count);
  const trial = (): Promise<Trial> =>
    withPage(1, async (lab, directory) => {
      const script = [
        "ip -batch - <<END",
        ...roles.map(({ address }) => `address replace ${address}/${PREFIX_BITS} dev ${DEVICE}`),
        "END",
        ...roles.map(({ address }) => `${httpd(address, directory).join(" ")} > /dev/null 2>&1 &`),
      ].join("\n");
      using clients = webClients(lab, roles);
      // The first round warms the clients up, as in a failover.
      await sh(lab.host(OWNER), script);
      await clients.served();
      await lab.kill(OWNER, "httpd");
      await sh(lab.host(OWNER), `ip address flush dev ${DEVICE} secondary`);
      const beganMs = monotonicMs();
      const [servedMs] = await Promise.all([clients.served(), sh(lab.host(OWNER), script)]);
      return { outagesMs: servedMs.map((atMs) => atMs - beganMs) };
    });
  return { many: await repeat("programs, no cluster", count, trial) };
}

/** With the heartbeat of Muster's profile, and without fencing. Each trial has a new cluster. */
export async function measurePacemaker(count: number): Promise<Trials> {
  const trials = (kind: string, roles: readonly Role[]): Promise<Trial[]> =>
    repeat(`programs, Pacemaker, ${kind}`, count, () => withPage(3, (lab, page) => pacemakerTrial(lab, page, roles)));
  return { single: await trials("single", rolesOf(1)), many: await trials("many", rolesOf(PROGRAMS.count)) };
}

async function pacemakerTrial(lab: Lab, directory: string, roles: readonly Role[]): Promise<Trial> {
  const scripts = roles.map(
    (role) =>
      `cat > /etc/init.d/${role.name} <<'END'\n${initScript(role, directory)}END\nchmod +x /etc/init.d/${role.name}`,
  );
  await Promise.all(lab.hosts.map((host) => sh(host, "sh", { input: scripts.join("\n") })));
  await new Pacemaker(lab, {
    tokenMs: PROFILES[PROGRAMS.profile],
    monitorSeconds: MONITOR_SECONDS,
    // The hosts share one load average, by which Pacemaker would run only one action at a time.
    options: { "load-threshold": "0%" },
    resources: roles.map(groupOf).join(""),
    constraints: roles
      .map(({ name }) => `<rsc_location id="${name}-home" rsc="${name}" node="${OWNER}" score="1000"/>`)
      .join(""),
  }).start();
  const started = new RegExp(`<resource [^>]*role="Started"[^>]*>\\s*<node name="${OWNER}"`, "g");
  const isSettled = async (): Promise<boolean> =>
    (await sh(lab.host(OWNER), "crm_mon -1 --output-as=xml || :")).match(started)?.length === 2 * roles.length;
  await until("Pacemaker runs all resources", isSettled, { everyMs: ASK_MS, limitMs: START_LIMIT_MS });
  await sh(lab.host(OWNER), "crm_resource --wait");
  using clients = webClients(lab, roles);
  return { outagesMs: await outagesMs(lab, OWNER, clients) };
}

function groupOf({ name, address }: Role): string {
  const monitor = (id: string): string =>
    `<operations><op id="${id}-monitor" name="monitor" interval="${MONITOR_SECONDS}s" timeout="60s"/></operations>`;
  const values = { ip: address, cidr_netmask: String(PREFIX_BITS), nic: DEVICE };
  return `<group id="${name}">
    <primitive id="${name}-address" class="ocf" provider="heartbeat" type="IPaddr2">
      ${pairs("instance_attributes", `${name}-address`, values)}${monitor(`${name}-address`)}
    </primitive>
    <primitive id="${name}-server" class="lsb" type="${name}">${monitor(`${name}-server`)}</primitive>
  </group>`;
}

/** An LSB script is the least that Pacemaker can run. */
function initScript({ name, address }: Role, directory: string): string {
  return `#!/bin/sh
file=/run/${name}.pid
runs() { [ -s $file ] && read -r id < $file && kill -0 $id 2> /dev/null; }
case $1 in
  start) runs || { setsid ${httpd(address, directory).join(" ")} < /dev/null > /dev/null 2>&1 & echo $! > $file; } ;;
  stop) ! runs || kill -KILL $id; rm -f $file ;;
  status) runs || exit 3 ;;
  *) exit 2 ;;
esac
`;
}
