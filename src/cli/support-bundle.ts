import { closeSync, existsSync, mkdtempSync, openSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { pack, receive, save } from "../api/support/bundle.ts";
import type { IndexedNode } from "../api/support/bundle.ts";
import { linesOfNode, linesThrough, nodeNames } from "../api/support/nodes.ts";
import type { BundleRequest } from "../api/support/parts.ts";
import { findMembership } from "../host/membership.ts";
import { checkNodeName } from "../host/settings.ts";
import { invalid, MusterError } from "../model/errors.ts";
import { duration } from "../model/text/durations.ts";
import { muster } from "../model/text/quote.ts";
import { version } from "../model/version.ts";
import { parseTime } from "../platform/times.ts";
import { print, timeoutMs } from "./common.ts";
import type { ChangeOptions } from "./common.ts";
import { connect } from "./connect.ts";
import { reasonOf } from "./files.ts";
import { INTERRUPTED, withInterruption } from "./interruption.ts";
import { table, printNote } from "./output.ts";

export interface BundleOptions extends ChangeOptions {
  readonly since?: string;
  readonly node?: string;
  readonly roleOutput?: true;
}

/** The chosen nodes, and how to get their parts. */
interface Plan {
  readonly nodes: readonly string[];
  readonly limitMs: number;
  readonly linesOf: (node: string, signal: AbortSignal) => AsyncIterable<string>;
}

/** `muster support-bundle`. It succeeds if any node answers; the index has what is missing. */
export async function supportBundle(given: string | undefined, options: BundleOptions): Promise<void> {
  const madeAt = new Date().toISOString();
  const name = `muster-support-${madeAt.replace(/[-:]|\.\d+/g, "")}`;
  const file = resolve(given ?? `${name}.tar.gz`);
  const sinceMs = options.since === undefined ? 0 : Math.max(0, Math.floor(parseTime(options.since, "--since")));
  const request = { sinceMs, roleOutput: options.roleOutput === true, dryRun: options.dryRun === true };
  if (existsSync(file)) throw invalid(file, "it exists. Name another file, or delete it");
  const plan = await planOf(request, options);
  const since = sinceMs === 0 ? null : new Date(sinceMs).toISOString();
  const about = { version, madeAt, since, roleOutput: request.roleOutput };
  await withInterruption(async (signal) => {
    if (request.dryRun) {
      const nodes = await gather(plan, null, signal);
      print(options, { file, dryRun: true, ...about, nodes }, () => indexText(nodes));
      return printNote(`Nothing was written. The archive would be ${file}.`);
    }
    const nodes = await writeArchive(file, name, async (place) => {
      const found = await gather(plan, place, signal);
      save(join(place, "index.json"), `${JSON.stringify({ ...about, nodes: found }, null, 2)}\n`);
      save(join(place, "index.txt"), `${indexText(found)}\n`);
      return found;
    });
    print(options, { file, ...about, nodes }, () => file);
    printNote("index.txt in the archive lists every part, and why any is missing.");
    printNote(
      request.roleOutput
        ? "It has the output of roles, which may hold their own secrets. Read it before you share it."
        : "It has names and addresses. Secrets and the output of roles were left out.",
    );
  }).catch((error: unknown) => {
    if ((error as Error).name !== "AbortError") throw error;
    printNote("Interrupted. Nothing was written.");
    process.exitCode = INTERRUPTED;
  });
}

/** With the files of a node, neither its service nor quorum is needed. */
async function planOf(request: BundleRequest, options: BundleOptions): Promise<Plan> {
  const limitMs = timeoutMs(options);
  const chosen = (known: readonly string[]): string[] => {
    const nodes = (options.node?.split(",") ?? known).map((name) => {
      const node = known.find((one) => one.toLowerCase() === name.toLowerCase());
      if (node === undefined) throw invalid("--node", `'${name}' is not one of ${known.join(", ")}`);
      // It becomes the name of a directory.
      checkNodeName(node);
      return node;
    });
    return [...new Set(nodes)];
  };
  const membership = findMembership(options);
  if (membership !== null) {
    const nodes = chosen(nodeNames(membership));
    return { nodes, limitMs, linesOf: (node, signal) => linesOfNode(membership, node, request, signal) };
  }
  const client = await connect(options);
  const nodes = chosen((await client.ask("node list")).map(({ name }) => name));
  return { nodes, limitMs, linesOf: (node, signal) => linesThrough(client, node, request, signal) };
}

/** Asks all nodes at once. @throws the error of a node if none has sent anything */
async function gather(plan: Plan, place: string | null, interrupted: AbortSignal): Promise<IndexedNode[]> {
  const { nodes, limitMs, linesOf } = plan;
  const late = AbortSignal.timeout(limitMs);
  const errors: unknown[] = [];
  const explain = (error: unknown): string => {
    errors.push(late.aborted ? new MusterError("MUSTER_TIMEOUT", { timeoutMs: limitMs }) : error);
    return late.aborted ? `it did not finish within ${duration(limitMs)} (--timeout)` : (error as Error).message;
  };
  printNote(`Asking ${nodes.join(", ")}, for at most ${duration(limitMs)}.`);
  const found = await Promise.all(
    nodes.map(async (node) => {
      const lines = linesOf(node, AbortSignal.any([interrupted, late]));
      const result = await receive(node, lines, place === null ? null : join(place, node), explain);
      if (!interrupted.aborted) printNote(progressText(result));
      return result;
    }),
  );
  interrupted.throwIfAborted();
  if (found.every(({ parts }) => parts.length === 0)) throw errors[0] ?? new Error(found[0]!.problem!);
  return found;
}

/** The file is created first, so that a wrong path is reported at once. It is removed again after a failure. */
async function writeArchive<Value>(file: string, name: string, fill: (place: string) => Promise<Value>) {
  const descriptor = writing(file, () => openSync(file, "wx", 0o600));
  let staging: string | null = null;
  try {
    staging = writing("TMPDIR", () => mkdtempSync(join(tmpdir(), "muster-support-")));
    const value = await fill(join(staging, name));
    pack(join(staging, name), descriptor, file);
    return value;
  } catch (error) {
    rmSync(file, { force: true });
    throw (error as NodeJS.ErrnoException).code === "ENOSPC" ? invalid("TMPDIR", `${tmpdir()} is full`) : error;
  } finally {
    closeSync(descriptor);
    if (staging !== null) rmSync(staging, { recursive: true, force: true });
  }
}

function writing<Value>(field: string, work: () => Value): Value {
  try {
    return work();
  } catch (error) {
    throw invalid(field, `it cannot be written: ${reasonOf(error)}`);
  }
}

function progressText({ node, problem, parts }: IndexedNode): string {
  if (parts.length === 0)
    return `${node}: not collected: ${problem}\n  If it runs, collect there: ${muster`support-bundle --node ${node}`}`;
  const counts = [...Map.groupBy(parts, ({ status }) => status)].map(([status, some]) => `${some.length} ${status}`);
  const warning = parts.find(({ name }) => name === "redaction")?.reason;
  const notes = [problem, warning].flatMap((note) => (note == null ? [] : [`\n  Warning: ${note}`]));
  return `${node}: ${counts.join(", ")}${notes.join("")}`;
}

function indexText(nodes: readonly IndexedNode[]): string {
  const rows = nodes.flatMap(({ node, problem, parts }) => [
    ...(problem === null ? [] : [[`${node}/`, "failed", "-", problem]]),
    ...parts.map(({ name, status, bytes, source, reason }) => [
      `${node}/${name}`,
      status,
      bytes === 0 ? "-" : String(bytes),
      reason === undefined ? source : `${source}: ${reason}`,
    ]),
  ]);
  return table(["PART", "STATUS", "BYTES", "SOURCE AND REASON"], rows);
}
