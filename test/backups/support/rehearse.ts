import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { ApiClient } from "../../../src/client/api-client.ts";
import { ONLY, restoreShared } from "../../../src/core/index.ts";
import { Secrets } from "../../../src/platform/security/secrets.ts";
import { DIRECTORY_DEFAULT, PUBLIC_SOCKET } from "../../../src/service/directory/cluster-files.ts";
import { rehearse } from "../../../src/service/standby/rehearsal.ts";

/**
 * Runs on a node, and rehearses the backups of its own cluster. SIGTERM cancels it. It prints a line for each step, and
 * then the result. Its argument is a {@link Trial}.
 */

export interface Trial {
  readonly repository: string;
  readonly password: string;
  readonly map: readonly string[];
  /** In the place of what the node has. */
  readonly spare?: { readonly memoryBytes: number; readonly spaceBytes: number };
}

const { repository, password, map, spare } = JSON.parse(process.argv[2]!) as Trial;
const state = restoreShared(JSON.stringify(await new ApiClient({ socket: PUBLIC_SOCKET }).get("/v1/state")));
const clusterId = state.tables.cluster.get(ONLY)!.id;
const secrets = new Secrets(randomBytes(32), clusterId);
const target = { name: "nas", repository, password: secrets.seal(password), bandwidth: 0, verifyDays: 0 };
const cancel = new AbortController();
process.once("SIGTERM", () => cancel.abort(new Error("it was cancelled")));
try {
  const roles = await rehearse(
    { target, fromCluster: clusterId, map },
    { signal: cancel.signal, progress: console.log, waitsFor: console.log },
    {
      state,
      clusterId,
      secrets,
      nodeName: hostname(),
      directory: DIRECTORY_DEFAULT,
      patience: { unreachable: 30_000 },
      ...(spare && { spare: async () => spare }),
    },
  );
  console.log(JSON.stringify(roles));
} catch (error) {
  console.log((error as Error).message);
  process.exitCode = 1;
}
