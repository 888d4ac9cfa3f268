import assert from "node:assert/strict";
import type { Lab } from "../../src/lab/lab.ts";
import { sh } from "../storage/rounds/commands.ts";
import { PATH } from "../volumes/rig.ts";
import { PLAIN_PORT, startPlainSamba } from "./plain-samba.ts";
import { addressOf } from "./scale-out.ts";
import { PASSWORD } from "./smb.ts";

/** Samba's own tests of locks and share modes, across two nodes and on one plain Samba. */

const SUITES = ["smb2.lock", "smb2.sharemode"];
/** The client's connections to it go to n1 and n2 in turn, so the two connections of a test meet different nodes. */
const BOTH = "10.77.0.99";
const LIMIT_MS = 600_000;

async function run(lab: Lab, address: string, port: number): Promise<{ passed: number; failed: string[] }> {
  const args = ["smbtorture", `//${address}/docs`, "-p", String(port), "-U", `alice%${PASSWORD}`, ...SUITES];
  const { stdout } = await lab.client.run(["sh", "-c", 'cd /run; exec "$@"', "sh", ...args], { timeoutMs: LIMIT_MS });
  const named = (pattern: RegExp): string[] => Array.from(stdout.matchAll(pattern), (match) => match[1]!);
  assert.match(stdout, /^\w+: access-sharemode/m, "the tests have not run to their end");
  return { passed: named(/^success: (\S+)/gm).length, failed: named(/^(?:failure|error): (\S+)/gm) };
}

/** Fails if a test fails across two nodes that passes on a plain Samba. */
export async function torture(lab: Lab): Promise<void> {
  const nodes = `{ 0 : ${addressOf(lab, "n1")}, 1 : ${addressOf(lab, "n2")} }`;
  const rule = `ip daddr ${BOTH} dnat to numgen inc mod 2 map ${nodes}`;
  await sh(lab.client, "nft -f -", {
    input: `table ip both { chain output { type nat hook output priority -100; ${rule}; }; }\n`,
  });
  await startPlainSamba(lab.host("n3"), `${PATH}/plain`);
  const [plain, across] = await Promise.all([run(lab, addressOf(lab, "n3"), PLAIN_PORT), run(lab, BOTH, 445)]);
  for (const [name, { passed, failed }] of Object.entries({ "on a plain Samba": plain, "across two nodes": across }))
    console.log(`smbtorture ${name}: ${passed} passed; failed: ${failed.join(", ") || "none"}`);
  assert.ok(across.passed > 0);
  assert.deepEqual(
    across.failed.filter((name) => !plain.failed.includes(name)),
    [],
  );
}
