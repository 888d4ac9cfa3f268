import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { stripTypeScriptTypes } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { THIS_BUILD } from "../../../bench/support/builds.ts";
import { musterPackage, previousPackage } from "../../../scripts/cached-packages.ts";
import { writeInstaller } from "../../../scripts/packages.ts";
import { previousRelease } from "../../../scripts/releases.ts";
import { install } from "../../../scripts/testing/packages.ts";
import { WHOLE_PROGRAMS } from "../../../scripts/testing/suites.ts";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { standardNetworks } from "../../../src/lab/plan.ts";
import { EventCatalogue } from "../../../src/model/events.ts";
import type { Metapackage } from "../../../src/model/metapackages.ts";
import { PROTOCOL_VERSION, version } from "../../../src/model/version.ts";
import type { ClusterView, GroupView, NodeInformation } from "../../../src/model/views.ts";
import { PASSWORD } from "../../files/smb.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { ADDRESS } from "../../storage/rounds/database.ts";
import { GuestFiles } from "../../vms/support/guest-files.ts";
import { bootableGuest } from "../../vms/support/guest.ts";
import { Client } from "../client.ts";
import { gapsOf, seconds } from "../judge.ts";
import { applyExample, EXAMPLE, FILE, formTwoServers, GUEST, WIKI } from "./example-site.ts";
import { GIB, report } from "./pool-site.ts";
import { acceptAptPrompts, aptInstall, askAny, checkWrites, musterOn, sh, untilRecovered } from "./whole-site.ts";
import { prepareWikiImages } from "./wiki-application.ts";
import { checkLogin, createAdministrator } from "./year-login.ts";

/**
 * The previous release builds the file of its README on whole machines, and gets a share, users, backups and history.
 * The guide to upgrades then takes it to this release by hand, while clients write.
 */

const SHARE = "10.77.0.61";
const UNPLANNED = [EventCatalogue.ResourceFailed, EventCatalogue.DrainMoveFailed, EventCatalogue.GroupFailover];

interface Story {
  readonly lab: Lab;
  readonly nodes: readonly [LabHost, LabHost];
  /** The directory with the packages of this release, and their installer. */
  readonly packages: string;
  readonly clients: Map<string, Client>;
  readonly guest: GuestFiles;
  guestBoot?: string;
  appSecret?: string;
}

/** Runs the work while the clients write. Then reads all their writes back, and reports their longest pauses. */
async function whileClientsWrite(story: Story, title: string, work: () => Promise<void>): Promise<void> {
  const { nodes, clients, guest } = story;
  const fromMs = Date.now();
  report(`=== ${title}`);
  await guest.writeDuring(() => work().then(() => untilRecovered(nodes)));
  for (const [kind, client] of clients) {
    await checkWrites(kind, client);
    const pauses = gapsOf(client.writes, { fromMs, toMs: Date.now() }).map((gap) => gap.toMs - gap.fromMs);
    report(`${title}: the longest pause of ${kind} was ${seconds(Math.max(0, ...pauses))}.`);
  }
  await guest.write(2);
  await guest.verify();
  assert.equal(await guest.untilBooted(), story.guestBoot, "the guest has been restarted");
}

function previousFile(path: string): string {
  const { root } = THIS_BUILD;
  return execFileSync("git", ["-C", root, "show", `${previousRelease(root).commit}:${path}`], { encoding: "utf8" });
}

/** The image has only their packages, so the upgrade must bring those that are new. */
async function previousMetapackages(): Promise<Metapackage[]> {
  const code = stripTypeScriptTypes(previousFile("src/model/metapackages.ts"));
  return Object.values((await import(`data:text/javascript,${encodeURIComponent(code)}`)).METAPACKAGES);
}

async function buildSite({ lab, nodes }: Story, guestImage: string): Promise<void> {
  const muster = musterOn(nodes[0]);
  await Promise.all(nodes.map((node) => aptInstall(node, "muster-file-server")));
  await applyExample(lab, previousFile(EXAMPLE), guestImage);
  await muster(`role create files --template file-server --size 1G --address ${SHARE}`);
  await muster("share user add alice --password-file -", PASSWORD);
  await muster("share add docs");
}

/**
 * A drain leaves all roles and their clients to one processor, which is then so busy that checks time out.
 *
 * @param isPatient false = the defaults, which the cluster file has
 */
async function setPatience({ nodes: [n1] }: Story, isPatient: boolean): Promise<void> {
  const checked = "'db database' 'files server' 'wiki container db' 'wiki container wiki'";
  await musterOn(n1)(`resource set ${checked} HealthCheckThreshold=${isPatient ? 20 : 3}`);
  await musterOn(n1)(`resource set 'web machine' HeartbeatTimeout=${isPatient ? "5m" : "60s"}`);
}

async function liveIn(story: Story): Promise<void> {
  const { lab, nodes, clients, guest } = story;
  const muster = musterOn(nodes[0]);
  const endpoints = [
    ["postgresql", ADDRESS],
    ["wiki", WIKI],
    ["smb", SHARE],
  ] as const;
  for (const [protocol, address] of endpoints)
    clients.set(protocol, new Client(lab.client, { protocol, address, isPatient: true }));
  story.guestBoot = await guest.untilBooted();
  story.appSecret = await createAdministrator(lab.client, nodes[0]);
  await muster("user create grace --access operate --roles db");
  await muster("backup run");
}

/** The upgrade makes the same moves. n1 is left empty, because the witness installs on the processor of n1. */
function moveEverything(story: Story): Promise<void> {
  return whileClientsWrite(story, "Planned moves", async () => {
    for (const node of story.nodes.toReversed()) {
      for (const verb of ["drain", "resume"]) await musterOn(node)(`node ${verb} ${node.name}`);
      await untilRecovered(story.nodes);
    }
  });
}

async function upgradeNodes(story: Story): Promise<void> {
  const { lab, nodes, packages } = story;
  const since = new Date().toISOString().replace(/\.\d+/, "");
  await Promise.all(lab.hosts.map(acceptAptPrompts));
  await whileClientsWrite(story, "Upgrade", async () => {
    await sh(nodes[0], "muster cluster backup /root/before-upgrade.json");
    await sh(lab.host("witness"), `${packages}/install -qq --no-install-recommends; systemctl restart muster-witness`);
    for (const node of nodes) {
      await musterOn(node)(`node drain ${node.name}`);
      await sh(node, `${packages}/install --add-only; apt-get update`);
      await aptInstall(node, "muster");
      await sh(node, "muster node stop; muster node start");
      await musterOn(node)(`node resume ${node.name}`);
      if (node === nodes[0]) await untilRecovered(nodes);
    }
  });
  const builds = (await askAny<{ information: NodeInformation }[]>(nodes, "/v1/nodes"))!;
  for (const { information } of builds) assert.equal(information.version, version);
  for (const { code } of UNPLANNED)
    assert.deepEqual(JSON.parse(await sh(nodes[0], `muster events --since ${since} --code ${code} --json`)), []);
}

async function raiseLevel(story: Story): Promise<void> {
  const { nodes } = story;
  const generations = async () => (await askAny<GroupView[]>(nodes, "/v1/groups"))!.map((role) => role.generation);
  const before = await generations();
  await whileClientsWrite(story, "Raise", () => musterOn(nodes[0])("cluster upgrade"));
  assert.deepEqual(await generations(), before, "a role has started again");
  const { properties } = (await askAny<ClusterView>(nodes, "/v1/cluster"))!;
  assert.equal(properties["ClusterFunctionalLevel"], PROTOCOL_VERSION);
}

/** The cluster names what has kept an unsafe default, and its commands fix that. */
async function adoptDefaults(story: Story): Promise<void> {
  const [n1] = story.nodes;
  const advice = async (): Promise<string[]> =>
    (await sh(n1, "muster cluster upgrade --dry-run 2>&1")).match(/(?<=Next: muster ).*/g) ?? [];
  const commands = await advice();
  assert.match(commands.join("\n"), /ProtectSmb=1/);
  await whileClientsWrite(story, "Safe defaults", async () => {
    for (const command of commands) await musterOn(n1)(command);
    await musterOn(n1)("resource restart 'files server'");
  });
  assert.deepEqual(await advice(), []);
  assert.match(await sh(n1, "wg show all transfer"), /^muster-wg\S*\t\S+\t\d{6,}/m, "the disks are in no tunnel");
}

async function checkInheritance({ lab, nodes: [n1, n2], appSecret }: Story): Promise<void> {
  await checkLogin(lab.client, n2, appSecret!);
  assert.match(await sh(n2, "muster user list"), /^grace +start, stop and move db\b/m);
  report(await sh(n1, `muster cluster diff ${FILE} --only-steps`));
  // Its only backup is that of the previous release.
  await musterOn(n1)("backup test db");
  await musterOn(n1)("backup run");
}

install([...WHOLE_PROGRAMS, "podman", "docker-registry", "qemu-img", "modprobe", "oathtool"]);
install(["../lib/python3/dist-packages/impacket"]);
const images = await prepareWikiImages(report);
const image = await bootableGuest(GUEST);
const packages = mkdtempSync(join(tmpdir(), "muster-matrix-"));
try {
  cpSync(dirname(await musterPackage()), packages, { recursive: true });
  writeInstaller(packages);
  const whole = {
    release: "12",
    packageFile: await previousPackage(),
    prepared: await previousMetapackages(),
  } as const;
  const kernel = { whole, storage: "drbd", disks: [20 * GIB], memoryMb: 4_096, progress: report } as const;
  const visible = [images, dirname(image), packages];
  await withLab({ hosts: ["n1", "n2", "witness"], networks: standardNetworks(1), kernel, visible }, async (lab) => {
    const nodes = [lab.host("n1"), lab.host("n2")] as const;
    const story: Story = { lab, nodes, packages, clients: new Map(), guest: new GuestFiles(lab.client, GUEST) };
    await formTwoServers(lab, images);
    await buildSite(story, image);
    await setPatience(story, true);
    await liveIn(story);
    await moveEverything(story);
    await upgradeNodes(story);
    await raiseLevel(story);
    await adoptDefaults(story);
    await setPatience(story, false);
    await checkInheritance(story);
  });
} finally {
  rmSync(packages, { recursive: true, force: true });
}
