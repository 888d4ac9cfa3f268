import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Browser } from "playwright-core";
import { Launcher } from "../endtoend/support/launcher.ts";
import { Sandbox } from "../endtoend/support/sandbox.ts";
import { until } from "../endtoend/support/until.ts";
import { openBrowser, Visitor } from "./support/browser.ts";

/** The first five minutes with `npm start`: the role's page, the console and the terminal show the same failover. */

const ADDRESS = "127.0.74.1";
const sandbox = new Sandbox(ADDRESS);
let cluster: Launcher;
let browser: Browser;
let root: Visitor;
let client: Visitor;

before(async () => {
  [cluster, browser] = await Promise.all([
    Launcher.start(sandbox, { options: ["--address", ADDRESS, "--port", "18740"] }),
    openBrowser(),
  ]);
  root = await Visitor.open(browser, /http:\S+#muster-once-\S+/.exec(cluster.output)![0]);
  const link = root.page.getByRole("link", { name: "Open the role's page" });
  client = await Visitor.open(browser, (await link.getAttribute("href"))!);
});

after(async () => {
  await browser?.close();
  await sandbox.dispose();
});

const ownerOfWeb = async (): Promise<string> => (await cluster.group("web")).ownerNode!;

test("the owner is crashed in the console, and stays down until it is brought back", async () => {
  const owner = await ownerOfWeb();
  await client.page.locator("#chart").getByText(owner).waitFor();
  await root.click("button", `Crash ${owner}`);
  await client.reads(new RegExp(`n\\d took over from ${owner}. This page waited \\d+\\.\\d s`));
  const outage = new RegExp(`Clients waited .* ${await ownerOfWeb()} now answers instead of ${owner}`);
  await root.reads(outage);
  await root.reads("All roles are running, but not all nodes");
  assert.match(cluster.output, outage);
  assert.match(cluster.output, new RegExp(`Node ${owner} has crashed. It stays down`));
  await root.page.locator(".events").getByText(`${owner} dropped out of the cluster`).waitFor();
  for (const text of [cluster.output, await root.page.locator(".events").innerText()])
    assert.doesNotMatch(text, /\bview\b|\bvotes?\b/i);
  await Promise.all([root.accessible(), client.accessible()]);
  await root.click("button", `Bring ${owner} back`);
  await cluster.healthy();
  await root.goto("/events");
  await root.reads(/^View \d+ is active/);
  assert.deepEqual([...root.complaints, ...client.complaints], []);
});

test("the console survives the crash of its own node, keeps the last one, and brings the others back", async () => {
  await root.goto("/");
  const own = (await (await root.page.request.get(new URL("/v1/session", root.page.url()).href)).json()).node as string;
  const [other, last] = cluster.nodeNames.filter((name) => name !== own);
  const { origin } = new URL(root.page.url());
  await root.click("button", `Crash ${other}`);
  await root.page.getByRole("button", { name: `Bring ${other} back` }).waitFor();
  await root.click("button", `Crash ${own}`);
  await until("the page is at another node", () => new URL(root.page.url()).origin !== origin);
  await root.page.getByRole("button", { name: `Crash ${last}`, disabled: true }).waitFor();
  await assert.rejects(cluster.client(last!).send("POST", `/v1/demo/nodes/${last}/crash`), /the last node that runs/);
  for (const node of [own, other]) await root.click("button", `Bring ${node} back`);
  await cluster.healthy();
});
