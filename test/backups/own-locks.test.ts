import { test } from "node:test";
import { Repository } from "../../src/drivers/backups/repository.ts";
import { removeLeftovers } from "../../src/service/backups/tasks.ts";
import { until } from "../support/until.ts";
import { FacadeOfCore } from "../unit/api/facade.ts";
import { Bench } from "./support/bench.ts";

test("a node removes its lock when the target is back, although it gets no further task", async (t) => {
  const bench = await Bench.open(t);
  await bench.useCheapKey();
  await bench.sh(`mkfifo pipe; exec 3<> pipe
    RESTIC_PASSWORD=secret restic --no-cache -r repo backup --stdin <&3 &
    until ls repo/locks | grep -qx '[0-9a-f]*'; do sleep 0.05; done; kill -9 $!; wait; mv repo away`);
  const facade = new FacadeOfCore({ directory: bench.top });
  const { directory, secrets, nodeName } = facade;
  await facade.command({ verb: "backuptarget.create", ...bench.target, password: secrets.seal("secret") });
  const unlock = t.mock.method(Repository.prototype, "unlock");
  await removeLeftovers({
    directory,
    secrets,
    nodeName,
    clusterId: "c",
    pools: null,
    savedFiles: async () => null,
    state: () => facade.state(),
  });
  await Promise.allSettled([unlock.mock.calls[0]!.result]);
  await bench.sh("mv away repo; ls repo/locks | grep -q .");
  await until("the lock is gone", async () => (await bench.sh("ls repo/locks")) === "");
});
