import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import { MusterError } from "../../model/errors.ts";
import type { DatabaseOperation } from "../../model/inputs.ts";
import type { DatabaseValue } from "../../model/objects.ts";
import { asking, changing, printPlan, timeoutMs } from "../common.ts";
import type { ChangeOptions, CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { data, json, printNote } from "../output.ts";

interface SetOptions extends ChangeOptions {
  readonly ifEqual?: string;
  readonly ifAbsent?: boolean;
}

interface Change {
  readonly at: string;
  readonly keys: readonly { readonly key: string; readonly value: DatabaseValue | null }[];
  readonly readAgain: boolean;
}

function changeText(change: Change): string {
  const lines = change.keys.map(
    ({ key, value }) => `${change.at}  ${key} ${value === null ? "was deleted" : `= ${JSON.stringify(value.value)}`}`,
  );
  return [
    ...(change.readAgain ? [`${change.at}  changes may have been missed: read the keys again`] : []),
    ...lines,
  ].join("\n");
}

export function databaseCommands(program: Program): void {
  const database = program.command("kv").description("a replicated key-value store for your own scripts");

  asking(
    database.command("list").argument("[prefix]", "only keys with this prefix", "").description("list keys"),
  ).action(async (prefix: string, options: CommonOptions) => {
    const keys = await listKeys(await connect(options), prefix);
    if (options.json) json(keys);
    else for (const key of keys) data(key);
  });

  asking(database.command("get").argument("<key>").description("print the current value of a key")).action(
    async (key: string, options: CommonOptions) => {
      const value = await (
        await connect(options)
      ).get<DatabaseValue>(`/v1/database/value/${encodeURIComponent(key)}`, { query: { consistent: "true" } });
      if (options.json) json(value);
      else data(Array.isArray(value.value) ? value.value.join("\n") : String(value.value));
    },
  );

  asking(
    database.command("watch").argument("[prefix]", "only keys with this prefix", "").description("follow changes"),
  ).action(async (prefix: string, options: CommonOptions) => {
    const client = await connect(options);
    for await (const change of client.stream<Change>("/v1/database/changes", { prefix })) {
      if (options.json) data(JSON.stringify(change));
      else data(changeText(change));
    }
  });

  changing(database.command("set").argument("<key>").argument("<value>").description("set a value"))
    .option("--if-equal <value>", "only if the key has this value")
    .option("--if-absent", "only when there is no such key")
    .action((key: string, value: string, options: SetOptions) => {
      const text = (of: string): DatabaseValue => ({ type: "string", value: of });
      const conditions: DatabaseOperation[] = [
        ...(options.ifEqual === undefined ? [] : [{ operation: "equal" as const, key, value: text(options.ifEqual) }]),
        ...(options.ifAbsent === true ? [{ operation: "notExists" as const, key }] : []),
      ];
      const set: DatabaseOperation = { operation: "set", key, value: text(value) };
      return runBatch([...conditions, set], `Set '${key}'.`, options);
    });

  changing(database.command("delete").argument("<key...>").description("delete keys")).action(
    (keys: readonly string[], options: ChangeOptions) =>
      runBatch(
        keys.map((key) => ({ operation: "delete", key })),
        `Deleted ${keys.map((key) => `'${key}'`).join(", ")}.`,
        options,
      ),
  );
}

/** All of it takes effect, or nothing. */
async function runBatch(
  operations: readonly DatabaseOperation[],
  doneMessage: string,
  options: ChangeOptions,
): Promise<void> {
  const client = await connect(options);
  const limits = { dryRun: options.dryRun === true, timeoutMs: timeoutMs(options) };
  const done = await client.command({ verb: "database.batch", operations }, limits);
  if (done.plan !== null) return printPlan(options, done.plan);
  if (options.json === true) json(done);
  else printNote(doneMessage);
}

/** Without a prefix, a role's program gets the keys of its role. */
async function listKeys(client: ClusterClient, prefix: string): Promise<string[]> {
  try {
    return await client.get<string[]>("/v1/database", { query: { prefix } });
  } catch (error) {
    if (prefix !== "" || MusterError.from(error).code !== "MUSTER_NOT_OWN_KEY") throw error;
    return listKeys(client, (await client.get<{ prefix: string }>("/v1/database/prefix")).prefix);
  }
}
