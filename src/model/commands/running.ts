import { STOP_MODES } from "../vms/migrations.ts";
import { command } from "./declaration.ts";
import { as, choice, flag, name, optional } from "./field.ts";

const role = name("the role");
const resource = name("the resource");
const ignoreLocked = optional(flag("also stop locked resources"));
const force = optional(flag("even if the test of its configuration fails"));

/** Commands that start and stop: the same verbs for roles and for single resources. */
export const runningCommands = {
  "group.online": command({
    names: [{ name: "role start", doneMessage: "Role '{group}' is online." }],
    api: "POST /groups/:group/online",
    lock: "running",
    description: "Bring a role online",
    fields: {
      group: role,
      node: optional(as("on", name("the node; without it, its owner"))),
      bestPossible: optional(as("best", flag("on the best possible node"))),
      ignoreLocked,
      ignoreAffinity: optional(flag("ignore affinity rules")),
    },
    settles: "online",
    isOpenToOperators: true,
  }),
  "group.offline": command({
    names: [{ name: "role stop", doneMessage: "Role '{group}' is offline." }],
    api: "POST /groups/:group/offline",
    lock: "running",
    description: "Take a role offline",
    fields: {
      group: role,
      ignoreLocked,
      mode: optional(choice("how a virtual machine is stopped, instead of by its OfflineAction", STOP_MODES)),
    },
    settles: "offline",
    isOpenToOperators: true,
  }),
  "group.restart": command({
    names: [{ name: "role restart", doneMessage: "Restarted role '{group}'." }],
    api: "POST /groups/:group/restart",
    lock: "running",
    description: "Restart a role on its current node",
    fields: { group: role, ignoreLocked, force },
    settles: "online",
    isOpenToOperators: true,
  }),
  "resource.online": command({
    names: [{ name: "resource start", doneMessage: "Resource '{resource}' is online." }],
    api: "POST /resources/:resource/online",
    lock: "running",
    description: "Bring a resource online, with what it depends on",
    fields: { resource },
    settles: "online",
    isOpenToOperators: true,
  }),
  "resource.offline": command({
    names: [{ name: "resource stop", doneMessage: "Resource '{resource}' is offline." }],
    api: "POST /resources/:resource/offline",
    lock: "running",
    description: "Take a resource offline, with what depends on it",
    fields: { resource, ignoreLocked },
    settles: "offline",
    isOpenToOperators: true,
  }),
  "resource.restart": command({
    names: [{ name: "resource restart", doneMessage: "Restarted resource '{resource}'." }],
    api: "POST /resources/:resource/restart",
    lock: "running",
    description: "Restart a resource and its dependents",
    fields: { resource, ignoreLocked, force },
    settles: "online",
    isOpenToOperators: true,
  }),
  "group.hold": command({
    names: [
      { name: "role hold", sets: { isOnHold: true }, doneMessage: "Role '{group}' is on hold: it is left as it is." },
      {
        name: "role release",
        description: "Release the hold of a role",
        sets: { isOnHold: false },
        doneMessage: "Role '{group}' is no longer on hold.",
      },
    ],
    api: "POST /groups/:group/hold",
    lock: "none",
    description: "Put a role on hold: it is monitored, but not started, stopped or moved",
    fields: { group: role, isOnHold: flag("true to hold, false to release") },
    isOpenToOperators: true,
  }),
  "resource.hold": command({
    names: [
      {
        name: "resource hold",
        sets: { isOnHold: true },
        doneMessage: "Resource '{resource}' is on hold: its whole role is left as it is.",
      },
      {
        name: "resource release",
        description: "Release the hold of a resource",
        sets: { isOnHold: false },
        doneMessage: "Resource '{resource}' is no longer on hold.",
      },
      {
        name: "disk maintenance",
        description: "Put the role of a disk on hold, so that the disk can be unmounted and repaired on its owner",
        sets: { isOnHold: true },
        doneMessage: "Disk '{resource}' is on hold: its whole role is left as it is.",
      },
      {
        name: "disk resume",
        description: "Release the hold of a disk",
        sets: { isOnHold: false },
        doneMessage: "Disk '{resource}' is no longer on hold.",
      },
    ],
    api: "POST /resources/:resource/hold",
    lock: "none",
    description: "Put the role of a resource on hold",
    fields: { resource, isOnHold: flag("true to hold, false to release") },
    isOpenToOperators: true,
  }),
  "resource.fail": command({
    names: [{ name: "resource fail", doneMessage: "Failed resource '{resource}'. See: muster events" }],
    api: "POST /resources/:resource/fail",
    lock: "running",
    description: "Simulate a failure; it counts like a real one",
    fields: { resource },
  }),
};
