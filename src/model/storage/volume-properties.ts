import { builtInTable } from "../properties/definition.ts";
import { CEPH_USER } from "./cephfs.ts";
import { VOLUME_ENGINES } from "./volumes.ts";

const volume = {
  name: "Volume",
  type: "string",
  default: "",
  required: true,
  onChange: "data",
  description: "The name of the volume, which is its directory in /ClusterStorage.",
} as const;

export const volumeServerProperties = builtInTable([
  { ...volume, onChange: "fixed" },
  {
    name: "VolumeEngine",
    type: "string",
    default: "nfs",
    oneOf: VOLUME_ENGINES,
    onChange: "fixed",
    description: "The storage engine of the volume.",
  },
  {
    name: "MountOptions",
    type: "string",
    default: "",
    oneOf: ["", "suid", "dev", "suid,dev"],
    onChange: "restart",
    description: "Allows set-id programs or device files. A node applies it when it next mounts the volume.",
  },
  {
    name: "Network",
    type: "string",
    default: "",
    onChange: "restart",
    description:
      "With nfs: the ids or names of the networks that it may use, in order of preference: A,B. Empty = the links.",
  },
  {
    name: "CephFileSystem",
    type: "string",
    default: "",
    onChange: "data",
    description: "With cephfs: the file system in Ceph.",
  },
  {
    name: "CephUser",
    type: "string",
    default: CEPH_USER,
    onChange: "restart",
    description: "With cephfs: Ceph's user, without 'client.'.",
  },
  {
    name: "CephConfiguration",
    type: "string",
    default: "",
    onChange: "restart",
    description: "With cephfs: the path of ceph.conf on the nodes. Empty = /etc/ceph/ceph.conf.",
  },
]);

export const volumeAccessProperties = builtInTable([volume]);
