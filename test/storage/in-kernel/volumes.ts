import { silenceServersOn } from "../../../src/drivers/storage/volumes/nfs/server.ts";
import { runNode } from "./volume-node.ts";
import { testVolumes } from "./volume-tests.ts";

/** The nodes of the test are processes of this same file. */
if (process.argv[2] === undefined) testVolumes();
else if (process.argv[2] === "silence") await silenceServersOn(process.argv[3]!);
else await runNode(Number(process.argv[2]));
