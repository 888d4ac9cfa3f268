import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { FEW_ROLES, FULL_UPDATE, UpdateSite } from "../lab/support/update-site.ts";
import { localShell } from "../support/sh.ts";
import { installPowerShell, runScript } from "./pwsh.ts";

test("PowerShell follows an update run while the nodes reboot", { skip: installPowerShell() }, (context) =>
  UpdateSite.with(FEW_ROLES.slice(0, 1), async (site) => {
    const home = mkdtempSync(join(tmpdir(), "muster-powershell-"));
    context.after(() => rmSync(home, { recursive: true }));
    const file = join(home, "connections.json");
    const addresses = ["n1", "n2", "n3"].map((node) => `unix:${site.cluster.socket(node)}`);
    writeFileSync(file, JSON.stringify({ office: { addresses } }), { mode: 0o600 });
    await site.repository.publish(2, FULL_UPDATE);
    const bootId = site.bootId("n1");

    await runScript(localShell({ PATH: process.env["PATH"], HOME: home }), ["updating.ps1"], {
      MUSTER_CONNECTIONS: file,
    });

    assert.notEqual(site.bootId("n1"), bootId);
  }),
);
