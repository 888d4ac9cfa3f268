import { existsSync, statSync } from "node:fs";
import { STATE_FILES } from "../model/vms.ts";
import { UEFI_VARIABLES_TEMPLATE } from "./arguments.ts";
import { run, withPins } from "./images.ts";

/** Takes over the UEFI variables of an imported VM, which hold its boot entries. */

/** @returns why Muster's firmware cannot use the file, as a clause; null = it can */
export async function whyVariablesUnusable(path: string): Promise<string | null> {
  if (!existsSync(UEFI_VARIABLES_TEMPLATE)) return `there is no ${UEFI_VARIABLES_TEMPLATE}`;
  const needed = statSync(UEFI_VARIABLES_TEMPLATE).size;
  return withPins((pins) => pins.file(path, { mayBeLink: true })).then(
    ({ sizeBytes }) =>
      sizeBytes === needed ? null : `${path} has ${sizeBytes} bytes, and the firmware needs ${needed}`,
    ({ message }: Error) => message,
  );
}

/** @param directory the new StateDirectory @throws Error, as a clause */
export async function copyVariables(path: string, directory: string): Promise<void> {
  await withPins(async (pins) => {
    const [source, target] = [await pins.file(path, { mayBeLink: true }), await pins.directory(directory)];
    const script = 'umask 077; dd conv=excl,fsync status=none if="$1" of="$2"; sync "$3"';
    await run(["sh", "-ec", script, "sh", source.path, `${target}/${STATE_FILES.variables}`, target]);
  });
}
