import type { JobAnswer, JobRequest } from "../../model/operations.ts";
import { isLongJob } from "./jobs.ts";
import type { JobInput, JobName, JobReply, NamedJob } from "./jobs.ts";
import type { Reply } from "./payloads.ts";
import type { Level6Order, Rpc } from "./rpc.ts";

/** Translates between jobs and the RPCs that release 0.5.0 has in their place. It goes with functional level 6. */

/** The first functional level with the RPC `job`. */
export const JOB_LEVEL = 7;

const OWN_RPCS = {
  "disk.grow": "growDisk",
  "disk.image": "rbdImage",
  "disk.fenceStep": "fenceStep",
  "program.control": "controlProgram",
  "node.checkReadiness": "checkReadiness",
} as const;

/** Sends one request of a job as release 0.5.0 would. */
export async function askAtLevel6(
  rpc: Pick<Rpc, "call">,
  node: string,
  { name, input }: NamedJob,
  request: JobRequest<unknown>,
): Promise<Reply<JobAnswer<JobReply>>> {
  // A plain RPC is done even without an answer, because sending it again would repeat its work.
  const done = (result: JobReply) => ({ result: { kind: "done", result } }) as const;
  if (name in OWN_RPCS) return done(await rpc.call(node, OWN_RPCS[name as keyof typeof OWN_RPCS], input as never));
  const [feature, verb] = name.split(".");
  const order = { name: verb!, order: input };
  if (feature !== "pool" && isLongJob(name)) {
    const start = request.start === undefined ? undefined : order;
    const polled = await rpc.call(node, feature === "vm" ? "vmJob" : "backupJob", { ...request, start });
    return polled.result?.kind === "done" ? done(withKind(polled.result.result)) : polled;
  }
  const reply = await rpc.call(
    node,
    feature === "vm" ? "machineQuery" : isLongJob(name) ? "poolChange" : "poolQuery",
    order,
  );
  return done(reply.problem === undefined ? reply.result : reply);
}

/** Release 0.5.0 sends no kind of failure, but its wording can no longer change. */
function withKind(reply: JobReply): JobReply {
  if (reply.problem === undefined) return reply;
  if (reply.problem.endsWith(" exists already")) return { kind: "exists", ...reply };
  return reply.problem.startsWith("there is no directory ") ? { kind: "noDirectory", ...reply } : reply;
}

/** The handlers of those RPCs. @param answer handles the RPC `job` */
export function level6Handlers<Context>(
  run: <Name extends JobName>(context: Context, job: NamedJob<Name>) => Promise<JobReply<Name>>,
  answer: (context: Context, request: JobRequest<NamedJob>) => Promise<JobAnswer<JobReply>>,
) {
  const jobOf = (feature: string, { name, order }: Level6Order) =>
    ({ name: `${feature}.${name}`, input: order }) as NamedJob;
  const plain = (feature: string) => (context: Context, order: Level6Order) => run(context, jobOf(feature, order));
  const polled = (feature: string) => (context: Context, request: JobRequest<Level6Order>) =>
    answer(context, { ...request, start: request.start && jobOf(feature, request.start) });
  const own =
    <Name extends JobName>(name: Name) =>
    async (context: Context, input: JobInput<Name>) => {
      const reply = await run(context, { name, input });
      if (reply.problem !== undefined) throw new Error(reply.problem);
      return reply.result;
    };
  return {
    growDisk: own("disk.grow"),
    rbdImage: own("disk.image"),
    fenceStep: own("disk.fenceStep"),
    controlProgram: own("program.control"),
    poolQuery: plain("pool"),
    poolChange: plain("pool"),
    machineQuery: plain("vm"),
    machineChange: plain("vm"),
    vmJob: polled("vm"),
    backupJob: polled("backup"),
  };
}
