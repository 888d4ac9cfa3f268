import type { PropertyBag } from "../../model/properties/definition.ts";

/** Classes for management tools, as data: both protocols, their tests and the documentation are made from them. */

export type CimType =
  | "boolean"
  | "string"
  | "uint8"
  | "uint16"
  | "uint32"
  | "uint64"
  | "sint32"
  | "reference"
  | "instance";

/** Names an object by its class and its keys; keys that are objects themselves are those of associations. */
export interface CimPath {
  readonly className: string;
  readonly keys: readonly (readonly [name: string, value: string | CimPath])[];
}

/** An object inside of another one, without a path of its own. */
export interface CimPart {
  readonly className: string;
  readonly values: PropertyBag;
}

export type CimScalar = string | number | boolean | CimPath | CimPart;
/** The value of a property; null = no value. */
export type CimValue = CimScalar | readonly CimScalar[] | null;

export interface CimTyped {
  readonly name: string;
  readonly type: CimType;
  readonly isArray?: true;
  /** The class of what is referred to, or of what is inside. */
  readonly refersTo?: string;
  /** Names of numbers. */
  readonly words?: Readonly<Record<string, number>>;
  /** A query in WQL, for events. */
  readonly isQuery?: true;
  /** One sentence. */
  readonly about: string;
}

/** Where a property is changed: in which bag of the command, and under which name. */
export interface Written {
  readonly bag: "properties" | "privateProperties";
  /** The name of the property; null = it is the whole bag. */
  readonly name: string | null;
  /** From the value that tools know to the one of the API. */
  toApi(value: CimValue): unknown;
}

export interface CimProperty<View = unknown> extends CimTyped {
  readonly isKey?: true;
  /** The fixed value of a key that has no meaning here. The value that a tool sends is ignored. */
  readonly only?: string;
  /** Absent = read-only. */
  readonly written?: Written;
  read(view: View): CimValue;
}

export interface CimParameter extends CimTyped {
  readonly direction: "in" | "out" | "inout";
  readonly isNeeded?: true;
}

/** Arguments by the names of the schema; what was left out is not in it. */
export type Given = Readonly<Record<string, CimValue | undefined>>;

/** A change, as the API takes it. */
export interface Request {
  readonly method: "POST" | "PUT" | "PATCH" | "DELETE";
  readonly path: string;
  readonly body?: unknown;
}

/** Asks the API; the path is below its version. @throws MusterError what it answers */
export type Read = <Answer>(path: string) => Promise<Answer>;

export interface CimMethod<View = unknown> {
  readonly name: string;
  readonly about: string;
  /** Whether it is called on the class, not on an object. */
  readonly isStatic?: true;
  readonly parameters: readonly CimParameter[];
  /** The API requests to send, in order; `view` is the object, or nothing for a static method. */
  asks?(given: Given, view: View, read: Read): readonly Request[] | Promise<readonly Request[]>;
  /** From the last answer of the API; without it, it is 0. @throws MusterError it was not done after all */
  returns?(answer: unknown): number;
  /** The name that the object has afterwards, when that is new. */
  nameAfter?(given: Given): string;
  /** Output parameters, from the object as it is afterwards. */
  answers?(view: View, given: Given): Readonly<Record<string, CimValue>>;
}

export interface Changes {
  readonly properties: PropertyBag;
  readonly privateProperties?: PropertyBag;
}

export interface CimClass<View = unknown> {
  readonly name: string;
  readonly base?: string;
  readonly about: string;
  /** Whether it has no objects of its own, only those of the classes that stand on it. */
  readonly isAbstract?: true;
  readonly properties: readonly CimProperty<View>[];
  readonly methods?: readonly CimMethod<View>[];
  all?(read: Read): Promise<readonly View[]>;
  /** One by its only key; without it, the object is looked for among all. */
  find?(read: Read, name: string): Promise<View>;
  /** For events: all after the one with this key, the oldest first; null = the newest one alone, "" = all. */
  after?(read: Read, key: string | null): Promise<readonly View[]>;
  change?(view: View, changes: Changes): readonly Request[];
  /** @param keys of the new object, by the names of the schema */
  create?(
    keys: Readonly<Record<string, string | CimPath>>,
    changes: Changes,
    read: Read,
  ): readonly Request[] | Promise<readonly Request[]>;
  remove?(view: View, read: Read): readonly Request[] | Promise<readonly Request[]>;
}

/** One side of an association. */
export interface End {
  readonly role: string;
  readonly className: string;
}

/** Objects that belong together. One side knows the names of the other. */
export interface CimAssociation<View = unknown> {
  readonly name: string;
  readonly about: string;
  readonly ends: readonly [End, End];
  /** Which of the ends knows the other: 0 or 1. */
  readonly knows: 0 | 1;
  /** The names; null = every one. */
  names(view: View): readonly string[] | null;
}

/** The classes served under one name. */
export interface Namespace {
  /** "root/MSCluster"; tools write it in any case, and with `\` too. */
  readonly name: string;
  readonly classes: readonly CimClass[];
  readonly associations: readonly CimAssociation[];
}
