import { UNSET } from "../states.ts";
import { propertyTable } from "./definition.ts";

/** Common properties of a resource (Windows: resource properties). */
export const resourceProperties = propertyTable([
  {
    name: "AdminExtensions",
    type: "string",
    default: "",
    stored: true,
    description: "Stored for administration tools.",
  },
  {
    name: "CheckReadiness",
    type: "number",
    default: 1,
    minimum: 0,
    maximum: 1,
    words: { no: 0, yes: 1 },
    description:
      "Muster's own: whether nodes keep checking that they could start it. Turn it off if its program or " +
      "directories exist only where its role runs.",
  },
  {
    name: "DeadlockTimeout",
    type: "number",
    default: 300_000,
    minimum: 1000,
    maximum: UNSET,
    unit: "ms",
    description: "Longest time one call of a resource type may take before its monitor is killed.",
  },
  {
    name: "DebugPrefix",
    type: "string",
    default: "",
    stored: true,
    description: "Debugger to start with its monitor.",
  },
  { name: "Description", type: "string", default: "", description: "Free text." },
  {
    name: "EmbeddedFailureAction",
    type: "number",
    default: 2,
    minimum: 0,
    maximum: 2,
    words: { ignore: 0, log: 1, recover: 2 },
    description: "The application inside failed: ignore it, log it, or recover as from a failure.",
  },
  {
    name: "HealthCheckThreshold",
    type: "number",
    default: 3,
    minimum: 1,
    maximum: 100,
    description:
      "Muster's own: health checks that must fail in a row before the resource fails. " +
      "A program that has exited fails at once.",
  },
  {
    name: "IsAlivePollInterval",
    type: "number",
    default: UNSET,
    minimum: 10,
    maximum: UNSET,
    unsetWord: "default",
    unit: "ms",
    description: "Time between thorough health checks; default (4294967295) = the type's value.",
  },
  {
    name: "LooksAlivePollInterval",
    type: "number",
    default: UNSET,
    minimum: 10,
    maximum: UNSET,
    unsetWord: "default",
    unit: "ms",
    description: "Time between cheap health checks; default (4294967295) = the type's value.",
  },
  {
    name: "PendingTimeout",
    type: "number",
    default: 180_000,
    minimum: 10,
    maximum: UNSET,
    unit: "ms",
    description: "Longest time in a pending state without progress.",
  },
  {
    name: "OnHold",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 1,
    description: "Muster's own: 1 = the cluster watches it, and leaves its whole role as it is.",
  },
  {
    name: "PersistentState",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 1,
    readOnly: true,
    keepDefault: true,
    description: "Set by online and offline of this resource alone; absent = it follows its group.",
  },
  {
    name: "ResourceSpecificData1",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: UNSET,
    stored: true,
    description: "A number defined by the resource type.",
  },
  {
    name: "ResourceSpecificData2",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: UNSET,
    stored: true,
    description: "A number defined by the resource type.",
  },
  {
    name: "ResourceSpecificStatus",
    type: "string",
    default: "",
    stored: true,
    description: "Status text reported by the resource type.",
  },
  {
    name: "RestartAction",
    type: "number",
    default: 2,
    minimum: 0,
    maximum: 2,
    words: { none: 0, restart: 1, failover: 2 },
    description:
      "With none it stays failed. With restart it restarts on its node only. With failover its role then moves.",
  },
  {
    name: "RestartDelay",
    type: "number",
    default: 500,
    minimum: 0,
    maximum: UNSET,
    unit: "ms",
    description: "Delay before a restart.",
  },
  {
    name: "RestartPeriod",
    type: "number",
    default: 900_000,
    minimum: 0,
    maximum: UNSET,
    unit: "ms",
    description: "The sliding window in which restarts are counted.",
  },
  {
    name: "RestartThreshold",
    type: "number",
    default: 1,
    minimum: 0,
    maximum: UNSET,
    description: "Restarts allowed inside RestartPeriod.",
  },
  {
    name: "RetryPeriodOnFailure",
    type: "number",
    default: 300_000,
    minimum: 0,
    maximum: UNSET,
    unsetWord: "never",
    unit: "ms",
    description:
      "The longest pause between attempts to start a failed resource. The pauses begin at 1 s and double; " +
      "never (4294967295) = no attempts.",
  },
  {
    name: "ScoreCommand",
    type: "string",
    default: "",
    description:
      "Muster's own: a program that each instance of a role runs to rate its suitability as the primary. It prints " +
      "a whole number, the higher the better, or exits with code 1 to decline.",
  },
  {
    name: "ScoreInterval",
    type: "number",
    default: 2_000,
    minimum: 100,
    maximum: 600_000,
    unit: "ms",
    description: "Muster's own: the pause between two runs of ScoreCommand.",
  },
  {
    name: "SeparateMonitor",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 2,
    words: { no: 0, yes: 1, afterCrash: 2 },
    description:
      "With yes it has a monitor process of its own, from its next start on. The cluster sets afterCrash when a call " +
      "into the resource crashed or blocked a shared monitor.",
  },
  {
    name: "StatusInformation",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 1023,
    readOnly: true,
    computed: true,
    description: "Bit mask of status flags.",
  },
  {
    name: "ClaimNetworkFiles",
    type: "number",
    default: 1,
    minimum: 0,
    maximum: 1,
    words: { no: 0, yes: 1 },
    description:
      "Muster's own: once it has written to an NFS or SMB mount, it starts elsewhere only when its old node is back " +
      "or known to be off. 0 = it does not wait for that: for files that a late write of the old node cannot harm.",
  },
  {
    name: "FailoverWhenFrozen",
    type: "number",
    default: 1,
    minimum: 0,
    maximum: 1,
    words: { no: 0, yes: 1 },
    description:
      "Muster's own: after its machine was lost, it starts elsewhere as soon as the old copy is frozen. 0 = only " +
      "when that has been killed: for a program that holds locks elsewhere, or changes the state of the kernel.",
  },
  {
    name: "WritesOnlyToDisks",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 1,
    words: { no: 0, yes: 1 },
    description:
      "Muster's own: all that it changes is on the cluster disks that it depends on. After a node was lost, it " +
      "starts as soon as these are fenced, without waiting for its old copy to be killed.",
  },
]);

/** Whether the resource waits for its old node if it writes to a file server. */
export function claimsNetworkFiles({
  properties,
}: {
  readonly properties: Readonly<Record<string, unknown>>;
}): boolean {
  return properties["ClaimNetworkFiles"] !== 0;
}
