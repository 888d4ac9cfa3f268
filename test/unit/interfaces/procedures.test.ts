import assert from "node:assert/strict";
import { test } from "node:test";
import type { Cluster } from "../../../src/automation/index.ts";
import { createCluster } from "../../../src/automation/objects.ts";
import { MusterError } from "../../../src/model/errors.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { PROCEDURE_NAMES } from "../../../src/model/procedures/index.ts";
import type { ProcedureName } from "../../../src/model/procedures/index.ts";
import { slowWatchdogRow } from "./node-rows.ts";
import { rows } from "./procedure-rows.ts";
import { comparable } from "./rows.ts";
import type { Row } from "./rows.ts";
import { openSite } from "./site.ts";
import type { Site } from "./site.ts";

/** Every procedure has the same effect, error and warnings through the command line, a form and a script. */

/** Sends the request of a row. @returns the warnings that the user gets @throws MusterError */
type Interface = (site: Site, name: ProcedureName, row: Row) => Promise<readonly string[]>;

const script: Interface = async ({ client }, name, { input }) => {
  const cluster = createCluster(client) as Cluster;
  return (await cluster.Run(name, input as never)).warnings;
};

const form: Interface = async ({ forms }, name, { form: [subject, values] }) =>
  (await forms.submit(name, subject === null ? [] : [subject], values)).warnings ?? [];

/** Warnings are not marked on a terminal, so it returns all lines of the standard error. */
const commandLine: Interface = async (site, name, { line }) =>
  (await site.muster([...name.split(" "), ...parseCommandLine(line)])).split("\n");

async function send(through: Interface, name: ProcedureName, row: Row) {
  const site = openSite();
  await row.before?.(site);
  const summary = (): string => row.compares?.(site) ?? site.summary();
  const before = summary();
  const result = await through(site, name, row).then(
    (warnings) => ({ error: null, warnings }),
    (thrown: unknown) => {
      const { code, message } = MusterError.from(thrown);
      return { error: { code, message }, warnings: [] as readonly string[] };
    },
  );
  return { ...result, isChanged: summary() !== before, calls: site.calls, state: comparable(site.facade.durable()) };
}

for (const name of PROCEDURE_NAMES)
  test(name, async () => {
    const own: readonly Row[] = rows[name] ?? [];
    const isCovered = own.some(({ error }) => error === undefined) && own.some(({ error }) => error !== undefined);
    assert.ok(isCovered, `procedure-rows.ts needs a row with good input and one with rejected input for '${name}'`);
    for (const row of own) {
      const expected = await send(script, name, row);
      assert.match(expected.error?.message ?? "", row.error ?? /^$/);
      assert.equal(
        expected.isChanged,
        row.error === undefined && !row.isReading,
        `whether '${row.line}' has changed something`,
      );
      assert.match(expected.warnings.join("\n"), row.warning ?? /^$/);
      assert.deepEqual(await send(form, name, row), expected, `the form of: ${row.line}`);
      const typed = await send(commandLine, name, row);
      const warnings = typed.warnings.filter((line) => expected.warnings.includes(line));
      assert.deepEqual({ ...typed, warnings }, expected, `the command line: ${row.line}`);
    }
  });

test("node test-watchdog fails for a watchdog that takes three times its timeout", async () => {
  const { error } = await send(script, "node test-watchdog", slowWatchdogRow);
  assert.match(error?.message ?? "", /after 15.* no longer relies on this watchdog/);
});
