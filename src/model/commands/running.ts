import { STOP_MODES } from "../migrations.ts";
import { command } from "./declaration.ts";
import { as, choice, flag, name, optional } from "./field.ts";

const role = name("the role");
const resource = name("the resource");
const ignoreLocked = optional(flag("also stop locked resources"));

/** Commands that start and stop: the same verbs for roles and for single resources. */
export const runningCommands = {
  "group.online": command({
    names: [{ name: "role start", said: "Role '{group}' is online." }],
    api: "POST /groups/:group/online",
    words: "Bring a role online",
    fields: {
      group: role,
      node: optional(as("on", name("the node; without it, its owner"))),
      bestPossible: optional(as("best", flag("on the best possible node"))),
      ignoreLocked,
      ignoreAffinity: optional(flag("ignore affinity rules")),
    },
    settles: "online",
    isOperation: true,
  }),
  "group.offline": command({
    names: [{ name: "role stop", said: "Role '{group}' is offline." }],
    api: "POST /groups/:group/offline",
    words: "Take a role offline",
    fields: {
      group: role,
      ignoreLocked,
      mode: optional(choice("how a virtual machine is stopped, instead of by its OfflineAction", STOP_MODES)),
    },
    settles: "offline",
    isOperation: true,
  }),
  "group.restart": command({
    names: [{ name: "role restart", said: "Restarted role '{group}'." }],
    api: "POST /groups/:group/restart",
    words: "Restart a role on its current node",
    fields: { group: role, ignoreLocked },
    settles: "online",
    isOperation: true,
  }),
  "resource.online": command({
    names: [{ name: "resource start", said: "Resource '{resource}' is online." }],
    api: "POST /resources/:resource/online",
    words: "Bring a resource online, with what it depends on",
    fields: { resource },
    settles: "online",
    isOperation: true,
  }),
  "resource.offline": command({
    names: [{ name: "resource stop", said: "Resource '{resource}' is offline." }],
    api: "POST /resources/:resource/offline",
    words: "Take a resource offline, with what depends on it",
    fields: { resource, ignoreLocked },
    settles: "offline",
    isOperation: true,
  }),
  "resource.restart": command({
    names: [{ name: "resource restart", said: "Restarted resource '{resource}'." }],
    api: "POST /resources/:resource/restart",
    words: "Restart a resource and its dependents",
    fields: { resource, ignoreLocked },
    settles: "online",
    isOperation: true,
  }),
  "group.hold": command({
    names: [
      { name: "role hold", sets: { isOnHold: true }, said: "Role '{group}' is on hold: it is left as it is." },
      {
        name: "role release",
        words: "Release the hold of a role",
        sets: { isOnHold: false },
        said: "Role '{group}' is no longer on hold.",
      },
    ],
    api: "POST /groups/:group/hold",
    words: "Put a role on hold: it is monitored, but not started, stopped or moved",
    fields: { group: role, isOnHold: flag("true to hold, false to release") },
    isOperation: true,
  }),
  "resource.hold": command({
    names: [
      {
        name: "resource hold",
        sets: { isOnHold: true },
        said: "Resource '{resource}' is on hold: its whole role is left as it is.",
      },
      {
        name: "resource release",
        words: "Release the hold of a resource",
        sets: { isOnHold: false },
        said: "Resource '{resource}' is no longer on hold.",
      },
      {
        name: "disk maintenance",
        words: "Put the role of a disk on hold, so that the disk can be unmounted and repaired on its owner",
        sets: { isOnHold: true },
        said: "Disk '{resource}' is in maintenance: its whole role is left as it is.",
      },
      {
        name: "disk resume",
        words: "Take a disk out of maintenance",
        sets: { isOnHold: false },
        said: "Disk '{resource}' is no longer in maintenance.",
      },
    ],
    api: "POST /resources/:resource/hold",
    words: "Put the role of a resource on hold",
    fields: { resource, isOnHold: flag("true to hold, false to release") },
    isOperation: true,
  }),
  "resource.fail": command({
    names: [{ name: "resource fail", said: "Failed resource '{resource}'. See: muster events" }],
    api: "POST /resources/:resource/fail",
    words: "Simulate a failure; it counts like a real one",
    fields: { resource },
  }),
};
