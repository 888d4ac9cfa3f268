import assert from "node:assert/strict";
import { test } from "node:test";
import { sh } from "../support/sh.ts";
import { Site } from "./support/site.ts";
import { writeUnit } from "./support/units.ts";

const PSQL = "cd /; runuser -u postgres -- psql -XAtqc";

/** By the unit: the scripts that write 42 and read it, on the owner. */
const SERVICES = {
  "redis-server": ["redis-cli set answer 42", "redis-cli get answer"],
  postgresql: [`${PSQL} 'create table answer as select 42 as a'`, `${PSQL} 'table answer'`],
  ledger: [
    "nsenter -m -t $(systemctl show -P MainPID ledger) sh -c 'echo 42 > /var/lib/ledger/answer'",
    "nsenter -m -t $(systemctl show -P MainPID ledger) cat /var/lib/ledger/answer",
  ],
} as const;

test("the data of a service follow its role, with no property set", (t) =>
  Site.with(2, async (site) => {
    const { cluster } = site;
    const n1 = cluster.host("n1");
    const n2 = cluster.host("n2");
    for (const host of [n1, n2]) {
      writeUnit(host, "ledger.service", "ExecStart=/bin/sleep infinity", "StateDirectory=ledger", "User=daemon");
      await sh(host, "systemctl daemon-reload; mount -t tmpfs -o mode=755 srv /srv; mount --make-shared /srv");
    }
    // Debian gives a package's user the next free number.
    await sh(n2, "systemctl stop redis-server; usermod -u 987 redis; chown -R redis /var/l[io][bg]/redis /etc/redis");
    for (const [unit, [write, read]] of Object.entries(SERVICES))
      await t.test(unit, async () => {
        for (const host of [n1, n2]) await site.disk(unit).attach(host);
        await cluster.muster("n1", "disk", "add", `${unit}-disk`, site.disk(unit).id);
        const address = unit === "redis-server" ? ["--address", n1.addresses[0]!.ipv4.replace(/\d+$/, "200")] : [];
        const create = ["role", "create", unit, "--unit", unit, "--fix", "--preferred-owners", "n1", ...address];
        const refusal = await cluster.try("n1", ...create, "--dry-run");
        await cluster.muster("n1", ...create, "--disk", `${unit}-disk`);
        await sh(n1, write);
        await cluster.muster("n1", "role", "move", unit, "--to", "n2");
        assert.equal(await sh(n2, read), "42");
        assert.match(refusal.stderr, /so the role needs a disk/);
      });

    await t.test("the first start takes the data of the node that has them", async () => {
      for (const host of [n1, n2]) {
        writeUnit(host, "notes.service", "ExecStart=/bin/sleep infinity", "StateDirectory=notes");
        await site.disk("notes").attach(host);
      }
      await sh(n1, "systemctl daemon-reload");
      await sh(n2, "systemctl daemon-reload; systemctl start notes; echo 42 > /var/lib/notes/answer");
      await sh(n1, "mkdir /var/lib/notes; echo > /var/lib/notes/answer");
      await cluster.muster("n1", "disk", "add", "notes-disk", site.disk("notes").id);
      await cluster.muster(
        "n1",
        ..."role create notes --unit notes --fix --disk notes-disk --preferred-owners n1".split(" "),
      );
      const read = "nsenter -m -t $(systemctl show -P MainPID notes) cat /var/lib/notes/answer";
      assert.equal(await sh(n1, read), "42");
    });

    await t.test("a node that is down may have them, so the role is refused", async () => {
      writeUnit(n1, "diary.service", "ExecStart=/bin/sleep infinity", "StateDirectory=diary");
      await sh(n1, "systemctl daemon-reload");
      for (const host of [n1, n2]) await site.disk("diary").attach(host);
      await cluster.muster("n1", "disk", "add", "diary-disk", site.disk("diary").id);
      await cluster.muster("n2", "node", "stop");
      const create = "role create diary --unit diary --disk diary-disk".split(" ");
      assert.match((await cluster.try("n1", ...create)).stderr, /n2 may have the service's data in \/var\/lib\/diary/);
      await cluster.muster("n1", ...create, "--force");
    });
  }));
