import { backupHandlers } from "./backups/index.ts";
import { clusterHandlers } from "./cluster.ts";
import { diskHandlers } from "./disks/index.ts";
import { domainHandlers } from "./domain.ts";
import type { Handlers } from "./handlers.ts";
import { iscsiHandlers } from "./iscsi.ts";
import { loginHandlers } from "./logins.ts";
import { nodeHandlers } from "./nodes.ts";
import { poolHandlers } from "./pools/index.ts";
import { replicaHandlers } from "./replicas/index.ts";
import { roleHandlers } from "./roles.ts";
import { shareHandlers } from "./shares.ts";
import { standbyHandlers } from "./standby/index.ts";
import { tokenHandlers } from "./tokens.ts";
import { vmHandlers } from "./vms/index.ts";
import { volumeHandlers } from "./volumes.ts";

/** The code of every procedure in model/procedures. The compiler reports one that is missing. */
export const handlers: Handlers = {
  ...roleHandlers,
  ...clusterHandlers,
  ...nodeHandlers,
  ...replicaHandlers,
  ...vmHandlers,
  ...diskHandlers,
  ...poolHandlers,
  ...shareHandlers,
  ...iscsiHandlers,
  ...volumeHandlers,
  ...backupHandlers,
  ...standbyHandlers,
  ...domainHandlers,
  ...tokenHandlers,
  ...loginHandlers,
};
