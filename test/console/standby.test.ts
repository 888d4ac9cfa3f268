import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Site } from "../backups/support/sites.ts";
import { startTarget } from "../backups/support/targets.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { PATIENCE_MS } from "../support/patience.ts";
import { withDesk } from "./support/desk.ts";

/** Two sites in a real browser. */

test("the console pairs two sites, switches over, promotes and unpairs", async () => {
  using shared = mkdtempDisposableSync(join(tmpdir(), "muster-standby-"));
  await withLab({ hosts: ["n1", "far"], visible: [shared.path] }, (lab) =>
    withDesk(lab, async (visit) => {
      const target = await startTarget("directory", lab, shared.path);
      const sites = await Promise.all([
        Site.create(lab, target, "first", ["n1"]),
        Site.create(lab, target, "second", ["far"]),
      ]);
      await sites[0].muster("role create web --address 10.77.0.65 -- sleep infinity");
      await sites[0].addTarget("--verify-days 0");
      const open = async (site: Site) => {
        const visitor = await visit(/https:\S+/.exec(await site.muster("console"))![0]);
        visitor.page.setDefaultTimeout(PATIENCE_MS);
        await visitor.navigate("Backups", "Standby site");
        return visitor;
      };
      const [first, second] = [await open(sites[0]), await open(sites[1])];
      await first.reads("No standby yet");
      await first.choose("Create token");
      await first.confirm("Create token", "muster standby token", { staysOpen: true });
      const [token] = /muster-standby-1\.[\w.-]+/.exec(await first.page.locator("dialog").innerText())!;
      await first.click("button", "Close");

      await second.choose("Pair");
      await second.enter({ Token: token, Map: "10.77.0.64/28=10.77.0.80/28" });
      await second.confirm("Pair", "muster standby pair");
      await sites[1].untilReady(["web"]);
      for (const visitor of [first, second]) {
        await visitor.page.getByRole("row", { name: /^web/ }).waitFor();
        await visitor.accessible();
      }

      await second.choose("Switch over");
      await second.confirm("Switch over", "Stop the roles at 'first'");
      await first.reads("This site is the standby of 'second'.");
      await sites[0].untilReady(["web"]);

      await first.choose("Promote");
      await first.reads("What it writes meanwhile does not come here.");
      await first.field("Force").check();
      await first.confirm("Promote", "muster standby promote --force");
      await second.reads("'first' was promoted.");
      await second.accessible();

      await first.choose("Unpair");
      await first.confirm("Unpair", "muster standby unpair");
      await first.reads("No standby yet");
      assert.deepEqual([...first.complaints, ...second.complaints], []);
    }),
  );
});
