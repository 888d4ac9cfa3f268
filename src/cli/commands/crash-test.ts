import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { resolveReferences } from "../../model/properties/references.ts";
import { clientAddressOf } from "../../model/resource-types.ts";
import { duration } from "../../model/text/durations.ts";
import { muster } from "../../model/text/quote.ts";
import type { GroupView } from "../../model/views.ts";
import { monotonicMs, sleepMs } from "../../platform/clock.ts";
import { asking } from "../common.ts";
import type { CommonOptions } from "../common.ts";
import { connect, connectBeside } from "../connect.ts";
import { isAnswering, watchAnswers } from "../outage.ts";
import { json, printNote } from "../output.ts";

interface CrashOptions extends CommonOptions {
  readonly url?: string;
  readonly byHand?: boolean;
  readonly yes?: boolean;
}

const LIMIT_MS = 300_000;
const ASK_EVERY_MS = 100;

/** `role crash-test NAME`: the owner really crashes, and probes measure the outage. */
export function crashTestCommand(role: Program): void {
  asking(role.command("crash-test").argument("<role>", "a role that is online"))
    .description("kill the Cluster Service of the role's owner, and measure the outage")
    .option("--url <url>", "the URL to probe: http://…, https://… or tcp://HOST:PORT; default its HealthCheckUrl")
    .option("--by-hand", "take the owner down yourself, for example by powering it off")
    .option("--yes", "confirm that the role may be interrupted")
    .action(crashTest);
}

async function crashTest(name: string, options: CrashOptions): Promise<void> {
  const role = await (await connect(options)).ask("role show", name);
  const owner = role.ownerNode;
  if (role.state !== "Online" || owner === null)
    throw invalid(name, `it must be online, and is ${role.state}. See why: ${muster`why ${name}`}`);
  const client = await connectBeside(options, owner);
  const target = await targetOf(client, role, options.url);
  if (!(await isAnswering(target)))
    throw invalid("--url", `${target.href} does not answer from here, although '${role.name}' is online`);
  if (options.yes !== true && options.byHand !== true)
    throw invalid("--yes", `${owner} will crash, and '${role.name}' will be interrupted. To confirm, add --yes`);
  if (options.byHand === true) printNote(`Probing ${target.href}. Take ${owner} down now.`);
  else await client.send("POST", `/v1/nodes/${encodeURIComponent(owner)}/crash`);
  const moved = untilElsewhere(client, role, owner);
  const { longestMs, attempts, failed } = await watchAnswers(target, moved, LIMIT_MS);
  const node = await moved;
  if (options.json === true) json({ role: role.name, from: owner, to: node, outageMs: longestMs, attempts, failed });
  if (node === null)
    throw new MusterError("MUSTER_GROUP_FAILED", {
      name: role.name,
      reason: `it is on no node ${duration(LIMIT_MS)} later`,
    });
  printNote(
    longestMs === null
      ? `'${role.name}' went from ${owner} to ${node}. All ${attempts} clients were answered.`
      : `'${role.name}' went from ${owner} to ${node}. Clients had no answer for ${duration(longestMs)} ` +
          `(${failed} of ${attempts}). Details: muster events`,
  );
}

async function targetOf(client: ClusterClient, role: GroupView, given: string | undefined): Promise<URL> {
  const resources = await Promise.all(role.resources.map((resource) => client.ask("resource show", resource)));
  const address = resources.map(clientAddressOf).find(Boolean);
  const urls = resources.map((one) => resolveReferences(one.type, one.privateProperties, address)["HealthCheckUrl"]);
  const found = given ?? urls.find(Boolean);
  const text = String(found ?? "");
  if (!/^(https?|tcp):\/\//i.test(text) || !URL.canParse(text))
    throw invalid(
      "--url",
      `specify the URL that clients of '${role.name}' use: http://ADDRESS:PORT/ or tcp://ADDRESS:PORT`,
    );
  return new URL(text);
}

/** The new owner; null = not in time. */
async function untilElsewhere(client: ClusterClient, { name }: GroupView, owner: string): Promise<string | null> {
  const untilMs = monotonicMs() + LIMIT_MS;
  let hasLeft = false;
  while (monotonicMs() < untilMs) {
    const now = await client.ask("role show", name).catch(() => null);
    hasLeft ||= now !== null && (now.ownerNode !== owner || now.state !== "Online");
    // The role may return to its former owner, if that node was up again soon.
    if (hasLeft && now?.state === "Online") return now.ownerNode;
    await sleepMs(ASK_EVERY_MS);
  }
  return null;
}
