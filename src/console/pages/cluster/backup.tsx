import { Archive } from "lucide-preact";
import { Toolbar } from "../../parts/Actions.tsx";
import { Empty } from "../../parts/Empty.tsx";

export function List() {
  return (
    <>
      <Toolbar kinds={["configuration"]} />
      <Empty icon={Archive} title="Back up the configuration" next={{ name: "cluster backup" }}>
        A backup is one file with the roles, settings, users and database of the cluster, without the data of roles. Its
        secrets need the key of this cluster: keep a copy of the file <code>key</code> from a node in another place.
      </Empty>
    </>
  );
}
