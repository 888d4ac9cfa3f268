import { createHash } from "node:crypto";
import { quoteWord } from "../../model/text/quote.ts";
import { checkResult } from "../commands.ts";
import { LabHost } from "../host.ts";
import { STORAGE_NAME, findHost } from "../plan.ts";
import type { LabRecord } from "../record.ts";
import { KernelHost } from "./host.ts";

/** The two sides of the Ceph storage of a lab. */

export const CEPH_PACKAGES: readonly string[] = ["ceph-common", "ceph-mon", "ceph-osd"];
export const CEPH_POOL = "rbd";

/** With one OSD, a client could not write to one that has not yet heard of the fence. */
const OSDS = [0, 1, 2];
const OSD_BYTES = 4 * 1024 ** 3;
const DATA = "/run/ceph";
const START_LIMIT_MS = 180_000;
const ALL = { mon: "allow *", osd: "allow *", mds: "allow *" };
/** The rights of the keys that every host has. Those of `muster` are the ones in docs/how-to/ceph.md. */
const CLIENTS = {
  "client.admin": ALL,
  "client.muster": { mon: 'profile rbd, allow command "osd blocklist"', osd: `profile rbd pool=${CEPH_POOL}` },
};

/** Parameters of the scripts. */
export interface CephPlan {
  /** Random. */
  readonly id: string;
  /** The monitor's address. */
  readonly address: string;
}

/** Secrets follow from the random id of the lab, so that the hosts can start in any order. */
function secretOf({ id }: CephPlan, name: string): Buffer {
  return createHash("sha256").update(`${id} ${name}`).digest().subarray(0, 16);
}

function uuidOf(plan: CephPlan, name: string): string {
  return secretOf(plan, name)
    .toString("hex")
    .replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

function keyringOf(plan: CephPlan, name: string, rights: Readonly<Record<string, string>>): string {
  // The type (AES), the time of creation, and the length of the secret.
  const header = Buffer.from([1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 16, 0]);
  const key = Buffer.concat([header, secretOf(plan, name)]).toString("base64");
  const caps = Object.entries(rights).map(([service, text]) => `caps ${service} = ${JSON.stringify(text)}`);
  return [`[${name}]`, `key = ${key}`, ...caps].join("\n");
}

function planOf({ id, hosts }: LabRecord): CephPlan {
  return { id, address: findHost(hosts, STORAGE_NAME).addresses[0]!.ipv4 };
}

function write(file: string, text: string): string {
  return `printf '%s\\n' ${quoteWord(text)} > ${file}`;
}

/** Writes the configuration and the keys of a host. */
export function clientScript(plan: CephPlan): string {
  const configuration = `[global]\nfsid = ${uuidOf(plan, "fsid")}\nmon_host = ${plan.address}`;
  return [
    "set -eu; mkdir -p /etc/ceph",
    write("/etc/ceph/ceph.conf", configuration),
    ...Object.entries(CLIENTS).map(([name, rights]) =>
      write(`/etc/ceph/ceph.${name}.keyring`, keyringOf(plan, name, rights)),
    ),
  ].join("\n");
}

/** Starts the monitor and the OSDs. Comes after {@link clientScript}. */
export function serverScript(plan: CephPlan): string {
  const { address } = plan;
  const daemons = ["mon.", ...OSDS.map((id) => `osd.${id}`)].map((name) => [name, ALL] as const);
  const keys = [...daemons, ...Object.entries(CLIENTS)].map(([name, rights]) => keyringOf(plan, name, rights));
  return `
mkdir -p ${DATA}/mon /var/log/ceph
${write(`${DATA}/keyring`, keys.join("\n"))}
cat >> /etc/ceph/ceph.conf <<'END'
public_addr = ${address}
keyring = ${DATA}/keyring
mon_data = ${DATA}/mon
mon_data_avail_crit = 0
auth_allow_insecure_global_id_reclaim = false
osd_data = ${DATA}/$name
osd_objectstore = memstore
memstore_device_bytes = ${OSD_BYTES}
osd_pool_default_size = 1
osd_pool_default_pg_autoscale_mode = off
osd_crush_chooseleaf_type = 0
END
monmaptool --create --addv a '[v2:${address}:3300,v1:${address}:6789]' --fsid ${uuidOf(plan, "fsid")} ${DATA}/monmap
ceph-mon --mkfs --id a --monmap ${DATA}/monmap
daemon() { setsid --fork "$@" --foreground < /dev/null >> /var/log/ceph/output.log 2>&1; }
osd() {
  mkdir ${DATA}/osd.$1
  ceph osd new $2 $1
  ceph-osd --mkfs --id $1 --osd-uuid $2
  daemon ceph-osd --id $1
}
daemon ceph-mon --id a
${OSDS.map((id) => `osd ${id} ${uuidOf(plan, `disk ${id}`)} & job${id}=$!`).join("\n")}
${OSDS.map((id) => `wait $job${id}`).join("\n")}
until ceph osd stat | grep -q ' ${OSDS.length} up'; do sleep 0.3; done
ceph osd pool create ${CEPH_POOL} 8
rbd pool init ${CEPH_POOL}`;
}

/**
 * A monitor and three OSDs. They need no kernel of their own, and are much faster without one. Their data are in
 * memory: after a power-off the pool is empty.
 */
export class CephHost extends LabHost {
  protected override async boot(): Promise<void> {
    const tools = quoteWord(`${this.record.kernel!.kit.tools}/usr`);
    const script = `${clientScript(planOf(this.record))}
mount -n -t overlay -o lowerdir=${tools}:/usr muster-lab /usr${serverScript(planOf(this.record))}`;
    checkResult("Starting Ceph", await this.run(["sh", "-c", script], { timeoutMs: START_LIMIT_MS }));
  }
}

/** A host that has the configuration and the keys of the lab's Ceph. */
export class CephClientHost extends KernelHost {
  protected override startServices(): Promise<void> {
    return this.runScript("configuring Ceph", clientScript(planOf(this.record)));
  }
}
