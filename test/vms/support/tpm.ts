import assert from "node:assert/strict";
import type { LabHost } from "../../../src/lab/lab.ts";
import { STATE_FILES } from "../../../src/model/vms/spec.ts";
import { sh } from "../../support/sh.ts";
import { until } from "../../support/until.ts";
import type { GuestClient } from "./guest-client.ts";

/** Four bytes in the non-volatile memory of a guest's TPM, written as eight hexadecimal digits. */

/** TPM 2.0 Library, part 3: the owner's hierarchy, an index of its own, and an empty password. */
const [OWNER, INDEX, SESSION] = ["40000001", "01000010", "00000009400000090000000000"];

/** @param command in hexadecimal, from its code on @returns the parameters of the answer */
async function ask(guest: GuestClient, command: string): Promise<string> {
  const request = `8002${(6 + command.length / 2).toString(16).padStart(8, "0")}${command}`;
  const answer = await guest.run(
    `echo ${request} | xxd -r -p > /run/request; exec 3<> /dev/tpm0
    dd if=/run/request bs=4096 >&3 2> /dev/null; dd bs=4096 count=1 <&3 2> /dev/null | xxd -p -c 256; exec 3>&-`,
  );
  assert.equal(answer.slice(12, 20), "00000000", answer);
  return answer.slice(28);
}

export async function defineTpmValue(guest: GuestClient): Promise<void> {
  await ask(guest, `0000012a${OWNER}${SESSION}0000000e${INDEX}000b0002000200000004`);
}

export async function writeTpmValue(guest: GuestClient, value: string): Promise<void> {
  await ask(guest, `00000137${OWNER}${INDEX}${SESSION}0004${value}0000`);
}

export async function readTpmValue(guest: GuestClient): Promise<string> {
  return (await ask(guest, `0000014e${OWNER}${INDEX}${SESSION}00040000`)).slice(4, 12);
}

/** The TPM answers before its state is in the machine's directory. */
export async function untilTpmValueStored(host: LabHost, directory: string, value: string): Promise<void> {
  const script = `od -An -v -tx1 ${directory}/${STATE_FILES.tpm} | tr -d ' \\n' | grep -c ${value}`;
  await until("the TPM's state is stored", async () => (await sh(host, script)) === "1", {
    everyMs: 100,
    ignoresErrors: true,
  });
}
