import assert from "node:assert/strict";
import { install } from "../../../scripts/testing/packages.ts";
import type { VmView } from "../../../src/model/vms/requests.ts";
import { Backups } from "../../backups/support/backups.ts";
import { startTarget } from "../../backups/support/targets.ts";
import { ASK_MS, sh, until } from "../../storage/rounds/commands.ts";
import { checkSafety } from "../../support/safety.ts";
import type { Site } from "../site.ts";
import { createPool, GIB, report, untilPool, withPoolSite } from "./pool-site.ts";

/**
 * On a pool, the owner loses power in the middle of the exchange of a restore, and then of an undo. The other node
 * gets each set of files back whole. Then a guest whose storage is gone is restored into the pool.
 */

const NODES = ["n1", "n2"];
const [PLACE, FILES] = ["/srv/app", 400];

async function ownerOf(site: Site): Promise<string> {
  return (await site.ask<{ ownerNode: string }>("/groups/app"))!.ownerNode;
}

async function fill(site: Site, text: string): Promise<void> {
  await sh(site.lab.host(await ownerOf(site)), `for n in $(seq ${FILES}); do echo ${text} > ${PLACE}/f$n; done; sync`);
}

async function checkFiles(site: Site, text: string): Promise<void> {
  const found = await sh(site.lab.host(await ownerOf(site)), `cat ${PLACE}/f* | uniq -c`);
  checkSafety("lost write", () => assert.equal(found.trim(), `${FILES} ${text}`));
}

/** The owner runs the command too. It loses power once the first files have left. */
async function interrupt(site: Site, backups: Backups, command: string, wanted: string): Promise<void> {
  const lost = await ownerOf(site);
  const start = `muster ${command} > /dev/null 2>&1 & while [ -e ${PLACE}/f100 ]; do sleep 0.1; done`;
  await sh(site.lab.host(lost), `${start}; sync --file-system ${PLACE}`);
  await site.powerOff(lost);
  backups.node = NODES.find((node) => node !== lost)!;
  const isReported = async (): Promise<boolean> => /half replaced/.test(await backups.problems());
  await until("the interruption is reported", isReported, { everyMs: ASK_MS, ignoresErrors: true });
  await backups.muster("backup undo app");
  await checkFiles(site, wanted);
  await backups.muster("role start app");
  await site.boot(lost);
  await untilPool(site, "the pool is healthy", ({ state }) => state === "Healthy");
  report(`${lost} lost power during '${command}', and all files are whole`);
}

async function restoreGuest(site: Site, backups: Backups): Promise<void> {
  const [host, nas] = [site.lab.host("n1"), `${site.shared}/nas`];
  await sh(host, `mkdir ${nas}`);
  await backups.muster(`vm create guest --path ${nas} --size 8M --memory 32M --no-start`);
  await sh(host, `qemu-io -f qcow2 -c 'write -P 7 1M 1M' ${nas}/guest/disk0.qcow2`);
  await backups.muster("backup run --roles guest");
  await sh(host, `rm -r ${nas}`);
  await backups.muster("vm delete guest");
  await backups.refused("backup restore guest", /no directory .* another place with --pool/);
  await backups.muster("backup restore guest --pool main");
  const { source } = (await site.ask<VmView>("/machines/guest"))!.hardware!.disks[0]!;
  assert.match(source, /^\/ClusterStorage\//);
  await sh(host, `qemu-io -r -f qcow2 -c 'read -q -P 7 1M 1M' ${source}`);
  await backups.muster("vm start guest");
  report("a guest of lost storage runs in the pool");
}

install(["restic", "nbdcopy", "qemu-img", "qemu-system-x86_64"]);
await withPoolSite(NODES, { disks: [2 * GIB], memoryMb: 2_048 }, async (site) => {
  const backups = new Backups(site.cluster, await startTarget("directory", site.lab, site.shared), "n1");
  await createPool(site);
  await backups.muster("role create app --size 128M -- sleep infinity");
  await backups.setUp();
  await fill(site, "saved");
  await backups.muster("backup run");
  await restoreGuest(site, backups);
  await backups.muster("vm stop guest --turn-off");
  await fill(site, "later");
  await interrupt(site, backups, "backup restore app --in-place", "later");
  await interrupt(site, backups, "backup undo app", "saved");
  await backups.muster("backup undo app");
  await checkFiles(site, "later");
});
