import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { judgeCheck, judgeEnd, judgeStart, judgeStop } from "../../src/resources/ocf/judgement.ts";
import type { Answer, Evidence } from "../../src/resources/ocf/judgement.ts";

const code = (number: number): Answer => ({ code: number, signal: null, reason: null });
const CODES = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 127] as const;

describe("what the answers of an agent are worth", () => {
  test("start and stop, by exit code", () => {
    const isHealthy = (judge: typeof judgeStart): boolean[] => CODES.map((number) => judge(code(number)) === null);
    //                                  0      1      2      3      4      5      6      7      8      9      127
    assert.deepEqual(isHealthy(judgeStart), [
      true,
      false,
      false,
      false,
      false,
      false,
      false,
      false,
      false,
      false,
      false,
    ]);
    assert.deepEqual(isHealthy(judgeStop), [true, false, false, false, false, true, false, false, false, false, false]);
    assert.equal(judgeStart(null), "the agent did not answer in time");
    assert.equal(judgeStart({ code: null, signal: "SIGSEGV", reason: null }), "the agent was killed by SIGSEGV");
    assert.equal(judgeStart({ ...code(1), reason: "no such file" }), "no such file (exit code 1 of the agent)");
  });

  test("a check, by exit code and by what became of the processes", () => {
    const table: Readonly<Record<Evidence["processes"], string>> = {
      // + alive, - failed, ? alive, but the agent reports something else
      none: "+----------",
      all: "+------?---",
      some: "+----------",
      gone: "-----------",
    };
    for (const [processes, wanted] of Object.entries(table) as [Evidence["processes"], string][]) {
      const found = CODES.map((number) => {
        const { problem, doubt } = judgeCheck(code(number), { processes, wasSilent: false });
        return problem !== null ? "-" : doubt === null ? "+" : "?";
      });
      assert.equal(found.join(""), wanted, processes);
    }
  });

  test("an agent that does not answer is asked once more, when all processes are there", () => {
    assert.equal(judgeCheck(null, { processes: "all", wasSilent: false }).problem, null);
    assert.notEqual(judgeCheck(null, { processes: "all", wasSilent: true }).problem, null);
    const killed = { code: null, signal: "SIGKILL", reason: null };
    assert.equal(judgeCheck(killed, { processes: "all", wasSilent: false }).problem, null);
    assert.notEqual(judgeCheck(null, { processes: "some", wasSilent: false }).problem, null);
    assert.notEqual(judgeCheck(null, { processes: "none", wasSilent: false }).problem, null);
  });

  test("gone is what was nothing but processes, or what the agent and the kernel agree on", () => {
    const end = { traces: [], stop: code(0), check: null, wasProcesses: false, wasRefused: false };
    assert.equal(judgeEnd(end), null);
    assert.equal(judgeEnd({ ...end, stop: code(5) }), null);
    assert.equal(judgeEnd({ ...end, stop: code(1), wasProcesses: true }), null);
    assert.equal(judgeEnd({ ...end, stop: code(1), check: code(7) }), null);
    assert.equal(judgeEnd({ ...end, stop: code(6), check: code(6), wasRefused: true }), null);
    assert.notEqual(judgeEnd({ ...end, stop: code(6), check: code(6) }), null);
    assert.match(judgeEnd({ ...end, stop: code(1), check: code(0) })!, /could not be stopped: it failed/);
    assert.match(judgeEnd({ ...end, stop: null, check: null })!, /did not answer in time/);
    assert.match(judgeEnd({ ...end, traces: ["a mount on /srv (umount /srv)"] })!, /still a mount on \/srv/);
  });
});
