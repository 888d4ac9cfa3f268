import { UNSET } from "../states.ts";
import { propertyTable } from "./definition.ts";

/**
 * Common properties of a group set (Windows: properties of nodes, networks and sets; its ReadySetting, ReadyCount and
 * ReadyDelay are the documented names of the same three).
 */
export const groupSetProperties = propertyTable([
  {
    name: "IsGlobal",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 1,
    description: "1 = every role outside the set waits for it.",
  },
  { name: "Name", type: "string", default: "", readOnly: true, computed: true, description: "Its name." },
  {
    name: "StartupCount",
    type: "number",
    default: UNSET,
    minimum: 0,
    maximum: UNSET,
    unsetWord: "all",
    description: "Number of its roles that must be ready; all (4294967295) = all.",
  },
  {
    name: "StartupDelay",
    type: "number",
    default: 20,
    minimum: 0,
    maximum: UNSET,
    unit: "s",
    description: "With StartupSetting=delay: time after the start of its roles.",
  },
  {
    name: "StartupSetting",
    type: "number",
    default: 1,
    minimum: 1,
    maximum: 4,
    words: { delay: 1, online: 2, heartbeat: 3, application: 4 },
    description:
      "When a member is ready: delay = StartupDelay after its start, online, heartbeat = its guest answers, " +
      "application = its application reports that it is ready.",
  },
  {
    name: "StatusInformation",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 15,
    readOnly: true,
    computed: true,
    description: "Bits: 1 pending, 2 online, 4 heartbeat, 8 application ready.",
  },
]);
