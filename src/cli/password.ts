import { createInterface } from "node:readline/promises";
import { Writable } from "node:stream";
import { invalid } from "../model/errors.ts";
import { readSecret } from "./secrets.ts";

/**
 * A new password: the first line of a file, or typed twice at a terminal.
 *
 * @param file the value of --password-file; "-" is the standard input
 * @throws MusterError naming that option
 */
export function newPassword(file: string | undefined): Promise<string> {
  return readPassword(file, "New password: ", true);
}

/** As {@link newPassword}, but it asks only once. */
export function existingPassword(file: string | undefined, user: string): Promise<string> {
  return readPassword(file, `Password of ${user}: `, false);
}

async function readPassword(file: string | undefined, prompt: string, isNew: boolean): Promise<string> {
  if (file !== undefined) return readSecret(file, "--password-file");
  if (!process.stdin.isTTY) throw invalid("--password-file", "without a terminal, give a file, or - for the input");
  const hidden = new Writable({ write: (_bytes, _encoding, done) => done() });
  const terminal = createInterface({ input: process.stdin, output: hidden, terminal: true });
  terminal.once("SIGINT", () => process.kill(process.pid, "SIGINT"));
  const ask = (question: string): Promise<string> => {
    process.stderr.write(question);
    return terminal.question("").finally(() => process.stderr.write("\n"));
  };
  try {
    const password = await ask(prompt);
    if (password === "") throw invalid("password", "it is empty");
    if (isNew && (await ask("Repeat it: ")) !== password) throw invalid("password", "the two differ");
    return password;
  } finally {
    terminal.close();
  }
}
