import assert from "node:assert/strict";
import { musterPackage, previousPackage } from "../../../scripts/cached-packages.ts";
import { install } from "../../../scripts/testing/packages.ts";
import { WHOLE_PROGRAMS } from "../../../scripts/testing/suites.ts";
import type { OperationView } from "../../../src/model/operations.ts";
import { withPassword } from "../../files/smb.ts";
import { sh, until } from "../../storage/rounds/commands.ts";
import { ADDRESS, createTable } from "../../storage/rounds/database.ts";
import { startWitness, useWitness } from "../deployments/witness.ts";
import { Site } from "../site.ts";
import type { Deployment } from "../site.ts";
import { checkData, INSTALLED, runUpdate, upgrade } from "./upgrade-site.ts";
import { aptInstall } from "./whole-site.ts";

/**
 * Two nodes of the previous release, with a database and a share on DRBD, are upgraded by an update run while clients
 * write. A second run, of the new release, reboots both. Then the owner loses power.
 */

const DISK_BYTES = 256 * 1024 ** 2;
const FILES_ADDRESS = "10.77.0.73";
/** A plug-in with one update, which needs a reboot. */
const FIRMWARE = `#!/bin/sh
[ ! -e /root/flashed ] || exit 0
if [ $1 = scan ]; then echo update: firmware 2 1; else touch /root/flashed; fi
exit 10`;

const [previous, current] = await Promise.all([previousPackage(), musterPackage()]);

const deployment: Deployment = {
  name: "upgrade",
  title: "",
  description: "",
  lab: {
    hosts: ["n1", "n2", "witness"],
    kernel: { storage: "drbd", disks: [DISK_BYTES, DISK_BYTES], whole: { packageFile: previous } },
  },
  needs: [],
  workloads: [
    { role: "db", protocol: "postgresql", address: ADDRESS, startAllowanceMs: 0 },
    { role: "files", protocol: "smb", address: FILES_ADDRESS, startAllowanceMs: 0 },
  ],
  victims: [],
  async prepare(host, site) {
    if (host.name === "witness") await startWitness(host, site);
    else await aptInstall(host, "muster-postgresql muster-file-server wireguard-tools");
  },
  async setUp(site) {
    await useWitness(site);
    await site.muster("disk create data --copy n1:/dev/ubdb --copy n2:/dev/ubdb");
    // The first copy takes all of a host's one processor.
    await checkData(site, Date.now());
    await site.muster("disk create shares --copy n1:/dev/ubdc --copy n2:/dev/ubdc");
    await site.muster(`role create db --template postgresql --disk data --address ${ADDRESS}`);
    await createTable(site.lab, (await site.placement()).hosts.owner);
    await site.muster(`role create files --template file-server --disk shares --address ${FILES_ADDRESS}`);
    await withPassword(site.cluster, ["share", "user", "add", "alice"]);
    await site.muster("share add docs --write everyone");
  },
};

install([...WHOLE_PROGRAMS, "../lib/python3/dist-packages/impacket"]);
await Site.with(deployment, INSTALLED, async (site) => {
  await checkData(site, Date.now());
  await sh(site.lab.host("witness"), `dpkg --install ${current}; systemctl restart muster-witness`);
  await checkData(site, Date.now());
  await upgrade(site, current);
  for (const node of site.nodes)
    await until(`${node} has moved its replication into the tunnel`, async () =>
      (await sh(site.lab.host(node), "ip rule")).includes("dport 7800"),
    );

  const bootIds = (): Promise<string[]> =>
    Promise.all(site.nodes.map((node) => sh(site.lab.host(node), "cat /proc/sys/kernel/random/boot_id")));
  const [before, runMs] = [await bootIds(), Date.now()];
  for (const node of site.nodes)
    await sh(site.lab.host(node), "cat > /root/firmware; chmod 700 /root/firmware", { input: FIRMWARE });
  await runUpdate(site, "script:/root/firmware");
  assert.ok((await bootIds()).every((id) => !before.includes(id)));
  await checkData(site, runMs);
  // A timeout of DRBD would have stopped the writes for seconds.
  const messages = await Promise.all(
    site.nodes.map((node) =>
      sh(site.lab.host(node), `journalctl -o cat --since @${Math.floor(runMs / 1_000)} _TRANSPORT=kernel`),
    ),
  );
  assert.match(messages.join(), /fence-peer/);
  assert.doesNotMatch(messages.join(), /PingAck did not arrive/);

  const [{ owner }, fromMs] = [(await site.placement()).hosts, Date.now()];
  await site.powerOff(owner);
  await site.muster("role start db");
  await site.boot(owner);
  await checkData(site, fromMs);
  for (const disk of ["data", "shares"]) {
    await site.muster(`disk verify ${disk}`);
    await site.muster(`operation wait ${(await site.ask<OperationView[]>("/operations"))!.at(-1)!.id}`);
  }
  await checkData(site, Date.now());
});
