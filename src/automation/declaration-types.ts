import type { QueryName } from "../client/queries.ts";
import type { CommandName } from "./requests.ts";

/** Types for the declaration of the object model (declaration.ts). */

export type ObjectName =
  | "Cluster"
  | "Node"
  | "ResourceGroup"
  | "Resource"
  | "ResourceType"
  | "Disk"
  | "SharedVolume"
  | "FileServer"
  | "IscsiTarget"
  | "VirtualMachine"
  | "Network"
  | "NetInterface";

/** The command that changes something, and the field of it that has the new value. */
export interface Change {
  readonly command: CommandName;
  readonly field: string;
}

/** A value that is queried on every read. */
export interface Value {
  readonly description: string;
  /** Where it stands in the answer: "answeredBy.version"; "" = it is the whole answer. */
  readonly reads: string;
  /** The question, when it is not the one that describes the object. */
  readonly asks?: QueryName;
  /** The value is the name of such an object, which is returned. */
  readonly object?: ObjectName;
  /** There may be none. */
  readonly isOptional?: true;
  readonly changes?: Change;
}

/** Properties by their names, read at once and written together. */
export interface Bag {
  readonly description: string;
  readonly reads: string;
  /** The change that sets it; null = read-only. */
  readonly changes: Change | null;
}

export interface Collection {
  readonly description: string;
  readonly object: ObjectName;
  /** The question that lists them. */
  readonly lists: QueryName;
  /** Only those that the object names here. null there = all of them. */
  readonly reads?: string;
  /** Only those that have the name of the object here. */
  readonly where?: string;
  /** The object belongs to a role, and other roles may have objects with the same names. */
  readonly isPerRole?: true;
  readonly creates?: Creation;
  /** The method of one that deletes it. */
  readonly deletes?: string;
  /** Members can be changed. The command takes the complete list of names. */
  readonly changes?: Change;
}

export interface Creation {
  readonly command: CommandName;
  readonly fields: readonly string[];
}

export interface Method {
  /** When the command's own words do not fit. */
  readonly description?: string;
  readonly command: CommandName;
  /** In the order in which they are given. */
  readonly fields: readonly string[];
  /** The method waits until the object's server has applied the change. */
  readonly confirms?: true;
  /** The method returns the answer of the API, which has this type. */
  readonly answers?:
    | "readonly ShareSession[]"
    | "DomainOutcome"
    | "ValidationReport"
    | "ProcedureOutcome"
    | "readonly VmSnapshot[]"
    | "{ readonly xml: string }";
}

export interface ObjectDeclaration {
  readonly description: string;
  /** The question that describes one. */
  readonly asks: QueryName;
  /** The field of commands for its name; null = commands are about the only one. */
  readonly field: string | null;
  /** The field of commands for the name of its role. */
  readonly roleField?: string;
  readonly values: Readonly<Record<string, Value>>;
  readonly bags: Readonly<Record<string, Bag>>;
  readonly collections: Readonly<Record<string, Collection>>;
  readonly methods: Readonly<Record<string, Method>>;
}
