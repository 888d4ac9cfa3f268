import { UPDATE_PHASES } from "../updates/records.ts";
import type { NodeUpdate, PlannedPlace, UpdateStop } from "../updates/records.ts";
import { UPDATE_TEXT_MAX } from "../updates/tasks.ts";
import type { UpdateTaskResult } from "../updates/tasks.ts";
import { command } from "./declaration.ts";
import { choice, data, flag, optional, properties, text } from "./field.ts";

const options = optional(properties("update", "options for this time only, as NAME=VALUE"));
const run = data<number>("the id of the run", { type: "integer" });
const ofStep = {
  run,
  node: data<number>("the id of the node", { type: "integer" }),
  step: data<number>("the step that the node must be in", { type: "integer" }),
};

/** Cluster-Aware Updating (docs/how-to/updating.md). */
export const updateCommands = {
  "update.scan": command({
    names: [{ name: "update scan", doneMessage: "The nodes are scanning for updates." }],
    api: "POST /updates/scans",
    lock: "none",
    description: "Preview an update run: what would be installed and restarted, and where roles would be meanwhile",
    fields: { properties: options },
  }),
  "update.run": command({
    names: [{ name: "update run", doneMessage: "The update run has started." }],
    api: "POST /updates/runs",
    lock: "none",
    description: "Update the nodes one after the other, while their roles run on the others",
    fields: { properties: options },
  }),
  "update.stop": command({
    names: [{ name: "update stop", doneMessage: "The run is stopping." }],
    api: "POST /updates/stop",
    lock: "none",
    description: "Stop the update run; a node that has begun to install is finished first",
    fields: {},
  }),
  "update.set": command({
    names: [{ name: "update set", doneMessage: "Changed the options of update runs." }],
    api: "PATCH /updates",
    lock: "none",
    description: "Set the options of all later update runs, and their schedule",
    fields: { properties: optional(properties("update")) },
  }),
  "update.due": command({
    names: [],
    api: null,
    lock: "none",
    description: "Start the update run that the schedule has for this time, unless that time was handled",
    fields: { atWallMs: data<number>("the time in the schedule", { type: "integer" }) },
  }),
  "update.record": command({
    names: [],
    api: null,
    lock: "none",
    description: "Record facts about an update run, unless it has them",
    fields: {
      run,
      tolerated: optional(data<readonly string[]>("the roles that were unhealthy at its start", { type: "array" })),
      stop: optional(data<UpdateStop>("why it takes no further node", { type: "object" })),
      warn: optional(flag("it has exceeded WarnAfter")),
    },
  }),
  "update.cleared": command({
    names: [],
    api: null,
    lock: "none",
    description: "Record that Ceph's flag noout, which an update run has set for a node, is cleared",
    fields: { run, node: ofStep.node },
  }),
  "update.advance": command({
    names: [],
    api: null,
    lock: "none",
    description: "Move a node of an update run to its next phase, and pause or resume it as that phase needs",
    fields: {
      ...ofStep,
      phase: choice("the next phase", UPDATE_PHASES),
      isRetry: optional(flag("it counts against MaxRetriesPerNode")),
      stopsRun: optional(flag("no further node may be updated, regardless of MaxFailedNodes")),
      note: optional(text("why", 4 * UPDATE_TEXT_MAX)),
      places: optional(data<readonly PlannedPlace[]>("where its roles are meanwhile", { type: "array" })),
    },
  }),
  "update.report": command({
    names: [],
    api: null,
    lock: "none",
    description: "Record the result of what a node had to do in a step of an update run",
    fields: {
      ...ofStep,
      result: data<UpdateTaskResult>("the result", { type: "object" }),
      marks: data<NonNullable<NodeUpdate["marks"]>>("identify the starts of service and machine", { type: "object" }),
    },
  }),
};
