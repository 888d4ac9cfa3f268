import assert from "node:assert/strict";
import { test } from "node:test";
import { Backups } from "../backups/support/backups.ts";
import { startTarget } from "../backups/support/targets.ts";
import { Site } from "../lab/support/site.ts";
import { PATIENCE_MS } from "../support/patience.ts";
import { sh } from "../support/sh.ts";
import type { Visitor } from "./support/browser.ts";
import { withDesk } from "./support/desk.ts";

/** Restores in a real browser, with real restic. */

const PLACE = "/var/lib/files";
const PLAN = `${PLACE}/hr/plan 2026.ods`;

async function begin(root: Visitor, mode: string): Promise<void> {
  await root.page
    .getByRole("row", { name: /^office nightly/ })
    .getByRole("button", { name: "Restore" })
    .click();
  await root.reads("Still required: What to do.");
  assert.equal(await root.page.locator("dialog [role=alert]").count(), 0);
  await root.enter({ "What to do": mode });
  await root.field("Date").selectOption({ index: 1 });
}

test("a file is found and restored, a restore is undone, and a damaged target offers its repair", () =>
  Site.with(1, (site) =>
    withDesk(site.cluster.lab, async (visit) => {
      const { cluster, shared } = site;
      const host = cluster.host("n1");
      const backups = new Backups(cluster, await startTarget("directory", cluster.lab, shared), "n1");
      await site.disk("data").attach(host);
      await backups.muster(`disk add data ${site.disk("data").id}`);
      await backups.muster(`role create files --disk data:${PLACE} -- sleep infinity`);
      await sh(host, `mkdir -p ${PLACE}/hr/contracts; echo old > '${PLAN}'; echo a > ${PLACE}/hr/notes.txt`);
      await backups.setUp();
      await backups.muster("backup run");
      await backups.muster("role rename files office");
      await sh(host, `rm '${PLAN}'`);
      const root = await visit(((await site.post("n1", "/session/link")) as { url: string }).url);
      root.page.setDefaultTimeout(PATIENCE_MS);
      await root.navigate("Backups");

      await begin(root, "files");
      await root.click("button", "hr");
      await root.click("button", "plan 2026.ods");
      await root.accessible();
      await root.confirm("Restore", "under a new name if it exists");
      assert.equal(await sh(host, `cat '${PLAN}'; echo new > '${PLAN}'`), "old");

      await begin(root, "in-place");
      await root.confirm("Restore", "Read the backup");
      assert.equal(await sh(host, `cat '${PLAN}'`), "old");
      await root.click("button", "Undo");
      await root.confirm("Undo restore", "muster backup undo office --id");
      assert.equal(await sh(host, `cat '${PLAN}'`), "new");

      await sh(host, `rm ${backups.target.repository}/snapshots/*`);
      await backups.try("backup verify");
      await root.click("button", "List backups");
      await root.page.getByText("Missing", { exact: true }).first().waitFor();
      await root.page.getByRole("button", { name: "Repair nas" }).first().waitFor();
      await root.click("button", "Discard");
      await root.confirm("Discard former data", "muster backup discard office --id");
      await root.page.getByRole("heading", { name: "Data from before a restore" }).waitFor({ state: "hidden" });
      assert.deepEqual(root.complaints, []);
    }),
  ));
