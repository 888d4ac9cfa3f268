import assert from "node:assert/strict";
import type { WatchdogTestOutcome } from "../../src/model/procedures/nodes.ts";
import { report } from "../matrix/stories/pool-site.ts";
import { sh, until } from "../matrix/stories/whole-site.ts";
import { checkSafety } from "../support/safety.ts";
import { Beats, PLAIN_DEVICE, secondsSince } from "./site.ts";
import type { Cases, Site } from "./site.ts";

/** A node hangs while its role keeps writing to a disk without a fence. QEMU exits when a watchdog resets it. */

const numbered = (identity: string): string =>
  `udevadm settle; grep -l ${identity} /sys/class/watchdog/*/identity | sed 's|.*/\\(watchdog.*\\)/.*|/dev/\\1|'`;

/** Each script prints the device. The driver for IPMI needs /dev/watchdog, which the card has taken at the boot. */
const DRIVERS = {
  iTCO_wdt: numbered("iTCO_wdt"),
  i6300esb: `modprobe i6300esb; ${numbered("i6300ESB")}`,
  ipmi_watchdog: "modprobe -r i6300esb; modprobe ipmi_watchdog; udevadm settle; ls /dev/watchdog",
} as const;

/** systemd and the service no longer run. The kernel and the role do. */
const HANG =
  "for group in init.scope system.slice/muster.service; do echo 1 > /sys/fs/cgroup/$group/cgroup.freeze; done";

/** Makes this the watchdog of n1 for the time of `body`. @param script one of {@link DRIVERS} */
async function withWatchdog(site: Site, script: string, body: () => Promise<void>): Promise<void> {
  await site.muster(`node set n1 Watchdog=${await sh(site.n1, script)} TrustVirtualWatchdog=yes`);
  await body();
  await site.muster("node set n1 Watchdog= TrustVirtualWatchdog=no");
}

async function hangOwner(site: Site): Promise<void> {
  const { n1, n2 } = site;
  const beats = new Beats("watchdog");
  await sh(n2, `muster disk show plain > /dev/null 2>&1 || muster disk add plain ${PLAIN_DEVICE} --driver plain`);
  const program = beats.program("echo $host >> /srv/plain/log && sync /srv/plain/log");
  await site.withRole("writer", `--disk plain:/srv/plain ${program}`, async () => {
    const stated = await until("n1 has promised", async () => (await site.role("writer"))?.failoverTime?.waitMs);
    await until("the role writes", () => beats.countOf(n1) > 0);
    await sh(n1, HANG);
    const [hungMs, beatsAtHang] = [performance.now(), beats.countOf(n1)];
    await until("n1 is reset, or its role runs on n2", () => !n1.isOn || beats.countOf(n2) > 0, { everyMs: 100 });
    report(
      `n1 was reset after ${secondsSince(hungMs)}, and had written ${beats.countOf(n1) - beatsAtHang} more times.`,
    );
    const mounts = await sh(n2, "cat /proc/mounts");
    checkSafety("two owners", () =>
      assert.ok(!n1.isOn && !mounts.includes("/srv/plain"), "n2 did not await the reset"),
    );
    await until("the role writes on n2", () => beats.countOf(n2) > 0, { everyMs: 100 });
    report(`The role wrote on n2 after ${secondsSince(hungMs)}. The stated wait was ${stated / 1_000} s.`);
    const stored = Number(await sh(n2, "grep -c n1 /srv/plain/log; : > /srv/plain/log"));
    checkSafety("lost write", () => assert.ok(stored >= beats.countOf(n1), `${stored} of ${beats.countOf(n1)} lines`));
  });
}

/** The TCO timer is the one that takes twice its timeout. */
async function measureReset(site: Site): Promise<void> {
  const { n1, n2, lab } = site;
  await site.muster("node drain n1");
  await assert.rejects(sh(n2, "muster node test-watchdog n1"), /To confirm, add --yes/);
  const testing = sh(n2, "muster node test-watchdog n1 --yes --json", { limitMs: 1_800_000 });
  await Promise.race([testing, until("n1 is reset", () => !n1.isOn, { everyMs: 100 })]);
  await lab.powerOn(n1.name);
  const { measured, message } = JSON.parse(await testing) as WatchdogTestOutcome;
  report(message!);
  assert.ok(measured!.ranMs > 1.5 * measured!.timeoutMs);
  assert.match(await sh(n2, "muster node show n1"), /In a test on .*, it reset the machine after/);
  await site.muster("node resume n1");
}

export const watchdogCases: Cases = {
  "watchdog/measure": (site) => withWatchdog(site, DRIVERS.iTCO_wdt, () => measureReset(site)),
  ...Object.fromEntries(
    Object.entries(DRIVERS).map(([driver, script]) => [
      `watchdog/${driver}`,
      (site: Site) => withWatchdog(site, script, () => hangOwner(site)),
    ]),
  ),
};
