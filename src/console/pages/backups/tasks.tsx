import type { RoleBackupView } from "../../../model/backups/views.ts";
import { roundedSize } from "../../../model/text/sizes.ts";
import { kinds } from "../../actions/kinds.ts";
import { useAnswer } from "../../data/answers.ts";
import { ActionButton } from "../../parts/Actions.tsx";
import { Card } from "../../parts/Card.tsx";
import { reasonColumn } from "../../parts/columns.tsx";
import { Link } from "../../parts/links.tsx";
import { Table } from "../../parts/Table.tsx";
import type { Column } from "../../parts/Table.tsx";
import { sizeColumn, timeColumn } from "./columns.ts";
import { FormerData } from "./FormerData.tsx";
import { LastRestores } from "./Restores.tsx";
import { TaskMark } from "./TaskMark.tsx";

/** The state of a backup is in no change of the cluster. */
export const FOLLOWING = { on: ["role"], everyMs: 3_000 } as const;
export const CONFIGURATION = "Cluster configuration";

const ROLE_COLUMN: Column<RoleBackupView> = {
  name: "Role",
  value: ({ role }) => role ?? CONFIGURATION,
  cell: ({ role }) => (role === null ? CONFIGURATION : <Link kind="role" name={role} />),
};

function buttonsOf({ role, job, last }: RoleBackupView) {
  if (role === null) return null;
  return (
    <div class="actions">
      <ActionButton choice={{ name: "backup run", values: { job, roles: role } }} text="Back up" variant="small" />
      {last && <ActionButton choice={{ name: "backup restore", values: { role } }} variant="small" />}
    </div>
  );
}

function notesOf({ reason, readBytes, keptSnapshot: kept }: RoleBackupView): string {
  const space = kept?.sizeBytes === undefined ? "" : `, which takes ${roundedSize(kept.sizeBytes)}`;
  const notes = [
    reason,
    readBytes && `${roundedSize(readBytes)} are done.`,
    kept && `For the next incremental backup, the guest keeps a snapshot${space}.`,
  ];
  return notes.filter(Boolean).join(" ");
}

interface Props {
  readonly backups: readonly RoleBackupView[];
  /** The backups all belong to one role. */
  readonly isOfOne?: boolean;
}

export function LastBackups({ backups, isOfOne = false }: Props) {
  return (
    <Table<RoleBackupView>
      name="Last backups"
      rows={backups}
      keyOf={({ role, job }) => `${job} ${role}`}
      isPart
      empty={isOfOne ? "No job backs up the data of this role." : "No job backs up any role."}
      columns={[
        ...(isOfOne ? [] : [ROLE_COLUMN]),
        { name: "Job", value: ({ job }) => job, isMinor: !isOfOne },
        { name: "State", value: ({ state }) => state, cell: (one) => <TaskMark task={one} /> },
        timeColumn("Last backup", (one) => one.succeededAtWallMs),
        sizeColumn(({ last }) => last?.sizeBytes),
        { name: "Consistency", value: ({ last }) => last?.consistency ?? "–", isMinor: true },
        reasonColumn(notesOf),
        { name: "Actions", isAction: true, value: () => "", cell: buttonsOf },
      ]}
    />
  );
}

/** For the page of a role. It is left out if the role has no data of its own. */
export function BackupsOfRole({ role }: { readonly role: string }) {
  const status = useAnswer("backup status", "", FOLLOWING).value;
  const backups = status?.backups.filter((one) => one.role === role) ?? [];
  if (backups.length === 0 && status?.unprotected.includes(role) !== true) return null;
  return (
    <>
      <Card title="Backups" tools={<a href={kinds.backup.list}>All backups</a>}>
        <LastBackups backups={backups} isOfOne />
      </Card>
      <LastRestores restores={status?.restores.filter((one) => one.role === role) ?? []} />
      <FormerData kept={status?.formerData.filter((one) => one.role === role) ?? []} />
    </>
  );
}
