import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { createInterface } from "node:readline";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { HOST_CLOCK_VARIABLE } from "../../src/lab/clock.ts";
import type { Lab, LabHost, PauseOptions } from "../../src/lab/lab.ts";
import { processState } from "../../src/lab/processes.ts";
import { installText } from "../../src/platform/network/gate-rules.ts";
import { nowMs } from "./support/clock.ts";
import { LabCluster } from "./support/cluster.ts";
import { withLab } from "./support/with-lab.ts";

const CLOCKS = fileURLToPath(new URL("./support/programs/clocks.ts", import.meta.url));
const DEADLINES = fileURLToPath(new URL("./support/programs/deadlines.c", import.meta.url));
const MUSTER = fileURLToPath(new URL("../../bin/muster.js", import.meta.url));
const PAUSE_MS = 2_500;
/** Shorter than the pause, so that it would elapse during it. */
const WAIT_MS = 2_000;

interface Clocks {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

function clocksOf(host: LabHost, environment: Record<string, string> = {}) {
  const child = host.spawn([process.execPath, "--disable-warning=ExperimentalWarning", CLOCKS], { environment });
  const lines = createInterface({ input: child.stdout! })[Symbol.asyncIterator]();
  const next = async (): Promise<Clocks> => JSON.parse(String((await lines.next()).value)) as Clocks;
  const ask = (line = "now"): Promise<Clocks> => (child.stdin!.write(`${line}\n`), next());
  return { ask, next };
}

async function pauseFor(lab: Lab, timeMs: number, options: PauseOptions): Promise<void> {
  await lab.pause("n1", options);
  await sleep(timeMs);
  await lab.resume("n1");
}

/** How much less the monotonic clock has advanced than the time of day. */
function lostMs(before: Clocks, after: Clocks): number {
  return after.wallMs - before.wallMs - (after.monotonicMs - before.monotonicMs);
}

async function answers(lab: Lab, address: string): Promise<boolean> {
  return (await lab.host("n2").run(["ping", "-c", "1", "-W", "0.3", "-q", address])).code === 0;
}

function untilAnswers(lab: Lab, address: string): Promise<void> {
  return new LabCluster(lab).until(`${address} answers`, () => answers(lab, address));
}

describe("a host that is paused as a whole machine", () => {
  it("loses the pause on its monotonic clock, in its timers and in its gate", async () => {
    await withLab({ hosts: 2, hasOwnClocks: true }, async (lab) => {
      const n1 = lab.host("n1");
      const [timer, wait, other] = [clocksOf(n1), clocksOf(n1), clocksOf(lab.host("n2"))];
      const recorder = clocksOf(n1, { [HOST_CLOCK_VARIABLE]: "1" });
      const before = await Promise.all([timer.ask(), wait.ask(), other.ask(), recorder.ask()]);
      const armedMs = nowMs();
      const arm = `add element inet gate slot3 { ipv4 timeout 50s, ipv6 timeout 60s }`;
      assert.equal((await n1.run(["nft", "-f", "-"], { input: `${installText("gate", [], [])}\n${arm}\n` })).code, 0);
      await Promise.all([timer.ask(`timer ${WAIT_MS}`), wait.ask(`wait ${WAIT_MS}`)]);
      await pauseFor(lab, PAUSE_MS, { machine: true });
      const { stdout } = await n1.run(["nft", "list", "set", "inet", "gate", "slot3"]);
      const leftS = Number(/ipv6 timeout \w+ expires (\d+)s/.exec(stdout)?.[1]) + 1;
      assert.ok(leftS * 1_000 > 60_000 - (nowMs() - armedMs) + PAUSE_MS / 2, stdout);
      const after = await Promise.all([timer.next(), wait.next(), other.ask(), recorder.ask()]);
      for (const index of [0, 1] as const) {
        assert.ok(lostMs(before[index], after[index]) > PAUSE_MS / 2, JSON.stringify({ before, after }));
        assert.ok(after[index].monotonicMs - before[index].monotonicMs >= WAIT_MS, JSON.stringify({ before, after }));
      }
      for (const index of [2, 3] as const) assert.ok(Math.abs(lostMs(before[index], after[index])) < PAUSE_MS / 2);
      // Programs that are started after the pause.
      const deadlines = await n1.run(["sh", "-c", 'cc -pthread -o /run/deadlines "$0" && /run/deadlines', DEADLINES]);
      assert.equal(deadlines.stdout, "done\n", deadlines.stderr);
      assert.ok(lostMs(before[0], await clocksOf(n1).ask()) > PAUSE_MS / 2);

      await pauseFor(lab, PAUSE_MS / 2, { machine: true, clockRuns: true });
      assert.ok(Math.abs(lostMs(after[1], await wait.ask())) < PAUSE_MS / 4);
    });
  });

  it("is silent on all networks, whatever is cut or healed meanwhile", async () => {
    await withLab({ hosts: 2 }, async (lab) => {
      const muster = (...args: string[]) =>
        spawnSync(process.execPath, [MUSTER, "lab", ...args, "--name", lab.name], { encoding: "utf8" });
      assert.match(muster("pause", "n1", "--machine").stderr, /--machine --clock-runs .* muster lab up --own-clocks/s);
      assert.equal(lab.host("n1").isPaused, false);
      await untilAnswers(lab, "10.77.0.1");
      assert.equal(muster("pause", "n1", "--machine", "--clock-runs").status, 0);
      assert.equal(processState(lab.host("n1").initProcessId), "T");
      await assert.rejects(lab.pause("n1", { machine: true, clockRuns: true }), /already paused/);
      await lab.heal();
      for (const address of ["10.77.0.1", "10.78.0.1"]) assert.equal(await answers(lab, address), false);
      await lab.cut("n1", { network: "net1" });
      await lab.resume("n1");
      await untilAnswers(lab, "10.77.0.1");
      assert.equal(await answers(lab, "10.78.0.1"), false);

      await lab.pause("n1", { machine: true, clockRuns: true });
      await lab.powerOff("n1");
      await lab.powerOn("n1");
      await untilAnswers(lab, "10.77.0.1");
    });
  });
});
