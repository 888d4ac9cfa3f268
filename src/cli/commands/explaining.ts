import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import { MusterError } from "../../model/errors.ts";
import { parseTime } from "../../platform/times.ts";
import { asking, planText, print, argsAfterDashes } from "../common.ts";
import type { CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { HYPOTHESES, parseHypotheses } from "../hypotheses.ts";
import { data, json } from "../output.ts";
import { partText, pastWhyText, whyText } from "../why-text.ts";
import { pastOf } from "./history.ts";
import { explanationText } from "./quorum.ts";

export function explainingCommands(program: Program, create: (noun?: string) => Program): void {
  asking(
    program
      .command("why")
      .argument("<name>", "a role, a resource, a node, or 'quorum'")
      .description("explain the state of a role, resource, node or the quorum"),
  )
    .option("--of <kind>", "role, resource or node, if the name is ambiguous")
    .option("--at <time>", "explain the state at this time: 02:00, 2026-05-04T02:00, or 12h ago")
    .action(async (name: string, options: CommonOptions & { readonly of?: string; readonly at?: string }) => {
      const client = await connect({ ...options, explainsQuorum: isQuorum(name, options.of) });
      if (options.at !== undefined) {
        const past = await pastOf(client, parseTime(options.at, "--at"), { about: name, of: options.of });
        return print(options, past.why, () => pastWhyText(past));
      }
      const { why, text } = await explain(client, name, options.of);
      if (options.json) json(why);
      else data(text);
    });

  asking(
    program
      .command("what-if")
      .argument("<words...>", "a failure or command; separate several with 'then'")
      .allowUnknownOption()
      .description("simulate a failure or a command without changing anything"),
  )
    .addHelpText(
      "after",
      `\nScenarios:\n${HYPOTHESES.map(([form, meaning]) => `  ${form}\n      ${meaning}`).join("\n")}`,
    )
    .action(async (args: string[], options: CommonOptions, command: Program) => {
      const steps = await parseHypotheses(withDashes(args, argsAfterDashes(command)), { create, options });
      if (steps === null) return;
      const plan = await (await connect(options)).whatIf(steps);
      print(options, plan, () => planText(plan));
    });
}

/** Commander drops the "--" before a program, unless an unknown option precedes it. */
function withDashes(args: readonly string[], program: readonly string[] | null): readonly string[] {
  const at = args.length - (program?.length ?? 0);
  return program === null || args[at - 1] === "--" ? args : args.toSpliced(at, 0, "--");
}

/** The kinds of things that have a name, in the order in which a name is looked for. */
const KINDS = ["role", "resource", "node"] as const;

const isQuorum = (name: string, of: string | undefined): boolean => of === undefined && name.toLowerCase() === "quorum";

async function explain(
  client: ClusterClient,
  name: string,
  of: string | undefined,
): Promise<{ readonly why: unknown; readonly text: string }> {
  if (isQuorum(name, of)) {
    const why = await client.ask("quorum why");
    return { why, text: explanationText(why) };
  }
  const kinds = of === undefined ? KINDS : KINDS.filter((kind) => kind === of);
  if (kinds.length === 0)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", { field: "--of", problem: `one of ${KINDS.join(", ")}` });
  let first: unknown = null;
  for (const kind of kinds) {
    try {
      if (kind === "role") {
        const why = await client.ask("role why", name);
        return { why, text: whyText(why) };
      }
      const why = await client.ask(`${kind} why`, name);
      return { why, text: partText(why) };
    } catch (error) {
      if (!(error instanceof MusterError) || !error.code.endsWith("_NOT_FOUND")) throw error;
      first ??= error;
    }
  }
  throw first;
}
