import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { after, test } from "node:test";
import { UEFI_CODE } from "../../src/drivers/qemu/arguments.ts";
import type { VmView } from "../../src/model/vms/requests.ts";
import { STATE_FILES } from "../../src/model/vms/spec.ts";
import { Launcher } from "../endtoend/support/launcher.ts";
import { Sandbox } from "../endtoend/support/sandbox.ts";

const ADDRESS = "127.0.58.2";
/** One of Debian's, and different from the one that a first start would copy. */
const WITH_KEYS = "/usr/share/OVMF/OVMF_VARS_4M.snakeoil.fd";
const sandbox = new Sandbox(ADDRESS);
after(() => sandbox.dispose());

test("an import copies UEFI variables and the state of a TPM, or is refused until their loss is accepted", async () => {
  const launcher = await Launcher.start(sandbox, { options: ["--address", ADDRESS, "--port", "18582"] });
  const [file, parent] = [sandbox.path("domain.xml"), sandbox.path("vms")];
  mkdirSync(parent);
  const importing = (name: string, nvram: string, ...more: readonly string[]) => {
    const os = `<os firmware='efi'><type machine='q35'>hvm</type><nvram>${nvram}</nvram></os>`;
    writeFileSync(file, `<domain type='kvm'><name>${name}</name><title/><memory>262144</memory>${os}</domain>`);
    return launcher.muster("vm", "import", file, "--path", parent, "--force", ...more);
  };
  const copied = await importing("fits", WITH_KEYS);
  assert.equal(copied.exitCode, 0, copied.stderr);
  assert.match(copied.stderr, /with little effect: <title>\./);
  const variables = `${parent}/fits.state/${STATE_FILES.secureBootVariables}`;
  assert.ok(readFileSync(variables).equals(readFileSync(WITH_KEYS)));
  assert.equal(statSync(variables).mode & 0o777, 0o600);

  assert.match((await importing("other", sandbox.path("none.fd"), "--dry-run")).stderr, /Loss of boot: .*none\.fd/);
  const refused = await importing("other", UEFI_CODE);
  assert.notEqual(refused.exitCode, 0);
  assert.match(refused.stderr, /Loss of boot: .* the firmware needs 540672/);
  assert.ok(!existsSync(`${parent}/other.state`));
  const accepted = await importing("other", UEFI_CODE, ...refused.stderr.trim().split(" ").slice(-2));
  assert.equal(accepted.exitCode, 0, accepted.stderr);
  assert.match(accepted.stderr, /Loss of boot/);

  const tpm = sandbox.path("tpm2");
  const [loader, medium] = ["<loader type='pflash' secure='yes'/>", sandbox.path("disk.raw")];
  writeFileSync(medium, Buffer.alloc(1024 ** 2));
  writeFileSync(
    file,
    `<domain type='kvm'><name>pc</name><memory>262144</memory>
      <os><type machine='q35'>hvm</type>${loader}<nvram>${WITH_KEYS}</nvram><boot dev='cdrom'/></os>
      <devices>
        <disk type='file'><source file='${medium}'/><target dev='sda' bus='sata'/></disk>
        <disk type='file' device='cdrom'><target dev='sdb' bus='sata'/></disk>
        <tpm><backend type='emulator' version='2.0'><source type='dir' path='${tpm}'/></backend></tpm>
      </devices></domain>`,
  );
  const importPc = (...more: readonly string[]) => launcher.muster("vm", "import", file, "--path", parent, ...more);
  assert.match((await importPc()).stderr, /Loss of keys: The state of the TPM cannot be copied/);
  assert.match((await importPc("--network", "lan=br0")).stderr, /has no adapter on 'lan'/);
  mkdirSync(tpm);
  // It writes its state at the start, and exits at the end of its input.
  const swtpm = 'true | swtpm chardev --tpm2 --tpmstate dir="$0" --flags not-need-init,startup-clear --fd 3 3<&0';
  execFileSync("sh", ["-c", swtpm, tpm], { timeout: 60_000 });
  const withTpm = await importPc();
  assert.equal(withTpm.exitCode, 0, withTpm.stderr);
  const stored = (name: string): Buffer => readFileSync(`${parent}/pc.state/${name}`);
  assert.ok(stored(STATE_FILES.tpm).equals(readFileSync(`${tpm}/tpm2-00.permall`)));
  assert.ok(stored(STATE_FILES.secureBootVariables).equals(readFileSync(WITH_KEYS)));
  assert.deepEqual((await launcher.get<VmView>("/v1/machines/pc")).bootOrder, ["iso", "disk0"]);
  const started = await launcher.muster("vm", "start", "pc");
  assert.equal(started.exitCode, 0, started.stderr);
  await launcher.muster("vm", "stop", "pc", "--turn-off");
});
