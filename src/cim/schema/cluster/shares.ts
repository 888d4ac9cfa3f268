import type { ShareView } from "../../../model/file-servers/settings.ts";
import type { CimClass } from "../definition.ts";
import { caption, nameKey, status } from "../parts.ts";
import { ask, command } from "./asking.ts";

/** Two file servers may have shares with one name, so the key is ROLE/SHARE. */
export type NamedShare = ShareView & { readonly share: string };

const STATUS = {
  Online: "OK",
  Pending: "Starting",
  Failed: "Error",
  Offline: "Stopped",
  NotChecked: "Unknown",
} as const;

function textProperty(name: string, about: string, read: (share: NamedShare) => string) {
  return { name, type: "string", about, read } as const;
}

export const fileShare: CimClass<NamedShare> = {
  name: "MSCluster_FileShare",
  base: "MSCluster_LogicalElement",
  about: "Muster extension: an SMB or NFS share of a file server.",
  properties: [
    nameKey,
    caption,
    status(({ state }) => STATUS[state]),
    textProperty("ShareName", "Its name on its file server.", ({ share }) => share),
    textProperty("Protocol", "smb or nfs.", ({ protocol }) => protocol),
    textProperty("Path", "Its directory on the node.", ({ path }) => path),
    textProperty("Location", "As a client names it.", ({ location }) => location),
    textProperty("Reason", "Which nodes serve it, or why none does.", ({ reason }) => reason),
  ],
  methods: [
    {
      name: "Delete",
      about: "Stops sharing the directory. Its files are kept.",
      parameters: [],
      asks: (_given, { role, share }) => [command({ verb: "share.remove", role, share })],
    },
  ],
  all: async (read) =>
    (await ask(read, "share list")).flatMap(({ shares }) =>
      shares.map((one) => ({ ...one, share: one.name, name: `${one.role}/${one.name}` })),
    ),
};
