import type { JobControl } from "../../src/model/operations.ts";
import type { RepositoryAccess } from "../../src/service/backups/repository-access.ts";
import { doJob } from "../../src/service/job-handlers.ts";
import type { JobHost } from "../../src/service/job-handlers.ts";
import type { JobReply, NamedJob } from "../../src/service/peers/jobs.ts";

/** The real handler of a job that needs no running service. @param access for the jobs of backups */
export function doPlainJob(job: NamedJob, access?: RepositoryAccess, control?: JobControl): Promise<JobReply> {
  return doJob(job, access as JobHost, control);
}
