import { propertyTable } from "../property-definition.ts";
import { VOLUME_ENGINES } from "../volumes.ts";

const volume = {
  name: "Volume",
  type: "string",
  default: "",
  required: true,
  description: "The name of the volume, which is its directory in /ClusterStorage.",
} as const;

export const volumeServerProperties = propertyTable([
  volume,
  {
    name: "VolumeEngine",
    type: "string",
    default: "nfs",
    oneOf: VOLUME_ENGINES,
    description: "What carries its data.",
  },
]);

export const volumeAccessProperties = propertyTable([volume]);
