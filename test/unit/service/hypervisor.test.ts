import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { isVirtual } from "../../../src/model/vms/hypervisors.ts";
import { hypervisorInFiles } from "../../../src/service/vms/hypervisor.ts";

const VENDOR = "/sys/class/dmi/id/sys_vendor";
const CLOCKS = "/sys/devices/system/clocksource/clocksource0/available_clocksource";
const PHYSICAL = { "/proc/cpuinfo": "processor\t: 0\nflags\t\t: fpu vmx sse2\n" };
const GUEST = { "/proc/cpuinfo": "processor\t: 0\nflags\t\t: fpu hypervisor sse2\n" };

const HOSTS: readonly (readonly [name: string, files: Readonly<Record<string, string>>, expected: string])[] = [
  ["a server", { ...PHYSICAL, [VENDOR]: "Dell Inc.\n", [CLOCKS]: "tsc hpet\n" }, "none"],
  ["a physical machine made by Microsoft", { ...PHYSICAL, [VENDOR]: "Microsoft Corporation\n" }, "none"],
  ["a guest without firmware tables", { ...GUEST, [CLOCKS]: "tsc kvm-clock \n" }, "kvm"],
  ["a guest of VMware", { ...GUEST, [VENDOR]: "VMware, Inc.\n" }, "vmware"],
  ["a guest of an unlisted hypervisor", GUEST, "vm-other"],
  ["Xen's control domain", { ...GUEST, [CLOCKS]: "xen\n", "/proc/xen/capabilities": "control_d\n" }, "none"],
  ["an ARM guest", { "/proc/cpuinfo": "Features\t: fp asimd\n", [VENDOR]: "QEMU\n" }, "qemu"],
  ["an ARM machine without any sign", { "/proc/cpuinfo": "Features\t: fp asimd\n" }, "unknown"],
];

for (const [name, files, expected] of HOSTS)
  test(`without systemd, ${name} is ${expected}`, () => {
    assert.equal(
      hypervisorInFiles((path) => files[path] ?? ""),
      expected,
    );
  });

test("this machine is of the same kind with and without systemd's program", () => {
  const module = new URL("../../../src/service/vms/hypervisor.ts", import.meta.url).href;
  const script = `console.log((await import("${module}")).ownHypervisor())`;
  const detect = (PATH: string): string =>
    spawnSync(process.execPath, ["--input-type=module", "-e", script], {
      env: { PATH },
      encoding: "utf8",
    }).stdout.trim();
  const [withProgram, without] = [detect(process.env["PATH"]!), detect("/nonexistent")];
  assert.match(`${withProgram} ${without}`, /^\S+ \S+$/);
  if (without !== "unknown") assert.equal(isVirtual(without), isVirtual(withProgram));
});
