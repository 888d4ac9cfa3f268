import { ACCESS_LIST_MAX, COMMENT_MAX, SHARE_PATH_MAX, SHARE_PROTOCOLS } from "../storage/share-limits.ts";
import { command } from "./declaration.ts";
import { as, choice, flag, name, names, optional, paths, reversible, secret, text } from "./field.ts";

const ACCOUNT_MAX = 96;
const role = name("the role of the file server");
const share = name("the share");
const user = name("the user");
const settings = {
  write: optional(
    paths(
      "who may change files. SMB: users, @groups or everyone. NFS: addresses or subnets",
      ACCESS_LIST_MAX,
      ACCOUNT_MAX,
    ),
  ),
  read: optional(paths("who may only read", ACCESS_LIST_MAX, ACCOUNT_MAX)),
  rootAccess: optional(flag("NFS: root on a client is root on the share")),
  privilegedPort: optional(
    reversible(
      "no-privileged-port",
      flag("NFS: clients must connect from a port below 1024, as for a new share; turn it off for clients behind NAT"),
    ),
  ),
  comment: optional(text("shown to clients that list the shares", COMMENT_MAX)),
};
const passwordHash = secret(text("the NT hash of the password: MD4 of its UTF-16LE form, as 32 hex digits", 256));
const groups = as("groups", optional(names("the user's groups; a new one is created", ACCESS_LIST_MAX)));

/** These edit private properties of a file server, which applies them without a restart. */
export const shareCommands = {
  "share.add": command({
    names: [],
    api: "POST /file-servers/:role/shares",
    lock: "configuration",
    description: "Share a directory of a file server",
    fields: {
      role,
      share,
      protocol: optional(choice("default: smb", SHARE_PROTOCOLS)),
      path: optional(text("on the role's disk or volume; default: a directory with the share's name", SHARE_PATH_MAX)),
      ...settings,
    },
  }),
  "share.set": command({
    names: [],
    api: "PATCH /file-servers/:role/shares/:share",
    lock: "configuration",
    description: "Change who may use a share",
    fields: { role, share, ...settings },
  }),
  "share.rename": command({
    names: [],
    api: "POST /file-servers/:role/shares/:share/rename",
    lock: "configuration",
    description: "Rename a share. Its directory and rights stay, and its clients must connect to the new name",
    fields: { role, share, name: name("the new name") },
  }),
  "share.remove": command({
    names: [],
    api: "DELETE /file-servers/:role/shares/:share",
    lock: "configuration",
    description: "Stop sharing a directory. Its files are kept",
    fields: { role, share },
  }),
  "share.user-add": command({
    names: [],
    api: "POST /file-servers/:role/users",
    lock: "configuration",
    description: "Add a local user to a file server",
    fields: { role, user, passwordHash, groups },
  }),
  "share.user-set": command({
    names: [],
    api: "PATCH /file-servers/:role/users/:user",
    lock: "configuration",
    description: "Change the password or the groups of a file server's local user",
    fields: { role, user, passwordHash: optional(passwordHash), groups },
  }),
  "share.user-remove": command({
    names: [],
    api: "DELETE /file-servers/:role/users/:user",
    lock: "configuration",
    description: "Remove a local user from a file server and its shares. The user's files are kept",
    fields: { role, user },
  }),
};
