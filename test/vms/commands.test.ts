import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { CEPH_POOL } from "../../src/lab/kernel/ceph.ts";
import type { ProcedureOutcome } from "../../src/model/procedures/declaration.ts";
import type { VmSnapshot, VmView } from "../../src/model/vms/requests.ts";
import { SharedDisk } from "../lab/support/shared-disk.ts";
import { sh, until } from "../storage/rounds/commands.ts";
import { HOSTS, PATH, VOLUME } from "../volumes/rig.ts";
import { GuestClient } from "./support/guest-client.ts";
import { GUEST_MEMORY, guestArguments, testGuest } from "./support/guest.ts";
import { BRIDGE, VmSite } from "./support/site.ts";

/** `muster vm` against a cluster with real QEMU and Ceph. */

const [FIRST, SECOND] = HOSTS as unknown as [string, string];
const ADDRESS = "10.79.0.150";
const KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIExample admin@example";
const SECTORS_PER_MIB = 2_048;
/** No node fails in these tests, and Ceph and emulated guests can delay a node for longer than the standard token. */
const PROFILE = "slow";

/** The options that boot the test guest. */
async function guestArgs(): Promise<string[]> {
  const { kernel, initrd } = await testGuest();
  const boot = ["--kernel", kernel, "--initrd", initrd, "--append", guestArguments(`addr=${ADDRESS}/24`)];
  return [...boot, "--memory", `${GUEST_MEMORY}M`, "--bridge", BRIDGE];
}

function helpers({ cluster, lab }: VmSite) {
  const show = (name: string): Promise<VmView> => cluster.api(FIRST).get(`/v1/machines/${name}`);
  return {
    show,
    guest: new GuestClient(lab.client, ADDRESS),
    vm: (...args: string[]): Promise<string> => cluster.muster(FIRST, "vm", ...args),
    refusal: async (...args: string[]): Promise<string> => (await cluster.refused(FIRST, "vm", ...args)).message,
    /** A node that does not run the machine. */
    other: async (name: string): Promise<string> => ((await show(name)).ownerNode === FIRST ? SECOND : FIRST),
  };
}

async function refusals(site: VmSite): Promise<void> {
  const { refusal, vm } = helpers(site);
  const { shared, lab } = site;
  const create = (...args: string[]): Promise<string> => refusal("create", "bad", "--path", shared, ...args);
  await sh(
    lab.host(FIRST),
    `cd ${shared}; qemu-img create -q -f qcow2 -u -b /etc/hostname -F raw backed.qcow2 1M; ip link add br9 type bridge`,
  );
  const before = readdirSync(shared);
  assert.match(await create("--size", "16M", "--bridge", "br9"), /could not run on n2, n3: .*no bridge 'br9'.*--force/);
  assert.match(await create("--size", "16M", "--memory", "15T"), /Memory: the guest needs/);
  assert.match(await create("--size", "16M", "--processors", "200"), /Processors: the guest needs 200/);
  assert.match(await create("--size", "16M", "--cpu", "qemu64,+no-such"), /no-such/);
  assert.match(await create("--image", `${shared}/absent`), /there is no file/);
  assert.match(await create("--size", "16M", "--iso", `${PATH}/absent.iso`), /absent\.iso/);
  assert.match(await create("--image", `${shared}/backed.qcow2`), /has a backing file/);
  assert.match(await create("--disk", `${shared}/backed.qcow2`), /has a backing file/);
  assert.match(await create("--image", `${shared}/cloud.img`, "--size", "16M"), /at least 64M/);
  // The disk is created, and then the seed fails.
  await sh(lab.host(FIRST), "mount --bind /bin/false /usr/bin/genisoimage");
  assert.match(await create("--image", `${shared}/cloud.img`), /genisoimage/);
  await sh(lab.host(FIRST), "umount /usr/bin/genisoimage");
  assert.match(await vm("create", "bad", "--path", shared, "--size", "16M", "--dry-run"), /To do: Create .*disk0/);
  assert.deepEqual(readdirSync(shared), before);
  assert.doesNotMatch(await site.muster("role", "list"), /bad/);
}

async function consoles(site: VmSite, name: string): Promise<void> {
  const { guest, other } = helpers(site);
  const host = site.lab.host(await other(name));
  const start = (...args: string[]) => {
    const child = host.spawn([...host.musterCommand, "vm", "console", name, ...args], { stdio: "pipe" });
    const seen = { text: "" };
    for (const stream of [child.stdout!, child.stderr!]) stream.on("data", (text) => (seen.text += text));
    return {
      child,
      exited: once(child, "exit"),
      shows: (what: RegExp) => until(`${what}`, () => what.test(seen.text)),
      seen,
    };
  };
  const serial = start();
  await serial.shows(/Connected/);
  await guest.run("echo from-guest > /dev/ttyS0; (head -1 /dev/ttyS0 > /run/typed &) </dev/null >/dev/null 2>&1");
  await serial.shows(/from-guest/);
  serial.child.stdin!.write("from-terminal\n");
  await until("the guest reads the line", async () => (await guest.run("cat /run/typed")) === "from-terminal");
  assert.match((await site.cluster.try(FIRST, "vm", "console", name)).stderr, /is in use/);
  await site.muster("role", "move", name, "--to", host.name);
  await until("the console follows the machine", async () => {
    await guest.run("echo after-move > /dev/ttyS0");
    return serial.seen.text.includes("after-move");
  });
  serial.child.stdin!.write("\x1d");
  assert.deepEqual(await serial.exited, [0, null]);

  await site.muster("role", "move", name, "--to", await other(name));
  const screen = start("--vnc", "--listen", "5977");
  await screen.shows(/Waiting for one viewer/);
  const viewer = "exec 3<>/dev/tcp/127.0.0.1/5977; head -c12 <&3; echo 'RFB 003.008' >&3; head -c2 <&3 | od -An -tx1";
  assert.equal(await sh(host, `bash -c "${viewer}"`), "RFB 003.008\n 01 01\n");
  await screen.exited;
  await browser(site, host.name, name);
}

/** Node's own WebSocket client stands in for noVNC. */
async function browser({ lab, cluster }: VmSite, node: string, name: string): Promise<void> {
  const script = `const socket = new WebSocket("wss://127.0.0.1:3343/v1/machines/${name}/console/vnc",
      { protocols: ["binary"], headers: JSON.parse(process.argv[1]) });
    socket.onmessage = async ({ data }) => { console.log(await data.text()); socket.close(); };
    socket.onerror = () => console.log("refused");`;
  const open = async (headers: object): Promise<string> => {
    const args = ["env", "NODE_TLS_REJECT_UNAUTHORIZED=0", process.execPath, "-e", script, JSON.stringify(headers)];
    return (await lab.host(node).run(args, { timeoutMs: 60_000 })).stdout.trim();
  };
  const authorization = `Bearer ${(await sh(lab.host(node), "cat /var/lib/muster/token")).trim()}`;
  const asUser = async (access: string): Promise<string> => {
    await cluster.muster(node, "user", "create", access, "--access", access);
    const { token } = await cluster.json<{ token: string }>(node, "user", "token", access);
    return open({ authorization: `Bearer ${token}` });
  };
  assert.equal(await open({ authorization }), "RFB 003.008");
  assert.equal(await open({}), "refused");
  assert.equal(await asUser("operate"), "RFB 003.008");
  assert.equal(await asUser("read"), "refused");
  assert.equal(await open({ authorization, origin: "https://elsewhere.example" }), "refused");
}

async function snapshotsAndResize(site: VmSite, name: string): Promise<void> {
  const { guest, vm, refusal } = helpers(site);
  const store = (text: string): Promise<string> => guest.run(`echo ${text} > /data/value; sync`);
  const sizeMib = async (): Promise<number> => Number(await guest.run("cat /sys/block/vda/size")) / SECTORS_PER_MIB;
  const names = async (): Promise<string[]> =>
    (JSON.parse(await vm("snapshot", "list", name, "--json")) as VmSnapshot[]).map((one) => one.name).sort();
  await store("first");
  await vm("snapshot", "create", name, "running");
  await store("second");
  await vm("resize", name, "--size", "160M");
  await until("the guest sees the new size", async () => (await sizeMib()) === 160);
  await vm("snapshot", "create", name, "spare");
  assert.deepEqual(await names(), ["running", "spare"]);
  await vm("snapshot", "delete", name, "spare");
  assert.match(await refusal("resize", name, "--size", "128M"), /cannot shrink/);
  assert.match(await refusal("snapshot", "revert", name, "running"), /must be stopped/);
  const boot = await guest.bootId();
  await vm("stop", name, "--save");
  assert.match(await refusal("resize", name, "--size", "192M"), /is saved/);
  await vm("snapshot", "create", name, "stopped");
  assert.deepEqual(await names(), ["running", "stopped"]);
  await vm("snapshot", "revert", name, "running");
  await vm("snapshot", "delete", name, "stopped");
  await vm("resize", name, "--size", "192M");
  await vm("start", name);
  await guest.untilReady();
  assert.notEqual(await guest.bootId(), boot, "a revert discards the saved memory");
  assert.equal(await guest.run("cat /data/value"), "first");
  assert.equal(await sizeMib(), 192);
}

async function changes(site: VmSite, name: string): Promise<void> {
  const { guest, vm, refusal, show, other } = helpers(site);
  await site.muster("resource", "set", `${name} machine`, "MigrationBandwidth=1");
  await site.muster("role", "move", name, "--to", await other(name), "--no-wait");
  assert.match(await refusal("snapshot", "create", name, "late"), /is moving/);
  assert.match(await refusal("resize", name, "--size", "1G"), /is moving/);
  await site.send("POST", `/groups/${name}/cancel`, {});
  await until("the move is cancelled", async () => (await show(name)).movingTo === null);
  const before = (await show(name)).hardware!;
  await vm("set", name, "--memory", "192M", "--processors", "2", "--add-disk", "32M", "--add-network", BRIDGE);
  assert.match(await vm("show", name), /Restart pending: .*Memory/);
  const after = (await show(name)).hardware!;
  assert.deepEqual([after.disks.slice(0, -1), after.networks.slice(0, -1)], [before.disks, before.networks]);
  assert.match(await refusal("delete", name), /must be stopped/);
  await vm("stop", name, "--save");
  await vm("start", name);
  await until("a warning names what the restored guest lacks", async () =>
    /keeps the .*Memory.* that it was saved with/.test(
      await site.cluster.muster(FIRST, "events", "--level", "warning"),
    ),
  );
  await vm("stop", name);
  await site.muster("resource", "set", `${name} machine`, "DiskLocks=left-over");
  assert.match(await refusal("snapshot", "create", name, "locked"), /is locked/);
  assert.match(await refusal("start", name), /changing its disks/);
  await vm("stop", name);
  await site.muster("resource", "set", `${name} machine`, "DiskLocks=");
  await vm("start", name);
  await guest.untilReady();
  assert.equal(
    await guest.run("echo $(nproc) $(ls /sys/class/net) $(cat /sys/block/vdb/size)"),
    "2 eth0 eth1 lo 65536",
  );
}

async function libvirt(site: VmSite, name: string): Promise<void> {
  const { guest, vm, refusal, show } = helpers(site);
  const { hardware } = await show(name);
  const file = `${site.shared}/domain.xml`;
  writeFileSync(file, await vm("export", name));
  await vm("stop", name);
  await vm("delete", name);
  const second = site.lab.host(SECOND);
  const [link, saved, pid] = [
    `/etc/libvirt/qemu/autostart/${name}.xml`,
    `/var/lib/libvirt/qemu/save/${name}.save`,
    `/run/libvirt/qemu/${name}.pid`,
  ];
  await sh(
    second,
    `mkdir -p $(dirname ${link} ${saved} ${pid}); ln -s ../${name}.xml ${link}; echo x > ${saved}; echo 1 > ${pid}`,
  );
  assert.match(await refusal("import", file), /On n2, libvirt runs the domain/);
  await sh(second, `rm ${pid}`);
  const { steps } = JSON.parse(await vm("import", file, "--json")) as ProcedureOutcome;
  assert.ok(steps.includes("Disable libvirt's autostart on n2"), steps.join("\n"));
  await sh(second, `test ! -L ${link}; test ! -e ${saved}; test -e ${saved}.before-muster`);
  const imported = (await show(name)).hardware!;
  const devices = ({ uuid, disks, networks }: typeof imported) => [uuid, disks.map(({ source }) => source), networks];
  assert.deepEqual(devices(imported), devices(hardware!));
  await vm("start", name);
  await guest.untilReady();
  assert.equal(await guest.run("cat /data/value"), "first");
  await vm("stop", name, "--turn-off");
}

test("muster vm", { timeout: 1_500_000 }, (t) =>
  VmSite.with({ profile: PROFILE }, async (site) => {
    const { guest, vm, show } = helpers(site);
    const { shared } = site;
    const first = site.lab.host(FIRST);
    await sh(
      first,
      `cd ${shared}; mkfs.ext4 -q raw 64M; qemu-img convert -c -O qcow2 raw cloud.img; rm raw; echo ${KEY} > key`,
    );
    writeFileSync(`${shared}/user-data`, "#cloud-config\npackages: [nginx]\n");
    const cloud = [
      "--image",
      `${shared}/cloud.img`,
      "--size",
      "128M",
      "--ssh-key",
      `${shared}/key`,
      "--user-data",
      `${shared}/user-data`,
    ];
    const create = async (name: string, ...args: string[]): Promise<void> => {
      await vm("create", name, "--volume", VOLUME, ...cloud, ...(await guestArgs()), ...args);
      assert.match((await show(name)).hardware!.machineType, /^pc-q35-\d+\.\d+$/);
      await guest.untilReady();
      const seed = await guest.run(
        "mkdir /seed; mount -r -t iso9660 $(findfs LABEL=cidata) /seed; cat /seed/*; umount /seed",
      );
      assert.ok(seed.includes(KEY) && seed.endsWith(readFileSync(`${shared}/user-data`, "utf8").trim()), seed);
    };
    await t.test("a refused or failed create leaves nothing", () => refusals(site));
    await t.test("create from a cloud image on a volume", () => create("web"));
    await t.test("consoles from another node", () => consoles(site, "web"));
    await t.test("snapshots and resizing of qcow2", () => snapshotsAndResize(site, "web"));
    await t.test("set, and the locks", () => changes(site, "web"));
    await t.test("export and import", () => libvirt(site, "web"));
    await t.test("create, snapshots, resizing and deletion on RBD", async () => {
      await create("db", "--rbd", CEPH_POOL);
      await snapshotsAndResize(site, "db");
      await vm("stop", "db", "--save");
      await vm("delete", "db", "--delete-files");
      assert.equal(await sh(first, `rbd --id muster list ${CEPH_POOL}; test ! -e ${PATH}/db`), "");
    });
    await t.test("deletion keeps files that Muster did not create", async () => {
      await vm("create", "spare", "--path", shared, "--size", "16M", "--uefi", "--memory", "128M");
      writeFileSync(`${shared}/spare/notes`, "");
      await vm("stop", "spare", "--turn-off");
      await vm("delete", "spare", "--delete-files");
      assert.deepEqual(readdirSync(`${shared}/spare`), ["notes"]);
      assert.ok(existsSync(`${shared}/cloud.img`));
    });
  }),
);

test("muster vm on a cluster disk", { timeout: 900_000 }, () =>
  VmSite.with({ hasCeph: false, profile: PROFILE }, async (site) => {
    const { vm, refusal, show } = helpers(site);
    const disk = new SharedDisk(`${site.shared}/disk`);
    try {
      // Hosts without systemd share /dev.
      await disk.attach(site.lab.host(FIRST));
      await site.muster("disk", "add", "store", disk.id);
      const create = ["create", "web", "--cluster-disk", "store", "--size", "16M", "--memory", "32M"];
      assert.match(await refusal(...create, "--disk", "/srv/store/absent"), /there is no file/);
      // Asked on a node that does not have the disk.
      await site.cluster.muster(SECOND, "vm", ...create, "--no-start");
      assert.deepEqual(await show("web").then(({ state, ownerNode }) => [state, ownerNode]), ["Offline", SECOND]);
      await vm("start", "web");
      await vm("snapshot", "create", "web", "first");
      await vm("stop", "web", "--turn-off");
      assert.match(await vm("snapshot", "list", "web"), /first/);
      await vm("snapshot", "revert", "web", "first");
      assert.match((await site.cluster.try(FIRST, "vm", "set", "web", "--add-disk", "1T")).stderr, /space for only/);
      assert.equal((await site.cluster.group(FIRST, "web")).state, "Offline");
      await vm("delete", "web", "--delete-files");
      assert.match(await site.muster("disk", "list"), /^store +Offline +- /m);
    } finally {
      disk.close();
    }
  }),
);
