import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { BUILD_FILE, otherInstalledBuild } from "../../../src/platform/installed-build.ts";

test("the installed build is where `current` points, or else in the program's own directory", (context) => {
  const directory = mkdtempSync(join(tmpdir(), "muster-installed-"));
  context.after(() => rmSync(directory, { recursive: true }));
  const install = (place: string, build: string): string => {
    mkdirSync(join(directory, place, "dist"), { recursive: true });
    writeFileSync(join(directory, place, BUILD_FILE), `${build}\n`);
    return `${join(directory, place)}/`;
  };
  const [old, next] = [install("muster-releases/a", "1+a"), install("muster-releases/b", "2+b")];
  assert.equal(otherInstalledBuild("1+a", old), null);
  symlinkSync("b", join(directory, "muster-releases", "current"));
  assert.equal(otherInstalledBuild("1+a", old), "2+b");
  assert.equal(otherInstalledBuild("2+b", next), null);
  assert.equal(otherInstalledBuild("1+a", install("npm", "3+c")), "3+c");
  assert.equal(otherInstalledBuild("1+source"), null);
});
