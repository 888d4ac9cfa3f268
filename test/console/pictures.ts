import { writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { Failover } from "../../src/model/failovers.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { withLab } from "../lab/support/with-lab.ts";
import type { Visitor } from "./support/browser.ts";
import { withDesk } from "./support/desk.ts";

/** Takes the pictures of docs/console at a lab cluster that has had a bad day: `npm run docs:console`, as root. */

const DIRECTORY = new URL("../../docs/console/", import.meta.url);
const SIZES = [
  { device: "desktop", ending: "", width: 1280, height: 720, colorScheme: "light" },
  { device: "tablet", ending: "-tablet", width: 768, height: 900, colorScheme: "light" },
  { device: "phone", ending: "-phone", width: 390, height: 800, colorScheme: "dark" },
] as const;
/** For the answers that a page asks for after its first ones. */
const REST_MS = 500;
const gallery = [
  "# The console on a desktop, a tablet and a phone",
  "Made by `npm run docs:console`. [The guide](../console.md) explains the pages.",
];

async function take(root: Visitor, name: string, path: string): Promise<void> {
  await root.goto(path);
  await sleep(REST_MS);
  const title = await root.page.locator("h1").innerText();
  for (const { ending, width, height, colorScheme } of SIZES) {
    await root.page.setViewportSize({ width, height });
    await root.page.emulateMedia({ colorScheme });
    await root.page.screenshot({ path: fileURLToPath(new URL(`${name}${ending}.png`, DIRECTORY)) });
  }
  const images = SIZES.map(
    ({ device, ending }) => `<img src="${name}${ending}.png" alt="${title}, ${device}" height="260">`,
  );
  gallery.push(`## ${title}`, images.join("\n"));
}

await withLab({ hosts: 3 }, async (lab) => {
  const cluster = await LabCluster.create(lab);
  const type = (line: string, host = "n1"): Promise<string> => cluster.muster(host, ...line.split(" "));
  for (const site of ["Berlin", "Hamburg"]) await type(`site create ${site} --type site`);
  for (const words of ["n1 --site Berlin", "n2 --site Berlin", "n3 --site Hamburg"]) await type(`node set ${words}`);
  await type("role create web --address 10.77.0.100 --preferred-owners n2 -- /bin/sleep 9999");
  for (const role of ["mail", "dns", "files", "print", "wiki"]) await type(`role create ${role} -- /bin/sleep 9999`);
  await lab.cut("n2");
  await cluster.untilOnline("n1", "web", { notOn: "n2" });
  await lab.heal();
  await cluster.untilUp("n1", 3);
  await type("nlb create --adapter eth0 --address 10.77.0.200/24 --mode multicast --no-rules");
  for (const host of ["n2", "n3"]) {
    const { token } = await cluster.json<{ readonly token: string }>("n1", "nlb", "token");
    await type(`nlb join ${token} --adapter eth0`, host);
  }
  for (const port of [80, 443]) await type(`nlb rule create --ports ${port} --protocol tcp`);
  const failovers = await cluster.api("n1").get<readonly Failover[]>("/v1/failovers", { query: { role: "web" } });
  const { id, decidedMs } = failovers.find(({ kind }) => kind === "failover")!;
  await withDesk(lab, async (visit) => {
    const root = await visit(/https:\S+/.exec(await type("console"))![0]);
    await root.reads("Recent events");
    await take(root, "map", "/map?without=n1");
    await take(root, "role", "/roles/web");
    await take(root, "node", "/nodes/n1");
    await take(root, "timeline", `/timeline?range=15min&at=${decidedMs}`);
    await take(root, "failover", `/failovers/${id}/web`);
    await lab.cut("n1", { from: "n3", network: "net1" });
    await type("node drain n3");
    await type("role create report --no-wait -- /bin/false");
    for (const page of ["votes", "balancing", "audit", "add", "add/role", "add/node", "add/witness", "networks"])
      await take(root, page.replace("/", "-"), `/${page}`);
    await take(root, "now", "/");
  });
});
writeFileSync(new URL("README.md", DIRECTORY), `${gallery.join("\n\n")}\n`);
