import * as Type from "typebox";
import type { Static } from "typebox";
import { choice, component, text } from "../../http/schemas.ts";
import { SHARE_STATES } from "../../model/file-servers.ts";
import type { FileServerView, ShareSession } from "../../model/file-servers.ts";
import { SHARE_PROTOCOLS } from "../../model/share-limits.ts";
import type { Same } from "./common.ts";

/** File servers as they cross the API. */

const strings = Type.Array(Type.String());

const share = Type.Object({
  name: Type.String(),
  role: Type.String(),
  protocol: choice(SHARE_PROTOCOLS),
  path: Type.String(),
  location: text("As a client names it."),
  write: strings,
  read: strings,
  rootAccess: Type.Boolean(),
  comment: Type.String(),
  state: choice(SHARE_STATES),
  reason: Type.String(),
});

export const FileServerSchema = component(
  "FileServer",
  Type.Object({
    role: Type.String(),
    resource: Type.String(),
    name: Type.String(),
    isScaleOut: Type.Boolean(),
    nodes: Type.Array(text("A node on which it is online.")),
    isCurrent: Type.Boolean({ description: "Each of these nodes has confirmed the present shares and users." }),
    shares: Type.Array(share),
    users: Type.Array(Type.Object({ name: Type.String(), userId: Type.Number(), groups: strings })),
  }),
);

export const ShareSessionSchema = Type.Object({
  node: Type.String(),
  client: Type.String(),
  user: Type.String(),
  share: Type.String(),
  processId: Type.Number(),
  files: Type.Array(Type.Object({ path: Type.String(), isWriting: Type.Boolean(), isExclusive: Type.Boolean() })),
});

true satisfies Same<FileServerView, Static<typeof FileServerSchema>>;
true satisfies Same<ShareSession, Static<typeof ShareSessionSchema>>;
