import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import type { GroupView } from "../../src/model/views.ts";
import { Site } from "../lab/support/site.ts";
import { sh } from "../support/sh.ts";
import { Backups } from "./support/backups.ts";
import { startTarget } from "./support/targets.ts";

/** Other requests meet a restore in place while it stops its role for the exchange. The restore runs on n3. */

interface Kind {
  /** Creates the role `app` on n1, and starts it. */
  create(site: Site, backups: Backups): Promise<void>;
  write(site: Site, backups: Backups, role: string, value: number): Promise<void>;
  /** Fails unless all of the data have this value. */
  check(site: Site, role: string, value: number): Promise<void>;
}

const ADDRESS = "10.77.0.61";
const [SAVED, LATER] = [1, 2];
const OWNERS = "--preferred-owners n1,n2";

const smb = ({ cluster }: Site, command: string, input?: string) =>
  sh(cluster.lab.client, `smbclient //${ADDRESS}/docs -U alice%long-secret -E -c '${command}' 2> /dev/null`, { input });
const diskOf = ({ shared }: Site): string => `${shared}/guests/app/disk0.qcow2`;

const KINDS: Readonly<Record<string, Kind>> = {
  share: {
    async create(site, backups) {
      for (const host of site.cluster.lab.hosts) await site.disk("data").attach(host);
      writeFileSync(`${site.shared}/alice`, "long-secret");
      await backups.muster(`disk add data ${site.disk("data").id}`);
      await backups.muster(`role create app --template file-server --disk data --address ${ADDRESS} ${OWNERS}`);
      await backups.muster(`share user add alice --password-file ${site.shared}/alice`);
      await backups.muster("share add docs --write everyone");
    },
    async write(site, _backups, _role, value) {
      for (const name of ["a", "b"]) await smb(site, `put - ${name}`, String(value));
    },
    check: async (site, _role, value) => assert.equal(await smb(site, "get a -; get b -; pwd"), `${value}${value}`),
  },
  guest: {
    async create(site, backups) {
      mkdirSync(`${site.shared}/guests`);
      await backups.muster(`vm create app --path ${site.shared}/guests --size 4M --memory 32M --no-start`);
      await backups.muster(`role set app ${OWNERS}`);
      await backups.muster("resource set 'app machine' OfflineAction=turn-off");
      await backups.muster("role start app");
    },
    async write(site, backups, role, value) {
      await backups.muster(`role stop ${role}`);
      await sh(site.cluster.host("n1"), `qemu-io -f qcow2 -c 'write -q -P ${value} 0 4M' ${diskOf(site)}`);
      await backups.muster(`role start ${role}`);
    },
    async check(site, _role, value) {
      assert.equal(
        await sh(site.cluster.host("n1"), `qemu-io -rU -f qcow2 -c 'read -q -P ${value} 0 4M' ${diskOf(site)}`),
        "",
      );
    },
  },
};

for (const [name, kind] of Object.entries(KINDS))
  test(`the data of a ${name} are whole after each request that meets its restore, and the role is free again`, () =>
    Site.with(3, async (site) => {
      const { cluster, shared } = site;
      const target = await startTarget("directory", cluster.lab, shared);
      const [user, restorer] = [new Backups(cluster, target, "n2"), new Backups(cluster, target, "n3")];
      const [hold, stopping] = [`${shared}/hold`, `${shared}/stopping`];
      let role = "app";
      await kind.create(site, user);
      // A program of the role that does not stop for as long as the file `hold` exists.
      const onStop = `while [ -e ${hold} ]; do touch ${stopping}; sleep 0.1; done; exit`;
      writeFileSync(`${shared}/slow.sh`, `trap '${onStop}' TERM; while :; do sleep 0.1; done`);
      const settings = `'CommandLine=sh ${shared}/slow.sh' StopTimeout=2m`;
      await user.muster(`resource create slow --role app --type 'Generic Application' ${settings}`);
      await user.muster("role start app");
      await kind.write(site, user, role, SAVED);
      await user.setUp("--roles app");
      await user.muster("backup run");

      const beginRestore = async () => {
        await kind.write(site, user, role, LATER);
        rmSync(stopping, { force: true });
        writeFileSync(hold, "");
        const outcome = restorer.try(`backup restore ${role} --in-place`);
        await cluster.until("the restore stops the role", async () => existsSync(stopping));
        assert.match(await user.muster(`role show ${role}`), /In use by operation \d+ \(Restore the role/);
        return { outcome };
      };
      /** The request waits until the restore has succeeded, and then succeeds too. */
      const meet = async (line: string, isWaiting: () => Promise<unknown>): Promise<void> => {
        const { outcome } = await beginRestore();
        const request = user.try(line);
        await isWaiting();
        assert.equal((await cluster.group("n2", role)).lock?.strength, "running");
        rmSync(hold);
        for (const { code, text } of [await outcome, await request]) assert.equal(code, 0, `${line}\n${text}`);
      };
      const isRefusedAtLimit = (line: string) => () => user.refused(`${line} --timeout 2s`, /in use by operation \d+/);
      const checkFree = async (value: number, owner: string): Promise<void> => {
        // The restore has answered on another node.
        const { lock, state, ownerNode } = await user.ask<GroupView>(`/v1/groups/${role}?consistent=true`);
        assert.deepEqual([lock, state, ownerNode], [undefined, "Online", owner]);
        await kind.check(site, role, value);
      };

      await meet("role move app --to n2", isRefusedAtLimit("role move app --to n2"));
      await checkFree(SAVED, "n2");
      await meet("role rename app shop", isRefusedAtLimit("role rename app shop"));
      role = "shop";
      await checkFree(SAVED, "n2");
      await user.muster("backup discard shop");
      await meet("node drain n2", () =>
        cluster.until("the drain waits", async () => /moves when operation/.test(await user.muster("node list"))),
      );
      await checkFree(SAVED, "n1");
      await user.muster("node resume n2");

      const { outcome } = await beginRestore();
      await cluster.lab.powerOff("n3");
      await outcome;
      rmSync(hold);
      // It waits until the cluster has released the lock.
      await user.muster("role start shop");
      await checkFree(LATER, "n1");
      await user.muster("backup restore shop --in-place");
      await checkFree(SAVED, "n1");
      assert.doesNotMatch(await user.problems(), /half done/);

      restorer.node = "n1";
      await user.muster("backup discard shop");
      await meet("role delete shop --force", isRefusedAtLimit("role delete shop --force"));
      if (name === "guest") await kind.check(site, role, SAVED);
      assert.doesNotMatch(await user.muster("role list"), /shop/);
    }));

test("a restore succeeds although its role is moved while the backup is read", () =>
  Site.with(3, async (site) => {
    const { cluster, shared } = site;
    const user = new Backups(cluster, await startTarget("sftp", cluster.lab, shared), "n3");
    const { create, write, check } = KINDS["share"]!;
    const large = randomBytes(6 * 2 ** 20).toString("base64");
    await create(site, user);
    await write(site, user, "app", SAVED);
    await smb(site, "put - large", large);
    await user.setUp("--roles app");
    await user.muster("backup run");
    await write(site, user, "app", LATER);
    await smb(site, "del large");
    await cluster.lab.delay(cluster.lab.client.name, { rateBitsPerSecond: 4_000_000 });
    const outcome = user.try("backup restore app --in-place");
    const isReading = "cat /proc/[0-9]*/cmdline 2> /dev/null | tr '\\0' ' ' | grep -c -- '[-]-target' || true";
    await cluster.until("n1 reads the backup", async () => Number(await sh(cluster.host("n1"), isReading)) > 0);
    await user.muster("role move app --to n2");
    const { code, text } = await outcome;
    assert.equal(code, 0, text);
    assert.match(text, /the backup was read again/);
    assert.equal((await cluster.group("n3", "app")).ownerNode, "n2");
    await check(site, "app", SAVED);
    assert.ok((await smb(site, "get large -")) === large, "the large file differs");
  }));
