import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { withinMs } from "../platform/clock.ts";
import type { Examiner, Step } from "../service/validation/examiner.ts";
import type { Contact } from "../service/validation/observe.ts";
import type { Fact } from "../service/validation/rules/facts.ts";
import { sshArguments } from "./over-ssh.ts";
import type { SshOptions } from "./over-ssh.ts";

/** Both ends of a validation over ssh: one line of JSON for each step, and one for its answer. */

/** A login script may print other lines. */
const MARK = "muster-validate-1 ";
/** Includes the time to type a password. */
const ANSWER_LIMIT_MS = 60_000;
const OUTPUT_MAX = 16 * 1_048_576;
const ERRORS_MAX = 300;

/** Answers the steps on standard input until it is closed. */
export async function serveSteps(examiner: Examiner): Promise<void> {
  try {
    for await (const line of createInterface({ input: process.stdin }))
      process.stdout.write(`\n${MARK}${JSON.stringify(await examiner.answer(JSON.parse(line) as Step))}\n`);
  } finally {
    examiner.close();
  }
}

/** Starts the examiner of another machine. Resolves when it answers, or has failed to. */
export async function contactOverSsh(host: string, { sshOption }: SshOptions): Promise<Contact & { close(): void }> {
  const ssh = spawn("ssh", sshArguments(host, ["validate", "--serve"], { sshOption }));
  const waiting: ((answer: Fact<unknown>) => void)[] = [];
  let ended: { readonly problem: string } | null = null;
  let errors = "";
  let bytes = 0;
  const end = (problem: string): void => {
    ended ??= { problem };
    ssh.kill();
    for (const resolve of waiting.splice(0)) resolve(ended);
  };
  ssh.on("error", (error) => end(`ssh cannot be started (${error.message})`));
  ssh.on("close", (code) => end(`ssh exited with ${code} (${errors.trim()})`));
  // The exit status of ssh is more informative than a write error.
  ssh.stdin.on("error", () => undefined);
  ssh.stderr.on("data", (chunk: Buffer) => (errors = `${errors}${chunk.toString()}`.slice(-ERRORS_MAX)));
  ssh.stdout.on("data", (chunk: Buffer) => (bytes += chunk.length) > OUTPUT_MAX && end("it sent too much"));
  createInterface({ input: ssh.stdout }).on("line", (line) => {
    if (line.startsWith(MARK)) waiting.shift()?.(parseAnswer(line.slice(MARK.length)));
  });
  const answer = async (step: Step): Promise<Fact<unknown>> => {
    if (ended !== null) return ended;
    const answered = new Promise<Fact<unknown>>((resolve) => waiting.push(resolve));
    ssh.stdin.write(`${JSON.stringify(step)}\n`);
    if ((await withinMs(answered, ANSWER_LIMIT_MS, null)) === null) end("it does not answer over ssh");
    return answered;
  };
  await answer({ name: "clock", about: null });
  return { name: host, answer, close: () => end("the validation is over") };
}

function parseAnswer(text: string): Fact<unknown> {
  try {
    const answer = JSON.parse(text) as Fact<unknown>;
    return "value" in answer ? answer : { problem: String(answer.problem) };
  } catch {
    return { problem: "its answer cannot be read" };
  }
}
