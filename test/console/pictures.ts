import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { onAllPages } from "./support/all-pages.ts";
import type { Visitor } from "./support/browser.ts";
import { ERRANDS, withOffice } from "./support/errands.ts";
import { breakDown, furnish, OBJECTS } from "./support/furnish.ts";
import { runUpdate } from "./support/update-run.ts";

/**
 * Takes the pictures in docs/console, at a lab cluster: `node test/console/pictures.ts`, as root. With a directory as
 * its argument, it also saves every page there, on a desktop and a phone, in a healthy and in a broken cluster.
 */

const DOCS = fileURLToPath(new URL("../../docs/console/", import.meta.url));
const DESKTOP = { width: 1440, height: 900, colorScheme: "light" } as const;
const PHONE = { width: 390, height: 800, colorScheme: "dark" } as const;
/** For the answers that a page asks for after its first ones. */
const REST_MS = 600;

async function save({ page }: Visitor, path: string, screen: typeof DESKTOP | typeof PHONE = DESKTOP): Promise<void> {
  const { width, height, colorScheme } = screen;
  await page.setViewportSize({ width, height });
  await page.emulateMedia({ colorScheme });
  await sleep(REST_MS);
  await page.screenshot({ path });
}

async function take(root: Visitor, name: string, path: string): Promise<void> {
  await root.page.setViewportSize(DESKTOP);
  await root.goto(path);
  await save(root, join(DOCS, `${name}.png`));
}

async function takeAll(root: Visitor, directory: string, objects: readonly string[]): Promise<void> {
  mkdirSync(directory, { recursive: true });
  let number = 100;
  await onAllPages(root, objects, async (path) => {
    const name = join(directory, `${number++}${path.replace(/\W+/g, "-")}`);
    await save(root, `${name}.png`);
    await save(root, `${name}-phone.png`, PHONE);
    await root.page.setViewportSize(DESKTOP);
  });
}

const [, , directory] = process.argv;
await withOffice(async (desk) => {
  const { root } = desk;
  for (const [, run] of ERRANDS) await run(desk);
  await furnish(desk);
  if (directory !== undefined) await takeAll(root, join(directory, "healthy"), OBJECTS);
  await take(root, "role", "/roles/db");
  await take(root, "settings", "/roles/db/settings?of=db+database");
  await take(root, "screen", "/machines/desktop/screen");
  const failover = await breakDown(desk);
  if (directory !== undefined) await takeAll(root, join(directory, "broken"), [...OBJECTS, failover, "/roles/report"]);
  await take(root, "map", "/map");
  await take(root, "timeline", "/timeline?range=15min");
  await take(root, "failover", failover);
  await take(root, "overview", "/");
  await save(root, join(DOCS, "overview-phone.png"), PHONE);
});
await runUpdate((root) => save(root, join(DOCS, "updates.png")));
