import { describeLatestUpdate, describeUpdateRun, updateSettings } from "../../core/index.ts";
import { nextScheduledWallMs } from "../../drivers/updates/schedule.ts";
import { updateProperties } from "../../model/properties/update.ts";
import { hasTurn } from "../../model/updates/records.ts";
import type { UpdateRunView, UpdateStatus } from "../../model/updates/records.ts";
import type { ServiceFacade } from "../../service/facade.ts";

export async function updateStatus(facade: ServiceFacade): Promise<UpdateStatus> {
  const { properties } = updateSettings(facade.state());
  const run = describeLatestUpdate(facade.state(), Date.now());
  return {
    properties: { ...Object.fromEntries(updateProperties.map((one) => [one.name, one.default])), ...properties },
    nextRunAtWallMs: nextScheduledWallMs(properties, Date.now()),
    run: run && (await withActivity(facade, run)),
  };
}

export function updateReport(facade: ServiceFacade, id: string): Promise<UpdateRunView> {
  return withActivity(facade, describeUpdateRun(facade.state(), id, Date.now()));
}

/** Asks the node that has its turn what its package manager is doing. */
async function withActivity(facade: ServiceFacade, run: UpdateRunView): Promise<UpdateRunView> {
  const busy = run.nodes.find(({ phase, waitsFor }) => hasTurn(phase) && phase !== "Restarting" && waitsFor === null);
  const activity = busy === undefined ? null : await facade.rpc.ask(busy.name, "updateActivity");
  return { ...run, nodes: run.nodes.map((node) => (node === busy ? { ...node, activity } : node)) };
}
