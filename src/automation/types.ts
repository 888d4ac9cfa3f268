import type { AnswerOf, QueryName } from "../client/queries.ts";
import type { ChangeFilter, ClusterChange } from "../model/changes.ts";
import type { OutcomeOf, ProcedureName } from "../model/procedures/index.ts";
import type { Properties } from "./properties.ts";
import type { CommandName, FieldsOf } from "./requests.ts";

/** Base types of the generated classes in `model.ts`. */

export type { Properties };

/** Objects by name or by place, from 0 on; those that there were when it was first used, until `Refresh`. */
export interface Collection<One> extends AsyncIterable<One> {
  readonly Count: Promise<number>;
  /** For names that the collection uses itself, such as Count, and for those that are numbers. */
  Item(which: string | number): One;
  Refresh(): void;
}

export interface Creates<One, Values extends readonly unknown[]> {
  CreateItem(...values: Values): Promise<One>;
}

export interface Deletes {
  DeleteItem(which: string | number): Promise<void>;
}

/** A collection whose members can be added and removed, with immediate effect. */
export interface Changes<One> {
  AddItem(item: string | One): Promise<void>;
  /** @param place from 0 on */
  InsertItem(item: string | One, place: number): Promise<void>;
  RemoveItem(item: string | One): Promise<void>;
}

/** `groups["web"]`, `groups[0]`. */
export type Indexed<One> = Readonly<Record<string, One>>;

/** Direct access to all queries and commands, for anything that the object model lacks. */
export interface Everything {
  /** @param about the name of what the question is about; none for a list */
  Ask<Name extends QueryName>(query: Name, about?: string): Promise<AnswerOf<Name>>;
  /** @returns the outcome of a procedure, with its warnings */
  Run<Name extends CommandName>(
    command: Name,
    fields: FieldsOf<Name>,
  ): Promise<Name extends ProcedureName ? OutcomeOf<Name> : void>;
  /** Changes of objects as they happen, without an end. */
  Changes(filter?: ChangeFilter): AsyncGenerator<ClusterChange>;
}
