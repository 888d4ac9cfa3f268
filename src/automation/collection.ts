import type { ClusterClient } from "../client/cluster-client.ts";
import { invalid } from "../model/errors.ts";
import { same } from "../model/identifiers.ts";
import type { Collection } from "./declaration.ts";
import type { CommandName } from "./requests.ts";

/** The interface that a collection needs from its parent object. */
export interface Owner<One> {
  readonly client: ClusterClient;
  name(): Promise<string>;
  /** Reads the current state from the cluster. */
  record(): Promise<unknown>;
  /** An object of the collection; its name may have to be asked for. */
  item(name: () => Promise<string>): One;
  /** Sends a command with a value for its own name. */
  change(command: CommandName, fields: Readonly<Record<string, unknown>>): Promise<unknown>;
}

type Named = string | object;

/** Objects by name or by place, from 0 on. It knows those that there were when it was first used, until `Refresh`. */
export class Items<One extends object> {
  readonly #declaration: Collection;
  readonly #owner: Owner<One>;
  readonly #nameOf: (item: Named) => Promise<string>;
  #names: Promise<readonly string[]> | null = null;

  /** @param nameOf the name of what a caller gives: a name, or an object */
  constructor(declaration: Collection, owner: Owner<One>, nameOf: (item: Named) => Promise<string>) {
    this.#declaration = declaration;
    this.#owner = owner;
    this.#nameOf = nameOf;
  }

  get Count(): Promise<number> {
    return this.#read().then((names) => names.length);
  }

  /** @param which a name, or a place from 0 on; whether there is such an object is seen when it is used */
  Item(which: string | number): One {
    return this.#owner.item(() => this.#find(which));
  }

  Refresh(): void {
    this.#names = null;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<One> {
    for (const name of await this.#read()) yield this.#owner.item(async () => name);
  }

  /** @returns the new object */
  async CreateItem(...values: readonly unknown[]): Promise<One> {
    const { creates } = this.#declaration;
    if (creates === undefined) throw cannot("CreateItem", "create nothing in it");
    if (values.length > creates.fields.length) throw invalid("CreateItem", `it takes ${creates.fields.join(", ")}`);
    await this.#owner.change(
      creates.command,
      Object.fromEntries(creates.fields.map((field, at) => [field, values[at]])),
    );
    this.Refresh();
    return this.Item(String(values[0]));
  }

  async DeleteItem(which: string | number): Promise<void> {
    const { deletes } = this.#declaration;
    if (deletes === undefined) throw cannot("DeleteItem", "delete nothing in it");
    await (this.Item(which) as Readonly<Record<string, () => Promise<void>>>)[deletes]!();
    this.Refresh();
  }

  /** Puts one at the end. */
  async AddItem(item: Named): Promise<void> {
    await this.InsertItem(item, Infinity);
  }

  /** @param place from 0 on */
  async InsertItem(item: Named, place: number): Promise<void> {
    const name = await this.#nameOf(item);
    await this.#change((names) => names.filter((one) => !same(one, name)).toSpliced(place, 0, name));
  }

  async RemoveItem(item: Named): Promise<void> {
    const name = await this.#nameOf(item);
    await this.#change((names) => names.filter((one) => !same(one, name)));
  }

  async #change(next: (names: readonly string[]) => readonly string[]): Promise<void> {
    const { changes } = this.#declaration;
    if (changes === undefined) throw cannot("AddItem", "change who is in it");
    this.Refresh();
    await this.#owner.change(changes.command, { [changes.field]: next(await this.#read()) });
    this.Refresh();
  }

  async #find(which: string | number): Promise<string> {
    // Let the cluster resolve the name: its error suggests the closest match.
    if (typeof which === "string" && this.#isWhole()) return which;
    const names = await this.#read();
    const found = typeof which === "number" ? names.at(which) : names.find((name) => same(name, which));
    if (found !== undefined) return found;
    throw invalid(String(which), names.length === 0 ? "there is none here" : `it is not one of ${names.join(", ")}`);
  }

  #isWhole(): boolean {
    return this.#declaration.reads === undefined && this.#declaration.where === undefined;
  }

  #read(): Promise<readonly string[]> {
    return (this.#names ??= this.#ask());
  }

  async #ask(): Promise<readonly string[]> {
    const { lists, reads, where } = this.#declaration;
    const named =
      reads === undefined ? null : ((await this.#owner.record()) as Readonly<Record<string, unknown>>)[reads];
    if (Array.isArray(named)) return named as readonly string[];
    const all = (await this.#owner.client.ask(lists)) as unknown as readonly Readonly<Record<string, unknown>>[];
    const own = where === undefined ? null : await this.#owner.name();
    return all.filter((one) => own === null || same(String(one[where!]), own)).map((one) => String(one["name"]));
  }
}

function cannot(method: string, what: string): Error {
  return invalid(method, `scripts can ${what}`);
}
