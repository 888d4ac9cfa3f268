import assert from "node:assert/strict";
import { test } from "node:test";
import { allow, copyAll, FULL, grantToGroups, MODIFY, PUT, restrictFolder } from "../files/permissions.ts";
import { takeOver, Visitor } from "../files/permissions.ts";
import type { Team } from "../files/permissions.ts";
import { withPassword } from "../files/smb.ts";
import { sh } from "../support/sh.ts";
import { Site } from "./support/site.ts";

/** The permissions and named streams of a File Server, with Debian's Samba and nfs-ganesha. */

const ADDRESS = "10.77.0.61";
const DOCS = "/srv/data/docs";

const visitor = ({ cluster }: Site, user: string): Visitor =>
  new Visitor(cluster.lab.client, `//${ADDRESS}/docs`, user);
const teamOf = (site: Site): Team => ({
  owner: visitor(site, "alice"),
  colleague: visitor(site, "bob"),
  outsider: visitor(site, "carol"),
});

async function createServer(site: Site): Promise<void> {
  const { cluster } = site;
  for (const host of cluster.lab.hosts) {
    await site.disk("data").attach(host);
    await sh(host, "mount -t tmpfs srv /srv");
  }
  await cluster.muster("n1", "disk", "add", "data", site.disk("data").id);
  const args = ["--template", "file-server", "--disk", "data", "--address", ADDRESS, "--preferred-owners", "n1,n2"];
  await cluster.muster("n1", "role", "create", "files", ...args, "Administrators=@admins");
  for (const [user, groups] of Object.entries({ alice: "staff", bob: "users", carol: "staff", dave: "admins" }))
    await withPassword(cluster, ["share", "user", "add", user, "--groups", groups]);
  await cluster.muster("n1", "share", "add", "docs", "--write", "everyone");
  await cluster.muster("n1", "share", "add", "export", "--path", DOCS, "--protocol", "nfs", "--read", "10.77.0.0/24");
}

async function change({ cluster }: Site, ...settings: readonly string[]): Promise<void> {
  await cluster.muster("n1", "resource", "set", "files server", ...settings);
  await cluster.muster("n1", "resource", "restart", "files server");
}

/** Files that have only modes, as release 0.4.0 or an administrator has left them. */
async function olderFiles(site: Site): Promise<void> {
  const { owner, colleague } = teamOf(site);
  await sh(
    site.cluster.host("n1"),
    `cd ${DOCS}; for mode in 770 740 700; do echo old | install -m $mode -o 70001 -g 70000 /dev/stdin $mode; done
    for mode in 2770 2750; do install -d -m $mode -o 70001 -g 70000 $mode; done`,
  );
  assert.equal(await colleague.run(`${PUT} 770; del 770; get 740 /dev/null`), "ok");
  for (const command of [`${PUT} 740`, "get 700 /dev/null", `${PUT} 2750/new`])
    assert.equal(await colleague.run(command), "ACCESS_DENIED", command);
  for (const folder of ["2770", "2750"])
    assert.equal(await owner.run(`mkdir ${folder}/deep; ${PUT} ${folder}/deep/file`), "ok");
  assert.equal(await colleague.run(`${PUT} 2770/deep/file; rename 2770/deep/file 2770/deep/x; del 2770/deep/x`), "ok");
  assert.equal(await colleague.run("get 2750/deep/file /dev/null"), "ok");
  assert.equal(await sh(site.cluster.host("n1"), `find ${DOCS}/27?0 -perm /o=rwx`), "");
}

async function nfsClients(site: Site): Promise<void> {
  const reads = async (path: string, uid: number, gid: number): Promise<boolean> => {
    const url = `nfs://${ADDRESS}/export/${path}?version=4&uid=${uid}&gid=${gid}`;
    return (await site.cluster.lab.client.run(["nfs-cat", url])).code === 0;
  };
  const { owner } = teamOf(site);
  assert.equal(await owner.run(`${PUT} common`), "ok");
  // The clients can now reach the files, so that the permissions of those decide.
  await sh(site.cluster.host("n1"), `setfacl -m o::rx,d:o::rx ${DOCS}`);
  await site.cluster.until("new files are readable, as their share is", async () => {
    assert.equal(await owner.run(`${PUT} next; rename next public -f`), "ok");
    return reads("public", 1_000, 1_000);
  });
  assert.deepEqual(
    {
      owner: await reads("plans/deep/file", 70_001, 70_000),
      member: await reads("common", 1_000, 70_000),
      stranger: await reads("common", 1_000, 1_000),
      restricted: await reads("plans/deep/file", 1_000, 1_000),
    },
    { owner: true, member: true, stranger: false, restricted: false },
  );
}

async function largeAttributes(site: Site): Promise<void> {
  const { owner } = teamOf(site);
  const many = Array.from({ length: 200 }, (_, at) => allow(`S-1-5-21-1-2-3-${2_000 + at}`, MODIFY));
  assert.equal(await owner.run(`mkdir many; ${PUT} large`), "ok");
  await owner.set("many", [allow(await owner.sid(), FULL), ...many]);
  const text = "x".repeat(60_000);
  assert.equal(await owner.write("large:stream", text), "ok");
  assert.ok((await owner.read("large:stream")) === text);
}

/** As the reference recommends for an older share. */
async function restrictedRoot(site: Site): Promise<void> {
  const { owner, colleague } = teamOf(site);
  const [ownerSid, colleagueSid] = [await owner.sid(), await colleague.sid()];
  assert.equal(await visitor(site, "dave").acl("/", "--sddl", "--set", "D:PARAI(A;OICI;0x001301bf;;;AU)"), "");
  assert.equal(await owner.run(`${PUT} private; mkdir project`), "ok");
  await owner.set("private", [`${ownerSid}:0/0x0/${FULL}`]);
  assert.equal(await colleague.run("del private"), "ACCESS_DENIED");
  assert.equal(await colleague.run(`${PUT} own; del own`), "ok");
  assert.equal(await owner.run(`${PUT} project/file`), "ok");
  assert.ok((await owner.entries("project/file")).includes(`S-1-5-11:0/0x10/${MODIFY}`), "it is marked as inherited");
  assert.equal(await colleague.acl("project/file", "--add", `ACL:${colleagueSid}:0/0/${FULL}`), "ACCESS_DENIED");
}

test("a File Server keeps permissions and named streams", (context) =>
  Site.with(3, async (site) => {
    const { cluster } = site;
    await createServer(site);
    const [team, administrator] = [teamOf(site), visitor(site, "dave")];
    const check = await restrictFolder(team);
    await context.test("the disk allows no set-id programs or devices, unless MountOptions does", async () => {
      assert.match(await sh(cluster.host("n1"), "findmnt -no OPTIONS /srv/data"), /nosuid,nodev/);
      await cluster.muster("n1", "resource", "set", "data", "MountOptions=suid");
      await cluster.muster("n1", "resource", "restart", "data");
      await cluster.until("the server is back", async () => (await team.owner.run("ls")) === "ok");
      assert.match(await sh(cluster.host("n1"), "findmnt -no OPTIONS /srv/data"), /^rw,nodev/);
    });
    await context.test("older files keep theirs", () => olderFiles(site));
    await context.test("NFS clients gain no access", () => nfsClients(site));
    await context.test("entries for the groups of Windows take effect", () => grantToGroups(team));
    await context.test("on ext4 they can be larger than a block", () => largeAttributes(site));
    await context.test("only an administrator copies auditing entries", async () => {
      assert.match(await copyAll(team.owner, "refused"), /privilege is not held/);
      const isReported = async (): Promise<boolean> =>
        /Administrators names/.test((await cluster.try("n1", "status")).stdout);
      await cluster.until("the group is found", async () => !(await isReported()));
      assert.equal(await copyAll(administrator, "copied"), "ok");
    });
    await context.test("with another name, and with modules in SambaOptions", async () => {
      await change(site, "ServerName=renamed", "SambaOptions=vfs objects=recycle catia fruit streams_xattr");
      await check(team);
      assert.equal(await team.owner.run(`${PUT} binned; del binned; get .recycle/binned /dev/null`), "ok");
    });
    await context.test("a share's root can keep users from deleting restricted files", () => restrictedRoot(site));
    await context.test("after a power cut", async () => {
      await sh(cluster.host("n1"), "sync -f /srv/data");
      await cluster.lab.powerOff("n1");
      await cluster.untilUp("n2", 2);
      await cluster.muster("n2", "node", "declare-off", "n1");
      await cluster.untilOnline("n2", "files", { on: "n2" });
      await check(team);
    });
    await context.test(
      "an administrator takes over the folder of a removed user, until that right is revoked",
      async () => {
        await cluster.muster("n2", "share", "user", "remove", "alice");
        await takeOver(administrator, team.outsider);
        await cluster.muster("n2", "resource", "set", "files server", "Administrators=bob");
        await cluster.muster("n2", "resource", "restart", "files server");
        assert.equal(await administrator.run("ls plans/*"), "ACCESS_DENIED");
        await cluster.until("bob has the privilege", async () => (await copyAll(team.colleague, "by-bob")) === "ok");
        assert.match(await copyAll(administrator, "by-dave"), /privilege is not held/);
      },
    );
  }));
