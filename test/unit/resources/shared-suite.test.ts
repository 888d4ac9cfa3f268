import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { builtInResourceTypes } from "../../../src/model/resource-types.ts";
import { CASES, SUBJECTS, TESTED_ELSEWHERE } from "../../lab/support/type-subjects.ts";
import type { Case, Subject } from "../../lab/support/type-subjects.ts";

/** Without these, a case of test/lab/resource-types.test.ts would check nothing for a type. */
const NEEDS: Readonly<Record<Case, keyof Subject>> = {
  "slow start": "hasJournal",
  "slow stop": "hasJournal",
  reboot: "values",
  hold: "sickness",
  "copy by hand": "copy",
};

test("every built-in type takes part in every case of the shared suite, or has an exception with a reason", () => {
  for (const file of Object.values(TESTED_ELSEWHERE))
    assert.ok(existsSync(new URL(`../../../${file}`, import.meta.url)), file);
  for (const { name } of builtInResourceTypes.filter((type) => !(type.name in TESTED_ELSEWHERE)))
    assert.ok(
      SUBJECTS.some(({ type }) => type === name),
      `add ${name} to test/lab/support/type-subjects.ts`,
    );
  for (const subject of SUBJECTS)
    for (const one of CASES)
      assert.ok(
        subject[NEEDS[one]] !== undefined || (subject.exceptions[one] ?? "") !== "",
        `${subject.type} has neither '${NEEDS[one]}' nor an exception for '${one}'`,
      );
});
