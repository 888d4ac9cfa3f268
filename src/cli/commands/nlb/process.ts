import type { Command as Program } from "commander";
import { runHost, startHost, stopHost } from "../../../host/balanced-host.ts";
import { balancedHost } from "../../../nlb/host/files.ts";
import { json, printNote } from "../../output.ts";
import { asksNlb } from "./common.ts";
import type { NlbOptions } from "./common.ts";

/** The process of this machine's host, for systemd and for packages. */
export function processCommands(nlb: Program): void {
  const service = nlb.command("service", { hidden: true }).description("the process of this machine's host");
  asksNlb(service.command("start").description("start it")).action(async (options: NlbOptions) => {
    await startHost(options.directory);
    if (options.json) json({ host: balancedHost(options.directory).host.id, started: true });
    else printNote("It is running.");
  });
  asksNlb(service.command("stop").description("stop it; the others take over its share at once")).action(
    async (options: NlbOptions) => {
      const ran = await stopHost(options.directory);
      if (options.json) json({ stopped: true, ran });
      else printNote(ran ? "It has stopped." : "It was not running.");
    },
  );
  asksNlb(
    nlb.command("run", { hidden: true }).description("run the host in the foreground, until SIGTERM (for systemd)"),
  ).action((options: NlbOptions) => runHost(options.directory));
}
