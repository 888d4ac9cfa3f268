import assert from "node:assert/strict";
import { after, test } from "node:test";
import { Launcher } from "./support/launcher.ts";
import { Sandbox } from "./support/sandbox.ts";
import { until } from "./support/until.ts";

/** A failed role is checked in policy.test.ts, and a lost quorum in database.test.ts. */

const ADDRESS = "127.0.58.1";
const sandbox = new Sandbox(ADDRESS);
after(() => sandbox.dispose());

/** One line, as the Monitoring Plugins Development Guidelines describe it. */
const FORMAT = /^MUSTER (OK|WARNING|CRITICAL|UNKNOWN) - [^|\n]+ \|( \w+=\d+;;;0(;\d+)?)+\n$/;

async function check(...args: readonly string[]): Promise<string> {
  const { stdout, exitCode } = await sandbox.muster([...args, "--check=nagios"]);
  assert.equal(FORMAT.exec(stdout)?.[1], ["OK", "WARNING", "CRITICAL", "UNKNOWN"][exitCode!], stdout);
  assert.match(stdout, FORMAT);
  return stdout;
}

test("silence is critical, and an error of the check is unknown", async () => {
  assert.match(await check("status", "--connect", `http://${ADDRESS}:1`), /CRITICAL .* reachable=0/);
  assert.match(await check("status", "--conect"), /UNKNOWN .*--conect/);
  assert.match(await check("nlb", "status", "--directory", sandbox.path("none")), /UNKNOWN/);
});

test("a healthy cluster is OK, a risk or a hold is a warning, and a stopped cluster is critical", async () => {
  const launcher = await Launcher.start(sandbox, { options: ["--address", ADDRESS, "--port", "18581"] });
  const shows = (pattern: RegExp) => until(String(pattern), async () => pattern.test(await check("status")));
  await shows(/OK - Cluster \S+ is healthy: .* quorum=1;;;0;1 nodes_up=3;;;0;3 roles_online=/);
  await launcher.muster("cluster", "hold");
  await shows(/WARNING - ON HOLD/);
  await launcher.muster("cluster", "release");
  // A role that stayed on a paused node would not be at risk, because n1 could take it.
  for (const node of ["n2", "n3"]) await launcher.muster("node", "drain", node);
  await shows(/WARNING - .*n1.* risks=[1-9]/);
  await launcher.muster("cluster", "stop");
  await shows(/CRITICAL - STOPPED/);
});
