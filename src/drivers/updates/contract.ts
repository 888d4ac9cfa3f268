import type { UpdateTask, UpdateTaskResult } from "../../model/updates/tasks.ts";

/** An update run's interface to the machine that it updates. */
export interface UpdatedHost {
  /**
   * Carries out a task in a process that outlasts the service, one task at a time. Asked again with the same id, it
   * waits for that process or returns its result. A task that a reboot interrupted fails. Never rejects.
   *
   * @param signal stops the waiting, not the task
   */
  run(task: UpdateTask, signal: AbortSignal): Promise<UpdateTaskResult>;
  /** Kills the running task, unless it is an installation. `run` does that too before it starts another. */
  cancel(): void;
  /** The last line that the running task has printed; null = none is running. */
  activity(): string | null;
  /** Changes with each start of the service (`service`), or of the machine (`reboot`). */
  startMark(kind: "service" | "reboot"): string;
  /**
   * Asks the system to restart the service or to reboot, and returns before that happens.
   *
   * @throws Error with whole sentences, if the system refuses or nothing would start the service again
   */
  restart(kind: "service" | "reboot"): Promise<void>;
}
