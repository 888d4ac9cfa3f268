import { writeFileSync } from "node:fs";
import { methodText } from "../../../src/model/backups/chains.ts";
import { ASK_MS, until } from "../../storage/rounds/commands.ts";
import { GuestClient } from "../../vms/support/guest-client.ts";
import { startCephWithPool } from "../../vms/support/site.ts";
import { backupOf, checkLastBackup } from "../chains.ts";
import type { Deployment, Site } from "../site.ts";
import { clusterDaemons, daemon, node, program } from "../victims.ts";
import { ofBackup } from "./backup.ts";
import { ceph, createGuest, GUEST } from "./ceph.ts";

/** Each fault comes while an increment is stored. */

/** At the limited rate, a change of this size keeps a backup running for as many seconds. */
const CHANGE_MIB = 12;

async function startIncrement(site: Site): Promise<void> {
  const guest = new GuestClient(site.lab.client, GUEST.address);
  await guest.run(`dd if=/dev/urandom of=/data/filler bs=1M count=${CHANGE_MIB} conv=notrunc,fsync`);
  await site.muster("backup run --no-wait");
  const isReading = async (): Promise<boolean> => ((await backupOf(site, GUEST.role))?.readBytes ?? 0) > 0;
  await until("the backup reads", isReading, { everyMs: ASK_MS });
}

async function checkChain(site: Site): Promise<string | null> {
  const isDone = async (): Promise<boolean> => {
    const backup = await backupOf(site, GUEST.role);
    // The command that `status` offers spares the pause after a failure.
    if (backup?.hasFailed === true && backup.state === "Failed") await site.muster("backup run --no-wait");
    return backup?.state === "Succeeded";
  };
  try {
    await until("a backup succeeds", isDone, { everyMs: ASK_MS });
  } catch {
    return `no backup has succeeded: ${(await backupOf(site, GUEST.role))?.reason}`;
  }
  const [last, problem] = await checkLastBackup(site, GUEST.role);
  // A fault of a program of the increment itself is a doubt, and so leads to a full backup.
  const hasReason = [undefined, "long", "large", "failed"].includes(last.whyFull);
  return problem ?? (hasReason ? null : `the chain has not survived: ${methodText(last)}`);
}

export const chains: Deployment = {
  ...ceph,
  name: "chains",
  title: "Three nodes with a guest, during an incremental backup",
  description:
    "`guest` is a virtual machine on RBD, and an increment of it is being stored when each fault begins. After the " +
    "repair a backup must succeed, and must be restored with restic and `qemu-img` to the bytes of its snapshot.",
  needs: [...ceph.needs, "restic", "nbdcopy"],
  // The watch of QEMU's runs would occupy the socket through which a backup takes its snapshot.
  workloads: [{ ...GUEST, runs: undefined }],
  volumeRole: undefined,
  victims: [
    node("owner"),
    ...clusterDaemons("owner"),
    program("qemu", /^\S*qemu-system/, "guest machine"),
    // A full backup follows a failed increment at once, so `status` has no failure to show.
    { ...ofBackup(daemon("owner", "restic", /^restic .*backup /), "restic", "restic"), states: {} },
  ],
  async setUp(site) {
    await startCephWithPool(site.lab, site.lab.host("storage"));
    await createGuest(site, "");
    writeFileSync(`${site.shared}/password`, "open sesame\n");
    const options = `--password-file ${site.shared}/password --bandwidth 1 --verify-days 0`;
    await site.muster(`backup target add nas ${site.shared}/backups ${options}`);
    await site.muster(`backup job add nightly --roles ${GUEST.role} --at none --keep-last 2`);
    await site.muster("backup run");
  },
  beforeFault: startIncrement,
  afterRepair: checkChain,
};
