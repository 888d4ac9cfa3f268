import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { ntHash } from "../../src/platform/security/nt-hash.ts";
import { HowTo } from "../files/how-to.ts";
import { allow, copyAll, FULL, NO_DELETE, STRANGER, Visitor } from "../files/permissions.ts";
import { connectAs, PASSWORD, smbclient, withPassword } from "../files/smb.ts";
import { checkSafety } from "../support/safety.ts";
import { IS_SAMPLE } from "../support/sample.ts";
import { sh } from "../support/sh.ts";
import { assertListenersDocumented } from "./support/listeners.ts";
import { Site } from "./support/site.ts";

/** File servers with Debian's Samba and nfs-ganesha, on disks without a fence. */

const ADDRESS = "10.77.0.61";
const OTHER = "10.77.0.62";
const PUT = "put /etc/hostname file";
const HOSTS = ["n1", "n2", "n3"];

async function addDisk(site: Site, name: string, ...options: readonly string[]): Promise<void> {
  for (const host of site.cluster.lab.hosts) {
    await site.disk(name).attach(host);
    await sh(host, "mountpoint -q /srv || mount -t tmpfs srv /srv");
  }
  await site.cluster.muster("n1", "disk", "add", name, site.disk(name).id, ...options);
}

const as = ({ cluster }: Site, user: string, share: string, commands = "ls", address = ADDRESS): Promise<string> =>
  smbclient(cluster.lab.client, `//${address}/${share}`, user, commands);

async function ownerOf({ cluster }: Site, role = "files"): Promise<string> {
  return (await cluster.group("n1", role)).ownerNode!;
}

async function sidOf({ cluster }: Site, login: string): Promise<string> {
  const answer = await sh(cluster.lab.client, `rpcclient ${ADDRESS} -U ${login} -c 'lookupnames alice'`);
  assert.match(answer, /S-1-5-21-/);
  return answer;
}

async function usersAndShares(site: Site, howTo: HowTo): Promise<void> {
  const { client } = site.cluster.lab;
  const muster = (line: string): Promise<string> => site.cluster.muster("n1", ...line.split(" "));
  // The first three sections of the page show output, and test/tutorials runs them.
  await muster(`role create files --template file-server --disk shares --address ${ADDRESS}`);
  for (const user of ["alice --groups finance", "bob"])
    await withPassword(site.cluster, `share user add ${user}`.split(" "));
  assert.match(await muster("share user list"), /alice +files +70001 +finance/);
  await muster("share add docs --write everyone");
  await muster("share add accounts --write @finance --read bob");
  assert.match(await muster("share list"), /accounts +files +Online/);
  assert.equal(await as(site, "alice", "accounts", PUT), "ok");
  assert.equal(await as(site, "bob", "accounts", "get file /dev/null"), "ok");
  assert.equal(await as(site, "bob", "accounts", PUT), "ACCESS_DENIED");
  assert.equal(await as(site, "alice%wrong", "docs"), "LOGON_FAILURE");
  assert.equal(await as(site, "%", "docs"), "ACCESS_DENIED");

  const [alice, bob] = [await connectAs(client, ADDRESS, "docs"), await connectAs(client, ADDRESS, "docs", "bob")];
  assert.equal(await alice("(f := s.open('report.ods'))"), "ok");
  assert.equal(await bob("(f := s.open('notes'))"), "ok");
  await howTo.run("Change permissions");
  assert.equal(await alice("s.write(f, b'kept')"), "4");
  assert.equal(await bob("s.write(f, b'denied')"), "STATUS_NETWORK_NAME_DELETED");
  assert.equal(await as(site, "bob", "docs", PUT), "ACCESS_DENIED");
  assert.equal(await as(site, "bob", "accounts", PUT), "ok");

  assert.equal(await as(site, "alice", "docs", "get report.ods /dev/null"), "SHARING_VIOLATION");
  const [files, clients] = await howTo.run("Release a locked file");
  assert.match(files!, /\/srv\/shares\/docs\/report.ods +write, exclusive +alice/);
  assert.match(clients!, /alice +files +docs/);
  assert.equal(await as(site, "alice", "docs", "get report.ods /dev/null"), "ok");

  await howTo.run("Set the permissions of a folder");
  await permissions(site);

  const removed = await connectAs(client, ADDRESS, "accounts", "bob");
  assert.equal(await removed("(f := s.open('notes'))"), "ok");
  // With their long names, smbstatus prints more than a MiB.
  assert.equal(await removed("len([s.open('n' * 240 + str(n)) for n in range(800)])"), "800");
  assert.match(await site.cluster.muster("n1", "share", "clients"), /bob +files +accounts +n\d +801/);
  const former = await connectAs(client, ADDRESS, "accounts");
  assert.equal(await former("(f := s.open('own'))"), "ok");
  await howTo.run("Change a password, or remove a user", "second");
  assert.notEqual(await former("s.write(f, b'late')"), "4");
  assert.notEqual(await removed("s.write(f, b'late')"), "4");
  assert.deepEqual(
    [await as(site, "alice", "docs"), await as(site, "bob", "docs")],
    ["LOGON_FAILURE", "LOGON_FAILURE"],
  );
}

/** On XFS. share-permissions.test.ts has the rest. The page has made alice an administrator. */
async function permissions({ cluster }: Site): Promise<void> {
  const alice = new Visitor(cluster.lab.client, `//${ADDRESS}/accounts`, "alice");
  assert.equal(await alice.run("mkdir plans"), "ok");
  await alice.set("plans", [allow(await alice.sid(), FULL), allow(STRANGER, NO_DELETE)]);
  assert.equal(await alice.write("file:Zone.Identifier", "mark"), "ok");
  assert.equal(await alice.read("file:Zone.Identifier"), "mark");
  await cluster.until("alice has the privilege", async () => (await copyAll(alice, "copied")) === "ok");
}

async function fullDisk(site: Site, howTo: HowTo): Promise<void> {
  const { cluster } = site;
  await sh(cluster.host(await ownerOf(site)), "cat /dev/zero > /srv/shares/filler || :");
  assert.equal(await as(site, "alice%second", "docs", "put /usr/bin/smbclient big"), "DISK_FULL");
  const disk = site.disk("shares");
  truncateSync(disk.file, 2 * statSync(disk.file).size);
  for (const host of HOSTS) execFileSync("/usr/sbin/losetup", ["--set-capacity", disk.deviceOn(host)]);
  await howTo.run("Deal with a full disk");
  assert.equal(await as(site, "alice%second", "docs", "put /usr/bin/smbclient big"), "ok");
}

test("the tasks of docs/how-to/file-servers.md work as they are written", () =>
  Site.with(3, async (site) => {
    const { cluster } = site;
    const howTo = new HowTo(cluster, "file-servers.md");
    // Growing ext4 needs a capability that containers often lack.
    await addDisk(site, "shares", "--file-system", "xfs");
    await usersAndShares(site, howTo);
    await howTo.run("Add an NFS share");
    const nfs = `nfs://${ADDRESS}/builds/one?version=4`;
    await sh(cluster.host(await ownerOf(site)), "echo built > /srv/shares/builds/one");
    assert.equal(await sh(cluster.lab.client, `nfs-cat '${nfs}'`), "built");
    await cluster.muster("n1", "share", "set", "builds", "--write", "10.78.0.0/24");
    assert.notEqual((await cluster.lab.client.run(["nfs-cat", nfs])).code, 0);
    await fullDisk(site, howTo);

    if ((await ownerOf(site)) === "n2") await cluster.muster("n1", "role", "move", "files", "--to", "n1");
    // This also starts Samba's RPC helpers, which keep files on the disk open after smbd has exited.
    const sid = await sidOf(site, "alice%second");
    await assertListenersDocumented(cluster.host(await ownerOf(site)), ["TCP 445", "TCP 2049"]);
    await howTo.run("Move the server");
    assert.equal(await sidOf(site, "alice%second"), sid);
    await howTo.run("Require encryption");
    const plain = `smbclient //${ADDRESS}/docs -U alice%second -m SMB2 -c ls 2>&1 || :`;
    assert.match(await sh(cluster.lab.client, plain), /ACCESS_DENIED/);
    assert.equal(await as(site, "alice%second", "accounts"), "ok");
    await howTo.run("Restrict a share to some addresses");
    assert.equal(await as(site, "alice%second", "accounts"), "ACCESS_DENIED");
    assert.equal(await as(site, "alice%second", "docs"), "ok");
    await howTo.run("Remove a share");
    assert.equal(await as(site, "alice%second", "docs"), "BAD_NETWORK_NAME");
    assert.deepEqual(howTo.left, []);

    const exported = await cluster.muster("n1", "cluster", "export");
    writeFileSync(join(site.shared, "cluster.yaml"), exported);
    await cluster.muster("n1", "cluster", "diff", join(site.shared, "cluster.yaml"));
    assert.equal(await sh(cluster.host("n1"), `grep -rli ${ntHash("second")} /var/lib/muster || :`), "");
    assert.deepEqual(await site.events("n1", "ResourceFailed", "ResourceKilled"), []);
    await cluster.muster("n1", "role", "stop", "files");
    assert.match((await cluster.try("n1", "share", "clients")).stderr, /'files' is not online/);
  }));

async function createServer(site: Site, role: string, disk: string, address: string): Promise<void> {
  const { cluster } = site;
  await addDisk(site, disk);
  const args = ["--template", "file-server", "--disk", disk, "--address", address, "--preferred-owners", "n2,n1"];
  await cluster.muster("n1", "role", "create", role, ...args);
  await withPassword(cluster, ["share", "user", "add", "alice", "--role", role], role === "files" ? PASSWORD : "other");
  await cluster.muster("n1", "share", "add", "docs", "--write", "everyone", "--role", role);
  await cluster.muster("n1", "share", "add", "builds", "--role", role, "--protocol", "nfs", "--read", "10.77.0.0/24");
}

async function changesByHand(site: Site): Promise<void> {
  const { cluster } = site;
  const owner = cluster.host("n2");
  const refusal = async (...args: string[]): Promise<string> =>
    (await cluster.refused("n1", "share", "add", ...args, "--role", "files")).message;
  await sh(owner, "ln -s /etc /srv/data/link; useradd --no-create-home carol");
  assert.match(await refusal("bad", "--path", "/etc"), /inside a disk or volume of the role: \/srv\/data/);
  assert.match(await refusal("bad", "--path", "link/ssl", "--read", "alice"), /was not added.*symbolic link/);
  await sh(owner, "mkdir /srv/data/bad; mount -t proc proc /srv/data/bad");
  assert.match(await refusal("bad", "--protocol", "nfs", "--read", "10.77.0.9"), /nfs-ganesha does not export it/);
  await sh(owner, "umount /srv/data/bad");
  assert.doesNotMatch(await cluster.muster("n1", "share", "list"), /bad/);
  await sh(cluster.lab.client, `nfs-ls 'nfs://${OTHER}/builds?version=4'`);
  await cluster.muster("n1", "share", "remove", "builds", "--role", "other");
  assert.notEqual((await cluster.lab.client.run(["nfs-ls", `nfs://${OTHER}/builds?version=4`])).code, 0);
  assert.equal(await as(site, "alice", "docs", PUT), "ok");

  await sh(owner, "mv /srv/data/docs /srv/data/aside");
  const isReported = async (): Promise<boolean> =>
    /share 'docs' is not served/.test((await cluster.try("n1", "status")).stdout);
  await cluster.until("the missing directory is reported", isReported);
  // A start must not replace it by an empty one.
  await cluster.muster("n1", "role", "restart", "files");
  await cluster.until("it is reported again", isReported);
  assert.match(await cluster.muster("n1", "share", "list", "--role", "files"), /docs +files +Failed/);
  await sh(owner, "mv /srv/data/aside /srv/data/docs");
  await cluster.until("the share is back", async () => (await as(site, "alice", "docs", "ls file")) === "ok");

  await sh(owner, "kill -STOP $(cat $(dirname $(grep -l 'name = files' /run/muster-files/*/smb.conf))/smbd.pid)");
  await cluster.until("the hung server has failed", async () => (await site.events("n1", "ResourceFailed")).length > 0);
  await cluster.until("it answers again", async () => (await as(site, "alice", "docs")) === "ok");
}

/** Of the server that moves: the other one stays on n2. */
async function checkOneServer(site: Site, owner: string): Promise<void> {
  const mounted = HOSTS.filter((host) => existsSync(`/sys/fs/ext4/${basename(site.disk("data").deviceOn(host))}`));
  const listeners = site.cluster.lab.hosts.map((host) => sh(host, `ss -Htln src ${ADDRESS} | wc -l`));
  const listening = await Promise.all(listeners);
  checkSafety("two owners", () => {
    assert.deepEqual(mounted, [owner]);
    assert.deepEqual(
      listening,
      HOSTS.map((host) => (host === owner ? "2" : "0")),
    );
  });
}

test(
  "two file servers share a node, and one survives changes by hand, 50 moves and a power cut",
  { skip: IS_SAMPLE },
  () =>
    Site.with(3, async (site) => {
      const { cluster } = site;
      await createServer(site, "files", "data", ADDRESS);
      await createServer(site, "other", "more", OTHER);
      assert.equal(await as(site, "alice", "docs", "ls", OTHER), "LOGON_FAILURE");
      const neighbor = await connectAs(cluster.lab.client, ADDRESS, "docs");
      assert.equal(await neighbor("(f := s.open('open'))"), "ok");
      await cluster.muster("n1", "role", "restart", "other");
      assert.equal(await neighbor("s.write(f, b'kept')"), "4");
      await changesByHand(site);

      for (let move = 1; move <= 50; move++) {
        const next = HOSTS[(move + 1) % HOSTS.length]!;
        await site.post("n1", "/groups/files/move", { node: next });
        await cluster.untilOnline("n1", "files", { on: next });
        await checkOneServer(site, next);
        assert.equal(await as(site, "alice", "docs", `put /etc/hostname move-${move}`), "ok");
      }
      assert.equal(await as(site, "alice%other", "docs", PUT, OTHER), "ok");
      assert.equal((await site.events("n1", "ResourceFailed", "ResourceKilled")).length, 1);

      await cluster.muster("n1", "role", "move", "files", "--to", "n3");
      await cluster.lab.powerOff("n3");
      await cluster.untilUp("n1", 2);
      await cluster.muster("n1", "node", "declare-off", "n3");
      await cluster.untilOnline("n1", "files", { on: "n2" });
      assert.equal(await sh(cluster.host("n2"), "ls /srv/data/docs | grep -c move-"), "50");
      assert.equal(await as(site, "alice", "docs", PUT), "ok");
    }),
);
