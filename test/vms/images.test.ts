import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { CEPH_POOL } from "../../src/lab/kernel/ceph.ts";
import { libraryOf } from "../../src/model/vms/images.ts";
import type { ImageView } from "../../src/model/vms/images.ts";
import type { VmView } from "../../src/model/vms/requests.ts";
import { withDesk } from "../console/support/desk.ts";
import { PATIENCE_MS } from "../support/patience.ts";
import { sh } from "../support/sh.ts";
import { PATH, VOLUME } from "../volumes/rig.ts";
import { GuestClient } from "./support/guest-client.ts";
import { GUEST_MEMORY, guestArguments, testGuest } from "./support/guest.ts";
import { BRIDGE, VmSite } from "./support/site.ts";

/** The library of images, clones, and moving the disk of a stopped guest. */

const ADDRESS = "10.79.0.160";
const LIBRARY = libraryOf(VOLUME);
const SERVER = `require("http").createServer((request, response) => require("fs").createReadStream(process.argv[1])
  .pipe(response)).listen(8080, "127.0.0.1", () => console.log("ready"))`;

function helpers({ cluster, lab }: VmSite) {
  return {
    guest: new GuestClient(lab.client, ADDRESS),
    muster: (line: string, node = "n1") => cluster.muster(node, ...line.split(" ")),
    run: async (script: string) => (await sh(lab.host("n1"), script, { stopsAtError: true })).trim(),
    hardware: async (name: string) => (await cluster.json<VmView>("n1", "vm", "show", name)).hardware!,
    async refuses(line: string, problem: RegExp): Promise<void> {
      const { code, stderr } = await cluster.try("n1", ...line.split(" "));
      assert.match(stderr, problem);
      assert.notEqual(code, 0);
    },
  };
}

function digestOf({ shared }: VmSite): string {
  return createHash("sha256")
    .update(readFileSync(`${shared}/cloud.vmdk`))
    .digest("hex");
}

async function library(site: VmSite): Promise<void> {
  const { cluster, lab, shared } = site;
  const { muster, refuses, run } = helpers(site);
  await run(`cd ${shared}; mkfs.ext4 -q raw 64M; qemu-img convert -O vmdk raw cloud.vmdk; echo key > key
    head -c 9M /dev/urandom > noise; genisoimage -quiet -o tools.iso noise`);
  await muster(`image add ${shared}/tools.iso --dry-run`);
  assert.equal(await run(`ls -A ${PATH} | grep _images || :`), "");
  await muster(`image add ${shared}/tools.iso --connect https://10.77.0.2:3343`);
  await run(`cmp ${shared}/tools.iso ${LIBRARY}/tools.iso`);
  await refuses(`image add ${shared}/tools.iso`, /has 'tools.iso' already/);
  await refuses(`image add ${shared}/noise --checksum ${"0".repeat(64)}`, /checksum does not match/);
  const server = lab.host("n1").spawn([process.execPath, "-e", SERVER, `${shared}/cloud.vmdk`], { stdio: "pipe" });
  await once(server.stdout!, "data");
  await muster(`image add http://127.0.0.1:8080/cloud.vmdk --checksum ${digestOf(site)}`);
  const images = await cluster.json<ImageView[]>("n3", "image", "list");
  assert.deepEqual(
    images.map(({ name, kind }) => `${name} ${kind}`),
    ["cloud.vmdk disk", "tools.iso iso"],
  );
  assert.equal(await run(`ls -A ${LIBRARY}`), "cloud.vmdk\ntools.iso");
}

async function inBrowser(site: VmSite): Promise<void> {
  const { url } = await site.send<{ url: string }>("POST", "/session/link");
  await withDesk(site.lab, async (visit) => {
    const root = await visit(url);
    root.page.setDefaultTimeout(PATIENCE_MS);
    await root.navigate("Virtual machines", "Images");
    await root.click("button", "Upload");
    await root.field("File").setInputFiles(`${site.shared}/noise`);
    await root.accessible();
    await root.page.locator("dialog button[type=submit]").click();
    await root.page.getByRole("cell", { name: "noise", exact: true }).waitFor();
    await helpers(site).run(`cmp ${site.shared}/noise ${LIBRARY}/noise`);
    await root.accessible();
    await root.choose("Remove", "tr:has-text('noise') .actions");
    await root.confirm("Remove", `Delete ${LIBRARY}/noise`);
    await root.page.getByRole("cell", { name: "noise", exact: true }).waitFor({ state: "hidden" });
    await root.click("button", "Add from URL");
    await root.enter({ URL: "http://127.0.0.1:8080/again.vmdk", Checksum: digestOf(site) });
    await root.confirm("Add from URL", `Store ${LIBRARY}/again.vmdk`);
    await root.page.getByRole("cell", { name: "again.vmdk", exact: true }).waitFor();
    assert.deepEqual(root.complaints, []);
  });
}

async function fromLibrary(site: VmSite): Promise<void> {
  const { guest, muster, refuses } = helpers(site);
  const { kernel, initrd } = await testGuest();
  const line = `vm create web --volume ${VOLUME} --image cloud.vmdk --iso tools.iso --ssh-key ${site.shared}/key
    --memory ${GUEST_MEMORY}M --bridge ${BRIDGE} --kernel ${kernel} --initrd ${initrd} --append`;
  await site.muster(...line.split(/\s+/), guestArguments(`addr=${ADDRESS}/24`));
  await guest.untilReady();
  await refuses("image remove tools.iso", /muster vm set web --eject --disk iso/);
  await refuses(`vm create other --volume ${VOLUME} --image ${PATH}/web/disk0.qcow2`, /muster vm clone web other/);
  // It is refused after its snapshot was taken.
  await refuses("vm clone web other --path /run", /not the same directory/);
  assert.deepEqual(await site.cluster.json("n1", "vm", "snapshot", "list", "web"), []);
  await muster("image remove cloud.vmdk");
}

/** Clones a guest that has not synced its last write, and then runs the copy in its place. */
async function cloneRunning(site: VmSite, from: string, to: string, place: string): Promise<void> {
  const { guest, hardware, muster } = helpers(site);
  await guest.run(`echo ${to} > /data/note`);
  await muster(`vm clone ${from} ${to}${place}`, "n3");
  assert.deepEqual(await site.cluster.json("n1", "vm", "snapshot", "list", from), []);
  const [one, other] = [await hardware(from), await hardware(to)];
  assert.ok(one.uuid !== other.uuid && one.networks[0]!.mac !== other.networks[0]!.mac);
  await muster(`vm stop ${from} --turn-off`);
  await boots(site, to, to);
  const seed = await guest.run("mkdir /seed; mount -r -t iso9660 $(findfs LABEL=cidata) /seed; cat /seed/meta-data");
  assert.deepEqual(JSON.parse(seed), { "instance-id": other.uuid, "local-hostname": to, "public-keys": ["key"] });
}

async function boots(site: VmSite, name: string, note: string): Promise<void> {
  const { guest, muster } = helpers(site);
  await muster(`vm start ${name}`);
  await sh(site.lab.client, "ip neighbour flush all");
  await guest.untilReady();
  assert.equal(await guest.run("cat /data/note"), note);
}

async function whileOff(site: VmSite): Promise<void> {
  const { hardware, muster, refuses, run } = helpers(site);
  await muster("vm stop third --save");
  await refuses(`vm move-disk third --rbd ${CEPH_POOL}`, /is saved/);
  await muster("vm start third");
  await muster("vm stop third --turn-off");
  await muster(`vm move-disk third --rbd ${CEPH_POOL}`);
  assert.equal((await hardware("third")).disks[0]!.source, `rbd:${CEPH_POOL}/third-disk0`);
  assert.equal(await run(`ls ${PATH}/third`), "seed.iso");
  await muster(`vm move-disk third --volume ${VOLUME}`);
  await boots(site, "third", "third");
}

async function stateFiles(site: VmSite): Promise<void> {
  const { muster, refuses, run } = helpers(site);
  await muster(`vm create efi --volume ${VOLUME} --size 16M --uefi --memory 64M --no-start`);
  await run(`echo entries > ${PATH}/efi/uefi-variables.fd`);
  await refuses("vm clone efi web", /'web'/);
  await muster("vm clone efi efi2");
  assert.equal(await run(`cat ${PATH}/efi2/uefi-variables.fd`), "entries");
  await muster("vm delete efi2 --delete-files");
  await run(`test ! -e ${PATH}/efi2; test -e ${PATH}/efi/disk0.qcow2`);
}

test("images and clones", { timeout: 1_500_000 }, (t) =>
  VmSite.with({ profile: "slow" }, async (site) => {
    await t.test("images are added from a file and a URL", () => library(site));
    await t.test("an image is uploaded, removed and downloaded in the console", () => inBrowser(site));
    await t.test("a guest is created from the library, which keeps its medium", () => fromLibrary(site));
    await t.test("a running guest is cloned to RBD, under the name of another cluster's removed image", async () => {
      await site.leaveOwnerOfRemovedImage("second-disk0");
      await cloneRunning(site, "web", "second", ` --rbd ${CEPH_POOL}`);
    });
    await t.test("and from there to files", () => cloneRunning(site, "second", "third", ` --volume ${VOLUME}`));
    await t.test("the disk of a stopped guest moves to RBD and back", () => whileOff(site));
    await t.test("the clone of a stopped guest has its UEFI variables", () => stateFiles(site));
  }),
);
