import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import { addressOfRole, adviceOn, createRole, disksOfRole, portOfRole } from "../../client/new-role.ts";
import { applyTemplate, TEMPLATE_NAMES } from "../../client/role-templates.ts";
import { findVolume } from "../../client/volumes.ts";
import { quoteWord } from "../../model/command-line.ts";
import type { Command, FieldsOf } from "../../model/commands/index.ts";
import { isPair, namedCommands } from "../../model/commands/words.ts";
import { POSTGRESQL_ROOT } from "../../model/database-templates.ts";
import { MusterError, invalid } from "../../model/errors.ts";
import { newRole, volumesOfRole } from "../../model/new-role.ts";
import type { NewRole, RolePart } from "../../model/new-role.ts";
import { SERVICE_NAME } from "../../model/properties/generic-service.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { installedVersions } from "../../platform/installed-versions.ts";
import { print, printPlan, timeoutMs, waiting, wordsAfterDashes } from "../common.ts";
import type { ChangeOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { commandsFor, runWords } from "../declared.ts";
import { INTERRUPTED, withInterruption } from "../interruption.ts";
import { talk } from "../output.ts";
import { partOf, sortPairs, withPairs } from "../role-part.ts";
import type { PartOptions } from "../role-part.ts";
import { settle } from "../settle.ts";
import type { Sent } from "../settle.ts";
import { fixUnits, leaveToCluster } from "../unit-fix.ts";
import { planDomainJoin } from "./domain.ts";
import { warnOfUnreadyNodes } from "./node-check.ts";

interface CreateOptions extends ChangeOptions, PartOptions {
  readonly preferredOwners?: string;
  readonly instances?: string;
  readonly address?: string;
  readonly disk?: readonly string[];
  readonly volume?: readonly string[];
  readonly directory?: string;
  readonly template?: string;
  readonly force?: boolean;
  readonly fix?: boolean;
  readonly domain: boolean;
  readonly ou?: string;
}

const EXAMPLES = `
Examples:
  muster role create shop --address 10.0.0.60 --user www -- python3 /srv/shop.py
  muster role create db --address 10.0.0.70 --template postgresql --disk data
  muster role create files --address 10.0.0.61 --template file-server --disk data
  muster role create cache --address 10.0.0.61 --unit redis-server
  muster role create web --address 10.0.0.62 --agent nginx configfile=/srv/nginx.conf`;
const create = namedCommands.get("role create")!;

/** `role create shop --address 10.0.0.60 -- python3 /srv/shop.py`: created and brought online in one command. */
export function createCommand(role: Program): void {
  waiting(
    role
      .command("create")
      .argument("<role...>", "its name")
      .usage("<role...> [NAME=VALUE...] [options] [-- PROGRAM ARGUMENT...]")
      .description("Create a role, and start it if an address or a workload is given"),
  )
    .option("--preferred-owners <names>", "nodes, best first; with commas")
    .option("--instances <number>", "number of nodes to run on, or all")
    .option("--address <address>", "the address its clients use")
    .option(
      "--disk <name:path>",
      "a cluster disk and where it is mounted, by default /srv/NAME; can be repeated",
      collect,
    )
    .option("--volume <name>", "a shared volume that it uses; implied by a path below /ClusterStorage", collect)
    .option("--port <port>", "the port it serves: used for health checks, and passed to a program as PORT")
    .option("--user <name>", "the user that its program runs as")
    .option("--unit <name>", "run this systemd service")
    .option("--agent <name>", "run this OCF agent")
    .option("--script <path>", "run this control script")
    .option("--template <name>", `run a server that Muster sets up: ${TEMPLATE_NAMES.join(", ")}`)
    .option("--ou <dn>", "where the computer object of a file server goes; default: beside the cluster's")
    .option("--no-domain", "a file server does not join the domain of the cluster")
    .option("--type <type>", "program, service, agent or script: asks at a terminal for what is missing")
    .option("--fix", "with --unit: stop and disable the service on all nodes, so only the cluster starts it")
    .option("--force", "even if no node can run it or have the address")
    .addHelpText("after", EXAMPLES)
    .action(async (words: readonly string[], options: CreateOptions, command: Program) => {
      const program = wordsAfterDashes(command);
      const given = words.slice(0, words.length - (program?.length ?? 0));
      const file = given.find((word) => word.includes("/") && !isPair(word));
      if (file !== undefined)
        throw invalid(file, `this is not a valid role name. To run a file: --script ${file}, or write -- before it`);
      const hasTemplate = options.template !== undefined;
      const part = await partOf(hasTemplate ? { ...options, user: undefined } : options, program);
      if (hasTemplate && (part !== null || options.instances !== undefined))
        throw invalid("--template", "it defines what runs, on one node: leave out --instances and any other workload");
      if (hasTemplate) return createWhole(given, null, options);
      if (options.port !== undefined && part?.word !== "program" && part?.word !== "service")
        throw invalid("--port", "it is the port of a program, which follows after --, or of a service");
      if (options.fix === true && part?.word !== "service") throw invalid("--fix", "it requires --unit");
      if (options.address === undefined && (options.disk ?? options.volume) === undefined && part === null)
        return runWords(create, given, { ...options });
      return createWhole(given, part, options);
    });
}

function collect(word: string, before: readonly string[] = []): string[] {
  return [...before, word];
}

/** A role with its resources, which is brought online. */
async function createWhole(words: readonly string[], given: RolePart | null, options: CreateOptions): Promise<void> {
  const { template, user, port } = options;
  const { own, ofPart } = given === null && template === undefined ? { own: words, ofPart: [] } : sortPairs(words);
  const [role, another] = commandsFor(create, own, { ...options }) as unknown as FieldsOf<"role create">[];
  if (another !== undefined) throw invalid("role", "what runs, and its address, belong to one role: give one name");
  const { name } = role!;
  const client = await connect(options);
  const disks = await disksOfRole(client, options.disk ?? []);
  const named = { name, address: await addressOfRole(client, options.address), disks, volumes: options.volume ?? [] };
  const [postgresql] = installedVersions(POSTGRESQL_ROOT, "bin/postgres");
  const templated = template === undefined ? null : applyTemplate(template, named, postgresql);
  const part = templated?.part ?? given;
  const more = template === undefined ? [] : [...(user ? [`User=${user}`] : []), ...(port ? [`Port=${port}`] : [])];
  const whole: NewRole = {
    ...role!,
    ...named,
    ...(templated && { ...templated, properties: { ...templated.properties, ...role!.properties } }),
    part: part === null ? null : await withPairs(client, name, part, [...ofPart, ...more]),
    port: port === undefined || template !== undefined ? null : portOfRole(port),
    force: options.force === true,
  };
  for (const volume of volumesOfRole(whole)) await findVolume(client, volume);
  const limitMs = timeoutMs(options);
  const joinDomain = await planDomainJoin(client, whole, options);
  const start: Command = { verb: "group.online", group: name };
  if (options.dryRun === true)
    return printPlan(
      options,
      await client.whatIf([...newRole(whole), start].map((command) => ({ what: "command", command }))),
    );
  // Nothing is made that could not be started.
  const { hold } = await client.ask("cluster show");
  if (hold !== null && hold.phase !== "over")
    throw new MusterError("MUSTER_ON_HOLD", { what: "The cluster", why: "", command: "muster cluster release" });
  const at = await withInterruption(async (signal) => {
    await make(client, whole, options.fix === true, signal);
    await joinDomain?.();
    return (await client.command(start)).at;
  });
  const undo = `muster role delete ${quoteWord(name)} --force`;
  const sent: Sent = { settled: "online", noun: "role", name, node: null, before: [], at, undo };
  const ended =
    options.wait === false
      ? null
      : await settle(client, sent, monotonicMs() + limitMs, options.json === true ? undefined : talk);
  if (options.json === true || options.output === "name")
    print(options, await client.ask("role show", name), () => name);
  await warnOfUnreadyNodes(client, name);
  for (const advice of adviceOn(whole)) talk(advice);
  talk(ended === null ? `Created role '${name}'. It is being started.` : `Created role '${name}': ${ended}.`);
}

/** Whole or not at all. */
async function make(client: ClusterClient, role: NewRole, isFixing: boolean, signal: AbortSignal): Promise<void> {
  const unit = role.part?.privateProperties[SERVICE_NAME];
  if (isFixing) {
    // A service that still runs on every node is refused until the fix, so only that check has to wait.
    const commands = newRole(role).map((command, at, all) =>
      at === all.length - 1 ? { ...command, force: true } : command,
    );
    await client.whatIf(commands.map((command) => ({ what: "command", command })));
    await leaveToCluster(client, String(unit));
  }
  try {
    for (const note of await createRole(client, role, signal)) talk(note);
  } catch (error) {
    if (signal.aborted) {
      talk(`Interrupted. Role '${role.name}' was not created.`);
      process.exit(INTERRUPTED);
    }
    if (
      unit !== undefined &&
      !isFixing &&
      (await fixUnits(client, true, [String(unit)])).some(({ commands }) => commands.length > 0)
    )
      talk("To do that on all nodes at once, repeat the command with --fix.");
    throw error;
  }
}
