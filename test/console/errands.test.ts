import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { IS_SAMPLE } from "../support/sample.ts";
import { onAllPages } from "./support/all-pages.ts";
import type { Visitor } from "./support/browser.ts";
import { ERRANDS, withOffice } from "./support/errands.ts";
import type { Desk } from "./support/errands.ts";
import { breakDown, furnish, OBJECTS } from "./support/furnish.ts";

const DESKTOP = { width: 1440, height: 900 };
const PHONE = { width: 390, height: 800 };

/** A test for each page: axe finds nothing, and it is not too wide for a phone. */
async function checkPages(
  context: TestContext,
  root: Visitor,
  objects: readonly string[],
  colorScheme: "light" | "dark",
) {
  const { page } = root;
  await page.emulateMedia({ colorScheme });
  await onAllPages(root, objects, (path) =>
    context.test(`${path}, ${colorScheme}`, async () => {
      const violations = await root.violations();
      await page.setViewportSize(PHONE);
      // Charts follow the window in the next frame.
      await page.evaluate("new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))");
      const width = await page.evaluate<number>("document.documentElement.scrollWidth");
      await page.setViewportSize(DESKTOP);
      assert.deepEqual({ violations, width }, { violations: [], width: PHONE.width });
    }),
  );
}

/** Stops at the first failure, because each errand builds on those before it. @returns whether all were done */
async function runErrands(context: TestContext, desk: Desk): Promise<boolean> {
  for (const [name, run] of ERRANDS) {
    let isDone = false;
    await context.test(name, async () => {
      await run(desk);
      await desk.root.accessible();
      isDone = true;
    });
    if (!isDone) return false;
  }
  return true;
}

test(
  "an administrator does the ten most common tasks on a phone",
  { skip: IS_SAMPLE && "only in the full run" },
  (context) =>
    withOffice(async (desk) => {
      await desk.root.page.setViewportSize(PHONE);
      await runErrands(context, desk);
      assert.deepEqual(desk.root.complaints, []);
    }),
);

test("an administrator sets up a cluster without the command line", (context) =>
  withOffice(async (desk) => {
    if (!(await runErrands(context, desk))) return;
    const skip = IS_SAMPLE && "only in the full run";
    await context.test("every page passes axe and fits a phone, healthy and broken", { skip }, async (pages) => {
      await furnish(desk);
      await checkPages(pages, desk.root, OBJECTS, "light");
      const affected = [await breakDown(desk), "/roles/report", "/nodes/n2", "/volumes/machines"];
      await checkPages(pages, desk.root, affected, "dark");
    });
    assert.deepEqual(desk.root.complaints, []);
  }));
