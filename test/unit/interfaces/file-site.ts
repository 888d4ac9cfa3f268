import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parse } from "yaml";
import { MusterError } from "../../../src/model/errors.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { withPodman } from "./container-rows.ts";
import { directory } from "./rows.ts";
import { GIB, openSite } from "./site.ts";
import type { Site } from "./site.ts";

/** A site (site.ts) for the tests of the cluster file: it seals all secrets, and its nodes remember sizes and ids. */

export const POOL = "pool create main --device n1:/dev/sdd --device n2:/dev/sdd";
export const IMAGE = `example.org/app:1`;

export type FileSite = Awaited<ReturnType<typeof openFileSite>>;

function rememberSizes({ facade: { jobs } }: Site): void {
  const sizes = new Map<string, number>();
  const { "vm.create": create, "vm.resize": resize } = jobs;
  jobs["vm.sizes"] = (_node, { disks, image }) => {
    if (image?.includes("missing")) throw new Error(`there is no file ${image}`);
    return disks.reduce((sum, { source }) => sum + (sizes.get(source) ?? 0), image ? GIB / 16 : 0);
  };
  jobs["vm.create"] = (node, order, control) => {
    for (const { disk, content } of order.dryRun ? [] : order.images)
      if (content.kind !== "seed") sizes.set(disk.source, content.sizeBytes ?? GIB / 16);
    return create!(node, order, control);
  };
  jobs["vm.resize"] = (node, order, control) => {
    if (!order.dryRun) sizes.set(order.disks[0]!.source, order.sizeBytes);
    return resize!(node, order, control);
  };
}

/** The id of /dev/sdd on n1 is serial:n1-sdd. */
function giveIds({ facade: { jobs } }: Site): void {
  const { "pool.inspect": inspect, "pool.label": label } = jobs;
  const labeled = new Map<string, string>();
  jobs["pool.label"] = (node, order, control) => (labeled.set(order.uuid, order.device), label!(node, order, control));
  jobs["pool.inspect"] = async (node, { device: word }, control) => {
    // The simulated LVM names a device after its label.
    const device = labeled.get(word.replace("/dev/", "")) ?? word.replace(`serial:${node}-`, "/dev/");
    return { ...(await inspect!(node, { device }, control)), id: `serial:${node}-${device.slice("/dev/".length)}` };
  };
}

/** It replaces the previous one. @param folder of its files; default: a new one */
export async function openFileSite(folder = mkdtempSync(join(directory, "file-"))) {
  const site = openSite();
  const { facade } = site;
  await withPodman(site);
  rememberSizes(site);
  giveIds(site);
  facade.sealsSecrets = true;
  const path = join(folder, "cluster.yaml");
  const write = (name: string, text: string): string => {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  /** @returns what the last one has printed */
  const run = async (...lines: string[]): Promise<string> => {
    let output = "";
    for (const line of lines) output = await site.muster(parseCommandLine(line));
    process.exitCode = 0;
    return output;
  };
  const withFile = (verb: string, text: string, options: string): Promise<string> =>
    run(`cluster ${verb} ${write("cluster.yaml", text)} ${options}`);
  const exported = async (): Promise<string> => {
    await run(`cluster export ${write("export.yaml", "")}`);
    return readFileSync(join(folder, "export.yaml"), "utf8");
  };
  const steps = async (text: string, options = ""): Promise<string[]> =>
    (await withFile("diff", text, options)).split("\n").filter((line) => /^(muster|in ')/.test(line));
  return {
    ...site,
    folder,
    path,
    write,
    run,
    exported,
    /** The lines of `cluster diff`. */
    steps,
    values: async () => parse(await exported()),
    /** Also checks that a second run would change nothing. */
    async apply(text: string, options = ""): Promise<string> {
      const output = await withFile("apply", text, `--no-wait ${options}`);
      assert.deepEqual(await steps(text, options.replace(/--(force|restart)/g, "")), [], text);
      return output;
    },
    /** The mistakes that `apply` reports, after it has changed nothing. */
    async refused(text: string, options = ""): Promise<string> {
      const before = site.summary();
      const error = await withFile("apply", text, `--no-wait ${options}`).then(
        (output) => assert.fail(output),
        MusterError.from,
      );
      assert.equal(error.code, "MUSTER_INVALID_FILE", error.stack);
      assert.equal(site.summary(), before);
      return error.message.replaceAll(`${folder}/`, "");
    },
  };
}
