import { MEMBER_COLUMNS } from "../model/replicas/views.ts";
import type { ReplicaSetView } from "../model/replicas/views.ts";
import { table } from "./output.ts";

/** The members of a replicated role, and who would be promoted. */
export function membersText(set: ReplicaSetView): string {
  const hasProblems = set.members.some(({ problem }) => problem !== null);
  const columns = Object.entries(MEMBER_COLUMNS).filter(([name]) => hasProblems || name !== "Problem");
  const heading = columns.map(([name]) => name.toUpperCase());
  const rows = set.members.map((member) => columns.map(([, cell]) => cell(member, set)));
  return `Copies of '${set.name}'. ${set.summary}\n${table(heading, rows)}`;
}
