import { randomBytes } from "node:crypto";
import { rightsOf } from "../../src/drivers/storage/ceph/programs.ts";
import { clientScript, serverScript } from "../../src/lab/kernel/ceph.ts";
import type { Lab, LabHost } from "../../src/lab/lab.ts";
import { CEPH_USER } from "../../src/model/storage/cephfs.ts";
import { VOLUMES_ROOT } from "../../src/model/storage/volumes.ts";
import { sh } from "../storage/rounds/commands.ts";
import { until } from "../support/until.ts";

/** A Ceph with a file system on one host of a lab whose hosts are namespaces. */

export const FILE_SYSTEM = "tank";

/** The hosts share the root directory of the machine, so each gets a copy in which it can create directories. */
const OWN_ROOT_SCRIPT = `
[ "$(stat --file-system --format=%T /)" != tmpfs ] || exit 0
root=/run/root; mkdir $root; mount -t tmpfs -o mode=0755 muster-lab $root; mount --make-unbindable $root
for entry in /*; do
  if [ -L $entry ]; then cp -P $entry $root
  elif [ -d $entry ] && [ $entry != ${VOLUMES_ROOT} ]; then mkdir $root$entry; mount --rbind $entry $root$entry
  fi
done
mount --make-private $root; cd $root; mkdir .old; pivot_root . .old; umount --lazy .old`;

/** After each power-on. */
export async function prepareHost(host: LabHost): Promise<void> {
  await sh(host, OWN_ROOT_SCRIPT);
}

/** The user `muster` has the rights that Muster's messages and docs/how-to/volumes.md name. */
export async function startCeph(lab: Lab, server = lab.client): Promise<void> {
  const plan = { id: randomBytes(12).toString("hex"), address: server.addresses[0]!.ipv4 };
  for (const host of lab.everyHost) await sh(host, clientScript(plan));
  const script = `${clientScript(plan)}${serverScript(plan)}
    ceph <<'END'
osd pool create metadata 4
osd pool create data 8
fs new ${FILE_SYSTEM} metadata data
auth caps ${rightsOf({ fileSystem: FILE_SYSTEM, user: CEPH_USER, configuration: null })}
END`;
  await sh(server, script);
  await startMds(server, "storage");
  await untilMds(lab, "storage=up:active");
}

export async function startMds(host: LabHost, name: string): Promise<void> {
  const [keyring, rights] = [`/run/mds.${name}.keyring`, "mon 'profile mds' osd 'allow *' mds allow"];
  await sh(
    host,
    `ceph auth get-or-create mds.${name} ${rights} > ${keyring}; mkdir -p /run/ceph /var/log/ceph
    setsid --fork ceph-mds --foreground --id ${name} --keyring ${keyring} < /dev/null > /dev/null 2>&1`,
  );
}

/** @param pattern a regular expression for the output of `ceph mds stat` */
export async function untilMds(lab: Lab, pattern: string): Promise<void> {
  let state = "";
  await until(
    () => `the metadata servers match '${pattern}'. They are: ${state}`,
    async () => (state = await sh(lab.client, "ceph mds stat")).match(pattern),
    { limitMs: 180_000, everyMs: 500, ignoresErrors: true },
  );
}
