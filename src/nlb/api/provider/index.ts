import type { Namespace } from "../../../cim/schema/definition.ts";
import { node } from "./nodes.ts";
import { portRule } from "./rules.ts";
import { clusterSetting, nodeSetting } from "./settings.ts";
import { nameOf } from "./view.ts";
import type { View } from "./view.ts";

/** The Network Load Balancing Provider: the classes that Windows has. */
export const loadBalancing: Namespace = {
  name: "root/MicrosoftNLB",
  classes: [node, clusterSetting, nodeSetting, portRule],
  associations: [
    {
      name: "MicrosoftNLB_NodeNodeSetting",
      about: "The settings of a host.",
      ends: [
        { role: "Element", className: node.name },
        { role: "Setting", className: nodeSetting.name },
      ],
      knows: 1,
      names: (view: unknown) => [nameOf(view as View)],
    },
  ],
};
