import assert from "node:assert/strict";
import { test } from "node:test";
import { ResourceStatus } from "../../src/model/states.ts";
import type { ResourceView } from "../../src/model/views.ts";
import { sleepMs } from "../../src/platform/clock.ts";
import { checkSafety } from "../support/safety.ts";
import { sh } from "../support/sh.ts";
import { Site } from "./support/site.ts";
import { SUBJECTS, installOn, installShared } from "./support/type-subjects.ts";
import type { Case, Subject } from "./support/type-subjects.ts";

/** One suite for all resource types. Each type is a role of the same cluster, and all begin on n2. */

const SLOW_MS = 15_000;
const POLL_MS = 500;
const POLLS = { LooksAlivePollInterval: POLL_MS, IsAlivePollInterval: POLL_MS };
/** A task whose run lasts is "still under way" at each next time, which is not what this suite is about. */
const QUIET = { EmbeddedFailureAction: 0 };

function each(one: Case | null, action: (subject: Subject) => unknown): Promise<unknown> {
  const subjects = SUBJECTS.filter(({ exceptions }) => one === null || exceptions[one] === undefined);
  return Promise.all(subjects.map(async (subject) => action(subject)));
}

function resourceOf({ cluster }: Site, { name }: Subject): Promise<ResourceView> {
  return cluster.api("n1").get(`/v1/resources/${name}-resource`);
}

async function create(site: Site, { name, type, values, provider }: Subject): Promise<void> {
  await site.post("n1", "/groups", { name, preferredOwners: ["n2"] });
  const needed = { name: `${name}-provider`, group: name, ...provider };
  if (provider !== undefined) await site.post("n1", "/resources", needed);
  await site.post("n1", "/resources", {
    name: `${name}-resource`,
    group: name,
    type,
    properties: { ...POLLS, ...QUIET },
    privateProperties: values(site),
    ...(provider === undefined ? {} : { dependency: `[${needed.name}]` }),
  });
}

/** Until the role is online there, and its workload has added these lines to its journal, and no others. */
async function untilOnline(site: Site, subject: Subject, on: string, journal: readonly string[]): Promise<void> {
  await site.cluster.untilOnline("n1", subject.name, { on });
  if (subject.hasJournal !== true) return;
  const lines = (): string[] => site.journal(subject.name);
  await site.cluster.until(`the workload of ${subject.name}`, async () => lines().at(-1) === `started ${on}`);
  assert.deepEqual(lines().slice(-journal.length), journal, subject.type);
}

async function assertNoFailure(site: Site): Promise<void> {
  const events = await site.events("n1", "ResourceFailed", "ResourceKilled", "StopFailed");
  assert.deepEqual(
    events.map(({ text }) => text),
    [],
  );
}

async function slowStart(site: Site): Promise<void> {
  site.setDelays(SLOW_MS, 0);
  await each(null, ({ name }) => site.post("n1", `/groups/${name}/online`));
  await sleepMs(SLOW_MS / 2);
  await each("slow start", async (subject) => assert.equal((await resourceOf(site, subject)).state, "OnlinePending"));
  await each(null, (subject) => untilOnline(site, subject, "n2", ["started n2"]));
  await assertNoFailure(site);
}

async function hold(site: Site): Promise<void> {
  const { cluster } = site;
  await each("hold", async (subject) => {
    const { name, sickness } = subject;
    const isFailing = async (): Promise<boolean> =>
      (Number((await resourceOf(site, subject)).properties["StatusInformation"]) & ResourceStatus.CheckFailed) !== 0;
    await site.post("n2", `/groups/${name}/hold`, { isOnHold: true });
    await sickness!.begin(site, cluster.host("n2"));
    await cluster.until(`the check of ${name} fails`, isFailing);
    // Far more than HealthCheckThreshold.
    await sleepMs(10 * POLL_MS);
    assert.ok(await isFailing(), name);
    await sickness!.end(site, cluster.host("n2"));
    await cluster.until(`the check of ${name} passes`, async () => !(await isFailing()));
    await site.post("n2", `/groups/${name}/hold`, { isOnHold: false });
    assert.equal((await resourceOf(site, subject)).state, "Online", name);
    if (subject.hasJournal === true) assert.deepEqual(site.journal(name), ["started n2"]);
  });
  await assertNoFailure(site);
}

async function slowStop(site: Site): Promise<void> {
  site.setDelays(0, SLOW_MS);
  await site.cluster.muster("n1", "cluster", "stop");
  await each("slow stop", ({ name }) => assert.deepEqual(site.journal(name), ["started n2", "stopped n2"], name));
  assert.match(await site.cluster.muster("n1", "status"), /^STOPPED/);
  await site.cluster.muster("n1", "cluster", "start");
  await each(null, (subject) => untilOnline(site, subject, "n2", ["stopped n2", "started n2"]));
  await assertNoFailure(site);
}

async function reboot(site: Site): Promise<void> {
  const { cluster } = site;
  site.setDelays(0, SLOW_MS / 3);
  await site.shutDown("n2", "reboot");
  await cluster.lab.powerOn("n2");
  await installOn(site, cluster.host("n2"));
  await each("reboot", (subject) => untilOnline(site, subject, "n1", ["started n2", "stopped n2", "started n1"]));
  await cluster.untilUp("n1", 2);
  await assertNoFailure(site);
}

async function copyByHand(site: Site): Promise<void> {
  const { cluster } = site;
  site.setDelays(0, 0);
  await each("copy by hand", async (subject) => {
    const { name, copy, address } = subject;
    const owner = cluster.host("n1");
    await site.post("n1", `/groups/${name}/offline`);
    await cluster.until(`${name} is offline`, async () => (await cluster.group("n1", name)).state === "Offline");
    await copy!.start(site, owner);
    await site.post("n1", `/groups/${name}/online`);
    if (copy!.stop !== undefined) {
      await cluster.until(`${name} has given way to the copy`, async () => {
        const { state, reason } = await cluster.group("n1", name);
        const elsewhere = address === undefined ? "" : await sh(cluster.host("n2"), `ip -o address show to ${address}`);
        checkSafety("two owners", () => assert.match(elsewhere, /^$|tentative/, `${address} is on both nodes`));
        return state === "Failed" || reason.rule === "unmanaged copy";
      });
      await copy!.stop(site, owner);
      await site.post("n1", `/groups/${name}/online`);
    }
    if (address !== undefined) return void (await cluster.untilOnline("n1", name));
    await untilOnline(site, subject, "n1", ["started n1", "stopped n1", "started n1", "stopped n1", "started n1"]);
  });
}

test("every resource type", (t) =>
  Site.with(2, async (site) => {
    installShared(site);
    await Promise.all(site.cluster.lab.hosts.map((host) => installOn(site, host)));
    for (const subject of SUBJECTS) await create(site, subject);
    await t.test("comes online after a start of 15 s", () => slowStart(site));
    await t.test("keeps running through failed checks on hold", () => hold(site));
    await t.test("gets 15 s to stop", () => slowStop(site));
    await t.test("stops in order when its owner reboots", () => reboot(site));
    await t.test("never runs beside a copy that was started by hand", () => copyByHand(site));
  }));
