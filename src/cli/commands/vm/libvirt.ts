import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import type { Command as Program } from "commander";
import { machineRequests } from "../../../client/machines.ts";
import { invalid } from "../../../model/errors.ts";
import { asking, changing, print } from "../../common.ts";
import type { CommonOptions } from "../../common.ts";
import { connect } from "../../connect.ts";
import { talk } from "../../output.ts";
import { carryOut, sourceOf, textOf } from "./request.ts";
import type { Given } from "./request.ts";

const VIRSH_MS = 30_000;

/** `vm import` and `vm export`. */
export function libvirtCommands(vm: Program): void {
  const command = vm.command("import").argument("<file|domain>", "domain XML, or the name of a domain on this machine");
  changing(command.description("Take a stopped domain over from libvirt, with its disks where they are"))
    .option("--name <name>", "default: the domain's")
    .option("--path <directory>", "shared storage for its saved memory; default: the volume of its disks")
    .option("--cpu <model>", "instead of the domain's")
    .option("--force", "even if some nodes could not run it")
    .action(async (from: string, options: Given<"name" | "path" | "cpu">) => {
      const xml = /^-$|\/|\.xml$/.test(from) || existsSync(from) ? textOf("file", from) : dumpDomain(from);
      const wish = {
        xml,
        name: options.name,
        path: sourceOf(options.path),
        cpuModel: options.cpu,
        force: options.force,
      };
      const { name } = await carryOut(await connect(options), machineRequests.import(wish), options);
      if (options.dryRun !== true) talk(`To start it: muster vm start ${name}`);
    });
  asking(vm.command("export").argument("<name>").description("Print its hardware as libvirt's domain XML")).action(
    async (name: string, options: CommonOptions) => {
      const answer = await (await connect(options)).machine(machineRequests.export(name));
      print(options, answer, () => answer.xml.trimEnd());
    },
  );
}

/** Without --inactive: the XML of a running domain has its id, by which the import refuses it. */
function dumpDomain(name: string): string {
  const words = ["-c", process.env["LIBVIRT_DEFAULT_URI"] ?? "qemu:///system", "dumpxml", "--domain", name];
  const { status, stdout, stderr, error } = spawnSync("virsh", words, { encoding: "utf8", timeout: VIRSH_MS });
  if (status === 0) return stdout;
  throw invalid(
    "domain",
    `there is no file '${name}', and virsh failed: ${error?.message ?? stderr.trim().replaceAll("\n", " ")}`,
  );
}
