import { fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Browser, CDPSession, Page } from "playwright-core";
import { LEAN_NODE_OPTIONS } from "../src/platform/lean-process.ts";
import { openBrowser } from "../test/console/support/browser.ts";
import { goal, print, summarize } from "./report.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import type { Jobs } from "./support/console-node.ts";

/**
 * How quick the console is, in Debian's chromium, and what it costs the node: `npm run bench -- console [--json]
 * [--roles 8000] [--trials 10] [--events 100000]`. 64 nodes with 1,000 roles by default. Times of the page are those of
 * its main thread. The baseline is the same node without a console.
 */

const NODES = 64;
const TOKEN = "a-token";
const CONSOLES = 10;
const MIB = 1_048_576;
/** One hundredth of the roles changes at once. */
const PART = 0.01;
const UPDATE_GOAL_MS: Readonly<Record<number, string>> = { 1_000: "<= 16", 8_000: "<= 40" };
const WATCHED_MS = 10_000;

const { values } = parseArgs({
  options: {
    json: { type: "boolean" },
    roles: { type: "string", default: "1000" },
    trials: { type: "string", default: "10" },
    events: { type: "string", default: "100000" },
  },
});
const roles = Number(values.roles);
const trials = Math.min(40, Math.max(3, Number(values.trials)));

const printNote = (text: string): void => void process.stderr.write(`${text}\n`);
cleanUpAfterExit();
printNote(`making ${roles} roles`);
const node = fork(new URL("./support/console-node.ts", import.meta.url), [String(NODES), String(roles), TOKEN], {
  execArgv: [...LEAN_NODE_OPTIONS],
});
node.on("exit", (code) => {
  if (code !== 0) throw new Error("The node has exited.");
});
const [url] = (await once(node, "message")) as [string];
const browser = await openBrowser();

async function ask<Job extends keyof Jobs>(job: Job, ...given: Parameters<Jobs[Job]>): Promise<number> {
  node.send([job, ...given]);
  const [answer] = (await once(node, "message")) as [number];
  return answer;
}

async function open(from: Browser, path: string): Promise<{ readonly page: Page; readonly ms: number }> {
  const context = await from.newContext({ viewport: { width: 1440, height: 900 } });
  await context.request.post(`${url}/v1/session`, { headers: { authorization: `Bearer ${TOKEN}` } });
  const page = await context.newPage();
  const startedMs = performance.now();
  await page.goto(url + path);
  await page.locator(".squares a, .crowd").first().waitFor();
  return { page, ms: performance.now() - startedMs };
}

async function metric(session: CDPSession, name: string): Promise<number> {
  const { metrics } = await session.send("Performance.getMetrics");
  return metrics.find((one) => one.name === name)!.value;
}

/** The same browser with an answer that is no page: what the machine takes for the part that is not ours. */
async function openNothing(): Promise<number> {
  const context = await browser.newContext();
  const blank = await context.newPage();
  const startedMs = performance.now();
  await blank.goto(`${url}/v1/ready`);
  const ms = performance.now() - startedMs;
  await context.close();
  return ms;
}

printNote("first pictures");
// The first one makes the files, which an installed Muster has.
await (await open(browser, "/map")).page.context().close();
const pictures: number[] = [];
const nothings: number[] = [];
for (let trial = 0; trial < trials; trial++) {
  const { page, ms } = await open(browser, "/map");
  pictures.push(ms);
  nothings.push(await openNothing());
  await page.context().close();
}

printNote("updates");
const { page } = await open(browser, "/map");
const session = await page.context().newCDPSession(page);
// Other programs take the processor, too: only what the page itself took counts.
await session.send("Performance.enable", { timeDomain: "threadTicks" });
const count = Math.ceil(roles * PART);
const updates: number[] = [];
const shown = (offline: number) =>
  page.waitForFunction((wanted: number) => {
    const { document } = globalThis as unknown as { document: { querySelectorAll(query: string): { length: number } } };
    return document.querySelectorAll(".squares .mark.off").length === wanted;
  }, offline);
for (let trial = 0; trial < trials; trial++) {
  await sleep(1_200);
  const before = await metric(session, "TaskDuration");
  const offline = await ask("change", count);
  await sleep(400);
  updates.push(((await metric(session, "TaskDuration")) - before) * 1_000);
  await shown(offline);
}

printNote(`${values.events} changes`);
const heapMiB = async (): Promise<number> => {
  await session.send("HeapProfiler.collectGarbage");
  return (await metric(session, "JSHeapUsedSize")) / MIB;
};
const heapBefore = await heapMiB();
const reported = await ask("churn", count, Number(values.events));
await sleep(1_500);
const heapAfter = await heapMiB();
await page.context().close();

printNote(`${CONSOLES} consoles`);
const alone = await ask("load", WATCHED_MS);
for (let number = 0; number < CONSOLES; number++) await open(browser, "/map");
await sleep(2_000);
const watched = await ask("load", WATCHED_MS);
await browser.close();
node.disconnect();

const label = `${NODES} nodes x ${roles.toLocaleString("en")} roles`;
const picture = summarize(`${label}: first picture of the map`, "ms", pictures);
const update = summarize(`${label}: update, ${count} roles change`, "ms", updates);
const results = [
  picture,
  summarize("baseline, an answer without a page", "ms", nothings),
  update,
  summarize(`${label}: memory of the page`, "MiB", [heapBefore, heapAfter]),
  summarize("the node without a console, one change a second", "% of a core", [alone]),
  summarize(`the same with ${CONSOLES} consoles`, "% of a core", [watched]),
];
const goals = [
  goal(`${label}: first picture, median, ms`, picture.median, "<= 1000"),
  goal(`${label}: update, median, ms`, update.median, UPDATE_GOAL_MS[roles] ?? "<= 40"),
  goal(`${label}: more memory after ${reported.toLocaleString("en")} changes, MiB`, heapAfter - heapBefore, "<= 2"),
  goal(`${CONSOLES} consoles, % of a core of the node`, watched - alone, "<= 1"),
];
print("console", results, goals, values.json ?? false);
