import type { Command as Program } from "commander";
import type { ReplicaSetView } from "../../model/replica-views.ts";
import { asking, print } from "../common.ts";
import type { CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { declaredCommands } from "../declared.ts";
import { nextLine } from "../list-show.ts";
import { membersText } from "../replica-text.ts";

const NONE = "No role has replicas. See: muster role create --help";

export function replicaCommands(program: Program): void {
  const replica = program.command("replica").description("the copies of roles whose servers replicate their own data");
  asking(replica.command("list").argument("[role]", "default: all such roles"))
    .description("list the members, with their position and lag, and show how to connect")
    .action(async (role: string | undefined, options: CommonOptions) => {
      const client = await connect(options);
      const sets = role === undefined ? await client.ask("replica list") : [await client.ask("replica show", role)];
      print(
        options,
        role === undefined ? sets : sets[0],
        () => sets.map(setText).join("\n\n") || NONE,
        () => (role === undefined ? sets.map(({ name }) => name) : sets[0]!.members.map(({ node }) => node)),
      );
    });
  declaredCommands(replica);
}

function setText(set: ReplicaSetView): string {
  const { writers = [], readers = [], shell } = set.connections ?? {};
  return [
    membersText(set),
    ...writers.map((text) => `Clients connect to ${text}`),
    ...readers.map((text) => `Readers connect to ${text}`),
    ...(shell === undefined ? [] : [`As root on ${set.primary ?? "a member"}: ${shell}`]),
    ...nextLine(set),
  ].join("\n");
}
