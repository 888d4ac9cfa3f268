import assert from "node:assert/strict";
import { globSync } from "node:fs";
import { after, before, test } from "node:test";
import type { Browser } from "playwright-core";
import { Launcher } from "../endtoend/support/launcher.ts";
import { Sandbox } from "../endtoend/support/sandbox.ts";
import { until } from "../endtoend/support/until.ts";
import { openBrowser, Visitor } from "./support/browser.ts";

/** The documentation site as a node serves it, in a real browser. */

/** What an administrator types, and the page that answers it. */
const FAQ: Readonly<Record<string, string>> = {
  "how do I install muster": "how-to/install",
  "which ports do I need to open": "how-to/firewall",
  "add a node to the cluster": "how-to/add-remove-node",
  "replace a failed server": "how-to/replace-node",
  "two node cluster tiebreaker": "how-to/witness",
  "cluster has no quorum": "how-to/lost-quorum",
  "prevent split brain": "concepts/fencing",
  "configure stonith with ipmi": "how-to/fence-agents",
  "postgres high availability": "how-to/postgresql",
  "drbd or ceph or san": "concepts/storage",
  "create an nfs export": "how-to/file-servers",
  "live migrate a vm": "how-to/live-migration",
  "change the virtual ip": "how-to/change-ip-address",
  "put a node in maintenance": "how-to/maintenance",
  "patch nodes without downtime": "how-to/updating",
  "email notification on failover": "how-to/alerts",
  "role does not start": "how-to/troubleshooting",
  "backup cluster configuration": "how-to/configuration-backup",
  "migrating from pacemaker": "how-to/migrate-from-pacemaker",
  "load balance a web server": "how-to/nlb",
  "floating IP address": "how-to/run-program",
  "forgot admin password": "how-to/users",
  "keep two services on different nodes": "how-to/affinity",
  mysql: "how-to/database-on-disk",
  git: "how-to/configuration-file",
  "2fa": "how-to/second-factor",
  ubuntu: "concepts/not-supported",
  kubernetes: "concepts/not-supported",
  "docker compose": "how-to/containers",
  "rename node": "how-to/rename",
  "upgrade postgresql": "how-to/upgrade-postgresql",
};

const ADDRESS = "127.0.79.1";
const sandbox = new Sandbox(ADDRESS);
let browser: Browser;
let visitor: Visitor;
let site: URL;

before(async () => {
  const cluster = await Launcher.start(sandbox, { options: ["--address", ADDRESS, "--port", "18790"] });
  browser = await openBrowser();
  const [link] = /http:\S+#muster-once-\S+/.exec(cluster.output) ?? [""];
  visitor = await Visitor.open(browser, link);
  site = new URL((await visitor.page.getByRole("link", { name: "Documentation" }).getAttribute("href"))!, link);
  // A node that runs from the sources builds the site now.
  const isBuilt = async (): Promise<boolean> => !(await (await fetch(site)).text()).includes("is now building");
  await until("the site is built", isBuilt, { limitMs: 300_000 });
});

after(async () => {
  await browser.close();
  await sandbox.dispose();
});

test("the page that answers a question is among the first three search results", async (context) => {
  const { page } = visitor;
  await page.goto(site.href, { waitUntil: "networkidle" });
  await page.getByRole("button", { name: "Search" }).click();
  const [input, results] = [page.getByRole("searchbox"), page.getByRole("option").getByRole("link")];
  const missed: Record<string, unknown> = {};
  for (const [heading, answer] of Object.entries(FAQ)) {
    await input.clear();
    await results.first().waitFor({ state: "detached" });
    await input.fill(heading);
    await results.first().waitFor();
    const found = await Promise.all((await results.all()).slice(0, 3).map((one) => one.getAttribute("href")));
    const rank = found.findIndex((address) => address!.startsWith(`/docs/${answer}.html`)) + 1;
    if (rank === 0) missed[heading] = found;
    else context.diagnostic(`${rank}. ${heading}`);
  }
  assert.deepEqual(missed, {});
  assert.deepEqual(visitor.complaints, []);
});

test("every page is reachable without a login, and no link, anchor or picture is broken", async () => {
  const links = new Map([[site.href, "the console"]]);
  const files = new Map<string, string | null>();
  const broken: string[] = [];
  for (const [link, source] of links) {
    const { origin, pathname, hash } = new URL(link);
    if (origin !== site.origin) continue;
    const path = pathname.replace(/\/$/, "/index.html");
    if (!files.has(path)) {
      const response = await fetch(link);
      const body = await response.text();
      files.set(path, response.ok ? body : null);
      if (path.endsWith(".html"))
        for (const [, target] of body.matchAll(/<\w[^>]* (?:href|src)="([^"]+)"/g))
          links.set(new URL(target!, link).href, path);
    }
    const wanted = hash === "" ? "" : ` id="${decodeURIComponent(hash.slice(1))}"`;
    if (files.get(path)?.includes(wanted) !== true) broken.push(`${source}: ${pathname}${hash}`);
  }
  assert.deepEqual(broken, []);
  const pages = globSync("docs/**/*.md").map((file) => `/${file.replace(/md$/, "html")}`);
  assert.deepEqual(new Set([...files.keys()].filter((path) => path.endsWith(".html"))), new Set(pages));
});

test("files outside the site are not served", async () => {
  for (const path of ["..%2Fconsole%2Findex.html", "assets/..%2F..%2F..%2Fpackage.json", "missing.html"])
    assert.equal((await fetch(new URL(path, site))).status, 404, path);
});
