import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { programsOf } from "../../src/model/replicas/postgresql.ts";
import { Backups } from "../backups/support/backups.ts";
import { startTarget } from "../backups/support/targets.ts";
import { condaPrograms, installFromConda } from "../support/conda.ts";
import { until } from "../support/until.ts";
import { ADDRESS, DIRECTORY, READ_ADDRESS, ROLE, Site } from "./support/site.ts";

/** What an upgraded role with its own certificate does with the backups, members and data from before. */

const skip = installFromConda("postgresql", "17");
const OLD_PROGRAMS = programsOf({ Version: 15 });
const ISSUE = `new="openssl req -x509 -newkey rsa:2048 -noenc -days 60"
$new -subj /CN=authority -keyout ca.key -out ca.pem
$new -subj /CN=orders -CA ca.pem -CAkey ca.key -keyout key.pem -out chain.pem \
  -addext basicConstraints=CA:false -addext subjectAltName=IP:${ADDRESS},IP:${READ_ADDRESS}
cat ca.pem >> chain.pem`;

async function untilVerified(site: Site, shared: string, version: number): Promise<void> {
  const tls = `sslmode=verify-full&sslrootcert=${shared}/ca.pem`;
  for (const address of [ADDRESS, READ_ADDRESS]) {
    const answers = async () => (await site.ask(address, "show server_version", tls)).stdout.startsWith(`${version}.`);
    await until(`a client verifies PostgreSQL ${version} at ${address}`, answers, { everyMs: 300 });
  }
}

/** The steps of docs/how-to/upgrade-postgresql.md. */
async function returnToOldVersion(site: Site, replica: string): Promise<void> {
  await site.muster(`role stop ${ROLE}`);
  await site.set(`--data-moved Version=15 Programs= Directory=${DIRECTORY}/postgresql-15`);
  await site.muster(`role start ${ROLE} --no-wait`);
  const hasPosition = new RegExp(`^${replica} .* \\d+/[\\dA-F]+ `, "m");
  await until(`${replica} has a position`, async () => hasPosition.test(await site.muster(`replica list ${ROLE}`)));
  await site.muster(`replica promote ${ROLE} ${replica} --force`);
}

async function risksOfPrograms(site: Site): Promise<void> {
  const own = "/var/lib/postgresql/copy/bin";
  const untilRisks = (...expected: readonly boolean[]): Promise<unknown> => {
    const risks = [/on n2 runs an older program/, /on n3 has glibc 9\.9, and the primary glibc/];
    const holds = async (): Promise<boolean> => {
      const text = (await site.try("status")).stdout.replaceAll(/\s+/g, " ");
      return risks.every((risk, at) => risk.test(text) === expected[at]);
    };
    return until(`status shows ${risks.join(", ")}: ${expected.join(", ")}`, holds, { everyMs: 1_000 });
  };
  const restart = async (): Promise<void> => {
    await site.muster(`role restart ${ROLE}`);
    await site.untilComplete();
    if ((await site.primary()) === "n3") await site.muster(`role move ${ROLE} --to n1`);
  };
  for (const node of site.nodes) await site.sh(node, `cp -a ${dirname(OLD_PROGRAMS)} ${dirname(own)}`);
  // A stand-in for another release of the system.
  await site.sh("n3", `cd ${own}; printf '#!/bin/sh\\necho glibc 9.9\\n' > getconf; chmod 755 getconf`);
  await site.sh("n3", `mount --bind ${own}/getconf /usr/bin/getconf`);
  await site.set(`Programs=${own}`);
  await restart();
  await site.sh("n2", `cd ${own}; cp postgres next; mv next postgres`);
  await untilRisks(true, true);
  await site.sh("n3", "umount /usr/bin/getconf");
  await restart();
  await untilRisks(false, false);
}

test("an upgraded role refuses what is of the old version, and can return to that", { skip }, async (t) => {
  const shared = mkdtempSync(join(tmpdir(), "muster-site-"));
  t.after(() => rmSync(shared, { recursive: true }));
  await Site.with({ nodes: 3, visible: [shared] }, async (site) => {
    const backups = new Backups(site.cluster, await startTarget("directory", site.lab, shared), "n3");
    await site.muster(
      `role create ${ROLE} --address ${ADDRESS} --read-address ${READ_ADDRESS} --replicas 2 ` +
        `--preferred-owners n1,n2,n3 ${await site.template(OLD_PROGRAMS)}`,
    );
    await site.sh("n1", `cd ${shared}; ${ISSUE}`);
    await site.muster(`postgresql set-certificate ${ROLE} --certificate ${shared}/chain.pem --key ${shared}/key.pem`);
    await backups.setUp(`--roles ${ROLE}`);
    await backups.muster("backup run");
    await backups.muster(`backup restore ${ROLE} --in-place`);
    await site.muster("cluster backup /run/before");
    await site.startWriter();
    await site.untilComplete();
    const before = [...site.writes];

    await site.step(t, "an upgrade, after which a backup is made and a former member returns", async () => {
      await site.muster(`replica remove ${ROLE} n3`);
      await site.muster(`postgresql upgrade ${ROLE} --to 17 --programs ${condaPrograms("postgresql", "17")}`);
      await site.muster(`replica add ${ROLE} n3`);
      await until("there is a new backup", async () => (await backups.idsOf(ROLE)).length === 2, { everyMs: 1_000 });
      await site.untilComplete();
    });
    await site.step(t, "backups from before the upgrade", async () => {
      const [first] = await backups.idsOf(ROLE);
      await backups.refused(`backup restore ${ROLE} --in-place --backup ${first}`, /the backup is of PostgreSQL 15/);
      await backups.refused(`backup undo ${ROLE}`, /cannot return, because they need the programs/);
      assert.match(await site.output("cluster restore /run/before"), /Programs stays as it is/);
    });
    await site.step(t, "the new backup is restored", async () => {
      await backups.muster(`backup restore ${ROLE} --in-place`);
      site.writes.splice(0, Infinity, ...before);
      await site.untilComplete();
    });
    await site.step(t, "another name, new keys, and a failover", async () => {
      await site.muster(`role rename ${ROLE} sales`);
      await site.muster("cluster rotate-keys");
      await site.muster(`role rename sales ${ROLE}`);
      await site.lab.powerOff("n1");
      await site.primary({ notOn: "n1" });
      await untilVerified(site, shared, 17);
      await site.boot("n1");
      await site.untilComplete();
    });
    await site.step(t, "the return to the old version", async () => {
      await returnToOldVersion(site, "n2");
      site.writes.splice(0, Infinity, ...before);
      await site.untilComplete();
      await untilVerified(site, shared, 15);
    });
    await site.step(t, "a replaced program, and another C library", () => risksOfPrograms(site));
  });
});
