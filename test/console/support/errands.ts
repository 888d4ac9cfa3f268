import assert from "node:assert/strict";
import type { ResourceView } from "../../../src/model/views.ts";
import type { VmView } from "../../../src/model/vms/requests.ts";
import { connectAs, PASSWORD } from "../../files/smb.ts";
import { Site } from "../../lab/support/site.ts";
import { PATIENCE_MS } from "../../support/patience.ts";
import { sh } from "../../support/sh.ts";
import { FILE_SYSTEM, prepareHost, startCeph } from "../../volumes/ceph.ts";
import type { Visitor } from "./browser.ts";
import { withDesk } from "./desk.ts";
import type { Visit } from "./desk.ts";

/**
 * What an administrator does with a new cluster, only in the browser. Each errand builds on those before it. The
 * command line and the API are used only to check the result.
 */

export interface Desk {
  readonly site: Site;
  readonly root: Visitor;
  readonly visit: Visit;
}

const [DATABASE, FILES] = ["10.77.0.70", "10.77.0.71"];

/** Three machines that share two empty disks and a CephFS, and root's browser at the overview of their cluster. */
export function withOffice(body: (desk: Desk) => Promise<void>): Promise<void> {
  return Site.with(3, async (site) => {
    const { lab } = site.cluster;
    for (const host of lab.hosts) {
      for (const name of ["data", "documents"]) await site.disk(name).attach(host);
      await sh(host, "mknod /dev/fuse c 10 229");
      // A host has /srv in common with this machine. It is shared, as systemd makes it on a real one: otherwise a
      // service with a mount namespace of its own keeps a copy of a disk's mount, and the disk cannot move.
      await sh(host, "mount -t tmpfs tmpfs /srv && mount --make-shared /srv");
    }
    await Promise.all(lab.hosts.map(prepareHost));
    await startCeph(lab);
    await withDesk(lab, async (visit) => {
      const { url } = (await site.post("n1", "/session/link")) as { readonly url: string };
      const root = await visit(url);
      root.page.setDefaultTimeout(PATIENCE_MS);
      await body({ site, root, visit });
    });
  });
}

async function addDisk({ site, root }: Desk, name: string): Promise<void> {
  const { id } = site.disk(name);
  await root.navigate("Storage");
  await root.click("button", "Add disk");
  await root.enter({ Name: name });
  await root.page.getByRole("button", { name: id }).click();
  await root.confirm("Add disk", `${id} would be formatted.`);
  await root.reads(`Added disk '${name}', formatted with ext4.`);
}

async function createDatabase(desk: Desk): Promise<void> {
  const { site, root } = desk;
  await addDisk(desk, "data");
  await root.page.getByRole("table", { name: "Paths" }).getByText(site.disk("data").deviceOn("n3")).waitFor();
  await root.click("button", "Use for a new role");
  const template = await root.field("Type").locator("option", { hasText: "PostgreSQL" }).first().getAttribute("value");
  await root.enter({ Name: "db", Type: template!, "IP address": DATABASE });
  await root.reads(`muster role create db --template ${template} --address ${DATABASE} --disk data`);
  await root.accessible();
  await root.confirm("Create role", /online on n\d/);
  await root.seesState("Online");
  await root.reads(`host=${DATABASE} port=5432`);
  const { ownerNode } = await site.cluster.untilOnline("n1", "db");
  const query = "cd /; runuser -u postgres -- psql -XAt -h /srv/data/postgresql postgres -c 'select 6 * 7'";
  assert.equal(await sh(site.cluster.host(ownerNode!), query), "42");
  await root.tab("Logs");
  await root.page.getByRole("searchbox").fill("ready accept");
  await root.page.getByRole("log").locator("mark", { hasText: "ready" }).first().waitFor();
}

async function correctSetting({ site, root }: Desk): Promise<void> {
  await root.navigate("Roles");
  await root.click("link", "db");
  await root.tab("Settings");
  await root.tab("db database");
  await root.enter({ StopTimeout: "30", Port: "5433" });
  await root.page
    .locator(".field", { hasText: "30 needs a unit" })
    .getByLabel("Stop timeout", { exact: true })
    .waitFor();
  await root.accessible();
  await root.enter({ StopTimeout: "30s" });
  await root.confirm("Save", "muster resource set 'db database' ");
  await root.reads("Restart pending. It still runs with 5432.");
  await root.click("button", "Restart db database");
  await root.confirm("Restart", "muster resource restart 'db database'");
  await root.page.getByText("Restart pending").first().waitFor({ state: "hidden" });
  await site.cluster.untilOnline("n1", "db");
  const { privateProperties } = await site.cluster.api("n1").get<ResourceView>("/v1/resources/db%20database");
  assert.equal(privateProperties["StopTimeout"], 30_000);
  await sh(site.cluster.lab.client, `pg_isready -h ${DATABASE} -p 5433`);
}

async function addShare(desk: Desk): Promise<void> {
  const { site, root } = desk;
  await addDisk(desk, "documents");
  await root.navigate("Shares");
  await root.click("button", "Create file server");
  await root.enter({ Name: "files", "IP address": FILES });
  await root.click("button", "documents");
  await root.confirm("Create file server", /online on n\d/);
  await root.seesState("Online");
  await root.navigate("Shares", "Share users");
  await root.click("button", "Add share user");
  await root.enter({ Name: "alice", Password: PASSWORD });
  await root.confirm("Add share user", "muster share user add alice --role files");
  await root.tab("Shares");
  await root.click("button", "Add share");
  await root.enter({ Name: "projects" });
  await root.click("button", "alice");
  await root.confirm("Add share", "muster share add projects --role files --write alice");
  await root.click("link", "projects");
  await root.seesState("Online");
  const client = await connectAs(site.cluster.lab.client, FILES, "projects");
  assert.equal(await client("(f := s.open('plan.txt'))"), "ok");
  await root.page.getByRole("table", { name: "Open files" }).getByText("plan.txt").waitFor();
}

/** The firmware writes its messages in grey on black. */
async function seesScreen({ site, root: { page } }: Desk): Promise<void> {
  await page.getByText("Connected", { exact: true }).waitFor();
  const lit = `document.querySelector(".screen canvas")?.getContext("2d").getImageData(0, 0, 640, 64)
    .data.filter((value, at) => at % 4 === 0 && value > 100).length ?? 0`;
  await site.cluster.until("the screen has text", async () => (await page.evaluate<number>(lit)) > 500);
}

async function createVm(desk: Desk): Promise<void> {
  const { root } = desk;
  await root.navigate("Storage", "Shared volumes");
  await root.click("button", "Add shared volume");
  await root.enter({ CephFS: FILE_SYSTEM, Name: "machines" });
  await root.confirm("Add shared volume", "muster volume add --cephfs");
  await root.reads("on 3 of 3 nodes");
  await root.navigate("Virtual machines");
  await root.click("button", "Create virtual machine");
  await root.enter({ Name: "desktop", Memory: "64M", "Disk size": "16M" });
  await root.confirm("Create virtual machine", /Create .*disk0/);
  await root.seesState("Online");
  await root.tab("Screen");
  await seesScreen(desk);
  await root.accessible();
}

async function migrate(desk: Desk): Promise<void> {
  const { site, root } = desk;
  const show = (): Promise<VmView> => site.cluster.api("n1").get("/v1/machines/desktop");
  const target = (await show()).ownerNode === "n3" ? "n2" : "n3";
  await root.page.locator(".screen canvas").evaluate((canvas) => canvas.classList.add("before"));
  await root.choose("Migrate");
  await root.enter({ Node: target, Migration: "live" });
  await root.confirm("Migrate", `→ ${target}`);
  await root.page.locator(".headline").getByRole("link", { name: target }).waitFor();
  await root.page.locator("canvas.before").waitFor({ state: "detached" });
  await seesScreen(desk);
  await root.tab("Overview");
  await root.page.getByRole("table", { name: "Operations" }).getByText("Succeeded").waitFor();
  assert.equal((await show()).ownerNode, target);
}

async function insertMedium({ site, root }: Desk): Promise<void> {
  // This Ceph reports no free space, so `image add` would refuse.
  const library = "/ClusterStorage/machines/_images";
  await sh(site.cluster.lab.host("n1"), `mkdir ${library} && truncate -s 1M ${library}/rescue.iso`);
  await root.tab("Hardware");
  await root.choose("Add CD drive", ".card-head");
  await root.click("button", "rescue.iso");
  await root.confirm("Add CD drive", /Add iso .*rescue.iso/);
  await root.page.getByRole("table", { name: "Devices" }).getByText("rescue.iso").waitFor();
}

async function validate({ root }: Desk): Promise<void> {
  await root.navigate("Validation");
  await root.click("button", "Validate");
  await root.confirm("Validate", "The tests change nothing.");
  await root.reads(/^Passed: \d+/);
  await root.reads("Tested n1, n2, n3");
}

async function addUser({ root, visit }: Desk): Promise<void> {
  await root.navigate("Access");
  await root.click("button", "Create user");
  await root.enter({ Name: "ada", Access: "operate" });
  await root.click("button", "db");
  await root.confirm("Create user", "muster user create ada --access operate --roles db");
  await root.choose("Create token");
  await root.confirm("Create token", "muster user token ada", { staysOpen: true });
  const token = await root.page.locator("dialog code", { hasNotText: "muster user" }).innerText();
  await root.click("button", "Close");
  const ada = await visit(new URL("/roles/db", root.page.url()).href);
  await ada.enter({ "Your token": token });
  await ada.click("button", "Log in");
  await ada.page.getByRole("button", { name: "Restart", exact: true }).waitFor();
  await ada.goto("/roles/files");
  assert.equal(await ada.page.locator(".headline button").count(), 0, "she may not operate another role");
  await ada.page.context().close();
}

async function moveRole({ site, root }: Desk): Promise<void> {
  const { ownerNode } = await site.cluster.untilOnline("n1", "db");
  const target = ownerNode === "n3" ? "n2" : "n3";
  await root.navigate("Roles");
  await root.click("link", "db");
  await root.choose("Move");
  await root.enter({ Node: target });
  await root.confirm("Move", `muster role move db --to ${target}`);
  await root.page.locator(".headline").getByRole("link", { name: target }).waitFor();
  await root.seesState("Online");
}

async function drainNode({ site, root }: Desk): Promise<void> {
  const node = (await site.cluster.untilOnline("n1", "db")).ownerNode!;
  await root.navigate("Nodes");
  await root.click("link", node);
  await root.act("node", node, "Drain");
  await site.cluster.until(
    "the database has left",
    async () => (await site.cluster.untilOnline("n1", "db")).ownerNode !== node,
  );
  await root.act("node", node, "Resume");
  await root.seesState("Up");
}

export const ERRANDS: readonly (readonly [name: string, run: (desk: Desk) => Promise<void>])[] = [
  ["create PostgreSQL on a cluster disk", createDatabase],
  ["correct a mistyped setting", correctSetting],
  ["move it to another node", moveRole],
  ["drain its node, and resume that", drainNode],
  ["add a share, and see who has a file open", addShare],
  ["create a virtual machine on a shared volume, and see its screen", createVm],
  ["migrate it while its screen is open", migrate],
  ["give it a CD drive with an image of the library", insertMedium],
  ["validate", validate],
  ["add a user, who logs in", addUser],
];
