import { existsSync, statSync } from "node:fs";
import type { ImportedFile } from "../../model/vms/requests.ts";
import { STATE_FILES } from "../../model/vms/spec.ts";
import { UEFI_VARIABLES_TEMPLATE } from "./arguments.ts";
import { run, withPins } from "./images.ts";
import type { Pins } from "./pins.ts";

/** Takes over the UEFI variables of an imported VM, which hold its boot entries, and the state of its TPM. */

/** libtpms has less than 200 KiB of non-volatile memory. */
const TPM_BYTES_MAX = 1024 ** 2;

/** The directory of a TPM belongs to the user of libvirt's swtpm, who could put a link there. */
const pin = (pins: Pins, { path, name }: ImportedFile) => pins.file(path, { mayBeLink: name !== STATE_FILES.tpm });

/** @returns why Muster cannot use the file, as a clause; null = it can */
export async function whyFileUnusable(file: ImportedFile): Promise<string | null> {
  const isTpm = file.name === STATE_FILES.tpm;
  if (!isTpm && !existsSync(UEFI_VARIABLES_TEMPLATE)) return `there is no ${UEFI_VARIABLES_TEMPLATE}`;
  return withPins((pins) => pin(pins, file)).then(
    ({ sizeBytes }) => {
      const has = `${file.path} has ${sizeBytes} bytes`;
      if (isTpm) return sizeBytes > 0 && sizeBytes <= TPM_BYTES_MAX ? null : has;
      const needed = statSync(UEFI_VARIABLES_TEMPLATE).size;
      return sizeBytes === needed ? null : `${has}, and the firmware needs ${needed}`;
    },
    ({ message }: Error) => message,
  );
}

/** @param directory the new StateDirectory @throws Error, as a clause */
export async function copyImportedFile(file: ImportedFile, directory: string): Promise<void> {
  await withPins(async (pins) => {
    const source = await pin(pins, file);
    const target = await pins.directory(directory);
    const script = 'umask 077; dd conv=excl,fsync status=none if="$1" of="$2"; sync "$3"';
    await run(["sh", "-ec", script, "sh", source.path, `${target}/${file.name}`, target]);
  });
}
