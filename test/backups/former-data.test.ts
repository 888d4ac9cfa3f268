import assert from "node:assert/strict";
import { test } from "node:test";
import { Site } from "../lab/support/site.ts";
import { sh } from "../support/sh.ts";
import { Backups } from "./support/backups.ts";
import { startTarget } from "./support/targets.ts";

/** The clients of real Samba and nfs-ganesha do not reach the data that a restore has replaced. */

const ADDRESS = "10.77.0.61";
const PLACE = "/var/lib/files";

/** RFC 7530. Without an argument it prints the handle of /data; with one, the status of a lookup of "file" in that. */
const NFS_CLIENT = `
import socket, struct, sys
words = lambda *all: struct.pack(f">{len(all)}I", *all)
opaque = lambda data: words(len(data)) + data + bytes(-len(data) % 4)
if sys.argv[1:]: steps = words(2, 22) + opaque(bytes.fromhex(sys.argv[1])) + words(15) + opaque(b"file")
else: steps = words(3, 24, 15) + opaque(b"data") + words(10)
call = words(1, 0, 2, 100003, 4, 1, 1, 20, *[0] * 9) + steps
server = socket.create_connection(("${ADDRESS}", 2049))
server.sendall(words(2**31 + len(call)) + call)
reply = server.recv(4096)
print(int.from_bytes(reply[28:32], "big") if sys.argv[1:] else reply[68:68 + reply[67]].hex())`;
const [NFS_OK, NFS_STALE] = ["0", "70"];

test("neither an administrator of an SMB share nor a mounted NFS client reaches the former data", () =>
  Site.with(2, async (site) => {
    const { cluster } = site;
    const [owner, { client }] = [cluster.host("n1"), cluster.lab];
    const backups = new Backups(cluster, await startTarget("directory", cluster.lab, site.shared), "n1");
    for (const host of cluster.lab.hosts) await site.disk("data").attach(host);
    await backups.muster(`disk add data ${site.disk("data").id}`);
    await backups.muster(
      `role create files --template file-server --disk data:${PLACE} --address ${ADDRESS} --preferred-owners n1,n2`,
    );
    await sh(owner, "echo long-secret > /run/alice");
    await backups.muster("share user add alice --password-file /run/alice");
    await backups.muster("share add docs --write everyone");
    await backups.muster("share add data --protocol nfs --write 10.77.0.0/24");
    await backups.muster("resource set 'files server' Administrators=alice 'SambaOptions=docs/veto files=/*.tmp/'");
    await sh(owner, `cd ${PLACE}; touch data/file docs/file docs/a.tmp; ln -s ../.muster-restore docs/link`);
    const nfs = (handle = "") => sh(client, `python3 - ${handle}`, { input: NFS_CLIENT });
    const smb = (command: string) =>
      sh(client, `smbclient //${ADDRESS}/docs -U alice%long-secret -c '${command}' || :`);
    const mounted = await nfs();
    assert.equal(await nfs(mounted), NFS_OK);

    await backups.setUp("--roles files");
    await backups.muster("backup run");
    await sh(owner, `touch ${PLACE}/docs/former`);
    await backups.muster("backup restore files --in-place");
    assert.notEqual(await sh(owner, `find ${PLACE}/.muster-restore -name former`), "");
    const [status, mountedAgain] = [await nfs(mounted), await nfs()];

    // As another disk of the role that is mounted inside the share.
    await sh(
      owner,
      `cd ${PLACE}/docs; mkdir inner; mount -t tmpfs none inner; cd inner; touch plain
      mkdir -m 700 .muster-restore; touch .muster-restore/former`,
    );
    await backups.muster("resource restart 'files server'");
    const listing = (await smb("recurse; ls")) + (await smb("ls link/*; ls ../*"));
    assert.match(listing, /plain/);
    assert.deepEqual([status, listing.match(/former|muster-restore|a\.tmp/g)], [NFS_STALE, null]);
    assert.match(await smb("get inner/.muster-restore/former /dev/null"), /NT_STATUS_OBJECT_\w+_NOT_FOUND/);
    assert.equal(await nfs(mountedAgain), NFS_OK, "a restart keeps the new handles");
  }));
