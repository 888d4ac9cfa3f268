import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import type { Command as Program } from "commander";
import { invalid } from "../../../model/errors.ts";
import { vmPath } from "../../../model/vms/paths.ts";
import { asking, print } from "../../common.ts";
import type { CommonOptions } from "../../common.ts";
import { connect } from "../../connect.ts";
import { readInput } from "../../files.ts";
import type { Adaptation } from "../../procedures.ts";

const VIRSH_MS = 30_000;

/** The argument of `vm import` is a file, or the name of a domain. */
export const importAdaptation: Adaptation = {
  replaces: ["xml"],
  fields: (_options, [from = ""]) => ({
    xml: /^-$|\/|\.xml$/.test(from) || existsSync(from) ? readInput(from) : dumpDomain(from),
  }),
};

export function exportCommand(vm: Program): void {
  asking(vm.command("export").argument("<name>").description("Print its hardware as libvirt's domain XML")).action(
    async (name: string, options: CommonOptions) => {
      const answer = await (await connect(options)).get<{ readonly xml: string }>(`/v1${vmPath(name)}/libvirt`);
      print(options, answer, () => answer.xml.trimEnd());
    },
  );
}

/** Without --inactive: the XML of a running domain has its id, by which the import refuses it. */
function dumpDomain(name: string): string {
  const args = ["-c", process.env["LIBVIRT_DEFAULT_URI"] ?? "qemu:///system", "dumpxml", "--domain", name];
  const { status, stdout, stderr, error } = spawnSync("virsh", args, { encoding: "utf8", timeout: VIRSH_MS });
  if (status === 0) return stdout;
  throw invalid(
    "domain",
    `there is no file '${name}', and virsh failed: ${error?.message ?? stderr.trim().replaceAll("\n", " ")}`,
  );
}
