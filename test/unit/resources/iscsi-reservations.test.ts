import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { Reservations, saveAll } from "../../../src/resources/iscsi-target/reservations.ts";

const LINE = "iSCSI Node: iqn.2026-01.com.example:a,i,0x00023d000001 Key: 0x2a PRgen: 0x00000000\n";

/** Plain files stand for the kernel's attributes. */
function disk(context: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), "muster-reservations-"));
  context.after(() => rmSync(directory, { recursive: true }));
  for (const name of ["pr", "reservations"]) mkdirSync(`${directory}/${name}`);
  for (const name of ["pr/res_holder", "pr/res_pr_type", "reservations/s.aptpl"])
    writeFileSync(`${directory}/${name}`, "");
  const list = (text: string): void => writeFileSync(`${directory}/pr/res_pr_registered_i_pts`, text);
  list(LINE);
  const saved = (): string => readFileSync(`${directory}/reservations/s.json`, "utf8");
  return { directory, list, saved, reservations: new Reservations(directory, directory, "s") };
}

test("a disk whose reservations cannot be saved does not keep the others from being saved", async (context) => {
  const [broken, other] = [disk(context), disk(context)];
  rmSync(`${broken.directory}/reservations/s.aptpl`);
  await assert.rejects(
    saveAll([broken.reservations, other.reservations], () => true),
    /ENOENT/,
  );
  assert.match(other.saved(), /"key":"42"/);
});

test("a save that is overtaken by the removal of its server keeps the reservations", async (context) => {
  const { reservations, list, saved } = disk(context);
  let isMapped = true;
  await reservations.save(() => isMapped);
  const late = reservations.save(() => isMapped);
  isMapped = false;
  list("");
  await late;
  assert.match(saved(), /"key":"42"/);
});
