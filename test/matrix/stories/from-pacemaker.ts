import assert from "node:assert/strict";
import { checkSafety } from "../../support/safety.ts";
import { seconds } from "../judge.ts";
import { PacemakerSite, typedIn } from "./pacemaker-site.ts";
import { report } from "./pool-site.ts";
import { reboot, sh, until } from "./whole-site.ts";

/** docs/how-to/migrate-from-pacemaker.md on whole machines, there and back, with a reboot after each step. */

assert.ok(typedIn(/^\d\./).length <= 10);
await PacemakerSite.with(async (site) => {
  const { n1, n2 } = site;
  const measure = async (what: string, step: () => Promise<unknown>): Promise<void> =>
    report(`The longest pause of ${what} was ${seconds(await site.outageOf(step))}.`);
  await measure("the preparation", () => site.typeAll(/^1\./));
  await reboot(n2);
  const follows = async (): Promise<boolean> =>
    /Primary\/Secondary ds:UpToDate\/UpToDate/.test(await sh(n1, "cat /proc/drbd"));
  await until("the copy on n2 follows again", follows);
  await measure("the takeover", () => site.takeOver());

  await sh(n1, "crm_resource --resource data --meta --delete-parameter target-role; sleep 30");
  const refusePromotion = async (): Promise<void> => {
    const status = await sh(n1, "drbdadm up r0 || :; drbdadm primary r0 || :; cat /proc/drbd");
    checkSafety("two owners", () => assert.match(status, /ro:Secondary\/Unknown ds:Outdated/));
  };
  await refusePromotion();
  await sh(n1, "crm_resource --resource data --meta --set-parameter target-role --parameter-value Unpromoted");
  await reboot(n1, n2);
  await refusePromotion();
  await site.checkWrites();

  await measure("the join", () => site.typeAll(/^3\./));
  await measure("a move by Muster", () => site.checkAndMove());
  await measure("the way back", () => site.goBack());
});
