import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { mock } from "node:test";
import { parse } from "yaml";
import { MusterError } from "../../../src/model/errors.ts";
import type { PoolOrder } from "../../../src/model/pools/orders.ts";
import { parseCommandLine } from "../../../src/model/text/command-line.ts";
import type { VmOrder } from "../../../src/model/vms/requests.ts";
import { checkCommand } from "../../../src/service/admission/command-check.ts";
import { openCommand, sealCommand } from "../../../src/service/admission/secret-values.ts";
import { withPodman } from "./container-rows.ts";
import { directory } from "./rows.ts";
import { GIB, openSite } from "./site.ts";
import type { Site } from "./site.ts";

/** A site (site.ts) for the tests of the cluster file: it seals all secrets, and its nodes remember sizes and ids. */

export const POOL = "pool create main --device n1:/dev/sdd --device n2:/dev/sdd";
export const IMAGE = `example.org/app:1`;

export type FileSite = Awaited<ReturnType<typeof openFileSite>>;

function rememberSizes({ facade: { answers } }: Site): void {
  const sizes = new Map<string, number>();
  const { machineQuery: query, machineChange: change } = answers;
  answers.machineQuery = (node, request) => {
    if (request.name !== "sizes") return query!(node, request);
    const { disks, image } = request.order as VmOrder<"sizes">;
    if (image?.includes("missing")) return { problem: `there is no file ${image}` } as never;
    return { result: disks.reduce((sum, { source }) => sum + (sizes.get(source) ?? 0), image ? GIB / 16 : 0) } as never;
  };
  answers.machineChange = (node, request) => {
    const { images = [], disks, sizeBytes, dryRun } = request.order as VmOrder<"create"> & VmOrder<"resize">;
    for (const { disk: own, content } of dryRun ? [] : images)
      if (content.kind !== "seed") sizes.set(own.source, content.sizeBytes ?? GIB / 16);
    if (request.name === "resize" && !dryRun) sizes.set(disks[0]!.source, sizeBytes);
    return change!(node, request);
  };
}

/** The id of /dev/sdd on n1 is serial:n1-sdd. */
function giveIds({ facade: { answers } }: Site): void {
  const { poolQuery, poolChange } = answers;
  const labeled = new Map<string, string>();
  answers.poolChange = (node, request) => {
    const { device, uuid } = request.order as PoolOrder<"label">;
    if (request.name === "label") labeled.set(uuid, device);
    return poolChange!(node, request);
  };
  answers.poolQuery = async (node, request) => {
    if (request.name !== "inspect") return poolQuery!(node, request);
    const word = (request.order as PoolOrder<"inspect">).device;
    // The simulated LVM names a device after its label.
    const device = labeled.get(word.replace("/dev/", "")) ?? word.replace(`serial:${node}-`, "/dev/");
    const { result } = (await poolQuery!(node, { ...request, order: { device } })) as { result: object };
    return { result: { ...result, id: `serial:${node}-${device.slice("/dev/".length)}` } } as never;
  };
}

/** The simulated service runs as root, even if the test does not. Only root may start a program as another user. */
function asRoot(check: () => void): void {
  const getuid = mock.method(process as { getuid(): number }, "getuid", () => 0);
  try {
    check();
  } finally {
    getuid.mock.restore();
  }
}

/** It replaces the previous one. @param folder of its files; default: a new one */
export async function openFileSite(folder = mkdtempSync(join(directory, "file-"))) {
  const site = openSite();
  const { facade } = site;
  await withPodman(site);
  rememberSizes(site);
  giveIds(site);
  const send = facade.command.bind(facade);
  facade.command = async (command, ...rest) => {
    facade.check(facade.state(), command, true);
    return send(sealCommand(facade.state(), facade.secrets, command), ...rest);
  };
  facade.check = (state, command) =>
    asRoot(() => checkCommand(state, openCommand(state, facade.secrets, command), { isGated: true }));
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
