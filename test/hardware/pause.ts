import assert from "node:assert/strict";
import { sleepMs } from "../../src/platform/clock.ts";
import { report } from "../matrix/stories/pool-site.ts";
import { sh, until } from "../matrix/stories/whole-site.ts";
import { checkSafety } from "../support/safety.ts";
import { orderHypervisor } from "./hypervisor.ts";
import { Beats, secondsSince } from "./site.ts";
import type { Cases, Site } from "./site.ts";

/** What docs/how-to/virtual-nodes.md promises for a node that resumes beside its successor. */

const ADDRESS = "10.77.0.60";
/** Each answer is the name of the host. */
const SERVER = `-- busybox httpd -f -p 8000 -h /etc`;

async function resumeBesideSuccessor(site: Site): Promise<void> {
  const { n1, n2, lab } = site;
  const [plain, fenced] = [new Beats("plain"), new Beats("fenced")];
  const servedBy = async (): Promise<string> =>
    (await lab.client.run(["curl", "--silent", "--max-time", "2", `http://${ADDRESS}:8000/hostname`])).stdout.trim();
  const pauseAndResume = async (): Promise<void> => {
    await site.muster("role set careful RequireFencing=yes");
    await orderHypervisor(n1, "stop");
    const pausedMs = performance.now();
    await until("n2 serves", async () => (await servedBy()) === "n2" && plain.countOf(n2) > 0, { everyMs: 500 });
    report(`n2 served ${secondsSince(pausedMs)} after the pause began.`);
    await sleepMs(20_000);
    checkSafety("two owners", () => assert.equal(fenced.countOf(n2), 0, "a role that requires fencing did not wait"));

    const beatsAtResume = plain.countOf(n1);
    await orderHypervisor(n1, "cont");
    const resumedMs = performance.now();
    const servers = new Set<string>();
    const hasRejoined = site.untilWhole().then(() => true);
    while (!(await Promise.race([hasRejoined, sleepMs(200)]))) servers.add(await servedBy());
    const late = plain.countOf(n1) - beatsAtResume;
    report(`n1 was a member ${secondsSince(resumedMs)} after it had resumed. Its old copy beat ${late} more times.`);
    checkSafety("two owners", () => assert.ok(!servers.has("n1"), "a client reached the old copy"));
    await until("the careful role is online", async () => (await site.role("careful"))?.state === "Online");
    const left = await sh(n1, "pgrep -af '[p]lain.beats|[h]ttpd -f' || :; ip -brief address");
    checkSafety("two owners", () => assert.doesNotMatch(left, new RegExp(`beats|httpd|${ADDRESS}/`)));
  };
  await site.install("busybox-static");
  await site.withRole("web", `--address ${ADDRESS} --port 8000 ${SERVER}`, () =>
    site.withRole("batch", plain.program(), () => site.withRole("careful", fenced.program(), pauseAndResume)),
  );
}

export const pauseCases: Cases = { pause: resumeBesideSuccessor };
