import { domainMemberProperties } from "../domain.ts";
import { ID_MAX } from "../file-servers/settings.ts";
import { propertyTable } from "./definition.ts";

const list = { type: "stringList", default: [], live: true } as const;

/** Private properties that a File Server and a Scale-Out File Server have in common. */
export const shareProperties = propertyTable([
  {
    name: "ServerName",
    type: "string",
    default: "",
    required: true,
    description: "Its NetBIOS name: at most 15 letters, digits and hyphens.",
  },
  { name: "Shares", ...list, description: "Its shares. Change them with 'muster share'." },
  { name: "Users", ...list, description: "Its local users. Change them with 'muster share user'." },
  { name: "Groups", ...list, description: "The groups of its local users." },
  { name: "Passwords", ...list, secret: true, description: "USER=HASH, with the NT hash of each user's password." },
  {
    name: "LastId",
    type: "number",
    default: 0,
    minimum: 0,
    maximum: ID_MAX,
    live: true,
    description: "The highest number that a share, user or group has had. Numbers are not reused.",
  },
  {
    name: "Administrators",
    type: "stringList",
    default: [],
    description: "Users and @groups who can open, take over and change every file of the SMB shares that they may use.",
  },
  {
    name: "SambaOptions",
    type: "stringList",
    default: [],
    description:
      "More global options of Samba, as NAME=VALUE: 'server smb encrypt=required'. For one share, as " +
      "SHARE/NAME=VALUE: hosts allow, hosts deny, hide unreadable and veto files.",
  },
  ...domainMemberProperties,
]);

export const fileServerProperties = propertyTable([
  ...shareProperties,
  {
    name: "StateDirectory",
    type: "string",
    default: "",
    required: true,
    description: "Where its identity and the clients of NFS are recorded, on a disk that it depends on.",
  },
]);
