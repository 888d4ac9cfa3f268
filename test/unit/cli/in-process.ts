import { createApi } from "../../../src/api/server.ts";
import { createProgram } from "../../../src/cli/program.ts";
import { run } from "../../../src/cli/run.ts";
import { MusterError } from "../../../src/model/errors.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { noteAdvice } from "../../support/advice.ts";
import { FacadeOfCore } from "../api/facade.ts";

/** The command, the API and the core in the process of a test: a command takes milliseconds. */
export interface InProcess {
  readonly facade: FacadeOfCore;
  /** @param line what follows "muster" @returns all that it prints, including an error */
  muster(line: string): Promise<string>;
  close(): Promise<void>;
}

export async function openInProcess(): Promise<InProcess> {
  const facade = new FacadeOfCore();
  const api = await createApi(facade, { token: "a-token" });
  process.env["MUSTER_CONNECT"] = await api.listen({ host: "127.0.0.1", port: 0 });
  process.env["MUSTER_TOKEN"] = "a-token";
  return { facade, muster, close: () => api.close() };
}

/** What `work` writes to the standard output and error. */
export async function capturePrinted(work: () => Promise<void>): Promise<string> {
  let printed = "";
  const restore = [process.stdout, process.stderr].map((stream) => {
    const { write } = stream;
    // The test runner writes bytes to the same stream.
    stream.write = (chunk: unknown, ...rest: never[]): boolean =>
      typeof chunk === "string" ? ((printed += chunk), true) : write.call(stream, chunk as Uint8Array, ...rest);
    return () => (stream.write = write);
  });
  try {
    await work();
  } finally {
    for (const undo of restore) undo();
    process.exitCode = undefined;
  }
  return printed;
}

async function muster(line: string): Promise<string> {
  const printed = await capturePrinted(async () => {
    try {
      await run(parseCommandLine(line), createProgram);
    } catch (error) {
      const { message, next } = MusterError.from(error);
      process.stderr.write(`muster: ${message}\n${next}\n`);
    }
  });
  noteAdvice({ stdout: printed, stderr: "" });
  return printed;
}
