import { ListChecks } from "lucide-preact";
import { Empty } from "../../parts/Empty.tsx";
import { OperationTable, useOperations } from "../../parts/Operations.tsx";
import { Waiting } from "../../parts/Waiting.tsx";

export function List() {
  const answer = useOperations();
  if (answer.value === null) return <Waiting of={answer} />;
  const empty = (
    <Empty icon={ListChecks} title="No operations" next={{ name: "update scan" }}>
      Work that takes long appears here with its progress: live migrations, the synchronization of disks, and updates.
    </Empty>
  );
  return <OperationTable operations={answer.value} empty={empty} />;
}
