import { FolderOpen } from "lucide-preact";
import { cautionsOf } from "../../../model/file-servers/cautions.ts";
import type { ShareView } from "../../../model/file-servers/settings.ts";
import { pathOf } from "../../actions/kinds.ts";
import type { PageProps } from "../../app/page.ts";
import { hrefOf } from "../../app/router.ts";
import { session } from "../../data/session.ts";
import { Toolbar } from "../../parts/Actions.tsx";
import type { Subject } from "../../parts/Actions.tsx";
import { Card, Facts } from "../../parts/Card.tsx";
import { linkColumn, reasonColumn, stateColumn } from "../../parts/columns.tsx";
import { CommandLine } from "../../parts/CommandLine.tsx";
import { Empty } from "../../parts/Empty.tsx";
import { Link } from "../../parts/links.tsx";
import { RoleLog } from "../../parts/LogViewer.tsx";
import { Notice } from "../../parts/Notice.tsx";
import { Missing, ObjectPage } from "../../parts/ObjectPage.tsx";
import { Summary } from "../../parts/Summary.tsx";
import { Table } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";
import { OpenFiles } from "./open-files.tsx";
import { NoServer, useFileServers } from "./servers.tsx";

const subjectOf = ({ name, state, role }: ShareView): Subject => ({ name, state, values: { role } });

const linkTo = ({ name, role }: ShareView) => (
  <strong>
    <a href={hrefOf(pathOf("share", name), { role })}>{name}</a>
  </strong>
);

export function List() {
  const answer = useFileServers();
  if (answer.value === null) return <Waiting of={answer} />;
  if (answer.value.length === 0) return <NoServer />;
  return (
    <>
      <Toolbar kinds={["share"]} />
      <Table<ShareView>
        name="Shares"
        rows={answer.value.flatMap(({ shares }) => shares)}
        keyOf={({ role, name }) => `${role} ${name}`}
        objects={{ kind: "share", subjectOf }}
        columns={[
          { name: "Name", value: ({ name }) => name, cell: linkTo },
          stateColumn(({ state }) => state),
          { name: "Protocol", value: ({ protocol }) => protocol.toUpperCase() },
          { name: "Location", value: (one) => one.location, cell: (one) => <code>{one.location}</code>, isMinor: true },
          linkColumn("File server", "role", ({ role }) => role),
          reasonColumn(({ state, reason, comment }) => (state === "Online" ? comment : reason)),
        ]}
        empty={
          <Empty icon={FolderOpen} title="No shares yet" next={{ name: "share add" }}>
            A share is a directory on the disk of a file server that clients open over SMB or NFS.
          </Empty>
        }
      />
    </>
  );
}

export function One({ params: { name = "", tab }, query }: PageProps) {
  const answer = useFileServers();
  const server = answer.value?.find(
    ({ role, shares }) => role === (query["role"] ?? role) && shares.some((one) => one.name === name),
  );
  const share = server?.shares.find((one) => one.name === name);
  if (server === undefined || share === undefined) return <Missing kind="share" name={name} of={answer} />;
  const { role, state, reason, location, protocol, path, write, read, rootAccess, privilegedPort, comment } = share;
  return (
    <ObjectPage
      kind="share"
      subject={subjectOf(share)}
      tab={tab}
      where={
        <>
          on <Link kind="role" name={role} />
        </>
      }
      logs={<RoleLog role={role} resources={[server.resource]} />}
      events={{ group: role }}
    >
      {state !== "Online" && <Summary state={state} text={reason} />}
      {cautionsOf(share, server).map((text) => (
        <Notice key={text} variant="warn">
          {text}
        </Notice>
      ))}
      <Card title="Configuration">
        <Facts
          of={[
            ["Location", <CommandLine key="location" line={location} />],
            ["Protocol", protocol.toUpperCase()],
            ["Directory", <code key="path">{path}</code>],
            ["Write access", write.join(", ") || "none"],
            ["Read access", read.join(", ") || "none"],
            ["Root access", protocol === "nfs" && (rootAccess ? "yes" : "no")],
            ["Privileged port", protocol === "nfs" && (privilegedPort ? "required" : "not required")],
            ["Comment", comment],
          ]}
        />
      </Card>
      {protocol === "smb" && session.value?.access === "Full" && (
        <Card title="Clients and open files">
          <OpenFiles servers={[server]} share={name} />
        </Card>
      )}
    </ObjectPage>
  );
}
