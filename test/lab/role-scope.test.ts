import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { PROGRAMS_SCOPE, ROLE_SLICE_DIRECTORY } from "../../src/platform/role-slice.ts";
import { checkSafety } from "../support/safety.ts";
import { sh } from "../support/sh.ts";
import { until } from "../support/until.ts";
import { inHost, installUnit } from "./support/units.ts";
import { withLab } from "./support/with-lab.ts";

const SCOPE = `${ROLE_SLICE_DIRECTORY}/${PROGRAMS_SCOPE}`;
const source = (path: string): string => JSON.stringify(new URL(`../../src/${path}`, import.meta.url).href);
/** A stand-in for the service in the real unit. Its role has no token and no guard, so only the scope kills it. */
const SERVICE = `
import { spawn } from "node:child_process";
import { amongRoles } from ${source("platform/priority.ts")};
import { keepRoleScope } from ${source("platform/role-scope.ts")};
import { leaveServiceUnit } from ${source("resources/systemd/own-scope.ts")};
await (process.argv[2] === "guests" ? leaveServiceUnit() : keepRoleScope(console.error));
const [program, ...args] = amongRoles(["sleep", "9000"], false);
spawn(program, args, { detached: true, stdio: "ignore" });`;

test("the scope of the roles is killed with the unit of the service", (t) =>
  withLab({ hosts: ["n1"], hasSystemd: true }, async (lab) => {
    const host = lab.host("n1");
    installUnit(host);
    writeFileSync(inHost(host, "/run/service.mjs"), SERVICE);
    const file = inHost(host, "/etc/systemd/system/muster.service");
    const unit = readFileSync(file, "utf8")
      .replaceAll(/^(Condition|Type=|Watchdog|Restart|Wants=|ExecStopPost=.*service clean).*$/gm, "")
      .replace(/^ExecStart=.*/m, `ExecStart=${process.execPath} /run/service.mjs`);
    const role = (): Promise<string> => sh(host, "pgrep -fx 'sleep 9000' || true");
    const sentinel = (): Promise<string> => sh(host, `cat ${SCOPE}/sentinel/cgroup.procs`);
    const killSentinel = `echo 1 > ${SCOPE}/sentinel/cgroup.kill`;
    const start = async (text: string): Promise<void> => {
      writeFileSync(file, text);
      await sh(host, "systemctl daemon-reload; systemctl restart muster");
      const id = await until("the role runs", async () => (await role()) || null);
      assert.equal(await sh(host, `cat ${SCOPE}/copies/cgroup.procs`), id);
    };

    await t.test("by its sentinel, which is replaced if it dies", async () => {
      // systemd delays these commands while a process of the unit cannot be killed.
      await start(unit.replaceAll(/^ExecStopPost=.*$/gm, ""));
      const first = await sentinel();
      await sh(host, killSentinel);
      await until("another sentinel runs", async () => ![first, ""].includes(await sentinel()));
      assert.notEqual(await role(), "");
      await sh(host, "systemctl kill -s STOP muster; systemctl kill -s KILL muster || :");
      await until("the role is gone", async () => (await role()) === "");
    });

    await t.test("without a sentinel by the unit, before that disarms the watchdog", async () => {
      const count = `ExecStopPost=-/bin/sh -c 'pgrep -cfx "sleep 9000" > /run/left'`;
      await start(unit.replace(/^ExecStopPost=.*printf V.*$/m, count));
      await sh(
        host,
        `rm -f /run/left; systemctl kill -s STOP muster; ${killSentinel}; systemctl kill -s KILL muster || :`,
      );
      const left = await until("the unit has stopped", async () => (await sh(host, "cat /run/left || :")) || null);
      checkSafety("two owners", () => assert.equal(left, "0"));
    });

    await t.test("but that of kept guests only with the scope of their monitor", async () => {
      writeFileSync(file, unit.replace(/^ExecStart=(.*)/m, "ExecStart=/bin/sh -c '$1 guests & exec sleep 9001'"));
      await sh(host, "systemctl daemon-reload; systemctl restart muster");
      const id = await until("the guest runs", async () => (await role()) || null);
      const scope = /roles\.slice\/(muster-machines-\d+)-guests\.scope/.exec(
        await sh(host, `cat /proc/${id}/cgroup`),
      )![1];
      assert.equal(await sh(host, `systemctl show --value -p CPUWeight ${scope}.scope`), "1000");
      await sh(host, "systemctl stop muster");
      assert.equal(await role(), id);
      await sh(host, `systemctl kill -s KILL ${scope}.scope || :`);
      await until("the guest is gone", async () => (await role()) === "");
    });
  }));
