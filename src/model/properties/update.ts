import { UNSET } from "../states.ts";
import { propertyTable } from "./definition.ts";

const WEEK_MS = 7 * 86_400_000;
const flag = { type: "number", default: 0, minimum: 0, maximum: 1 } as const;
const minutes = { type: "number", minimum: 1, maximum: 7 * 24 * 60, unit: "min" } as const;
const period = { type: "number", default: 0, minimum: 0, maximum: WEEK_MS, unit: "ms" } as const;

/** The options of an update run, with the names and defaults of Windows' Cluster-Aware Updating where it has them. */
export const updateProperties = propertyTable([
  {
    name: "AllowDowntime",
    ...flag,
    description:
      "Also restart guests that cannot migrate, and a node whose roles cannot leave or that the quorum needs.",
  },
  {
    name: "CauPluginName",
    type: "stringList",
    default: ["system"],
    description: "The plug-ins, in order: system (apt or dnf), apt, dnf, apt:PACKAGE, folder:PATH or script:PATH.",
  },
  {
    name: "FailbackMode",
    type: "number",
    default: 1,
    minimum: 0,
    maximum: 2,
    words: { nofailback: 0, immediate: 1, policy: 2 },
    description: "Whether roles return to an updated node: nofailback, immediate, or by their own policy.",
  },
  {
    name: "InstallTimeoutMinutes",
    ...minutes,
    default: 60,
    description: "Longest time for one download, installation or script. Then it is killed.",
  },
  {
    name: "MaxFailedNodes",
    type: "number",
    default: UNSET,
    minimum: 0,
    maximum: 63,
    unset: UNSET,
    words: { auto: UNSET },
    description: "The run stops when more nodes than this could not be updated; auto = a third of the nodes.",
  },
  {
    name: "MaxRetriesPerNode",
    type: "number",
    default: 3,
    minimum: 0,
    maximum: 64,
    description: "How often a download or installation is repeated after an error, or for further updates.",
  },
  {
    name: "NodeOrder",
    type: "stringList",
    default: [],
    description: "These nodes are updated first, in this order. Of the others, the one with the fewest roles is next.",
  },
  {
    name: "PostUpdateScript",
    type: "string",
    default: "",
    description: "A program that runs on each node after it was updated, before its roles return.",
  },
  {
    name: "PreUpdateScript",
    type: "string",
    default: "",
    description: "A program that runs on each node before it is drained. If it fails, the node is not updated.",
  },
  {
    name: "Reboot",
    type: "number",
    default: 1,
    minimum: 0,
    maximum: 2,
    words: { never: 0, "if-needed": 1, always: 2 },
    description: "When a node reboots: never, if-needed by an update, or always, even without updates.",
  },
  {
    name: "RebootTimeoutMinutes",
    ...minutes,
    default: 15,
    description: "Longest time for a node to return. Then the run stops.",
  },
  { name: "RequireAllNodesOnline", ...flag, description: "Update no node if one is down at the start." },
  {
    name: "Schedule",
    type: "string",
    default: "",
    description:
      "When runs start automatically, as in a crontab: '0 3 * * TUE#3' is the third Tuesday of each month at 3:00. " +
      "Empty = never.",
  },
  {
    name: "SiteAwareUpdatingOrder",
    type: "stringList",
    default: [],
    description: "The nodes of these sites are updated first, one site after the other.",
  },
  { name: "StopAfter", ...period, description: "After this time, no further node is drained; 0 = no limit." },
  {
    name: "SuspendClusterNodeTimeoutMinutes",
    ...minutes,
    default: 30,
    description: "Longest wait until a node may go down, until it is drained, and until its roles have returned.",
  },
  {
    name: "TimeZone",
    type: "string",
    default: "",
    description: "Time zone of the schedule, such as Europe/Berlin; empty = that of the nodes.",
  },
  {
    name: "WaitForCeph",
    ...flag,
    default: 1,
    description: "On a node with OSDs or a monitor of Ceph, wait until they may stop, and set noout for a reboot.",
  },
  {
    name: "WaitForStorageRepairTimeoutMinutes",
    ...minutes,
    default: 240,
    description: "Longest wait until a node that has returned has complete disk copies and its volumes, and for Ceph.",
  },
  { name: "WarnAfter", ...period, description: "A run that takes longer raises a warning; 0 = never." },
]);

export type UpdateOption = (typeof updateProperties)[number]["name"];
