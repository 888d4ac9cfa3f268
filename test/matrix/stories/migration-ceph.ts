import { parseArgs } from "node:util";
import { sh } from "../../storage/rounds/commands.ts";
import { FAULTS, faultInPhase, frozenOwner, migrateUnderLoad, PHASES } from "../../vms/migrations.ts";
import { VmSite } from "../../vms/support/site.ts";
import { Trial } from "../../vms/support/trial.ts";

/**
 * On RBD and on a Shared Volume, a guest that writes is migrated many times, suffers each
 * fault in each phase of a migration, and has its host frozen.
 */

const DISKS = ["rbd", "volume"] as const;

const { values } = parseArgs({
  options: {
    disk: { type: "string" },
    migrations: { type: "string", default: "50" },
    faults: { type: "string", default: "" },
  },
});
const disks = DISKS.filter((disk) => disk === (values.disk ?? disk));
if (disks.length === 0 || !/^\d{1,3}$/.test(values.migrations)) {
  console.log("Usage: migration-ceph.ts [--disk rbd|volume] [--migrations 50] [--faults PATTERN]");
  process.exit(2);
}
const [count, chosen] = [Number(values.migrations), new RegExp(values.faults)];

type Disk = (typeof DISKS)[number];

async function round(disk: Disk, name: string, run: () => Promise<string>): Promise<void> {
  const summary = await run();
  console.log(`${Math.round(performance.now() / 1_000)} s: ${disk}, ${name}: ${summary}`);
}

async function runLoad(trial: Trial, disk: Disk): Promise<void> {
  await trial.writer.start();
  await round(disk, "under load", () => migrateUnderLoad(trial, count));
}

async function runFaults(trial: Trial, disk: Disk): Promise<void> {
  await trial.writer.start();
  for (const fault of FAULTS)
    for (const phase of PHASES.filter((one) => chosen.test(`${disk}, ${one}, ${fault}`)))
      await round(disk, `${phase}, ${fault}`, () => faultInPhase(trial, phase, fault));
  if (!chosen.test(`${disk}, frozen owner`)) return;
  // Without a lock and a watch, only what the target of this migration has recorded names its client.
  await trial.migrate();
  const unlock = `rbd feature disable ${trial.vm.source.replace("rbd:", "")} fast-diff object-map exclusive-lock`;
  if (disk === "rbd") await sh(trial.site.lab.client, unlock);
  await round(disk, "frozen owner", () => frozenOwner(trial, disk === "rbd"));
}

await VmSite.with({}, async (site) => {
  if (count > 0) await Promise.all(disks.map((disk) => Trial.with(site, { disk }, (trial) => runLoad(trial, disk))));
  for (const disk of disks) await Trial.with(site, { disk, words: ["lines=1"] }, (trial) => runFaults(trial, disk));
});
console.log("No line was lost, and no two copies ran.");
