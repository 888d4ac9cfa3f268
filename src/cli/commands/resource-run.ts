import type { Command as Program } from "commander";
import { MusterError, invalid } from "../../model/errors.ts";
import { RUN_REQUEST } from "../../model/properties/scheduled-task.ts";
import { muster } from "../../model/text/quote.ts";
import { asking, print } from "../common.ts";
import type { CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { printNote } from "../output.ts";

/** `resource run NAME`: a scheduled task runs now, beside its schedule. */
export function runCommand(resource: Program): void {
  asking(resource.command("run").argument("<resource>", "a scheduled task, by name or id"))
    .description("run a scheduled task now, on its owner")
    .action(async (name: string, options: CommonOptions) => {
      const client = await connect(options);
      const task = await client.ask("resource show", name);
      if (task.type !== "Scheduled Task") throw invalid(name, `it is a ${task.type}. Only a Scheduled Task can be run`);
      if (task.state !== "Online") throw new MusterError("MUSTER_RESOURCE_NOT_ONLINE", { name: task.name });
      const privateProperties = { [RUN_REQUEST]: Date.now() };
      await client.command({ verb: "resource.set", resource: task.id, privateProperties });
      if (options.json === true || options.output === "name") print(options, task, () => task.name);
      const where = task.nodes.join(", ");
      printNote(`'${task.name}' runs on ${where} within seconds. Next: ${muster`role log ${task.group} -f`}`);
    });
}
