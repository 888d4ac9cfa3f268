import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { newCredential } from "../../src/api/procedures/replicas/key.ts";
import { ClusterClient } from "../../src/client/cluster-client.ts";
import { replicatedRoleAt, usualPlace } from "../../src/core/new-roles/role.ts";
import { POSTGRESQL_ROOT } from "../../src/model/properties/database.ts";
import { newReplicatedRole } from "../../src/model/roles/new-replicated-role.ts";
import type { RehearsedRole } from "../../src/model/standby/rehearsal.ts";
import type { ResourceView } from "../../src/model/views.ts";
import { installedVersions } from "../../src/platform/installed-versions.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { SharedDisk } from "../lab/support/shared-disk.ts";
import { installUnit } from "../lab/support/units.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { preparePodman } from "../matrix/deployments/container.ts";
import { localShell, sh } from "../support/sh.ts";
import { until } from "../support/until.ts";
import { Backups } from "./support/backups.ts";
import type { Trial } from "./support/rehearse.ts";
import { startTarget } from "./support/targets.ts";

/** A node rehearses its own backups, so it has every role under the same name, path and port, and even runs them. */

const REHEARSE = join(import.meta.dirname, "support/rehearse.ts");
const MAP = ["10.77.0.64/27=10.77.0.96/27"];
const IMAGE = "localhost/own:1";
const LOCAL = "127.0.0.1:81";
const GIB = 1024 ** 3;
const SHOP = "create user shop password 'secret'; create table starts (address text); grant all on starts to shop";
/** It leaves a trace in its database, on the node and on the lab's client. Its copy also needs the newest backup. */
const SERVER = `#!/bin/sh -e
export PGPASSWORD=secret
psql -X -h $2 -U shop postgres -c "insert into starts values ('$1')"
[ $1 = 10.77.0.70 ] || psql -X -h $2 -U shop postgres -c "table newest"
echo $1 >> /etc/shop/starts
curl -s -m 1 http://10.77.0.250:8000/$1 || :
exec busybox httpd -f -p $1:80 -h /etc/shop`;

/** With one member, as at a standby of one node. `role create` would need two. */
async function createDatabase({ cluster }: Backups): Promise<void> {
  const input = { name: "orders", template: "postgresql", replicas: 1, address: "10.77.0.71" };
  const role = replicatedRoleAt(input, usualPlace(input), {
    postgresql: installedVersions(POSTGRESQL_ROOT, "bin/postgres")[0],
    identity: { DataId: "0123456789abcdef", Credential: await newCredential() },
  });
  const AccessRules = ["local all all peer", "hostssl all all 10.77.0.0/24 scram-sha-256"];
  const client = new ClusterClient({ socket: cluster.socket("n1") });
  for (const command of newReplicatedRole({ ...role, members: ["n1"], values: { ...role.values, AccessRules } }))
    if (command.verb !== "replica.choose") await client.command(command);
}

async function buildSite(backups: Backups, shared: string): Promise<void> {
  const { lab } = backups.cluster;
  await sh(lab.client, `busybox httpd -f -vv -p 8000 -h /mnt > ${shared}/visits 2>&1 &`);
  await sh(lab.host("n1"), `tar --create /bin/busybox 2> /dev/null | podman import --quiet - ${IMAGE}`);
  await sh(lab.host("n1"), "mkdir /etc/shop; cat > /etc/shop/serve; chmod +x /etc/shop/serve", { input: SERVER });
  await sh(lab.host("n1"), "touch /run/licence");
  await createDatabase(backups);
  for (const line of [
    "role start orders --no-wait",
    "replica promote orders n1 --empty --force",
    "role start orders",
    `postgresql psql orders -- -c "${SHOP}"`,
    "role create web --address 10.77.0.70 --port 80 -- /etc/shop/serve %ADDRESS% 10.77.0.71",
    "role set web --starts-after orders",
    "role create files --template file-server --disk data:/var/lib/data --address 10.77.0.72",
    "share add docs --write everyone",
    `role create box --image ${IMAGE} --address 10.77.0.73 --port 80 -- /bin/busybox httpd -f -h /bin`,
    "role create broken Environment=URL=http://10.77.0.70 -- /bin/sh -c 'cat /run/licence && exec sleep infinity'",
    `role create deaf --address 10.77.0.74 --port 81 HealthCheckUrl=tcp://${LOCAL} -- /bin/busybox httpd -fp ${LOCAL}`,
  ])
    await backups.muster(line);
  await backups.setUp();
  await backups.useCheapKey();
  await backups.muster("backup run");
  await backups.muster(`postgresql psql orders -- -c "create table newest (); grant all on newest to shop"`);
  await backups.muster("backup run --roles orders");
  await backups.untilCleanedUp();
}

/** Everything outside that a rehearsal could change or leave. */
async function surroundingsOf(backups: Backups, shared: string) {
  const onNode = (script: string): Promise<string> => sh(backups.cluster.host("n1"), script);
  const resources = await backups.ask<ResourceView[]>("/v1/resources");
  return {
    resources: resources.map(({ name, state, processId, failures }) => [name, state, processId, failures.count]),
    starts: await backups.muster(`postgresql psql orders -- -Atc "table starts"`),
    traces: await onNode(`cat /etc/shop/starts ${shared}/visits`),
    repository: await onNode(`find ${backups.target.repository} -printf '%p %T@\\n' | sort`),
    node: await onNode("ip -brief address; podman ps --all --quiet; podman images --quiet; findmnt -rno TARGET"),
    left: await leftoversOf(backups),
  };
}

async function leftoversOf({ cluster }: Backups): Promise<string> {
  const inHost =
    "ls -A /var/lib/muster-backup; lsns -n -t uts -o command | grep -i rehearsal; systemctl --plain | grep run-r";
  const devices = await sh(localShell(process.env), "losetup -nO BACK-FILE | grep muster-backup- || :");
  return (await sh(cluster.host("n1"), `${inHost} || :`)) + devices;
}

function startRehearsal(backups: Backups, more: Partial<Trial> = {}) {
  const trial: Trial = { repository: backups.target.repository, password: "open sesame", map: MAP, ...more };
  const host = backups.cluster.host("n1");
  // In a unit, as the service is.
  const unit = ["systemd-run", "--quiet", "--pipe", "--collect", "--unit=trial"];
  const child = host.spawn([...unit, process.execPath, REHEARSE, JSON.stringify(trial)]);
  const send = (signal: string) => sh(host, `kill -s ${signal} $(systemctl show --value --property=MainPID trial)`);
  let output = "";
  for (const stream of [child.stdout!, child.stderr!]) stream.on("data", (text) => (output += text));
  const lines = once(child, "close").then(() => output.trim().split("\n"));
  const isRestoring = (): boolean => output.includes("being restored") || assert.equal(child.exitCode, null, output)!;
  const untilRestoring = () => until("the copies are restored", isRestoring, { limitMs: 600_000 });
  return { send, lines, untilRestoring };
}

async function checkVerdicts(backups: Backups): Promise<void> {
  const lines = await startRehearsal(backups).lines;
  assert.match(lines.at(-1)!, /^\[/, lines.join("\n"));
  const roles = JSON.parse(lines.at(-1)!) as RehearsedRole[];
  const expected = {
    box: [true, /connected to 10.77.0.105:80$/],
    broken: [false, /licence.*secret URL .* address of the old site/],
    deaf: [false, /cannot connect to 10.77.0.106:81$/],
    files: [true, /1 of its 1 share.*connected to 10.77.0.104:445$/],
    orders: [true, /connected to 10.77.0.103:5432$/],
    web: [true, /connected to 10.77.0.102:80$/],
  } as const;
  assert.deepEqual(
    roles.map(({ role, hasPassed }) => [role, hasPassed]),
    Object.entries(expected).map(([role, [hasPassed]]) => [role, hasPassed]),
    JSON.stringify(roles, null, 1),
  );
  for (const { role, text } of roles) assert.match(text, expected[role as keyof typeof expected][1]);
  const fractions = lines.map(Number).filter(Number.isFinite);
  assert.deepEqual([fractions, fractions.at(-1)], [fractions.toSorted((one, other) => one - other), 1]);
}

async function checkInterruptions(backups: Backups): Promise<void> {
  for (const [spare, refusal] of [
    [{ memoryBytes: GIB, spaceBytes: 99 * GIB }, /need .* of free memory/],
    [{ memoryBytes: 99 * GIB, spaceBytes: GIB }, /need .* that are free in \/var\/lib\/muster-backup/],
  ] as const)
    assert.match((await startRehearsal(backups, { spare }).lines).join(), refusal);

  const cancelled = startRehearsal(backups);
  await cancelled.untilRestoring();
  assert.match(await leftoversOf(backups), /muster-backup-.*rehearsal.*disk0.img/s);
  await cancelled.send("TERM");
  assert.equal((await cancelled.lines).at(-1), "it was cancelled");
  await untilNothingIsLeft(backups);

  const killed = startRehearsal(backups);
  await killed.untilRestoring();
  await killed.send("KILL");
  await until("only its files are left", async () => /^muster-backup-\S+\.\w{6}$/.test(await leftoversOf(backups)));
  await sh(backups.cluster.host("n1"), "systemctl restart muster", { limitMs: 600_000 });
  await untilNothingIsLeft(backups);
}

/** The kernel removes loop devices, and systemd scopes, a moment after their last process. */
async function untilNothingIsLeft(backups: Backups): Promise<void> {
  let left = "";
  await until(
    () => `nothing is left: ${left}`,
    async () => (left = await leftoversOf(backups)) === "",
  );
}

test("a rehearsal checks copies of all roles, is not noticed, and leaves nothing", async (t) => {
  const shared = mkdtempSync(join(tmpdir(), "muster-rehearsal-"));
  const disk = new SharedDisk(join(shared, "disk"));
  t.after(() => (disk.close(), rmSync(shared, { recursive: true, force: true })));
  await withLab({ hosts: 1, hasSystemd: true, visible: [shared] }, async (lab) => {
    installUnit(lab.host("n1"));
    await Promise.all([preparePodman(lab.host("n1")), disk.attach(lab.host("n1"))]);
    const backups = new Backups(await LabCluster.create(lab), await startTarget("directory", lab, shared), "n1");
    await backups.muster(`disk add data ${disk.id}`);
    await buildSite(backups, shared);
    const before = await surroundingsOf(backups, shared);
    assert.match(before.traces, /^10.77.0.70\n.*url:\/10.77.0.70/s);
    await checkVerdicts(backups);
    await untilNothingIsLeft(backups);
    assert.deepEqual(await surroundingsOf(backups, shared), before);
    await checkInterruptions(backups);
  });
});
