import type { Command as Program } from "commander";
import { Channel, readFrames, sendFrames, shellFrame, written } from "../../client/shell-frames.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { quoteCommandLine } from "../../model/text/command-line.ts";
import { muster } from "../../model/text/quote.ts";
import { argsAfterDashes, asking } from "../common.ts";
import type { CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { withoutControlStrings } from "../terminal-filter.ts";

type ShellOptions = CommonOptions & { readonly container?: string };

export function shellCommand(role: Program): void {
  const shell = role
    .command("shell")
    .argument("<role>")
    .argument("[command...]", "after --; default: /bin/sh")
    .usage("<role> [options] [-- COMMAND...]")
    .description("run a shell or a command in a container of a role");
  asking(shell)
    .option("--container <name>", "which container, if the role has several")
    .action((name: string, command: readonly string[], options: ShellOptions) => {
      if (command.length > (argsAfterDashes(shell)?.length ?? 0))
        throw invalid(command[0]!, "a command follows after --, and the name of a container after --container");
      return runShell(name, command, options);
    });
}

async function runShell(name: string, command: readonly string[], options: ShellOptions): Promise<void> {
  const { stdin, stdout, stderr } = process;
  // A terminal would change the line breaks of output that goes to a file, such as a dump.
  const hasTerminal = stdin.isTTY && stdout.isTTY;
  const client = await connect(options);
  const peer = await client.webSocket(`/v1/groups/${encodeURIComponent(name)}/shell`, {
    container: options.container,
    command: command.length === 0 ? undefined : quoteCommandLine(command),
    ...(hasTerminal && {
      terminal: process.env["TERM"] || "xterm",
      columns: String(stdout.columns || 80),
      rows: String(stdout.rows || 24),
    }),
  });
  peer.on("error", () => undefined);
  const [output, errors] = [stdout, stderr].map((stream) => {
    if (!stream.isTTY) return stream;
    const filter = withoutControlStrings();
    filter.pipe(stream);
    return filter;
  });
  if (hasTerminal) stdin.setRawMode(true);
  void sendFrames(stdin, Channel.Input, peer).then(() => written(peer, shellFrame(Channel.Input)));
  try {
    for await (const [channel, data] of readFrames(peer)) {
      if (channel === Channel.Exit) return void (process.exitCode = data[0]);
      await written(channel === Channel.Errors ? errors! : output!, data);
    }
  } finally {
    if (hasTerminal) stdin.setRawMode(false);
    stdin.destroy();
  }
  throw new MusterError("MUSTER_NOT_AS_ASKED", {
    what: "The connection was closed before the command had exited.",
    command: muster`role show ${name}`,
  });
}
