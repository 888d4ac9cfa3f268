import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { installAdvice, METAPACKAGES } from "../../../src/model/metapackages.ts";

test("advice names the metapackage that has all the missing packages", () => {
  assert.equal(
    installAdvice("samba", "ctdb"),
    "Install samba, ctdb. With Muster's apt repository: apt install muster-file-server",
  );
  assert.equal(installAdvice("samba", "winbind"), "On Debian: apt install samba winbind");
});

test("the installation page lists each metapackage with the services that it disables", () => {
  const page = readFileSync(new URL("../../../docs/how-to/install.md", import.meta.url), "utf8").replaceAll("`", "");
  for (const [name, { purpose, conflictingUnits }] of Object.entries(METAPACKAGES)) {
    const services = conflictingUnits.map((unit) => ` ${unit.replace(".service", "")}`).join();
    assert.ok(page.includes(`| ${name} | ${purpose} |${services} |`), name);
  }
});
