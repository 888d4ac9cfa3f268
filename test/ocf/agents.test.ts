import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { isThere } from "../../scripts/testing/packages.ts";
import { IGNORE_ROOT_PROFILE } from "../support/login.ts";
import { chosenCases } from "./support/cases.ts";

/**
 * Real agents with Debian's own packages: brought online, checked, broken, restarted and stopped by a real cluster. It
 * has its own processes, network and mounts, and what is written to /etc, /run and /var is forgotten: nothing stays,
 * and agents that look for processes by their names find no stranger's.
 */
const SETUP = `
ip link set lo up
ip link add v0 type veth peer name v1
ip address add 10.77.0.1/24 dev v0
ip link set v0 up
ip link set v1 up
mount -t sysfs sysfs /sys
mount -t tmpfs tmpfs /run
mkdir -p /run/resource-agents /run/lock /run/etc /run/var /run/scratch/etc /run/scratch/var
for one in etc var; do
  mount -t overlay -o lowerdir=/$one,upperdir=/run/$one,workdir=/run/scratch/$one overlay /$one
done
${IGNORE_ROOT_PROFILE}
install -d -o redis /run/redis 2> /dev/null || true
"$@"
`;

interface Outcome {
  readonly type: string;
  readonly times: string;
  /** null = it was healthy. */
  readonly problem: string | null;
}

describe("real agents", { skip: process.getuid?.() !== 0 }, () => {
  const outcomes = new Map<string, (outcome: Outcome) => void>();
  const cases = chosenCases();
  const answers = new Map(
    cases.map(({ type }) => [type, new Promise<Outcome>((resolve) => outcomes.set(type, resolve))]),
  );
  let ended: Promise<unknown>;

  before(() => {
    const inside = fileURLToPath(new URL("support/inside.ts", import.meta.url));
    const args = ["--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child"];
    // The shell is the first process there, and reaps orphans.
    const child = spawn("unshare", [...args, "sh", "-ec", SETUP, "sh", process.execPath, inside], {
      stdio: ["ignore", "pipe", "pipe"],
    });
    let errors = "";
    child.stderr.setEncoding("utf8").on("data", (text: string) => (errors = (errors + text).slice(-4_000)));
    createInterface({ input: child.stdout }).on("line", (line) => {
      const outcome = JSON.parse(line) as Outcome;
      outcomes.get(outcome.type)?.(outcome);
    });
    ended = new Promise((resolve) =>
      child.once("close", (code) => {
        for (const [type, answer] of outcomes) answer({ type, times: "", problem: `no answer (${code}): ${errors}` });
        resolve(code);
      }),
    );
  });
  after(() => ended);

  for (const { type, needs } of cases) {
    const missing = needs.filter((program) => !isThere(program));
    test(type, { skip: missing.length > 0 && `there is no ${missing.join(", ")}` }, async (context) => {
      const { times, problem } = await answers.get(type)!;
      assert.equal(problem, null, problem ?? "");
      context.diagnostic(times);
    });
  }
});
