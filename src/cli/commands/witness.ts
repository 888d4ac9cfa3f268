import type { AddressInfo } from "node:net";
import { hostname } from "node:os";
import type { Command as Program } from "commander";
import { MusterError } from "../../model/errors.ts";
import { muster } from "../../model/text/quote.ts";
import { data, printNote } from "../output.ts";

interface ServeOptions {
  readonly listen: string;
  readonly directory: string;
}

const PORT_DEFAULT = 3345;

/** The witness daemon: run on a machine that is no node. */
export function witnessCommands(program: Program): void {
  const witness = program.commands.find((command) => command.name() === "witness")!;
  witness
    .command("serve")
    .description("run the witness daemon on a machine that is not a node, until Ctrl-C or SIGTERM")
    .option("--listen <address>", "ADDRESS:PORT, or a port alone for all addresses", String(PORT_DEFAULT))
    .option("--directory <dir>", "where the records are kept", "/var/lib/muster-witness")
    .action(async (options: ServeOptions) => {
      const { serveWitness } = await import("../../host/witness.ts");
      const { readableStack } = await import("../../platform/stacks.ts");
      process.on("uncaughtExceptionMonitor", (error) => printNote(`The witness daemon exits: ${readableStack(error)}`));
      const { server, fingerprint, admissionCode } = await serveWitness({
        directory: options.directory,
        listen: parseListen(options.listen),
        log: (line) => printNote(`${new Date().toISOString()} ${line}`),
      });
      const { port } = server.address() as AddressInfo;
      printNote(
        `The witness daemon serves on port ${port} and keeps its records in ${options.directory}. On a node of each ` +
          `cluster:`,
      );
      const properties = [
        `Address=${hostname()}:${port}`,
        `Fingerprint=${fingerprint}`,
        `AdmissionCode=${admissionCode}`,
      ];
      data(muster`witness set daemon ${properties}`);
      const received = await new Promise<string>((resolve) => {
        for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => resolve(signal));
      });
      printNote(`The witness daemon stops: it got ${received}.`);
      server.close();
      server.closeAllConnections();
    });
}

function parseListen(text: string): { readonly host?: string; readonly port: number } {
  const match = /^(?:(.+):)?(\d{1,5})$/.exec(text);
  const port = Number(match?.[2] ?? Number.NaN);
  if (match === null || !(port >= 0 && port <= 65_535))
    throw new MusterError("MUSTER_INVALID_ARGUMENT", { field: "--listen", problem: "ADDRESS:PORT or a port" });
  return match[1] === undefined ? { port } : { host: match[1].replace(/^\[|\]$/g, ""), port };
}
