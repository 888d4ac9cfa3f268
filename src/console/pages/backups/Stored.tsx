import { useState } from "preact/hooks";
import { queries } from "../../../client/queries.ts";
import type { BackupList, StoredBackup } from "../../../model/backups/views.ts";
import { useFresh } from "../../data/answers.ts";
import { call } from "../../data/api.ts";
import { ActionButton } from "../../parts/Actions.tsx";
import { Card } from "../../parts/Card.tsx";
import { Notice } from "../../parts/Notice.tsx";
import { Table } from "../../parts/Table.tsx";
import { Waiting } from "../../parts/Waiting.tsx";
import { CONFIGURATION, sizeColumn, timeColumn } from "./tasks.tsx";

/** Longer than a node waits for a target, so that its reason arrives. */
const LIST_MS = 35_000;

/** They are read only on request, because that runs restic for each target. */
export function Stored() {
  const [round, setRound] = useState(0);
  const button = (
    <button type="button" class="small" onClick={() => setRound(round + 1)}>
      {round === 0 ? "List backups" : "List again"}
    </button>
  );
  return (
    <Card title="Stored backups" tools={button}>
      {round === 0 ? <p class="quiet">The list is read from the targets on request.</p> : <Listed key={round} />}
    </Card>
  );
}

function buttonsOf({ id, role, target }: StoredBackup) {
  const values = { backup: id, target, ...(role === null ? { all: "yes" } : { role }) };
  return (
    <div class="actions">
      <ActionButton choice={{ name: "backup restore", values }} variant="small" />
      <ActionButton choice={{ name: "backup delete", subjects: [id] }} text="Delete" variant="small" />
    </div>
  );
}

function Listed() {
  const answer = useFresh(() => call<BackupList>("GET", queries["backup list"].path, { timeoutMs: LIST_MS }), "", {});
  if (answer.value === null) return <Waiting of={answer} />;
  const { backups, problems } = answer.value;
  return (
    <>
      {problems.map((problem) => (
        <Notice key={problem} variant="bad">
          {problem}
        </Notice>
      ))}
      <Table<StoredBackup>
        name="Stored backups"
        rows={backups.toReversed()}
        keyOf={({ target, id }) => `${target} ${id}`}
        isPart
        empty="No complete backup was found."
        columns={[
          { name: "Id", value: ({ id }) => id, cell: ({ id }) => <code>{id}</code>, isMinor: true },
          { name: "Role", value: ({ role }) => role ?? CONFIGURATION },
          timeColumn("Time", ({ atWallMs }) => atWallMs),
          sizeColumn(({ sizeBytes }) => sizeBytes),
          { name: "Consistency", value: ({ consistency }) => consistency, isMinor: true },
          { name: "Target", value: ({ target }) => target, isMinor: true },
          { name: "Job", value: ({ job }) => job, isMinor: true },
          { name: "Actions", isAction: true, value: () => "", cell: buttonsOf },
        ]}
      />
    </>
  );
}
