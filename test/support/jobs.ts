import type { JobControl } from "../../src/model/operations.ts";
import type { RepositoryAccess } from "../../src/service/backups/repository-access.ts";
import { doJob } from "../../src/service/job-handlers.ts";
import type { JobHost } from "../../src/service/job-handlers.ts";
import type { NamedJob } from "../../src/service/peers/jobs.ts";
import type { Level6Order } from "../../src/service/peers/rpc.ts";

/** The real handlers of those jobs that need no running service. */

export function answerVmOrder({ name, order }: Level6Order) {
  return doJob({ name: `vm.${name}`, input: order } as NamedJob, {} as JobHost);
}

export function answerBackupOrder({ name, order }: Level6Order, access: RepositoryAccess, control: JobControl) {
  return doJob({ name: `backup.${name}`, input: order } as NamedJob, access as JobHost, control);
}
