import { open } from "node:fs/promises";
import type { Socket } from "node:net";
import type { VmDisk } from "../model/vms.ts";
import { sendDescriptor } from "../platform/send-descriptor.ts";
import { withPins } from "./images.ts";
import type { Qmp } from "./qmp.ts";

/** The CD drives of a running QEMU. Every function throws an Error that is a clause. */

/** Also if the guest has locked the drive. Afterwards QEMU no longer has the file open. */
export async function ejectMedium(qmp: Qmp, { name }: VmDisk): Promise<void> {
  const id = `disk.${name}`;
  await qmp.execute("eject", { id, force: true });
  await qmp.execute("blockdev-del", { "node-name": name });
  await qmp.execute("blockdev-close-tray", { id });
}

/** Puts a raw file into an empty drive. QEMU has given up root, so it gets the file already open. */
export async function insertMedium(qmp: Qmp, { name, source }: VmDisk): Promise<void> {
  const id = `disk.${name}`;
  const { driver, set } = await withPins(async (pins) => {
    const { path, isDevice } = await pins.file(source);
    const opened = await open(path, "r");
    try {
      // QMP skips white space.
      sendDescriptor(qmp.stream as Socket, opened.fd, " ");
    } finally {
      await opened.close();
    }
    const added = await qmp.execute<{ "fdset-id": number }>("add-fd");
    return { driver: isDevice ? "host_device" : "file", set: added["fdset-id"] };
  });
  const file = { driver, filename: `/dev/fdset/${set}` };
  try {
    await qmp.execute("blockdev-add", { "node-name": name, driver: "raw", "read-only": true, file });
  } finally {
    await qmp.execute("remove-fd", { "fdset-id": set });
  }
  await qmp.execute("blockdev-open-tray", { id, force: true });
  await qmp.execute("blockdev-insert-medium", { id, "node-name": name });
  await qmp.execute("blockdev-close-tray", { id });
}
