import type { Visitor } from "./browser.ts";

async function pathsOf({ page }: Visitor, selector: string): Promise<string[]> {
  const links = await page.locator(selector).all();
  return Promise.all(links.map(async (link) => (await link.getAttribute("href"))!));
}

/**
 * Opens every page that the sidebar and the tabs lead to, and every tab of these objects.
 *
 * @param check is called when a page has loaded
 */
export async function onAllPages(
  visitor: Visitor,
  objects: readonly string[],
  check: (path: string) => Promise<void>,
): Promise<void> {
  await visitor.goto("/");
  const waiting = [...(await pathsOf(visitor, "#sidebar a:not([target])")), ...objects];
  for (const [position, path] of waiting.entries()) {
    await visitor.goto(path);
    const tabs = await pathsOf(visitor, ".tabs a");
    waiting.splice(position + 1, 0, ...tabs.filter((tab) => !waiting.includes(tab)));
    await check(path);
  }
}
