import { invalid } from "../model/errors.ts";
import type { PropertyBag, PropertyValue } from "../model/properties/definition.ts";

/** How the properties of an object are read and written. */
export interface Source {
  read(): Promise<PropertyBag>;
  /** The setter; null = read-only. */
  readonly write: ((changed: PropertyBag) => Promise<void>) | null;
}

/** Properties as they were when they were read. `SaveChanges` writes those that were set since, all or none. */
export class Properties extends Map<string, PropertyValue> {
  readonly #source: Source;
  #before: PropertyBag = {};

  private constructor(source: Source) {
    super();
    this.#source = source;
    // `properties.Priority = 1` would never be saved.
    Object.preventExtensions(this);
  }

  static async read(source: Source): Promise<Properties> {
    const properties = new Properties(source);
    await properties.Refresh();
    return properties;
  }

  /** Whether something was set that is not saved. */
  get Modified(): boolean {
    return Object.keys(this.#changed()).length > 0;
  }

  /** Reads them again; what was not saved is forgotten. */
  async Refresh(): Promise<void> {
    this.#before = await this.#source.read();
    this.clear();
    for (const [name, value] of Object.entries(this.#before)) this.set(name, structuredClone(value));
  }

  /** @throws MusterError naming the property that the cluster refuses; then none was changed */
  async SaveChanges(): Promise<void> {
    const deleted = Object.keys(this.#before).find((name) => !this.has(name));
    if (deleted !== undefined) throw invalid(deleted, "a property cannot be deleted: set it to its default");
    if (!this.Modified) return;
    if (this.#source.write === null) throw invalid("SaveChanges", "these properties cannot be changed");
    await this.#source.write(this.#changed());
    await this.Refresh();
  }

  #changed(): PropertyBag {
    const isOther = ([name, value]: readonly [string, PropertyValue]): boolean =>
      JSON.stringify(value) !== JSON.stringify(this.#before[name]);
    return Object.fromEntries([...this].filter(isOther));
  }
}
