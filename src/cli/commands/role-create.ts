import { createInterface } from "node:readline/promises";
import type { Command as Program } from "commander";
import { isPair, namedCommands } from "../../model/commands/syntax.ts";
import { invalid } from "../../model/errors.ts";
import type { InputOf } from "../../model/procedures/index.ts";
import { hasResources, WORKLOAD_FIELDS, workloadKindOf, workloadOf } from "../../model/roles/workloads.ts";
import type { WorkloadKind } from "../../model/roles/workloads.ts";
import { muster } from "../../model/text/quote.ts";
import { argsAfterDashes } from "../common.ts";
import { connect } from "../connect.ts";
import { runArgs } from "../declared.ts";
import { defineOptions, printResult, runProcedure } from "../procedures.ts";
import type { Options } from "../procedures.ts";
import { readPassword } from "../secrets.ts";
import { warnOfUnreadyNodes } from "./node-check.ts";

type Fields = Omit<InputOf<"role create">, "name">;

const PROMPTS = {
  service: "Which systemd service, for example redis-server",
  agent: "Which OCF agent, for example nginx",
  script: "Which script, with its whole path",
};

/** `role create shop --address 10.0.0.60 -- python3 /srv/shop.py`: created and brought online in one command. */
export function createCommand(role: Program): void {
  const command = role
    .command("create")
    .argument("<role...>", "its name")
    .usage("<role...> [NAME=VALUE...] [options] [-- PROGRAM ARGUMENT...]");
  const readOptions = defineOptions(command, "role create", ["password"]);
  command
    .option("--password-file <path>", "with --follow: its first line is the password; - for standard input")
    .option("--type <type>", "program, service, agent or script: asks at a terminal for what is missing")
    .action(async (args: readonly string[], options: Options) => {
      const program = argsAfterDashes(command) ?? undefined;
      const given = args.slice(0, args.length - (program?.length ?? 0));
      const names = given.filter((word) => !isPair(word));
      const file = names.find((word) => word.includes("/"));
      if (file !== undefined)
        throw invalid(file, `this is not a valid role name. To run a file: --script ${file}, or write -- before it`);
      const { type, passwordFile } = options as { readonly type?: string; readonly passwordFile?: string };
      const password = passwordFile === undefined ? undefined : readPassword(passwordFile, "--password-file");
      const fields = await withType({ ...readOptions(options), program, password }, type);
      // Empty roles need one command each, and several can be created at once.
      if (workloadOf(fields) === null && !hasResources(fields))
        return runArgs(namedCommands.get("role create")!, given, options);
      if (names.length !== 1) throw invalid("role", "what runs, and its address, belong to one role: give one name");
      return create({ ...fields, name: names[0]!, settings: given.filter(isPair) }, options);
    });
}

async function create(input: InputOf<"role create">, options: Options): Promise<void> {
  const client = await connect(options);
  await runProcedure(client, "role create", input, options, {
    undo: muster`role delete ${input.name} --force`,
    async print(outcome) {
      if (options.dryRun === true) return printResult(outcome, options);
      printResult({ ...outcome, object: await client.ask("role show", input.name) }, options);
      await warnOfUnreadyNodes(client, input.name);
    },
  });
}

/** Asks at a terminal for the workload that --type has chosen, if no option names it. */
async function withType(fields: Fields, text: string | undefined): Promise<Fields> {
  if (text === undefined) return fields;
  const kind = text.toLowerCase() as WorkloadKind;
  if (!Object.hasOwn(WORKLOAD_FIELDS, kind))
    throw invalid("--type", `one of ${Object.keys(WORKLOAD_FIELDS).join(", ")}`);
  const field = WORKLOAD_FIELDS[workloadKindOf(fields, kind)!];
  if (fields[field] !== undefined) return fields;
  if (kind === "program") throw invalid("--type", "a program follows after --");
  return { ...fields, [field]: await prompt(`--${field}`, PROMPTS[kind]) };
}

async function prompt(option: string, text: string): Promise<string> {
  if (!process.stdin.isTTY || !process.stderr.isTTY) throw invalid(option, `${text}?`);
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  try {
    const answer = (await terminal.question(`${text}? `)).trim();
    if (answer === "") throw invalid(option, `${text}?`);
    return answer;
  } finally {
    terminal.close();
  }
}
