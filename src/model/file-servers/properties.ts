import { domainMemberProperties } from "../domain.ts";
import { builtInTable } from "../properties/definition.ts";
import { ID_MAX } from "./types.ts";

export const PROTECT_SMB = "ProtectSmb";
/** The first functional level that has that property. */
export const PROTECT_SMB_LEVEL = 8;
/** What a new file server has. It is not the property's default, because an upgrade would then lock clients out. */
export const NEW_FILE_SERVER = { [PROTECT_SMB]: 1 } as const;

const list = { type: "stringList", default: [] } as const;

/** Private properties that a File Server and a Scale-Out File Server have in common. */
export const shareProperties = builtInTable([
  {
    name: "ServerName",
    type: "string",
    default: "",
    required: true,
    onChange: "together",
    description: "Its NetBIOS name: at most 15 letters, digits and hyphens.",
  },
  {
    name: "Shares",
    ...list,
    onChange: "live",
    items: { noun: "share", identity: "id", locators: ["path"], options: "SambaOptions" },
    description: "Its shares. Change them with 'muster share'.",
  },
  {
    name: "Users",
    ...list,
    onChange: "live",
    items: {
      noun: "share user",
      identity: "id",
      secret: { property: "Passwords", version: "passwordVersion", keys: [] },
    },
    description: "Its local users. Change them with 'muster share user'.",
  },
  {
    name: "Groups",
    ...list,
    onChange: "live",
    items: { noun: "share group", identity: "id" },
    description: "The groups of its local users.",
  },
  {
    name: "Passwords",
    ...list,
    secret: true,
    onChange: "live",
    items: "secrets",
    description: "USER=HASH, with the NT hash of each user's password.",
  },
  {
    name: "LastId",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: ID_MAX,
    onChange: "generated",
    atStandby: "own",
    description: "The highest number that a share, user or group has had. Numbers are not reused.",
  },
  {
    name: "Administrators",
    type: "stringList",
    default: [],
    onChange: "restart",
    items: "values",
    description: "Users and @groups who can open, take over and change every file of the SMB shares that they may use.",
  },
  {
    name: PROTECT_SMB,
    type: "number",
    default: 0,
    minimum: 0,
    maximum: 1,
    keptIfOmitted: true,
    onChange: "restart",
    description:
      "Whether SMB clients must sign their traffic, and it is encrypted for those that can. A new server has 1.",
  },
  {
    name: "SambaOptions",
    type: "stringList",
    default: [],
    onChange: "restart",
    items: "values",
    description:
      "More global options of Samba, as NAME=VALUE: 'server smb encrypt=required'. For one share, as " +
      "SHARE/NAME=VALUE: hosts allow, hosts deny, hide unreadable and veto files.",
  },
  ...domainMemberProperties,
]);

export const fileServerProperties = builtInTable([
  ...shareProperties,
  {
    name: "StateDirectory",
    type: "string",
    default: "",
    required: true,
    onChange: "data",
    description: "Where its identity and the clients of NFS are recorded, on a disk that it depends on.",
  },
]);
