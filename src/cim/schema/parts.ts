import type {
  CimMethod,
  CimParameter,
  CimProperty,
  CimType,
  CimTyped,
  CimValue,
  Given,
  Request,
} from "./definition.ts";
import { unsigned } from "./tables.ts";

/** Building blocks shared by many classes and methods. */

type More = Partial<Omit<CimTyped, "name" | "about">>;

/** An argument that the method cannot do without. */
export function needed(name: string, about: string, more: More = {}): CimParameter {
  return { name, type: "string", about, direction: "in", isNeeded: true, ...more };
}

export function optional(name: string, about: string, more: More = {}): CimParameter {
  return { name, type: "string", about, direction: "in", ...more };
}

export function output(name: string, about: string, more: More = {}): CimParameter {
  return { name, type: "string", about, direction: "out", ...more };
}

export const timeOut = optional("TimeOut", "How many seconds to wait until it is done; without it, return at once.", {
  type: "uint32",
});
export const flags = optional("Flags", "Not used.", { type: "uint32" });

export function textOf(given: Given, name: string): string | undefined {
  const value = given[name];
  return typeof value === "string" ? value : undefined;
}

export function textsOf(given: Given, name: string): readonly string[] {
  const value = given[name];
  return Array.isArray(value) ? value.map(String) : [];
}

export function numberOf(given: Given, name: string): number | undefined {
  const value = given[name];
  return typeof value === "number" ? value : undefined;
}

/** A read-only property. */
export function property<View>(
  name: string,
  type: CimType,
  about: string,
  read: (view: View) => CimValue,
): CimProperty<View> {
  return { name, type, about, read };
}

interface Named {
  readonly name: string;
}

/** The key of nearly every class. */
export const nameKey: CimProperty<Named> = {
  name: "Name",
  type: "string",
  isKey: true,
  about: "Its name. To change it, use the method Rename.",
  read: ({ name }) => name,
};

export const caption: CimProperty<Named> = {
  name: "Caption",
  type: "string",
  about: "Its name, for lists.",
  read: ({ name }) => name,
};

export const id: CimProperty<{ readonly id: string }> = {
  name: "Id",
  type: "string",
  about: "It stays the same when the name changes.",
  read: ({ id }) => id,
};

/** The number that Windows has for a state. */
export function stateFrom<State extends string>(
  states: Readonly<Record<State, number>>,
): CimProperty<{ readonly state: State }> {
  return {
    name: "State",
    type: "uint32",
    words: Object.fromEntries(Object.entries<number>(states).map(([word, number]) => [word, unsigned(number)])),
    about: "Its state.",
    read: ({ state }) => unsigned(states[state]),
  };
}

/** For tools that know no states of clusters. */
export function status<View>(of: (view: View) => string): CimProperty<View> {
  return { name: "Status", type: "string", about: "OK, or in one word what is wrong.", read: of };
}

export const reason: CimProperty<{ readonly reason: { readonly text: string; readonly command: string | null } }> = {
  name: "Reason",
  type: "string",
  about: "Muster extension: the reason for its state, and the command that helps.",
  read: ({ reason: { text, command } }) => (command === null ? text : `${text} Next: ${command}`),
};

/** The method that gives an object another name. */
export function renaming<View>(ask: (view: View, newName: string) => Request): CimMethod<View> {
  const newName = (given: Given): string => textOf(given, "newName")!;
  return {
    name: "Rename",
    about: "Gives it another name.",
    parameters: [needed("newName", "The new name.")],
    asks: (given, view) => [ask(view, newName(given))],
    nameAfter: newName,
  };
}

/** Fails the call when what was asked for has failed. */
