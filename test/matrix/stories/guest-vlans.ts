import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { standardNetworks } from "../../../src/lab/plan.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { until } from "../../storage/rounds/commands.ts";
import { shWith } from "../../support/sh.ts";
import { GuestClient } from "../../vms/support/guest-client.ts";
import { GUEST_MEMORY, GUEST_PORTS, guestArguments, testGuest } from "../../vms/support/guest.ts";
import { report } from "./pool-site.ts";

/**
 * Two guests with addresses in one subnet, but in different VLANs. The hosts have their own kernel, because not every
 * kernel has VLANs. Their bridges are made from the examples of the guide: n1 with ifupdown, and n2 with
 * systemd-networkd.
 */

const GUIDE = readFileSync(new URL("../../../docs/how-to/guest-networks.md", import.meta.url), "utf8");
const GUESTS = { red: { address: "10.79.0.22", vlan: 22 }, blue: { address: "10.79.0.30", vlan: 30 } } as const;
const PACKAGES = ["ifupdown", "bridge-utils", "ifenslave", "systemd"];
const POLL = { everyMs: 1_000 };
const sh = shWith({ stopsAtError: true });

async function tried(host: LabHost, line: string): Promise<{ code: number | null; text: string }> {
  const { code, stdout, stderr } = await host.run([...host.musterCommand, ...parseCommandLine(line)], {
    timeoutMs: 360_000,
  });
  return { code, text: (stdout + stderr).replaceAll(/\s+/g, " ") };
}

async function muster(host: LabHost, line: string): Promise<string> {
  const { code, text } = await tried(host, line);
  assert.equal(code, 0, `muster ${line}\n${text}`);
  return text;
}

async function createBridges(lab: Lab, directory: string): Promise<void> {
  const example = (language: string): string => GUIDE.split(`\`\`\`${language}\n`)[1]!.split("```")[0]!;
  writeFileSync(`${directory}/interfaces`, example("text"));
  for (const [, name, text] of example("ini").matchAll(/^# (\S+)\n([^#]*)/gm))
    writeFileSync(`${directory}/${name}`, text!.replace("192.0.2.11", "192.0.2.12"), { mode: 0o644 });
  const adapters = `modprobe -a tun bonding; ip address flush dev eth1; ip link set eth1 down
    ip link set eth1 name eno1
    ip link add eno2 type veth peer name unplugged`;
  await sh(lab.host("n1"), `${adapters}; mkdir -p /run/network; ifup --interfaces ${directory}/interfaces --all`);
  // With /sys read-only, it does not wait for udev.
  await sh(
    lab.host("n2"),
    `${adapters}; ip link delete bond0 || :; mkdir -p /run/systemd/network
    install -m 644 ${directory}/*.net* /run/systemd/network
    unshare --mount sh -c 'mount -o remount,bind,ro /sys; exec /lib/systemd/systemd-networkd' \\
      < /dev/null > /run/networkd.log 2>&1 &`,
  );
  await until(
    "the nodes reach each other",
    async () => (await sh(lab.host("n1"), "ping -c 1 -W 1 192.0.2.12 > /dev/null; echo $?")) === "0",
    { ...POLL, ignoresErrors: true },
  );
  const inVlan = ({ address, vlan }: { address: string; vlan: number }): string =>
    `ip link add link eth1 name v${vlan} type vlan id ${vlan}; ip link set v${vlan} up
    ip address add 10.79.0.${200 + vlan} peer ${address} dev v${vlan}`;
  await sh(
    lab.host("tester"),
    `modprobe 8021q; ip address flush dev eth1; ${Object.values(GUESTS).map(inVlan).join("\n")}`,
  );
}

async function run(lab: Lab, directory: string): Promise<void> {
  const [n1, n2, tester] = [lab.host("n1"), lab.host("n2"), lab.host("tester")];
  await createBridges(lab, directory);
  await muster(n1, "cluster create lab --profile slow");
  await muster(n2, `node join ${/muster-join-[\w.-]+/.exec(await muster(n1, "node token --json"))![0]}`);
  const { kernel, initrd } = await testGuest();
  for (const [name, { address, vlan }] of Object.entries(GUESTS)) {
    const boot = `--kernel ${kernel} --initrd ${initrd} --append '${guestArguments(`addr=${address}/24`)}'`;
    await muster(
      n1,
      `vm create ${name} --bridge br0 --vlan ${vlan} --memory ${GUEST_MEMORY}M ${boot} ` +
        "--preferred-owners n1 --no-start",
    );
    await muster(n1, `resource set '${name} machine' IsAlivePollInterval=10s`);
    await muster(n1, `vm start ${name} --timeout 5m`);
  }
  const [red, blue] = [new GuestClient(tester, GUESTS.red.address), new GuestClient(tester, GUESTS.blue.address)];
  for (const guest of [red, blue])
    await until("the guest serves", async () => (await guest.attempt(":", 10_000)) !== null, POLL);
  report("the guests serve");
  const reaches = async (): Promise<boolean> =>
    (await red.run(`arping -q -c 3 -w 3 -I eth0 ${blue.address}; echo $?`)) === "0";
  const checkApart = async (): Promise<void> => assert.equal(await reaches(), false, "the VLANs are joined");
  const echo = red.connect(GUEST_PORTS.echo);
  const checkConnection = async (): Promise<void> => {
    echo.stdin!.write("still there\n");
    assert.equal(
      String((await once(echo.stdout!, "data", { signal: AbortSignal.timeout(120_000) }))[0]),
      "still there\n",
    );
  };
  try {
    for (const move of [null, "red --to n2", "blue --to n2"]) {
      if (move !== null) await muster(n1, `role move ${move} --migration live --timeout 5m`);
      await checkConnection();
      await checkApart();
      report(`they are apart${move === null ? "" : ` after the move ${move}`}`);
    }
    await muster(n1, "vm set blue --vlan 22 --trunk 40-42");
    assert.ok(await reaches(), "the check cannot see a connection");
    assert.match(await sh(n2, "bridge -compressvlans vlan show"), /vm\S+ +22 PVID Egress Untagged\s+40-42\b/);
    await muster(n1, "vm set blue --vlan 30 --trunk none");
    assert.match((await tried(n1, "vm set blue --vlan 300")).text, /no port of the bridge br0 carries VLAN 300/);
    await disturb(lab, checkApart);
    await checkConnection();
  } finally {
    echo.kill("SIGKILL");
  }
}

/** Other programs change the bridge. */
async function disturb(lab: Lab, checkApart: () => Promise<void>): Promise<void> {
  const [n1, n2] = [lab.host("n1"), lab.host("n2")];
  for (const name of Object.keys(GUESTS)) await muster(n1, `resource set '${name} machine' CheckReadiness=0`);
  await sh(n2, "cd /sys/class/net; for tap in vm*; do bridge vlan add dev $tap vid 1 pvid untagged; done");
  await until("the VLANs are restored", async () => !/^vm\S+ +1 /m.test(await sh(n2, "bridge vlan show")), POLL);
  await checkApart();
  await sh(n2, "ip link set br0 type bridge vlan_filtering 0");
  await until(
    "status names the bridge",
    async () => /disconnected, because .* not VLAN-aware/.test((await tried(n1, "status")).text),
    POLL,
  );
  await until(
    "the guests are disconnected",
    async () => (await sh(n2, "ls /sys/class/net/br0/brif")) === "bond0",
    POLL,
  );
  await sh(n2, "ip link set br0 type bridge vlan_filtering 1");
  await until(
    "they are connected again",
    async () => (await sh(n2, "ls /sys/class/net/br0/brif")).split("\n").length === 3,
    POLL,
  );
  await checkApart();
  report("the ports were repaired");
}

await testGuest();
const directory = mkdtempSync(join(tmpdir(), "muster-vlans-"));
try {
  const kernel = { memoryMb: 2_048, needsGate: true, packages: PACKAGES };
  await withLab({ hosts: ["n1", "n2", "tester"], networks: standardNetworks(2), kernel, visible: [directory] }, (lab) =>
    run(lab, directory),
  );
} finally {
  rmSync(directory, { recursive: true, force: true });
}
