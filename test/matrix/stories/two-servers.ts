import assert from "node:assert/strict";
import { install } from "../../../scripts/testing/packages.ts";
import { HOST_PROGRAMS } from "../../../scripts/testing/suites.ts";
import { WIRING } from "../../../src/lab/kernel/boot.ts";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import type { VmView } from "../../../src/model/vm-requests.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { ask, ASK_MS, sh, until } from "../../storage/rounds/commands.ts";
import { blocksOf, runExamples } from "../../tutorials/examples.ts";
import type { Shell } from "../../tutorials/examples.ts";
import { asReader, HOSTS, TWO_SERVERS } from "../../tutorials/two-servers.ts";
import { PROFILE } from "../site.ts";
import { GIB, report } from "./pool-site.ts";

/**
 * The tutorial "Two servers and a witness", on hosts with their own kernel and DRBD. They have no systemd, and a guest
 * without an operating system. test/packaging/apt.test.ts runs the installation and the steps that need systemd.
 */

const COMMAND_LIMIT_MS = 600_000;
const WITNESS_LOG = "/var/log/witness";
const COUNTER = 256;
/** A boot sector that adds one to its byte {@link COUNTER}, writes itself back with the BIOS, and halts. */
const BOOT_CODE = [
  "31c0 8ed8 8ec0", // ds = es = 0
  "fe06007d", // inc byte [0x7c00 + 256]
  "b80103 bb007c b90100 b600 cd13", // write one sector from 0x7c00 to the start of the boot disk
  "f4 ebfd",
];

function bootSector(): string {
  const sector = Buffer.alloc(512);
  sector.write(BOOT_CODE.join("").replaceAll(" ", ""), "hex");
  sector.write("55aa", 510, "hex");
  return sector.toString("base64");
}

/** Where these hosts differ from real machines. */
const REPLACEMENTS: readonly (readonly [RegExp, string])[] = [
  // The default of virtual machines, which Muster does not recognize these hosts as.
  [/^muster cluster create \w+/, `$& --profile ${PROFILE}`],
  [/\/dev\/sdb/g, "/dev/ubdb"],
  [/--size 20G/, "--size 400M"],
  [/--memory 1G/, "--memory 32M"],
  [
    /^wget -O (\S+) \S+/,
    `echo ${bootSector()} | base64 -d > raw; truncate -s 1M raw; qemu-img convert -O qcow2 raw $1`,
  ],
  [/^systemctl enable --now muster-witness/, `setsid --fork muster witness serve < /dev/null > ${WITNESS_LOG}`],
  [/^journalctl -u muster-witness/, `cat ${WITNESS_LOG}`],
];

/**
 * What the page's /etc/network/interfaces does at each boot. The port is the kernel's own card: a host with only veth
 * devices counts as a container, whose bridges Muster does not use. It also hides the ssh keys of this machine.
 */
function prepareServer(host: LabHost): Promise<string> {
  const { ipv4, mac } = host.addresses[0]!;
  return sh(
    host,
    `modprobe tun
    for device in ${host.addresses.map(({ device }) => device).join(" ")}; do
      ip address flush dev $device; ip link set $device down
    done
    ip -netns ${WIRING} link set vec1 netns 1
    ip link add br0 address ${mac} up type bridge; ip link set vec1 master br0 up
    ip address add ${ipv4}/24 brd + dev br0; ip route add default via 10.77.0.254
    mkdir -p -m 700 /var/lib/root-ssh /root/.ssh; mount --bind /var/lib/root-ssh /root/.ssh`,
  );
}

function shellOf(lab: Lab): Shell {
  return async (command, name) => {
    const host = lab.host(name);
    if (command.startsWith("poweroff")) return lab.powerOff(name).then(() => ({ code: 0, stdout: "", stderr: "" }));
    if (!host.isOn) {
      await lab.powerOn(name);
      await prepareServer(host);
      await sh(host, "muster node start");
    }
    const typed = REPLACEMENTS.reduce((text, [from, to]) => text.replace(from, to), command);
    const result = await host.run(["sh", "-c", typed], { timeoutMs: COMMAND_LIMIT_MS, workingDirectory: "/root" });
    report(`${name}# ${command}\n${result.stdout}`);
    return result;
  };
}

/** Waits until the guest's disk has recorded so many boots. */
async function untilBoots(host: LabHost, count: number): Promise<void> {
  const image = (await ask<VmView>(host, "/v1/machines/web"))!.hardware!.disks[0]!.source;
  let dump = "";
  const isRecorded = async (): Promise<boolean> =>
    (dump = await sh(host, `qemu-io -r -U -f qcow2 -c 'read -v ${COUNTER} 1' ${image}`)).includes(`:  0${count} `);
  await until(() => `the guest has booted ${count} times: ${dump}`, isRecorded, { everyMs: ASK_MS });
}

install([...HOST_PROGRAMS, ..."restic nbdcopy sshd ssh psql qemu-img qemu-system-x86_64 genisoimage".split(" ")]);
const kernel = { storage: "drbd", needsGate: true, disks: [4 * GIB], memoryMb: 2_048 } as const;
const logs = ["/var/lib/muster/nodes/*/service.log"];
await withLab({ hosts: HOSTS, kernel, logs }, async (lab) => {
  const [n1, n2, witness] = lab.hosts as [LabHost, LabHost, LabHost];
  for (const host of [n1, n2]) await prepareServer(host);
  await sh(witness, "ssh-keygen -A; mkdir -p /run/sshd; /usr/sbin/sshd -f /dev/null -o 'Subsystem sftp internal-sftp'");
  const shell = asReader(shellOf(lab));
  const followed: string[] = [];
  const follow = (...headings: string[]): Promise<void> => {
    followed.push(...headings);
    return runExamples(TWO_SERVERS, shell, headings);
  };
  await follow("Prepare the witness", "Form the cluster", "Create the database and the guest");
  await untilBoots(n1, 1);
  await follow("Back up every night", "Pull the plug");
  await untilBoots(n2, 2);
  // After the restore the guest counts its second boot again, which must differ from what it has now.
  await sh(n2, "muster vm stop web --turn-off; muster vm start web");
  await untilBoots(n2, 3);
  await follow("Restore");
  await untilBoots(n2, 2);
  assert.deepEqual(
    blocksOf(TWO_SERVERS, "console", followed),
    blocksOf(TWO_SERVERS, "console"),
    "a section was not run",
  );
});
