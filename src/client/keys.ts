import { invalid, MusterError } from "../model/errors.ts";
import type { Command, DatabaseOperation } from "../model/inputs.ts";
import type { DatabaseValue } from "../model/objects.ts";
import type { ApiClient } from "./api-client.ts";

interface Client extends Pick<ApiClient, "get"> {
  command(command: Command): Promise<object>;
}

interface ValuesByType {
  readonly string: string;
  /** A whole number. */
  readonly number: number;
  readonly binary: Uint8Array;
  readonly multiString: readonly string[];
}

export type KeyValue = ValuesByType[keyof ValuesByType];

/** The keys below one prefix of the key-value store. Each read is as new as the cluster. */
export class Keys {
  readonly #client: Client;
  readonly prefix: string;

  constructor(client: Client, prefix: string) {
    this.#client = client;
    this.prefix = prefix;
  }

  /**
   * @param type what the value must be
   * @returns undefined = there is no such key
   * @throws MusterError MUSTER_INVALID_ARGUMENT if the value has another type
   */
  async get<Type extends keyof ValuesByType>(key: string, type?: Type): Promise<ValuesByType[Type] | undefined> {
    const path = `/v1/database/value/${encodeURIComponent(this.prefix + key)}`;
    const found = await unless("MUSTER_KEY_NOT_FOUND", this.#client.get<DatabaseValue>(path, CONSISTENT));
    if (found === undefined) return undefined;
    if (type !== undefined && found.type !== type) throw invalid("type", `'${key}' is a ${found.type}, not a ${type}`);
    return (found.type === "binary" ? Uint8Array.fromBase64(String(found.value)) : found.value) as ValuesByType[Type];
  }

  /** @returns the keys that begin so, sorted */
  async list(beginning = ""): Promise<string[]> {
    const query = { ...CONSISTENT.query, prefix: this.prefix + beginning };
    return (await this.#client.get<string[]>("/v1/database", { query })).map((key) => key.slice(this.prefix.length));
  }

  async set(key: string, value: KeyValue): Promise<void> {
    await this.#write(this.#change(key, value));
  }

  async delete(key: string): Promise<void> {
    await this.#write(this.#change(key, undefined));
  }

  /**
   * Changes a key only if it has the expected value, in one step. For both values, undefined stands for no key.
   *
   * @returns false = it has another value, and nothing was changed
   */
  async compareAndSwap(key: string, expected: KeyValue | undefined, value: KeyValue | undefined): Promise<boolean> {
    const whole = this.prefix + key;
    const condition: DatabaseOperation =
      expected === undefined
        ? { operation: "notExists", key: whole }
        : { operation: "equal", key: whole, value: stored(expected) };
    return (await unless("MUSTER_CONDITION_FAILED", this.#write(condition, this.#change(key, value)))) !== undefined;
  }

  #change(key: string, value: KeyValue | undefined): DatabaseOperation {
    const whole = this.prefix + key;
    return value === undefined
      ? { operation: "delete", key: whole }
      : { operation: "set", key: whole, value: stored(value) };
  }

  #write(...operations: readonly DatabaseOperation[]): Promise<object> {
    return this.#client.command({ verb: "database.batch", operations });
  }
}

const CONSISTENT = { query: { consistent: "true" } } as const;

function stored(value: KeyValue): DatabaseValue {
  if (value instanceof Uint8Array) return { type: "binary", value: value.toBase64() };
  return { type: typeof value === "string" ? "string" : typeof value === "number" ? "number" : "multiString", value };
}

function unless<Answer>(code: MusterError["code"], request: Promise<Answer>): Promise<Answer | undefined> {
  return request.catch((error: unknown) => (MusterError.from(error).code === code ? undefined : Promise.reject(error)));
}
