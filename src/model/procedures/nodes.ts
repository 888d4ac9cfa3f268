import { flag, name, optional } from "../commands/field.ts";
import type { WatchdogMeasurement } from "../watchdogs.ts";
import { answer, procedure } from "./declaration.ts";
import type { ProcedureOutcome } from "./declaration.ts";

export interface WatchdogTestOutcome extends ProcedureOutcome {
  /** null = the test was not run, or its result was not awaited. */
  readonly measured: WatchdogMeasurement | null;
}

export const nodeProcedures = {
  "node test-watchdog": procedure({
    api: "POST /nodes/:node/watchdog-test",
    subject: null,
    description: "Let the watchdog reset a drained node, and measure how long that takes",
    help: "Run it on another node, which can wait for the result. 'muster node show' also has the result.",
    waits: true,
    fields: {
      node: name("the node"),
      yes: optional(flag("confirm that the machine is reset without a shutdown")),
    },
    answers: answer<WatchdogTestOutcome>(),
  }),
};
