import { UNSET } from "../states.ts";
import { propertyTable } from "./definition.ts";

/** Common properties of a resource type (Windows: resource properties). */
export const resourceTypeProperties = propertyTable([
  {
    name: "AdminExtensions",
    type: "string",
    default: "",
    stored: true,
    description: "Stored for administration tools.",
  },
  {
    name: "DeadlockTimeout",
    type: "number",
    default: 300_000,
    minimum: 30_000,
    maximum: UNSET,
    stored: true,
    unit: "ms",
    description: "Longest time one call may take, for resources that do not set their own DeadlockTimeout.",
  },
  {
    name: "DebugPrefix",
    type: "string",
    default: "",
    stored: true,
    description: "Debugger to start with its monitor.",
  },
  { name: "Description", type: "string", default: "", stored: true, description: "Free text." },
  {
    name: "IsAlivePollInterval",
    type: "number",
    default: 60_000,
    minimum: 10,
    maximum: UNSET,
    unit: "ms",
    description: "Time between thorough health checks, for resources that do not set their own.",
  },
  {
    name: "LooksAlivePollInterval",
    type: "number",
    default: 5000,
    minimum: 10,
    maximum: UNSET,
    unit: "ms",
    description: "Time between cheap health checks, for resources that do not set their own.",
  },
  {
    name: "MaximumMonitors",
    type: "number",
    default: 1,
    minimum: 1,
    maximum: 64,
    stored: true,
    description: "Monitor processes for the type.",
  },
  {
    name: "PendingTimeout",
    type: "number",
    default: 180_000,
    minimum: 10,
    maximum: UNSET,
    stored: true,
    unit: "ms",
    description: "Longest pending state of resources that do not set their own.",
  },
]);
