/**
 * The public client entry point: `import { ClusterClient } from "muster-cluster/client"`. The queries and commands are
 * those of the command line; docs/reference/commands lists them.
 */
export { ClusterClient } from "./cluster-client.ts";
export { followChanges } from "./follow.ts";
export type { AskOptions, Done, RunOptions } from "./cluster-client.ts";
export type { DatabaseWriter } from "./database-writer.ts";
export type { Keys, KeyValue } from "./keys.ts";
export type { Endpoint, Trust } from "./endpoint.ts";
export type { AnswerOf, ClusterAnswer, NodeAnswer, QueryName } from "./queries.ts";
export type { ChangeFilter, ClusterChange, ObjectChange } from "../model/changes.ts";
export { MusterError } from "../model/errors.ts";
export type { ErrorCode } from "../model/errors.ts";
export type { ClusterEvent } from "../model/events.ts";
export type { FieldsOf, NameOfCommand } from "../model/commands/index.ts";
export type { ProcedureOutcome } from "../model/procedures/declaration.ts";
export type { InputOf, OutcomeOf, ProcedureName } from "../model/procedures/index.ts";
