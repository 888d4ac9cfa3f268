import type { Site } from "./site.ts";

/** Holds a procedure of a simulated site before one of its steps: a command, or a job on a node. */

export interface Hold {
  /** Resolves with the name of the step when the procedure has reached it. */
  readonly reached: Promise<string>;
  release(): void;
}

/** These are no steps of a procedure, or come before and after all of them. */
const OTHER_VERBS = /^(audit\.record|lock\.release)$/;

/** @param isMeant gets each step and its number, from 0. Whatever is sent after the held step passes */
export function holdAt({ facade }: Site, isMeant: (step: string, number: number) => boolean): Hold {
  const [reached, released] = [Promise.withResolvers<string>(), Promise.withResolvers<void>()];
  let count = 0;
  let wasHeld = false;
  const pass = async (step: string): Promise<void> => {
    if (wasHeld || !isMeant(step, count++)) return;
    wasHeld = true;
    reached.resolve(step);
    await released.promise;
  };
  const [send, job] = [facade.command.bind(facade), facade.answers.job!];
  let hasLocked = false;
  facade.command = async (command, ...rest) => {
    const isFirstLock = command.verb === "lock.take" && !hasLocked;
    hasLocked ||= isFirstLock;
    if (!isFirstLock && !OTHER_VERBS.test(command.verb)) await pass(command.verb);
    return send(command, ...rest);
  };
  facade.answers.job = async (node, request) => {
    if (request.start !== undefined) {
      const { step } = (request.start.input ?? {}) as { readonly step?: string };
      await pass(step === undefined ? request.start.name : `${request.start.name} ${step}`);
    }
    return job(node, request);
  };
  return { reached: reached.promise, release: released.resolve };
}
