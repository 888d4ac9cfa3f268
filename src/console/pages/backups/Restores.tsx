import { provenText, tookText } from "../../../model/backups/restore-tests.ts";
import type { RoleRestoreView } from "../../../model/backups/views.ts";
import { ActionButton } from "../../parts/Actions.tsx";
import { Card } from "../../parts/Card.tsx";
import { reasonColumn } from "../../parts/columns.tsx";
import { Link } from "../../parts/links.tsx";
import { Table } from "../../parts/Table.tsx";
import { timeColumn } from "./columns.ts";
import { TaskMark } from "./TaskMark.tsx";

function reasonOf({ reason, last }: RoleRestoreView): string {
  return reason || (last?.proofs.map(({ resource, text }) => `'${resource}': ${text}.`).join(" ") ?? "");
}

/** When each role was last restored, by a test or for real. It is left out if there is no such role. */
export function LastRestores({ restores }: { readonly restores: readonly RoleRestoreView[] }) {
  if (restores.length === 0) return null;
  return (
    <Card title="Last restores">
      <Table<RoleRestoreView>
        name="Last restores"
        rows={restores}
        keyOf={({ role }) => role}
        isPart
        empty="No role has backups."
        columns={[
          { name: "Role", value: ({ role }) => role, cell: ({ role }) => <Link kind="role" name={role} /> },
          { name: "Test", value: ({ state }) => state, cell: (one) => <TaskMark task={one} /> },
          timeColumn("Last restored", ({ last }) => last?.atWallMs ?? null),
          {
            name: "Took",
            value: ({ last }) => last?.tookMs ?? -1,
            cell: ({ last }) => (last ? tookText(last.tookMs) : "–"),
          },
          { name: "By", value: ({ last }) => (last ? provenText(last) : "–"), isMinor: true },
          reasonColumn(reasonOf),
          {
            name: "Actions",
            isAction: true,
            value: () => "",
            cell: ({ role }) => (
              <ActionButton choice={{ name: "backup test", values: { role } }} text="Test" variant="small" />
            ),
          },
        ]}
      />
    </Card>
  );
}
