import { fork } from "node:child_process";
import type { ResourceTypeRecord } from "../../model/objects.ts";
import { HangTimer } from "../../platform/clock.ts";
import { programPath } from "../../platform/programs.ts";
import type { TypeProblem } from "../type-loader.ts";

export interface TypeDescriptions {
  /** The types in the directory; the built-in ones are in the model. */
  readonly records: readonly ResourceTypeRecord[];
  readonly problems: readonly TypeProblem[];
}

const LIMIT_MS = 30_000;

/**
 * What a service needs to make users' types known to the cluster. The modules are loaded in a process of
 * their own: a service never runs code it did not come with. Never rejects; what went wrong is a problem.
 */
export function describeResourceTypes(directory: string, limitMs = LIMIT_MS): Promise<TypeDescriptions> {
  const main = programPath("typeDescriber");
  return new Promise((resolve) => {
    const loader = fork(main, [directory], { execArgv: [], stdio: ["ignore", "ignore", "ignore", "ipc"] });
    let answer: TypeDescriptions = {
      records: [],
      problems: [{ file: directory, problem: "the process that loads the modules exited without an answer" }],
    };
    const timer = new HangTimer(() => {
      answer = {
        records: [],
        problems: [{ file: directory, problem: `the modules were not loaded within ${limitMs} ms` }],
      };
      loader.kill("SIGKILL");
    }, limitMs);
    loader.on("message", (descriptions: TypeDescriptions) => {
      answer = descriptions;
      loader.kill("SIGKILL");
    });
    const finish = (): void => {
      timer.stop();
      resolve(answer);
    };
    loader.on("error", finish);
    // The exit can be seen before the answer has been read.
    loader.on("close", finish);
  });
}
