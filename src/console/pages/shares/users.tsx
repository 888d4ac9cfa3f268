import { Users } from "lucide-preact";
import type { FileServerView } from "../../../model/file-servers/settings.ts";
import { Toolbar } from "../../parts/Actions.tsx";
import { linkColumn } from "../../parts/columns.tsx";
import { Empty } from "../../parts/Empty.tsx";
import { Table } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";
import { NoServer, useFileServers } from "./servers.tsx";

type ServerUser = FileServerView["users"][number] & { readonly role: string };

export function List() {
  const answer = useFileServers();
  if (answer.value === null) return <Waiting of={answer} />;
  if (answer.value.length === 0) return <NoServer />;
  return (
    <>
      <Toolbar kinds={["share user"]} />
      <Table<ServerUser>
        name="Share users"
        rows={answer.value.flatMap(({ role, users }) => users.map((user) => ({ ...user, role })))}
        keyOf={({ role, name }) => `${role} ${name}`}
        objects={{ kind: "share user", subjectOf: ({ name, role }) => ({ name, values: { role } }) }}
        columns={[
          { name: "Name", value: ({ name }) => name, cell: ({ name }) => <strong>{name}</strong> },
          linkColumn("File server", "role", ({ role }) => role),
          { name: "User ID", value: ({ userId }) => userId, isMinor: true },
          { name: "Groups", value: ({ groups }) => groups.join(", "), isWide: true },
        ]}
        empty={
          <Empty icon={Users} title="No local users" next={{ name: "share user add" }}>
            SMB clients log in as a local user of the file server, or as a user of its Active Directory domain.
          </Empty>
        }
      />
    </>
  );
}
