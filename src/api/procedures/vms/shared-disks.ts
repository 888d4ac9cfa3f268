import { describeIscsiTargets, levelOf } from "../../../core/index.ts";
import { invalid, MusterError } from "../../../model/errors.ts";
import type { IscsiTargetView } from "../../../model/storage/iscsi.ts";
import { muster } from "../../../model/text/quote.ts";
import { initiatorOf, ISCSI_PREFIX } from "../../../model/vms/spec.ts";
import type { VmDisk, VmSpec } from "../../../model/vms/spec.ts";
import type { Work } from "../work.ts";
import type { ValidVm } from "./nodes.ts";

/** Disks that the guests of a guest cluster share through an iSCSI target. All of them throw MusterError. */

/** A node of an earlier release would start the guest without the secret. */
const GUEST_CHAP_LEVEL = 8;

/** @param wanted a virtual disk as DISK or ROLE/DISK; a URL is returned as it is */
export function sharedDiskUrl(work: Work, wanted: string): string {
  if (wanted.startsWith(ISCSI_PREFIX)) return wanted;
  const [found, another] = describeIscsiTargets(work.state).flatMap((target) =>
    target.disks
      .filter(({ name }) => [name, `${target.role}/${name}`].includes(wanted))
      .map(({ lun }) => ({ ...target, lun })),
  );
  const field = "addSharedDisk";
  if (found === undefined) throw invalid(field, `there is no virtual disk '${wanted}'. See: muster iscsi disk list`);
  if (another !== undefined) throw invalid(field, `several roles have it: write ${found.role}/${wanted}`);
  if (found.mutualUser !== null)
    throw invalid(field, `the target '${found.name}' has mutual CHAP, which machines do not support`);
  const level = levelOf(work.state);
  if (found.chapUser !== null && level < GUEST_CHAP_LEVEL)
    throw new MusterError("MUSTER_LEVEL_TOO_LOW", { what: "A shared disk with CHAP", needed: GUEST_CHAP_LEVEL, level });
  return `${ISCSI_PREFIX}${found.portals[0]}/${found.iqn}/${found.lun}`;
}

/** Muster's own targets that serve one of the disks. */
function targetsOf(work: Work, disks: readonly VmDisk[]): IscsiTargetView[] {
  return describeIscsiTargets(work.state).filter(({ iqn }) =>
    disks.some(({ kind, source }) => kind === "iscsi" && source.includes(`/${iqn}/`)),
  );
}

/** Lets the VM log in to the targets of these disks. */
export async function permit(work: Work, { uuid }: VmSpec, disks: readonly VmDisk[]): Promise<void> {
  const initiator = initiatorOf(uuid);
  const targets = targetsOf(work, disks);
  for (const { role, name } of targets.filter(({ initiators }) => !initiators.includes(initiator))) {
    await work.command({ verb: "iscsi.target-set", group: role, target: name, addInitiators: [initiator] });
    work.step(`Allow ${initiator} at the target '${name}'`);
  }
  if (!disks.some(({ kind }) => kind === "iscsi")) return;
  if (targets.length === 0) work.warn(`The target must allow the initiator ${initiator}.`);
  work.warn("A machine with a shared disk moves only by a restart: its reservations would not survive a migration.");
}

/** Takes the VM's access from the targets of which it keeps no disk, unless it still runs with them. */
export async function withdraw(work: Work, { hardware, state }: ValidVm, kept: readonly VmDisk[]) {
  const initiator = initiatorOf(hardware.uuid);
  const needed = targetsOf(work, kept).map(({ iqn }) => iqn);
  for (const { role, name, iqn, initiators } of targetsOf(work, hardware.disks)) {
    if (needed.includes(iqn) || !initiators.includes(initiator)) continue;
    if (state === "Offline" || state === "Failed") {
      await work.command({ verb: "iscsi.target-set", group: role, target: name, removeInitiators: [initiator] });
      work.step(`Remove ${initiator} from the target '${name}'`);
    } else {
      const command = muster`iscsi target set ${name} --role ${role} --remove-initiators ${initiator}`;
      work.warn(`After the restart: ${command}`);
    }
  }
}
