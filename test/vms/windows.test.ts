import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { install } from "../../scripts/testing/packages.ts";
import { Backups } from "../backups/support/backups.ts";
import { startTarget } from "../backups/support/targets.ts";
import { checkSafety } from "../support/safety.ts";
import { sh } from "../support/sh.ts";
import { until } from "../support/until.ts";
import { PATH, VOLUME } from "../volumes/rig.ts";
import { CreatedVm, POLLING } from "./support/created-vm.ts";
import { LineWriter } from "./support/guest-client.ts";
import { SIGNED_GUEST, signedGuest } from "./support/signed-guest.ts";
import { BRIDGE, VmSite } from "./support/site.ts";

/** The hardware of `--os windows`, with a Linux guest that has no more drivers than Windows Setup. */

/** TPM 2.0 Library, part 3: the owner's hierarchy, an index of its own, and an empty password. */
const [OWNER, INDEX, SESSION] = ["40000001", "01000010", "00000009400000090000000000"];
const DEFINE = `0000012a${OWNER}${SESSION}0000000e${INDEX}000b0002000200000004`;
const READ = `0000014e${OWNER}${INDEX}${SESSION}00040000`;
const write = (value: string): string => `00000137${OWNER}${INDEX}${SESSION}0004${value}0000`;
const SECURE_BOOT = "tail -c 1 /sys/firmware/efi/efivars/SecureBoot-* | xxd -p";

/** @param command in hexadecimal, from its code on @returns the parameters of the answer */
async function askTpm({ guest }: CreatedVm, command: string): Promise<string> {
  const request = `8002${(6 + command.length / 2).toString(16).padStart(8, "0")}${command}`;
  const answer = await guest.run(
    `echo ${request} | xxd -r -p > /run/request; exec 3<> /dev/tpm0
    dd if=/run/request bs=4096 >&3 2> /dev/null; dd bs=4096 count=1 <&3 2> /dev/null | xxd -p -c 256; exec 3>&-`,
  );
  assert.equal(answer.slice(12, 20), "00000000", answer);
  return answer.slice(28);
}

async function checkValue(vm: CreatedVm, value: string): Promise<void> {
  const found = (await askTpm(vm, READ)).slice(4, 12);
  checkSafety("lost write", () => assert.equal(found, value));
}

/** The TPM answers before its state is on the shared storage. */
async function storeValue(vm: CreatedVm, value: string): Promise<void> {
  await askTpm(vm, write(value));
  const script = `od -An -v -tx1 ${PATH}/office/tpm-state | tr -d ' \\n' | grep -c ${value}`;
  await until(
    "the TPM's state is stored",
    async () => (await sh(vm.site.lab.host(await vm.owner()), script)) === "1",
    POLLING,
  );
}

async function boot(vm: CreatedVm): Promise<void> {
  const { signed, untrusted } = await signedGuest();
  const media = `--iso ${untrusted} --iso2 ${signed} --memory ${SIGNED_GUEST.memory} --processors 1`;
  await vm.muster(`vm create office --os windows --volume ${VOLUME} --size 64M --bridge ${BRIDGE} ${media}`);
  let printed = "";
  const serial = connect(await vm.socket("serial")).on("data", (text) => (printed += text));
  await vm
    .untilGuest(SECURE_BOOT, "01")
    .catch((error: Error) => assert.fail(`${error.message}\n${printed}`))
    .finally(() => serial.destroy());
  assert.match(printed, /Access Denied/);
  await vm.untilGuest(
    "echo $(ls /sys/block) $(basename $(readlink /sys/class/net/eth0/device/driver))",
    "sda sr0 sr1 e1000e",
  );
  assert.equal(await vm.guest.run("grep -c virtio /proc/modules"), "0");
  await vm.guest.run("mke2fs -q /dev/sda > /dev/null; mount -t ext4 /dev/sda /data");
}

test("a guest with the hardware for Windows keeps its TPM", { timeout: 2_400_000 }, async () => {
  install(["swtpm", "mformat", "cpio", "restic", "nbdcopy"]);
  await signedGuest();
  await VmSite.with({}, async (site) => {
    const vm = new CreatedVm(site, "office", SIGNED_GUEST.address);
    await boot(vm);
    const [lines, firstBoot] = [new LineWriter(vm.guest), await vm.guest.bootId()];
    await lines.start();
    await askTpm(vm, DEFINE);
    // The first medium is ejected while it runs, which also shortens later boots.
    assert.doesNotMatch(await vm.muster("vm set office --eject"), /Restart pending/);
    for (const value of ["c0ffee01", "c0ffee02"]) {
      await askTpm(vm, write(value));
      await vm.migrate();
      await checkValue(vm, value);
      await lines.untilMore();
    }
    lines.stop();
    await storeValue(vm, "c0ffee03");
    const backups = new Backups(site.cluster, await startTarget("directory", site.lab, site.shared), "n3");
    await backups.setUp();
    await backups.muster("backup run --roles office");

    await storeValue(vm, "c0ffee04");
    const lost = await vm.owner();
    await site.lab.powerOff(lost);
    await vm.untilRebooted(firstBoot);
    await checkValue(vm, "c0ffee04");
    await vm.untilGuest("mount -t ext4 /dev/sda /data; echo $?", "0");
    await lines.verify();
    await site.powerOn(lost);

    const secondBoot = await vm.guest.bootId();
    await backups.muster("backup restore office --in-place");
    await vm.untilRebooted(secondBoot);
    await checkValue(vm, "c0ffee03");
    assert.equal(await vm.guest.run(SECURE_BOOT), "01");

    site.lab.host(await vm.owner()).kill(/^\S*swtpm /, "SIGKILL");
    await until("status names the TPM", async () => (await vm.try("status")).text.includes("its TPM is gone"), POLLING);
    await vm.muster("vm stop office --turn-off");
    await vm.muster("vm delete office --delete-files");
    assert.equal(await sh(site.lab.host("n1"), `ls ${PATH}`), "");
  });
});
