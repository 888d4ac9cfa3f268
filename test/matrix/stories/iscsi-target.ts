import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { formCluster } from "../../../src/cli/lab-cluster.ts";
import type { LabHost } from "../../../src/lab/lab.ts";
import type { DiskView } from "../../../src/model/storage/disks.ts";
import type { IscsiTargetView } from "../../../src/model/storage/iscsi.ts";
import type { GroupView } from "../../../src/model/views.ts";
import { LabCluster } from "../../lab/support/cluster.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { ASK_MS, ask, sh, until } from "../../storage/rounds/commands.ts";
import { PROFILE } from "../../storage/rounds/database.ts";
import { HOSTS } from "../../storage/rounds/rig.ts";
import { checkSafety } from "../../support/safety.ts";

/**
 * The commands of docs/how-to/iscsi-target.md in a whole cluster. n1 and n2 serve a LUN from a
 * replicated disk. The kernel of n3 holds a reservation on it and copies 1,000 files, a part of them during each fault.
 */

const INITIATOR = "iqn.2026-01.lab.muster:n3";
const SECRET = "a-secret-of-the-lab";
const FILES = 1_000;

type Fault = (cluster: LabCluster, owner: string) => Promise<unknown>;

const FAULTS: Readonly<Record<string, readonly [begin: Fault, end?: Fault]>> = {
  "planned move": [(cluster) => muster(cluster, "role move san --timeout 3m")],
  "power-off": [({ lab }, owner) => lab.powerOff(owner), ({ lab }, owner) => lab.powerOn(owner)],
  cut: [({ lab }, owner) => lab.cut(owner), ({ lab }) => lab.heal()],
};

async function muster(cluster: LabCluster, line: string, isRefused = false): Promise<string> {
  const { code, stdout, stderr } = await cluster.try("n3", ...line.split(" "));
  console.log(`$ muster ${line}\n${stdout}${stderr}`);
  assert.equal(code !== 0, isRefused);
  return stdout + stderr;
}

async function ownerOtherThan(client: LabHost, former: string): Promise<string> {
  let role: GroupView | null = null;
  const isOnline = async (): Promise<boolean> => {
    role = await ask<GroupView>(client, "/v1/groups/san");
    return role?.state === "Online" && role.ownerNode !== former;
  };
  await until("the role is online", isOnline, { everyMs: ASK_MS });
  return role!.ownerNode!;
}

function untilReplicated(client: LabHost): Promise<unknown> {
  const isWhole = async (): Promise<boolean> =>
    (await ask<DiskView[]>(client, "/v1/disks"))?.[0]?.copies.every((one) => one.isComplete) === true;
  return until("both copies are complete", isWhole, { everyMs: ASK_MS });
}

async function createTarget(cluster: LabCluster, client: LabHost): Promise<IscsiTargetView> {
  const address = client.addresses[0]!.ipv4.replace(/\d+$/, "62");
  await sh(client, "cat > /tmp/secret", { input: SECRET });
  await muster(cluster, "disk create data --copy n1:/dev/ubdb --copy n2:/dev/ubdb --timeout 3m");
  await muster(cluster, `role create san --template iscsi-target --disk data --address ${address} --timeout 3m`);
  await muster(cluster, `iscsi target add db --initiators ${INITIATOR} --chap-user n3 --chap-secret-file /tmp/secret`);
  assert.match(await muster(cluster, "iscsi disk add lun --target db --size 1G", true), /has only \d+M free/);
  await muster(cluster, "iscsi disk add lun --target db --size 32M");
  assert.match(await muster(cluster, "iscsi disk grow lun --size 1G", true), /Nothing was changed/);
  await muster(cluster, "iscsi disk grow lun --size 48M");
  assert.match(await muster(cluster, "iscsi disk list"), /lun +Online +db +0 +48M/);
  assert.doesNotMatch(await muster(cluster, "cluster export"), new RegExp(SECRET));
  return (await ask<IscsiTargetView[]>(client, "/v1/iscsi-targets"))![0]!;
}

function logIn(client: LabHost, { iqn, portals }: IscsiTargetView): Promise<string> {
  return sh(
    client,
    `modprobe -a iscsi_tcp sd_mod; mkdir -p /etc/iscsi /run/lock/iscsi /tmp/files /mnt/lun
    echo InitiatorName=${INITIATOR} > /etc/iscsi/initiatorname.iscsi
    setsid --fork iscsid --foreground < /dev/null > /var/log/iscsid.log 2>&1
    node="iscsiadm -m node -T ${iqn} -p ${portals[0]},1"
    $node -o new
    $node -o update -n node.session.auth.authmethod -v CHAP -n node.session.auth.username -v n3 \
      -n node.session.auth.password -v ${SECRET}
    until $node --login; do sleep 1; done
    until sg_turs /dev/sda; do sleep 1; done
    sg_persist --out --register --param-sark=abc --param-aptpl /dev/sda
    sg_persist --out --reserve --param-rk=abc --prout-type=1 /dev/sda
    head -c ${FILES * 16}K /dev/urandom | split -b 16K -a 4 --numeric-suffixes=1000 - /tmp/files/
    mkfs.ext4 -q /dev/sda; mount /dev/sda /mnt/lun`,
  );
}

/** It is slow for as long as /tmp/slow exists, so that the fault finds it at work. */
async function copy(client: LabHost, first: number, last: number): Promise<void> {
  const script = `for name in $(seq ${1_000 + first} ${1_000 + last}); do
    dd if=/tmp/files/$name of=/mnt/lun/$name bs=16K conv=fsync status=none; [ ! -e /tmp/slow ] || sleep 0.5
  done`;
  const { code, stderr } = await client.run(["sh", "-ec", script], { timeoutMs: 600_000 });
  assert.equal(code, 0, stderr);
}

async function checkLun(client: LabHost, { disks }: IscsiTargetView): Promise<void> {
  const answer = await sh(
    client,
    "sg_turs /dev/sda || :; sg_persist --read-reservation /dev/sda; sg_vpd -p di /dev/sda",
  );
  checkSafety("two owners", () => assert.match(answer, /Key=0xabc\s.*type: Write Exclusive$/ms));
  assert.match(answer, new RegExp(`0x${disks[0]!.wwid.slice(1)}`));
}

async function run(cluster: LabCluster): Promise<void> {
  const { lab } = cluster;
  const client = lab.host("n3");
  const target = await createTarget(cluster, client);
  await logIn(client, target);
  const part = Math.ceil(FILES / Object.keys(FAULTS).length);
  for (const [at, [name, [begin, end]]] of Object.entries(FAULTS).entries()) {
    await untilReplicated(client);
    const owner = await ownerOtherThan(client, "");
    await sh(client, "touch /tmp/slow");
    let isCopying = true;
    const copied = copy(client, at * part, Math.min(FILES, (at + 1) * part) - 1).finally(() => (isCopying = false));
    copied.catch(() => undefined);
    await sh(client, `until [ -e /mnt/lun/${1_000 + at * part + 2} ]; do sleep 0.5; done`);
    await begin(cluster, owner);
    const next = await ownerOtherThan(client, owner);
    const wasCopying = isCopying;
    await sh(client, "rm /tmp/slow");
    await copied;
    assert.ok(wasCopying, "the copy had finished before the failover");
    await checkLun(client, target);
    await end?.(cluster, owner);
    // The hosts have no systemd that would start the service.
    if ((await ask(lab.host(owner), "/v1/cluster")) === null) await cluster.try(owner, "node", "start");
    const left = "ls /sys/kernel/config/target/iscsi 2> /dev/null | grep iqn || grep /srv/data /proc/mounts || :";
    await until(`${owner} has no target and no mount`, async () => (await sh(lab.host(owner), left)) === "", {
      everyMs: ASK_MS,
    });
    console.log(`${name}: from ${owner} to ${next}. The copy went on, and the reservation is there.`);
  }
  await untilReplicated(client);
  const owner = await ownerOtherThan(client, "");
  const sessions = (): Promise<string> => sh(client, "grep -c 'is operational after recovery' /var/log/iscsid.log");
  const before = await sessions();
  await lab.kill(owner, /monitor-main/);
  await until("the initiator has logged in again", async () => (await sessions()) !== before, { everyMs: ASK_MS });
  await checkLun(client, target);
  const check = `umount /mnt/lun; blockdev --flushbufs /dev/sda; e2fsck -fn /dev/sda; mount /dev/sda /mnt/lun
    diff -r --exclude=lost+found /tmp/files /mnt/lun; umount /mnt/lun; iscsiadm -m session --logout`;
  const { code, stdout, stderr } = await client.run(["sh", "-ec", check], { timeoutMs: 180_000 });
  checkSafety("lost write", () => assert.equal(code, 0, stdout + stderr));
  for (const line of ["iscsi target list", "iscsi disk remove lun", "iscsi target remove db"])
    await muster(cluster, line);
  console.log(`All ${FILES} files are equal, also after the resource monitor was killed.`);
}

const logs = { logs: ["/var/lib/muster/nodes/*/*.log"], logsTo: join(tmpdir(), `muster-rounds-${process.pid}`) };
const kernel = { storage: "drbd", disks: [96 * 1_048_576], needsGate: true } as const;
await withLab({ hosts: HOSTS, kernel, ...logs }, async (lab) => {
  await formCluster(lab, PROFILE);
  await run(new LabCluster(lab));
});
