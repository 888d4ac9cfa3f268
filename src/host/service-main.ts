import { runNode } from "../api/node-main.ts";
import { MusterError } from "../model/errors.ts";
import { startProgramsWith } from "../platform/run.ts";
import { spawnWithoutFork } from "../platform/spawn.ts";
import { observeForSupervisor } from "./notify.ts";
import { claimService, ownMembership } from "./service-control.ts";
import type { StartHow } from "./service-control.ts";
import { keepUntilInView, takeStartOnce } from "./start-once.ts";

/** The entry point of `muster service run DIRECTORY [HOW]`: the Cluster Service without the command line. */
try {
  const [directory = "", how] = process.argv.slice(4);
  await serve(directory, how as StartHow);
} catch (error) {
  const { message, next, exitCode } = MusterError.from(error);
  process.stderr.write(`muster: ${message}\n${next}\n`);
  process.exitCode = exitCode;
}

async function serve(directory: string, how: StartHow): Promise<void> {
  startProgramsWith(spawnWithoutFork);
  const { host } = ownMembership(directory);
  await claimService(directory);
  const log = (line: string): void => void process.stdout.write(`${line}\n`);
  const once = takeStartOnce(directory, log);
  const mode = how ?? once;
  if (once !== undefined && how === undefined)
    log(
      once === "force"
        ? "started by force: this node forms the cluster alone"
        : "this node may only join, until it has been in a view",
    );
  const observer = keepUntilInView(directory, await observeForSupervisor(process.env, log));
  await runNode({
    directory,
    node: host.node,
    workingDirectory: "/",
    listen: null,
    endWithParent: false,
    ...(mode === undefined ? {} : { start: mode }),
    observer,
  });
}
