import { createInterface } from "node:readline/promises";
import { Writable } from "node:stream";
import { invalid } from "../model/errors.ts";
import { readSecret } from "./secrets.ts";

/**
 * A new password: the first line of a file, or typed twice at a terminal.
 *
 * @param file the value of the option; "-" is the standard input
 * @throws MusterError naming that option
 */
export async function newPassword(
  file: string | undefined,
  option = "--password-file",
  what = "password",
): Promise<string> {
  if (file !== undefined) return readSecret(file, option);
  if (!process.stdin.isTTY) throw invalid(option, "without a terminal, give a file, or - for the input");
  const hidden = new Writable({ write: (_bytes, _encoding, done) => done() });
  const terminal = createInterface({ input: process.stdin, output: hidden, terminal: true });
  terminal.once("SIGINT", () => process.kill(process.pid, "SIGINT"));
  const ask = (question: string): Promise<string> => {
    process.stderr.write(question);
    return terminal.question("").finally(() => process.stderr.write("\n"));
  };
  try {
    const password = await ask(`New ${what}: `);
    if (password === "") throw invalid(what, "it is empty");
    if ((await ask("Repeat it: ")) !== password) throw invalid(what, "the two differ");
    return password;
  } finally {
    terminal.close();
  }
}
