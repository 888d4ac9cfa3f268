import assert from "node:assert/strict";
import { FEW_ROLES, UpdateSite } from "../../lab/support/update-site.ts";
import { PATIENCE_MS } from "../../support/patience.ts";
import type { Visitor } from "./browser.ts";
import { withDesk } from "./desk.ts";

/**
 * Starts an update run in the browser, and follows it to its end. It has a lab of its own, because it needs machines
 * with their own root file systems.
 *
 * @param meanwhile is called when the second node has its turn
 */
export function runUpdate(meanwhile: (root: Visitor) => Promise<void>): Promise<void> {
  return UpdateSite.with(FEW_ROLES.slice(0, 1), (site) =>
    withDesk(site.cluster.lab, async (visit) => {
      await site.repository.publish(2, ["liblab1", "lab-app"]);
      const { url } = (await site.cluster.api("n1").send("POST", "/v1/session/link")) as { readonly url: string };
      const root = await visit(url);
      root.page.setDefaultTimeout(PATIENCE_MS);
      await root.navigate("Updates");
      await root.choose("Update now");
      await root.confirm("Update now", "muster update run");
      await root.page.getByRole("button", { name: "Stop update run" }).waitFor();
      await root.page.locator("summary").getByText("Updated", { exact: true }).first().waitFor();
      await meanwhile(root);
      for (const { name } of site.cluster.lab.hosts) {
        const summary = root.page.locator("summary", { hasText: name });
        await summary.getByText("Updated", { exact: true }).waitFor();
        await summary.getByText("2 updates installed").waitFor();
        assert.equal(await site.installedVersion(name, "lab-app"), 2);
      }
      await root.navigate("Activity", "Operations");
      const operations = root.page.getByRole("table", { name: "Operations" });
      await operations
        .getByRole("row", { name: /update/i })
        .getByText("Succeeded")
        .waitFor();
      assert.deepEqual(root.complaints, []);
    }),
  );
}
