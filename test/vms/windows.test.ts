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
import { defineTpmValue, readTpmValue, untilTpmValueStored, writeTpmValue } from "./support/tpm.ts";

/** The hardware of `--os windows`, with a Linux guest that has no more drivers than Windows Setup. */

const SECURE_BOOT = "tail -c 1 /sys/firmware/efi/efivars/SecureBoot-* | xxd -p";

async function checkValue({ guest }: CreatedVm, value: string): Promise<void> {
  const found = await readTpmValue(guest);
  checkSafety("lost write", () => assert.equal(found, value));
}

async function storeValue(vm: CreatedVm, value: string): Promise<void> {
  await writeTpmValue(vm.guest, value);
  await untilTpmValueStored(vm.site.lab.host(await vm.owner()), `${PATH}/office`, value);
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
    await defineTpmValue(vm.guest);
    // The first medium is ejected while it runs, which also shortens later boots.
    assert.doesNotMatch(await vm.muster("vm set office --eject"), /Restart pending/);
    for (const value of ["c0ffee01", "c0ffee02"]) {
      await writeTpmValue(vm.guest, value);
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
    await until("status names the TPM", async () => (await vm.try("status")).text.includes("TPM is gone"), POLLING);
    await vm.muster("vm stop office --turn-off");
    await backups.muster("backup discard office");
    await vm.muster("vm delete office --delete-files");
    assert.equal(await sh(site.lab.host("n1"), `ls ${PATH}`), "");
  });
});
