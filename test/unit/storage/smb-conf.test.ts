import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { CLUSTERED_SAMBA } from "../../../src/drivers/file-servers/ctdb.ts";
import { layoutOf } from "../../../src/drivers/file-servers/layout.ts";
import { Samba } from "../../../src/drivers/file-servers/samba.ts";
import { readSambaOptions, smbConf } from "../../../src/drivers/file-servers/smb-conf.ts";
import type { SambaOptions, ServedShare } from "../../../src/drivers/file-servers/smb-conf.ts";
import { checkAdministrators } from "../../../src/model/file-servers/settings.ts";
import type { ResourceContext } from "../../../src/monitor/resource-type.ts";

const SITE = { layout: layoutOf("r1"), name: "files", addresses: [], stateDirectory: "", joinNote: "", sidRecord: "" };
const SHARE: ServedShare = {
  name: "docs",
  id: 1,
  protocol: "smb",
  path: "/srv/docs",
  write: ["everyone"],
  read: [],
  rootAccess: false,
  privilegedPort: false,
  comment: "",
  mode: 0o2750,
  keepsPermissions: true,
  administrators: [],
};

/** An option in the section of the share. */
function optionOf(name: string, options: SambaOptions, share: Partial<ServedShare> = {}): string | undefined {
  const section = smbConf(SITE, [options], [{ ...SHARE, ...share }]).split("[docs]")[1]!;
  return new RegExp(`^${name} = (.*)`, "m").exec(section)?.[1];
}

test("a share has the modules of SambaOptions first, then those that are missing", () => {
  for (const [options, modules] of [
    [{}, "acl_xattr streams_xattr"],
    [{ "VFS Object": "recycle, fruit" }, "recycle fruit acl_xattr streams_xattr"],
    [{ "vfs objects": "acl_tdb streams_depot" }, "acl_tdb streams_depot"],
    [{ "vfs objects": "fruit streams_xattr", ...CLUSTERED_SAMBA }, "fruit streams_xattr fileid acl_xattr"],
  ] as const)
    assert.equal(optionOf("vfs objects", options), modules);
  assert.equal(optionOf("vfs objects", {}, { keepsPermissions: false }), "streams_xattr");
});

test("new files get no more than the mode of their share, unless SambaOptions has a mask", () => {
  assert.deepEqual([optionOf("create mask", {}), optionOf("directory mask", {})], ["0640", "0750"]);
  assert.equal(optionOf("directory mask", { "directory mode": "0700" }), undefined);
});

test("an option for one share is written only to that share", () => {
  const options = readSambaOptions(["Docs/hosts allow=10.0.0.0/24"]);
  assert.equal(optionOf("hosts allow", options), "10.0.0.0/24");
  assert.doesNotMatch(smbConf(SITE, [options], [{ ...SHARE, name: "other" }]), /hosts allow/);
  assert.throws(() => readSambaOptions(["docs/path=/etc"]), /one share can have only hosts allow/);
});

test("Administrators takes only names of accounts", () => {
  checkAdministrators(["alice", "@admins", "@AD\\Domain Admins"]);
  for (const entry of ["everyone", "@shares", 'a" "b', "a\nguest ok = yes", "%U", ""])
    assert.throws(() => checkAdministrators([entry]), /Administrators/, entry);
});

test("a share that is renamed while its server runs stays closed to other addresses", async (t) => {
  const run = mkdtempSync(`${tmpdir()}/muster-samba-`);
  t.after(() => rmSync(run, { recursive: true }));
  mkdirSync(`${run}/etc`);
  const layout = { ...SITE.layout, run, etc: `${run}/etc`, smbConf: `${run}/smb.conf`, passwords: `${run}/smbpasswd` };
  const values = {
    Shares: ["docs id=1 protocol=smb path=/srv/docs write=everyone"],
    SambaOptions: ["Docs/hosts allow=10.0.0.9"],
    Administrators: [],
  };
  const samba = new Samba({ values } as unknown as ResourceContext, { ...SITE, layout, stateDirectory: run });
  await samba.configure({ shares: [{ ...SHARE, name: "papers" }], users: [], groups: [] }, [], new Map());
  assert.match(readFileSync(layout.smbConf, "utf8").split("[papers]")[1]!, /^hosts allow = 10\.0\.0\.9$/m);
});
