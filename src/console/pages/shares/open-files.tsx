import type { FileServerView, ShareSession } from "../../../model/file-servers/settings.ts";
import { useFresh } from "../../data/answers.ts";
import { call } from "../../data/api.ts";
import { ActionButton } from "../../parts/Actions.tsx";
import { linkColumn } from "../../parts/columns.tsx";
import { Table } from "../../parts/Table.tsx";
import type { Column } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";
import { NoServer, useFileServers } from "./servers.tsx";

/** Each answer runs a program on the server's node. */
const EVERY_MS = 5_000;

/** An open file, or a client that has none. */
interface Row extends ShareSession {
  readonly id: string;
  readonly role: string;
  readonly file: ShareSession["files"][number] | null;
}

function modeOf({ file }: Row): string {
  return file === null ? "" : `${file.isWriting ? "Write" : "Read"}${file.isExclusive ? ", exclusive" : ""}`;
}

function disconnect({ role, client, user, share }: Row) {
  const choice = { name: "share close", values: { role, client, user, share } };
  return <ActionButton choice={choice} text="Disconnect" variant="small" />;
}

const columns: readonly Column<Row>[] = [
  {
    name: "File",
    value: ({ file }) => file?.path ?? "",
    cell: ({ file }) => (file === null ? <span class="quiet">No open file</span> : <code>{file.path}</code>),
    isWide: true,
  },
  { name: "Mode", value: modeOf, isMinor: true },
  { name: "User", value: ({ user }) => user },
  { name: "Client", value: ({ client }) => client, isMinor: true },
  { name: "Share", value: ({ share }) => share, isMinor: true },
  { ...linkColumn("Node", "node", ({ node }) => node), isMinor: true },
  { name: "Disconnect", isAction: true, value: () => "", cell: disconnect },
];

async function rowsOf(role: string, share: string | undefined): Promise<Row[]> {
  const path = `/file-servers/${encodeURIComponent(role)}/sessions`;
  const sessions = await call<readonly ShareSession[]>("GET", path, { query: { share } });
  return sessions.flatMap((one, at) =>
    (one.files.length === 0 ? [null] : one.files).map((file, position) => {
      return { ...one, role, file, id: `${role} ${at} ${position}` };
    }),
  );
}

/** @param share only this one */
export function OpenFiles({
  servers,
  share,
}: {
  readonly servers: readonly FileServerView[];
  readonly share?: string;
}) {
  const online = servers.filter(({ nodes }) => nodes.length > 0).map(({ role }) => role);
  const read = async () => (await Promise.all(online.map((role) => rowsOf(role, share)))).flat();
  const answer = useFresh(read, online.join(), { everyMs: EVERY_MS });
  if (answer.value === null) return <Waiting of={answer} />;
  const empty = "No SMB client is connected. NFS clients are not listed.";
  const isPart = share !== undefined;
  return (
    <Table
      name="Open files"
      rows={answer.value}
      keyOf={({ id }) => id}
      columns={columns}
      empty={empty}
      isPart={isPart}
    />
  );
}

export function View() {
  const answer = useFileServers();
  if (answer.value === null) return <Waiting of={answer} />;
  return answer.value.length === 0 ? <NoServer /> : <OpenFiles servers={answer.value} />;
}
