import { builtInTable } from "./definition.ts";
import { programPlaceProperties } from "./program-place.ts";

export const RUN_REQUEST = "RunRequest";

export const scheduledTaskProperties = builtInTable([
  {
    name: "Schedule",
    type: "string",
    default: "",
    required: true,
    onChange: "restart",
    description:
      "When it runs, as in a crontab: minute, hour, day, month, day of the week ('0 2 * * *' is every day at 2:00); " +
      "with a sixth word in front, seconds. Or @hourly, @daily, @weekly, @monthly.",
  },
  {
    name: "TimeZone",
    type: "string",
    default: "",
    onChange: "restart",
    description: "Time zone of the schedule, such as Europe/Berlin; empty = that of the node it is on.",
  },
  {
    name: "CommandLine",
    type: "string",
    default: "",
    required: true,
    onChange: "live",
    description: "Program and arguments; quotes and backslashes as in a shell, nothing is expanded.",
  },
  // Each run reads its directory and environment.
  ...programPlaceProperties.map((one) => (one.name === "User" ? one : { ...one, onChange: "live" as const })),
  {
    name: "TimeLimit",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 7 * 86_400_000,
    unit: "ms",
    onChange: "live",
    description: "A run that takes longer (30m, 2h) is killed; 0 = no limit.",
  },
  {
    name: "CatchUp",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 86_400_000,
    unit: "ms",
    onChange: "live",
    description:
      "A run that was missed or interrupted, and was due at most this long ago (10m, 1h), is started when the task " +
      "starts again. An older one raises a warning.",
  },
  {
    name: RUN_REQUEST,
    type: "number",
    default: 0,
    minimum: 0,
    maximum: Number.MAX_SAFE_INTEGER,
    onChange: "generated",
    atStandby: "own",
    description: "When 'muster resource run' asked for a run at once (ms since 1970). Each change starts one.",
  },
  {
    name: "WaitForRun",
    type: "number",
    default: 900_000,
    minimum: 0,
    maximum: 3_600_000,
    unit: "ms",
    onChange: "live",
    description:
      "How long a stop, move or drain waits for a run to finish (10m, 1h), before it interrupts the run. A failover, " +
      "--ignore-locked and a shutdown wait only if it differs from the default.",
  },
  {
    name: "StopTimeout",
    type: "number",
    default: 5_000,
    minimum: 0,
    maximum: 3_600_000,
    unit: "ms",
    onChange: "live",
    description: "Time a run has to exit when the task is taken offline; then it is killed.",
  },
]);
