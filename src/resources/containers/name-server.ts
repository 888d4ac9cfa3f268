import type { NameServerFiles } from "../../drivers/containers/name-server.ts";
import type { ContainerSettings } from "../../model/containers/settings.ts";
import type { ProcessExit, ResourceContext } from "../../monitor/resource-type.ts";
import { withinMs } from "../../platform/clock.ts";

const POLL_MS = 10;
const RESTART_MS = 1_000;

/** Keeps a container's DNS server running. It outlasts the stop signal, because a program may need names to stop. */
export async function serveNames(
  context: ResourceContext,
  settings: ContainerSettings,
  files: NameServerFiles,
  containerExit: Promise<ProcessExit>,
): Promise<void> {
  const runsAfter = async (ms: number): Promise<boolean> => (await withinMs(containerExit, ms, null)) === null;
  while (files.processInside === 0) if (!(await runsAfter(POLL_MS))) return;
  do {
    const place = { currentDirectory: "/", isControl: true, main: false, capture: true };
    const server = context.spawn("nsenter", files.arguments(settings), place);
    // It would keep the container's network namespace, and so its address.
    if (await Promise.race([containerExit.then(() => true), server.exited.then(() => false)])) return server.killAll();
    context.log(`its DNS server has exited: ${await server.lastLine()}`);
  } while (await runsAfter(RESTART_MS));
}
