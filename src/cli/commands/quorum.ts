import { Command as Program } from "commander";
import { readProperties } from "../../model/commands/property-syntax.ts";
import { MusterError } from "../../model/errors.ts";
import type { QuorumExplanation } from "../../model/explanations.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { witnessProperties } from "../../model/properties/witness.ts";
import { WitnessKinds } from "../../model/states.ts";
import type { WitnessKind } from "../../model/states.ts";
import { changeText } from "../../model/status/restart-pending.ts";
import { duration } from "../../model/text/durations.ts";
import type { QuorumView, QuorumWitnessView } from "../../model/views.ts";
import { asking, changing, print, printPlan, timeoutMs } from "../common.ts";
import type { ChangeOptions, CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { json, table, printNote } from "../output.ts";
import { readSecret } from "../secrets.ts";
import { withDiskId } from "../witness-disk.ts";

interface WitnessOptions extends ChangeOptions {
  readonly primaryKeyFile?: string;
}

export interface NewWitness {
  readonly kind: WitnessKind;
  readonly properties: PropertyBag;
}

/** Which nodes decide (Windows: quorum), and the witness that helps them. */
export function quorumCommands(program: Program): void {
  const quorum = program.command("quorum").description("quorum: votes and failure tolerance");
  asking(quorum.command("show").description("show the votes, and which failures the cluster can survive")).action(
    async (options: CommonOptions) => {
      const view = await (await connect(options)).ask("quorum show");
      print(options, view, () => quorumText(view));
    },
  );

  const witness = program.command("witness").description("the witness: a vote outside of the nodes");
  asking(witness.command("show").description("show the witness and its state")).action(
    async (options: CommonOptions) => {
      const { witness: one } = await (await connect(options)).ask("quorum show");
      print(options, one, () => (one === null ? "There is no witness: only the nodes vote." : witnessText(one)));
    },
  );
  changing(
    witness
      .command("set")
      .argument("<kind>", WitnessKinds.join(", "))
      .argument("[properties...]", "NAME=VALUE")
      .description("configure the witness; it votes once it has answered")
      .option("--primary-key-file <file>", "PrimaryKey is the first line of this file; - for standard input"),
  ).action((kind: string, args: string[], options: WitnessOptions) =>
    setWitness(witnessOf(kind, args, options.primaryKeyFile), options),
  );
  changing(witness.command("remove").description("remove the witness")).action((options: WitnessOptions) =>
    setWitness(null, options),
  );
}

async function setWitness(given: NewWitness | null, options: ChangeOptions): Promise<void> {
  const client = await connect(options);
  const witness = given?.kind === "disk" ? await withDiskId(client, given) : given;
  const limit = { timeoutMs: timeoutMs(options), dryRun: options.dryRun === true };
  const done = await client.command({ verb: "quorum.set", witness }, limit);
  if (done.plan !== null) return printPlan(options, done.plan);
  if (options.json === true) json(await client.ask("quorum show"));
  printNote(
    witness === null
      ? "Removed the witness. Only the nodes vote."
      : "Configured the witness. It votes once it has answered: muster witness show",
  );
  if (options.json !== true) for (const change of done.changes ?? []) printNote(`  ${changeText(change)}`);
}

/**
 * Parses a witness from command-line arguments.
 *
 * @throws MusterError MUSTER_INVALID_ARGUMENT for an unknown kind or property
 */
export function witnessOf(kind: string, args: readonly string[], primaryKeyFile: string | undefined): NewWitness {
  const plain = kind.replaceAll("-", "").toLowerCase();
  const found = WitnessKinds.find((one) => one.toLowerCase() === plain);
  if (found === undefined)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "witness",
      problem: `'${kind}' is not one of ${WitnessKinds.join(", ")}`,
    });
  const given =
    primaryKeyFile === undefined ? args : [...args, `PrimaryKey=${readSecret(primaryKeyFile, "--primary-key-file")}`];
  return { kind: found, properties: readProperties(given, witnessProperties[found], `a witness of the kind ${found}`) };
}

function witnessText({ kind, state, vote, reason, properties }: QuorumWitnessView): string {
  return [
    // The reason of a witness that works already states whether it votes.
    `${kind}: ${state}${state === "Online" ? "" : vote === 1 ? ", it votes" : ", it has no vote now"}. ${reason}`,
    table(
      ["PROPERTY", "VALUE"],
      Object.entries(properties).map(([name, value]) => [name, String(value)]),
    ),
  ].join("\n\n");
}

function quorumText(view: QuorumView): string {
  const rows = view.nodes.map((node) => [node.node, String(node.vote), node.present ? "yes" : "no", node.reason]);
  if (view.witness !== null)
    rows.push([`witness (${view.witness.kind})`, String(view.witness.vote), view.witness.state, view.witness.reason]);
  const counts = `${view.votes} ${view.votes === 1 ? "vote" : "votes"}, ${view.needed} needed, ${view.held} here`;
  const rule = view.dynamicQuorum ? "Votes follow the nodes that are up." : "Votes stay as configured.";
  return [
    `${counts}. ${rule}${view.forced ? " The cluster was started by force." : ""}`,
    table(["VOTER", "VOTE", "HERE", "WHY"], rows),
    view.sentences.join("\n"),
  ].join("\n\n");
}

export function explanationText(why: QuorumExplanation): string {
  const parts = [why.summary, `Rule: ${why.rule}; for ${duration(why.forMs)}.`];
  if (why.canBeLost.length > 0) parts.push(why.canBeLost.join("\n"));
  if (why.whatWouldChangeIt.length > 0)
    parts.push(
      [
        why.known === null ? "What would change it:" : "What to do:",
        ...why.whatWouldChangeIt.map((sentence) => `  ${sentence}`),
      ].join("\n"),
    );
  if (why.command !== null) parts.push(`Next: ${why.command}`);
  return parts.join("\n\n");
}
