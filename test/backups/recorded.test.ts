import assert from "node:assert/strict";
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { test } from "node:test";
import type { Lab } from "../../src/lab/lab.ts";
import { PROTOCOL_VERSION } from "../../src/model/version.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { backupsOf, DATABASE, GUEST_DISK, SHARE, SHARED, withHosts } from "../recorded/site.ts";
import { PREVIOUS, STORED_VERSIONS, storedPath, unpack } from "../recorded/stored.ts";
import type { Sampled } from "../support/sample.ts";
import { sampleOf } from "../support/sample.ts";
import { sh } from "../support/sh.ts";
import type { Backups } from "./support/backups.ts";

/** New machines with this release open what earlier releases have stored (test/recorded/README.md). */

const SAVED = `${SHARED}/saved`;
const ROLES = ["clock", "db", "files"];
const SECRETS = {
  "clock.Environment.LICENSE": "4711-0815",
  "files.clerk.password": SHARE.password,
  "nas.password": "open sesame",
};

/** A new cluster with empty disks of the old names. */
function withCluster(body: (backups: Backups) => Promise<void>): Promise<void> {
  return withHosts(async (lab, disks) => {
    const backups = backupsOf(await LabCluster.create(lab));
    for (const [name, { id }] of disks) await backups.muster(`disk add ${name} ${id}`);
    await body(backups);
  });
}

/** A configuration names its file systems and its guest's disk. They have survived, here without their contents. */
async function keepStorage(lab: Lab): Promise<void> {
  const stored = readFileSync(storedPath(PREVIOUS, "export-stored.yaml"), "utf8");
  // A node that remembers a database or a share does not create an empty one unasked.
  await sh(lab.client, `mkdir -p ${SHARED}/empty/docs; touch ${SHARED}/empty/postgresql.begin-empty`);
  for (const [, file, uuid] of stored.matchAll(/DiskId: file:(\S+)\s+FileSystemUuid: (\S+)/g))
    await sh(lab.client, `mkfs.ext4 -q -d ${SHARED}/empty -U ${uuid} ${file}`);
  await sh(lab.client, `mkdir ${dirname(GUEST_DISK)}; qemu-img create -q -f qcow2 ${GUEST_DISK} 4M`);
  cpSync(storedPath(PREVIOUS, ""), SAVED, { recursive: true });
}

async function checkConfiguration({ cluster }: Backups): Promise<void> {
  for (const role of ROLES)
    await cluster.until(`${role} is online`, async () => (await cluster.group("n1", role)).state === "Online");
  const owner = cluster.host((await cluster.group("n1", "clock")).ownerNode!);
  assert.equal(
    await sh(owner, "grep -hsazo 'LICENSE=.*' /proc/[0-9]*/environ | tr '\\0' '\\n' | sort -u"),
    "LICENSE=4711-0815",
  );
  assert.match(await cluster.muster("n1", "user", "list"), /operator +start, stop and move clock/);
}

function smb({ cluster }: Backups, command: string): Promise<string> {
  const login = `-U '${SHARE.user}%${SHARE.password}'`;
  return sh(cluster.lab.client, `smbclient //${SHARE.address}/docs ${login} -E -c '${command}' 2> /dev/null`);
}

/** @param runs how many runs of the job the data must show */
async function checkData(backups: Backups, runs: 1 | 2): Promise<void> {
  const { lab } = backups.cluster;
  assert.equal(await smb(backups, 'get "Plan 1.txt" -; get "Plan 2.txt" -; pwd'), "plan 1plan 2".slice(0, 6 * runs));
  assert.equal(
    await sh(lab.client, `${DATABASE} 'select count(*), sum(n) from orders'`),
    `${100 * runs}|${5_050 * runs}`,
  );
  const reads = [0, 1, runs === 2 ? 2 : 0, 0].map((value, at) => `-c 'read -q -P ${value} ${at}M 1M'`);
  assert.equal(await sh(lab.host("n1"), `qemu-io -f qcow2 ${reads.join(" ")} ${GUEST_DISK}`), "");
}

const BACKUPS = STORED_VERSIONS.map((version) => ({
  name: `the backups of ${version} give a share, a guest and a database, from the last run and from the first`,
  ...(version === PREVIOUS && { isSampled: true as const }),
  run: () =>
    withCluster(async (backups) => {
      unpack(version, "backups.tar.gz", backups.target.repository);
      await backups.addTarget("--verify-days 0");
      await backups.muster(`backup restore --all --to ${SHARED}/guests`);
      await checkConfiguration(backups);
      assert.equal((await backups.muster("kv get app/leader")).trim(), "n1");
      await checkData(backups, 2);
      for (const role of ["files", "db", "web"])
        await backups.muster(`backup restore ${role} --in-place --backup ${(await backups.idsOf(role))[0]}`);
      await checkData(backups, 1);
    }),
}));

const STATE = {
  name: `the nodes of ${PREVIOUS} start with their configuration and history, and keep both through the raise`,
  run: () =>
    withHosts(async (lab) => {
      await keepStorage(lab);
      for (const host of lab.hosts) unpack(PREVIOUS, `${host.name}.tar.gz`, host.stateDirectory);
      const backups = backupsOf(new LabCluster(lab));
      await Promise.all(lab.hosts.map(({ name }) => backups.cluster.muster(name, "node", "start")));
      await backups.cluster.untilUp("n1", 2);
      for (const level of [PROTOCOL_VERSION - 1, PROTOCOL_VERSION]) {
        if (level === PROTOCOL_VERSION) await backups.muster("cluster upgrade");
        assert.equal((await backups.cluster.view("n1"))!.properties["ClusterFunctionalLevel"], level);
        for (const [file, option] of Object.entries({ "export.yaml": "", "export-stored.yaml": "--stored" })) {
          const path = `${SAVED}/${level}-${file}`;
          await backups.muster(`cluster export ${path} ${option}`);
          assert.equal(readFileSync(path, "utf8"), readFileSync(`${SAVED}/${file}`, "utf8"));
        }
        assert.equal((await backups.muster("kv get app/leader")).trim(), "n1");
        assert.match(await backups.muster("events -n 1000"), /Role 'clock' was created/);
        assert.match(
          await backups.muster("history list --limit 1000"),
          /Role 'clock' moves from n2 to n1: an administrator requested it/,
        );
      }
      await backups.muster("cluster start");
      await checkConfiguration(backups);
      await smb(backups, "ls");
    }),
};

const CLUSTER_BACKUP = {
  name: `a cluster backup of ${PREVIOUS} is restored with its secrets`,
  run: () =>
    withHosts(async (lab) => {
      await keepStorage(lab);
      unpack(PREVIOUS, "n1.tar.gz", `${SHARED}/old`);
      const backups = backupsOf(await LabCluster.create(lab));
      await backups.muster(`cluster restore ${SAVED}/cluster-backup.json --key ${SHARED}/old/key`);
      await checkConfiguration(backups);
      await smb(backups, "ls");
      assert.equal((await backups.muster("kv get app/leader")).trim(), "n1");
      await backups.muster(`cluster diff ${SAVED}/export-stored.yaml`);
    }),
};

const EXPORT = {
  name: `an export of ${PREVIOUS} builds its cluster`,
  run: () =>
    withCluster(async (backups) => {
      cpSync(storedPath(PREVIOUS, ""), SAVED, { recursive: true });
      // It has only the names of the files with the secrets.
      mkdirSync(`${SAVED}/secrets`);
      for (const [name, secret] of Object.entries(SECRETS)) writeFileSync(`${SAVED}/secrets/${name}`, secret);
      // The changelog has this step: a new share must name its users.
      const text = readFileSync(`${SAVED}/export.yaml`, "utf8");
      writeFileSync(`${SAVED}/export.yaml`, text.replace("docs: {}", "docs: {write: [everyone]}"));
      await backups.muster(`cluster apply ${SAVED}/export.yaml`);
      await checkConfiguration(backups);
      await smb(backups, "ls");
      await backups.muster(`cluster diff ${SAVED}/export.yaml`);
    }),
};

const STORED_EXPORT = {
  name: `an export of ${PREVIOUS} with --stored builds its cluster`,
  run: () =>
    withHosts(async (lab) => {
      await keepStorage(lab);
      // As docs/reference/file-servers.md has it, since the file has no secrets.
      const path = `${SAVED}/export-stored.yaml`;
      const text = readFileSync(path, "utf8").replace("LICENSE=(set)", "LICENSE=secret:4711-0815");
      writeFileSync(path, text.replace(/^ *Passwords: .*\n/m, ""));
      const backups = backupsOf(await LabCluster.create(lab));
      await backups.muster(`cluster apply ${path}`);
      await checkConfiguration(backups);
      await backups.muster(`cluster diff ${path}`);
    }),
};

const CASES: readonly (typeof STATE & Sampled)[] = [...BACKUPS, STATE, CLUSTER_BACKUP, EXPORT, STORED_EXPORT];
for (const { name, run } of sampleOf(CASES)) test(name, run);
