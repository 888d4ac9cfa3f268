import { constants } from "node:os";
import type { Command as Program } from "commander";
import type { Lab, PauseOptions } from "../../../lab/lab.ts";
import { MusterError } from "../../../model/errors.ts";
import { timeIn } from "../../../model/parsing/option-values.ts";
import { muster } from "../../../model/text/quote.ts";
import { json, list, printNote } from "../../output.ts";
import { change, common, numberOf, open, scaled } from "./common.ts";
import type { LabCommandOptions } from "./common.ts";

/** Commands that inject and remove faults in a lab. */

interface CutCommandOptions extends LabCommandOptions {
  readonly network?: string;
  readonly from?: string;
  readonly direction?: string;
  readonly unplug?: boolean;
}

const DELAY_MAX_MS = 60_000;

interface DelayCommandOptions extends LabCommandOptions {
  readonly network?: string;
  readonly delay?: string;
  readonly rate?: string;
  readonly loss?: string;
}

export function cableCommands(lab: Program): void {
  common(lab.command("cut").argument("<host>").description("drop a host's traffic at the switch"))
    .option("--network <name>", "on this network only")
    .option("--from <host>", "only what goes between the two")
    .option("--direction <which>", "both, or as seen from the host: in, out")
    .option("--unplug", "take the cable out: the host sees that it has no carrier")
    .action((host: string, { network, from, direction, unplug, ...options }: CutCommandOptions) =>
      change(
        options,
        (found) => found.cut(host, { network, from, direction: directionOf(direction), unplug }),
        `'${host}' is cut ` +
          `off${network === undefined ? "" : ` on ${network}`}${from === undefined ? "" : ` from '${from}'`}.`,
      ),
    );

  common(
    lab
      .command("heal")
      .argument("[host]", "this host's only")
      .description("remove cuts, delays, packet loss and disk faults; reconnect cables"),
  )
    .option("--network <name>", "on this network only")
    .option("--from <host>", "only cuts that were made with the same --from")
    .option("--direction <which>", "only cuts of this direction: in, out")
    .action((host: string | undefined, { network, from, direction, ...options }: CutCommandOptions) =>
      change(
        options,
        (found) => found.heal(host, { network, from, direction: directionOf(direction) }),
        host === undefined ? "Everything is connected again." : `'${host}' is connected again.`,
      ),
    );

  common(lab.command("delay").argument("<host>").description("make a host's cables slow or lossy, each way"))
    .option("--network <name>", "on this network only")
    .option("--delay <time>", "such as 20ms; needs netem in the kernel")
    .option("--rate <rate>", "bandwidth limit, such as 500kbit or 10mbit")
    .option("--loss <percent>", "packet loss")
    .action((host: string, { network, delay, rate, loss, ...options }: DelayCommandOptions) =>
      change(
        options,
        (found) =>
          found.delay(host, {
            network,
            delayMs: delay === undefined ? undefined : timeIn(1, delay, "--delay", 1, DELAY_MAX_MS),
            rateBitsPerSecond: rate === undefined ? undefined : scaled("--rate", rate, /^(\d+)(|k|m|g)bit$/),
            lossPercent: numberOf("--loss", loss),
          }),
        `The links of '${host}' are degraded. To restore them: ${muster`lab heal ${host}`}`,
      ),
    );
}

export function diskCommands(lab: Program): void {
  common(lab.command("break-disk").argument("<disk>", "disk1, disk2, …").description("make a disk fail for all hosts"))
    .option("--hang", "reads and writes never complete, instead of failing")
    .action((disk: string, options: LabCommandOptions & { readonly hang?: boolean }) =>
      change(
        options,
        (found) => found.breakDisk(disk, options.hang === true ? "hang" : "error"),
        `'${disk}' ${options.hang === true ? "hangs" : "returns errors"}. ` +
          `To repair it: ${muster`lab heal storage --name ${options.name}`}`,
      ),
    );
}

export function powerCommands(lab: Program): void {
  each(
    lab,
    "pause",
    "freeze all processes of hosts",
    (found, hosts, { machine: isWholeHost, clockRuns }) =>
      inTurn(hosts, (host) => found.pause(host, { machine: isWholeHost, clockRuns })),
    "paused",
  )
    .option(
      "--machine",
      "as a hypervisor does: also silence the network, and stop CLOCK_MONOTONIC and the gate's timeouts. " +
        "The time of day and other timers of the kernel continue. Needs lab up --own-clocks",
    )
    .option("--clock-runs", "with --machine: stop no clock; works in every lab");
  each(lab, "resume", "resume paused hosts", (found, hosts) => inTurn(hosts, (host) => found.resume(host)), "resumed");
  each(
    lab,
    "power-off",
    "power hosts off, killing all their processes at once",
    (found, hosts) => found.powerOff(...hosts),
    "off",
  );
  each(
    lab,
    "power-on",
    "switch hosts on again, with the state they had",
    (found, hosts) => inTurn(hosts, (host) => found.powerOn(host)),
    "on",
  );

  common(
    lab
      .command("kill")
      .argument("<host>")
      .argument("<text>", "a part of the command line")
      .description("send a signal to processes of a host"),
  )
    .option("--signal <name>", "which", "KILL")
    .action(async (host: string, text: string, options: LabCommandOptions & { readonly signal: string }) => {
      const processIds = await (await open(options)).kill(host, text, signalOf(options.signal));
      if (options.json) json({ host, processIds });
      else
        printNote(
          `SIG${options.signal.replace(/^SIG/i, "").toUpperCase()} was sent to ${list(processIds.map(String))}.`,
        );
    });
}

/** A command about one or several hosts, or all of them. */
function each(
  lab: Program,
  verb: string,
  description: string,
  action: (lab: Lab, hosts: readonly string[], options: PauseOptions) => Promise<void>,
  state: string,
): Program {
  return common(lab.command(verb).argument("[hosts...]").description(description))
    .option("--all", "every host, the client too")
    .action(async (hosts: string[], options: LabCommandOptions & PauseOptions & { readonly all?: boolean }) => {
      if ((hosts.length === 0) === (options.all !== true))
        throw new MusterError("MUSTER_INVALID_ARGUMENT", { field: "hosts", problem: "name hosts, or use --all" });
      const found = await open(options);
      const wanted = options.all
        ? found.everyHost.filter((host) => host.isOn !== (verb === "power-on")).map((host) => host.name)
        : hosts;
      for (const host of wanted) found.host(host);
      await change(
        options,
        () => action(found, wanted, options),
        wanted.length === 0 ? "Nothing to do." : `${wanted.map((host) => `'${host}'`).join(", ")}: ${state}.`,
      );
    });
}

async function inTurn(hosts: readonly string[], action: (host: string) => Promise<void>): Promise<void> {
  for (const host of hosts) await action(host);
}

function directionOf(text: string | undefined): "both" | "in" | "out" | undefined {
  if (text === undefined || text === "both" || text === "in" || text === "out") return text;
  throw new MusterError("MUSTER_INVALID_ARGUMENT", { field: "--direction", problem: "both, in or out" });
}

function signalOf(text: string): NodeJS.Signals {
  const name = `SIG${text.toUpperCase().replace(/^SIG/, "")}`;
  if (!(name in constants.signals))
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "--signal",
      problem: `'${text}' is not a signal; KILL, TERM, STOP and CONT are`,
    });
  return name as NodeJS.Signals;
}
