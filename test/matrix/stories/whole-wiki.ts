import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { install } from "../../../scripts/testing/packages.ts";
import { WHOLE_PROGRAMS } from "../../../scripts/testing/suites.ts";
import { formCluster } from "../../../src/cli/lab-cluster.ts";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import type { DebianRelease } from "../../../src/lab/whole/image.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { checkSafety } from "../../support/safety.ts";
import { Client } from "../client.ts";
import { witnessCredentials } from "../deployments/witness.ts";
import { PROFILE } from "../site.ts";
import { GIB, report } from "./pool-site.ts";
import { checkWrites, DETECTION_TIME, musterOn, ownerOf, sh, until, untilRecovered } from "./whole-site.ts";
import { prepareNode, prepareWikiImages, prepareWitness, startRegistry, writeWikiProject } from "./wiki-application.ts";

/**
 * Two copies of MediaWiki with MariaDB, each from a compose file and on port 80, on whole machines with a pool. Clients
 * edit pages while the owner loses power, an image is updated, and a backup is restored.
 *
 * Option: `--debian 13`. The default is 12, because `whole-workloads.ts` runs containers on 13.
 */

const WIKIS = { staff: "10.77.0.63", public: "10.77.0.64" } as const;

type Nodes = readonly [LabHost, LabHost];
type Clients = Readonly<Record<keyof typeof WIKIS, Client>>;

async function createWikis(lab: Lab, n1: LabHost): Promise<void> {
  const muster = musterOn(n1);
  // Both roles must still be on n1 when that loses power.
  await muster(`cluster set DetectionTime=${DETECTION_TIME} AutoBalancerMode=0`);
  await muster(`witness set daemon Address=10.77.0.3:3345 ${await witnessCredentials(lab.host("witness"))}`);
  await muster("pool create main --device n1:/dev/ubdb --device n2:/dev/ubdb");
  for (const [role, address] of Object.entries(WIKIS)) {
    await writeWikiProject(n1, role, address);
    const options = `--address ${address} --size 1G --preferred-owners n1`;
    await muster(`role create ${role} --compose /root/${role}/compose.yaml ${options}`);
  }
}

function page({ client }: Lab, role: keyof typeof WIKIS, path: string): Promise<string> {
  return sh(client, `curl --silent --max-time 120 'http://${WIKIS[role]}/${path}'`);
}

/** Both copies share a node and a port, and neither database is open to the network. */
async function checkSeparation(lab: Lab): Promise<void> {
  for (const role of ["staff", "public"] as const) {
    assert.equal((await ownerOf(lab, role)).name, "n1");
    const { query } = JSON.parse(await page(lab, role, "mediawiki/api.php?action=query&meta=siteinfo&format=json"));
    assert.equal(query.general.sitename, role);
    const connect = `curl --silent --max-time 5 --output /dev/null --write-out '%{num_connects}' ${WIKIS[role]}`;
    assert.equal(await sh(lab.client, `${connect}:80 || :; ${connect}:3306 || :`), "10");
  }
  const history = "mediawiki/api.php?action=query&list=recentchanges&rcprop=user&rclimit=1&format=json";
  const [{ user }] = JSON.parse(await page(lab, "staff", history)).query.recentchanges;
  assert.match(await sh(lab.client, "ip -o address"), new RegExp(` ${user}/`), "the wiki sees the client's address");
}

/** The limit needs the controllers of cgroup v2, which hosts made of namespaces may lack. */
async function checkProcessLimit(node: LabHost): Promise<void> {
  report(await sh(node, "podman --version"));
  const start = "for n in $(seq 70); do sleep 20 & done; wait";
  const output = await sh(node, `muster role shell public --container wiki -- sh -c '${start}' 2>&1 || :`);
  assert.match(output, /Cannot fork/);
}

async function checkUnkeptData(node: LabHost): Promise<void> {
  const inside = (script: string) => sh(node, `muster role shell public --container wiki -- sh -c '${script}'`);
  await inside("mkdir /opt/uploads; head -c 2M /dev/zero > /opt/uploads/file");
  await until("status reports them", async () =>
    /written data to .opt.uploads/.test(await sh(node, "muster status || :")),
  );
}

async function powerOffOwner(lab: Lab, clients: Clients): Promise<void> {
  const fromMs = Date.now();
  await lab.powerOff("n1");
  // An answer that was on its way may still arrive.
  const firstAfter = (client: Client) => client.writes.find(({ atMs }) => atMs > fromMs + 5_000);
  for (const [role, client] of Object.entries(clients)) {
    const { atMs } = await until(`${role} serves again`, () => firstAfter(client));
    report(`${role} accepted an edit ${Math.round((atMs - fromMs) / 1_000)} s after the power-off.`);
    await checkWrites(role, client);
  }
  await lab.powerOn("n1");
}

async function updateImage(lab: Lab, [n1, n2]: Nodes): Promise<void> {
  const running = async (): Promise<string[]> => (await sh(n2, "podman ps --quiet")).split("\n");
  const before = await running();
  await sh(n1, "echo VERSION=2 >> /root/staff/.env");
  await musterOn(n1)("role update staff --compose /root/staff/compose.yaml");
  assert.equal(await page(lab, "staff", "version"), "2");
  assert.notEqual(await page(lab, "public", "version"), "2");
  const kept = (await running()).filter((id) => before.includes(id));
  assert.deepEqual([before.length, kept.length], [4, 3], "only the changed container is restarted");
}

/** The backup is made while the client edits. The restore returns to it, and the undo to the last edit. */
async function restoreBackup(n2: LabHost, client: Client): Promise<void> {
  const muster = musterOn(n2);
  await muster("backup target add vault sftp:backups@10.77.0.3:/home/backups/wiki");
  await muster("backup job add nightly --roles staff --at 02:00");
  const earlier = client.writes.map(({ number }) => number);
  await muster("backup run");
  const count = client.writes.length;
  await until("the client edits after the backup", () => client.writes.length > count + 1);
  client.stop();
  await muster("backup restore staff --in-place");
  const missing = await client.lostWrites();
  const lost = missing.filter((number) => earlier.includes(number));
  checkSafety("lost write", () => assert.deepEqual(lost, [], "the backup lacks earlier edits"));
  assert.ok(missing.includes(client.writes.at(-1)!.number), "the restore has kept a later edit");
  report(`The backup has all ${earlier.length} edits from before it.`);
  await muster("backup undo staff");
  await muster("backup discard staff");
  client.redirect({});
}

const { values } = parseArgs({ options: { debian: { type: "string", default: "12" } } });
install([...WHOLE_PROGRAMS, "podman", "docker-registry"]);
const images = await prepareWikiImages(report);
const whole = { release: values.debian as DebianRelease };
const kernel = { whole, storage: "drbd", disks: [20 * GIB], memoryMb: 3_072, progress: report } as const;
await withLab({ hosts: ["n1", "n2", "witness"], kernel, visible: [images] }, async (lab) => {
  report(`The machines of the lab '${lab.name}' have installed Muster.`);
  const nodes = [lab.host("n1"), lab.host("n2")] as const;
  const witness = lab.host("witness");
  await prepareWitness(witness);
  await Promise.all([startRegistry(lab, images), ...nodes.map((node) => prepareNode(node, witness))]);
  await formCluster(lab, PROFILE, nodes);
  await createWikis(lab, nodes[0]);
  const clientOf = (address: string) => new Client(lab.client, { protocol: "wiki", address, isPatient: true });
  const clients = { staff: clientOf(WIKIS.staff), public: clientOf(WIKIS.public) };
  const check = async (): Promise<void> => {
    await untilRecovered(nodes);
    for (const [role, client] of Object.entries(clients)) await checkWrites(role, client);
  };
  await check();
  await checkSeparation(lab);
  await powerOffOwner(lab, clients);
  await check();
  await updateImage(lab, nodes);
  await check();
  await restoreBackup(nodes[1], clients.staff);
  await check();
  await checkUnkeptData(nodes[1]);
  await checkProcessLimit(nodes[1]);
});
