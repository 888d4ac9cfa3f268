import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Command } from "commander";
import { checkOut, nodeOf } from "../../scripts/releases.ts";
import type { Backups } from "../backups/support/backups.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { sh } from "../support/sh.ts";
import { backupsOf, DATABASE, GUEST_DISK, SHARE, SHARED, withHosts } from "./site.ts";
import { storedPath } from "./stored.ts";

/** Runs a release in a lab, and keeps what it stores. See README.md. */

const program = new Command("node test/recorded/record.ts")
  .argument("<version>")
  .argument("<commit>")
  .option("--backups-only")
  .parse();
const [version, commit] = program.args as [string, string];
const RELEASE = `${SHARED}/release`;

function pack(archive: string, directory: string, ...options: string[]): void {
  const args = ["--create", "--gzip", "--numeric-owner", "--file", storedPath(version, archive), ...options];
  execFileSync("tar", [...args, "--directory", directory, "."], { stdio: "inherit" });
}

/** Two runs, so that the guest has an increment. Each role changes in between. */
async function fillAndBackUp(backups: Backups): Promise<void> {
  const { cluster } = backups;
  const [n1, client] = [cluster.host("n1"), cluster.lab.client];
  const owners = "--preferred-owners n1";
  writeFileSync(`${SHARED}/clerk`, SHARE.password);
  for (const line of [
    `role create files --template file-server --disk files:/srv/files --address ${SHARE.address} ${owners}`,
    `share user add ${SHARE.user} --role files --password-file ${SHARED}/clerk`,
    "share add docs --write everyone --role files",
    `role create db --template postgresql --disk data:/srv/data --address 10.77.0.70 ${owners}`,
    `vm create web --path ${SHARED}/guests --size 4M --memory 32M --no-start`,
    "role create clock --preferred-owners n2 -- sleep infinity",
    "resource set 'clock program' Environment+=LICENSE=secret:4711-0815",
    "role restart clock",
    "role move clock --to n1",
    "user create operator --access operate --roles clock",
    "kv set app/leader n1",
  ])
    await backups.muster(line);
  const shop = "create user shop password 'secret'; create table orders (n int); grant all on orders to shop";
  await sh(n1, `cd /; runuser -u postgres -- psql -X -v ON_ERROR_STOP=1 -h /srv/data/postgresql -c "${shop}"`);
  await backups.setUp();
  for (const run of [1, 2]) {
    const put = `smbclient //${SHARE.address}/docs -U '${SHARE.user}%${SHARE.password}' -c 'put - "Plan ${run}.txt"'`;
    await sh(client, put, { input: `plan ${run}` });
    await sh(client, `${DATABASE} 'insert into orders select generate_series(1, 100)'`);
    await sh(n1, `qemu-io -f qcow2 -c 'write -q -P ${run} ${run}M 1M' ${GUEST_DISK}`);
    await backups.muster("backup run");
  }
  await backups.untilCleanedUp();
}

async function keepConfiguration(backups: Backups): Promise<void> {
  const { cluster } = backups;
  mkdirSync(`${SHARED}/saved`);
  await backups.muster(`cluster backup ${SHARED}/saved/cluster-backup.json`);
  await backups.muster(`cluster export ${SHARED}/saved/export.yaml`);
  await backups.muster(`cluster export ${SHARED}/saved/export-stored.yaml --stored`);
  cpSync(`${SHARED}/saved`, storedPath(version, ""), { recursive: true });
  await backups.muster("cluster stop");
  for (const host of cluster.lab.hosts) {
    await cluster.try(host.name, "node", "stop");
    const volatile = ["*.log", "*.sock", "restic-cache", "output"].map((pattern) => `--exclude=${pattern}`);
    pack(`${host.name}.tar.gz`, host.stateDirectory, ...volatile);
  }
}

await withHosts(async (lab, disks) => {
  checkOut(dirname(dirname(import.meta.dirname)), { version, commit, level: 0 }, RELEASE);
  // It need not carry its own predecessor.
  writeFileSync(join(RELEASE, "releases.json"), "[]");
  execFileSync(nodeOf(RELEASE), [join(RELEASE, "scripts/build.ts"), "--quick"], { stdio: "inherit" });
  const backups = backupsOf(await LabCluster.create(lab, { releaseOf: () => RELEASE }));
  for (const [name, { id }] of disks) await backups.muster(`disk add ${name} ${id}`);
  await fillAndBackUp(backups);
  mkdirSync(storedPath(version, ""), { recursive: true });
  pack("backups.tar.gz", backups.target.repository);
  if (program.opts()["backupsOnly"] !== true) await keepConfiguration(backups);
});
