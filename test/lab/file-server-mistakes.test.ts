import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { LAB_DOMAIN } from "../../src/lab/domain.ts";
import { PASSWORD, smbclient, withPassword } from "../files/smb.ts";
import { IS_SAMPLE } from "../support/sample.ts";
import { sh } from "../support/sh.ts";
import { BASE, CREATE_COMPUTERS, LabDomain } from "./support/domain.ts";
import { Site } from "./support/site.ts";

/** What administrators and users get wrong with a file server. */

const ADDRESS = "10.77.0.61";
const CREATE = `role create files --template file-server --disk data:/var/lib/data --address ${ADDRESS}`.split(" ");

const as = ({ cluster }: Site, user: string, share = "docs", commands = "ls"): Promise<string> =>
  smbclient(cluster.lab.client, `//${ADDRESS}/${share}`, user, commands);

const onClient = ({ cluster }: Site, command: string): Promise<string> =>
  sh(cluster.lab.client, `${command} 2>&1 || :`);

function untilStatus({ cluster }: Site, pattern: RegExp, isThere = true): Promise<unknown> {
  const isSo = async (): Promise<boolean> => pattern.test((await cluster.try("n1", "status")).stdout) === isThere;
  return cluster.until(`${pattern} is ${isThere ? "reported" : "gone"}`, isSo);
}

const STEPS: Readonly<Record<string, (site: Site) => Promise<void>>> = {
  async "a user cannot set a password over SMB, which the next start would undo"(site) {
    await withPassword(site.cluster, ["share", "user", "add", "bob"]);
    await onClient(site, `printf '%s\\n' ${PASSWORD} own-secret own-secret | smbpasswd -s -r ${ADDRESS} -U bob`);
    assert.deepEqual([await as(site, "bob%own-secret"), await as(site, "bob")], ["LOGON_FAILURE", "ok"]);
  },

  async "only a user who has logged in can list the shares"(site) {
    assert.doesNotMatch(await onClient(site, `smbclient -L ${ADDRESS} -N`), /docs/);
    assert.match(await onClient(site, `smbclient -L ${ADDRESS} -U alice%${PASSWORD}`), /docs/);
  },

  async "every subnet that is accepted for NFS admits its clients"(site) {
    await site.cluster.muster("n1", "share", "add", "all", "--protocol", "nfs", "--read", "::/0,fd77::1/128,0.0.0.0/0");
    await sh(site.cluster.lab.client, `nfs-ls 'nfs://${ADDRESS}/all?version=4'`);
  },

  async "an NFS share whose directory was created again serves the new one"(site) {
    const path = "/var/lib/data/all";
    for (const removal of [`rm -r ${path}`, `mv ${path} ${path}.old`]) {
      const file = `after-${removal.slice(0, 2)}`;
      await sh(site.cluster.host("n1"), `${removal}; mkdir ${path}; touch ${path}/${file}`);
      const list = (): Promise<string> => onClient(site, `nfs-ls 'nfs://${ADDRESS}/all?version=4'`);
      await site.cluster.until(`${file} is listed`, async () => (await list()).includes(file));
    }
  },

  async "a directory that was created again for root alone is reported, with a command that helps"(site) {
    await sh(site.cluster.host("n1"), "rm -r /var/lib/data/docs; mkdir /var/lib/data/docs");
    await untilStatus(site, /no\s+client\s+can\s+write/);
    assert.equal(await as(site, "alice", "docs", "put /etc/hostname file"), "ACCESS_DENIED");
    const status = (await site.cluster.try("n1", "status")).stdout.replaceAll(/\s+/g, " ");
    await sh(site.cluster.host("n1"), /install -d .*?docs/.exec(status)![0]);
    await untilStatus(site, /no\s+client\s+can\s+write/, false);
    assert.equal(await as(site, "alice", "docs", "put /etc/hostname file"), "ok");
  },

  async "a hung NFS server is reported"(site) {
    const signal = (name: string) =>
      sh(site.cluster.host("n1"), `kill -${name} $(cat /run/muster-files/*/ganesha.pid)`);
    await signal("STOP");
    await untilStatus(site, /2049|share\s+'all'/);
    await signal("CONT");
    await untilStatus(site, /2049|share\s+'all'/, false);
  },

  async "a Samba option with a typing error is refused"({ cluster }) {
    const set = ["resource", "set", "files server"];
    for (const option of ["smb encrpyt=required", "server smb encrypt=requird"])
      assert.match((await cluster.refused("n1", ...set, `SambaOptions=${option}`)).message, new RegExp(option));
  },

  async "a password file that was removed by hand is written again"(site) {
    await sh(site.cluster.host("n1"), "rm /run/muster-files/*/smbpasswd");
    await site.cluster.until("alice can log in", async () => (await as(site, "alice")) === "ok");
  },

  async "a killed server is not blamed on the last words of another program"(site) {
    await sh(site.cluster.host("n1"), "kill -KILL $(cat /run/muster-files/*/smbd.pid)");
    await site.cluster.until("it has failed", async () => (await site.events("n1", "ResourceFailed")).length > 0);
    await site.cluster.untilOnline("n1", "files");
    assert.match(JSON.stringify(await site.events("n1", "ResourceFailed")), /smbd was killed by SIGKILL\./);
  },

  async "a new file server on the same disk does not give a new user the files of an old one"(site) {
    const { cluster } = site;
    await sh(cluster.host("n1"), "install -m 600 -o 70001 /etc/hostname /var/lib/data/docs/private");
    assert.equal(await as(site, "alice", "docs", "get private /dev/null"), "ok");
    await cluster.muster("n1", "role", "delete", "files", "--force");
    await cluster.muster("n1", ...CREATE);
    await withPassword(cluster, ["share", "user", "add", "carol"]);
    await cluster.muster("n1", "share", "add", "docs", "--write", "everyone");
    assert.equal(await as(site, "carol", "docs", "get private /dev/null"), "ACCESS_DENIED");
  },

  async "a domain account that cannot get the rights of a share is reported"(site) {
    const { cluster } = site;
    await cluster.muster("n1", "share", "add", "plans", "--write", "LAB\\staff");
    await untilStatus(
      site,
      /share 'plans' names LAB\\staff, but the server is not in a domain.*role join-domain files/,
    );
    const file = join(site.shared, "password");
    writeFileSync(file, LAB_DOMAIN.password);
    await cluster.muster("n1", "cluster", "join-domain", "lab.test", "--name", "clus", "--password-file", file);
    await new LabDomain(cluster.lab).grant("CLUS$", CREATE_COMPUTERS, `CN=Computers,${BASE}`);
    await cluster.muster("n1", "role", "join-domain", "files");
    await untilStatus(site, /names LAB\\staff, which is a group.*@LAB\\staff/);
    await cluster.muster("n1", "share", "set", "plans", "--write", "@LAB\\staff,LAB\\alcie");
    await untilStatus(site, /names LAB\\alcie, which the domain does not know/);
    await cluster.muster("n1", "share", "set", "plans", "--write", "@LAB\\Domain Users,LAB\\alice");
    await untilStatus(site, /share 'plans'/, false);
  },
};

test("a file server refuses, repairs or reports mistakes", { skip: IS_SAMPLE }, (context) => {
  const run = async (site: Site): Promise<void> => {
    const { cluster } = site;
    await site.disk("data").attach(cluster.host("n1"));
    await cluster.muster("n1", "disk", "add", "data", site.disk("data").id);
    await cluster.muster("n1", ...CREATE);
    await withPassword(cluster, ["share", "user", "add", "alice"]);
    await cluster.muster("n1", "share", "add", "docs", "--write", "everyone");
    for (const [name, step] of Object.entries(STEPS)) await context.test(name, () => step(site));
  };
  return Site.with(1, run, true);
});
