import { createCipheriv, createHash, randomBytes, scryptSync } from "node:crypto";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";

/**
 * Writes snapshots straight into a directory, in restic's documented format. restic itself needs an hour for 4,000,
 * because each call derives the key and loads the index. `restic check --read-data` accepts the result.
 */

/** As `restic cat masterkey` prints it, in Base64. */
export interface MasterKey {
  readonly mac: { readonly k: string; readonly r: string };
  readonly encrypt: string;
}

interface Blob {
  readonly type: "data" | "tree";
  readonly bytes: Buffer;
}

const POLY1305 = { prime: 2n ** 130n - 5n, clamp: 0x0ffffffc0ffffffc0ffffffc0fffffffn };
const PACKS_PER_INDEX = 1_000;
const DIRECTORY_MODE = 2 ** 31 + 0o755;

const idOf = (bytes: Buffer): string => createHash("sha256").update(bytes).digest("hex");
const jsonOf = (value: object): Buffer => Buffer.from(`${JSON.stringify(value)}\n`);
const numberOf = (bytes: Uint8Array): bigint => BigInt(`0x${Buffer.from(bytes).reverse().toString("hex")}`);

function fourBytesOf(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(value);
  return bytes;
}

export class ResticWriter {
  readonly #directory: string;
  readonly #key: MasterKey;
  readonly #packs: object[] = [];

  constructor(directory: string, key: MasterKey) {
    this.#directory = directory;
    this.#key = key;
  }

  /**
   * Stores one new file, with a data file and a file of trees of its own, as a call of `restic backup` does.
   *
   * @param sharedTree the id of an existing tree, which becomes the directory `unchanged` beside it
   * @returns the id of the snapshot
   */
  addSnapshot(name: string, text: string, atWallMs: number, tags: readonly string[], sharedTree?: string): string {
    const time = new Date(atWallMs).toISOString();
    const bytes = Buffer.from(text);
    const common = { mtime: time, atime: time, ctime: time, uid: 0, gid: 0 };
    const file = { name, type: "file", mode: 0o644, ...common, size: bytes.length, links: 1, content: [idOf(bytes)] };
    const shared = { name: "unchanged", type: "dir", mode: DIRECTORY_MODE, ...common, subtree: sharedTree };
    const tree = jsonOf({ nodes: sharedTree === undefined ? [file] : [file, shared] });
    this.#addPack({ type: "data", bytes });
    this.#addPack({ type: "tree", bytes: tree });
    const snapshot = { time, tree: idOf(tree), paths: [`/${name}`], hostname: "office", username: "root", tags };
    return this.#write(() => "snapshots", this.#sealed(jsonOf(snapshot)));
  }

  /** Replaces its keys by one that restic derives at once, and not in half a second at each of its calls. */
  useCheapKey(password: string): void {
    const [salt, cost] = [randomBytes(64), { N: 16, r: 1, p: 1 }];
    const derived = scryptSync(password, salt, 64, cost);
    const [encrypt, k, r] = [derived.subarray(0, 32), derived.subarray(32, 48), derived.subarray(48)].map((one) =>
      one.toString("base64"),
    ) as [string, string, string];
    const data = new ResticWriter("", { encrypt, mac: { k, r } }).#sealed(jsonOf(this.#key)).toString("base64");
    rmSync(`${this.#directory}/keys`, { recursive: true });
    this.#write(() => "keys", jsonOf({ kdf: "scrypt", ...cost, salt: salt.toString("base64"), data }));
  }

  /** To be called last. */
  writeIndex(): void {
    while (this.#packs.length > 0)
      this.#write(() => "index", this.#sealed(jsonOf({ packs: this.#packs.splice(0, PACKS_PER_INDEX) })));
  }

  #addPack({ type, bytes }: Blob): void {
    const [id, sealed] = [idOf(bytes), this.#sealed(bytes)];
    const entry = [Buffer.of(type === "data" ? 0 : 1), fourBytesOf(sealed.length), Buffer.from(id, "hex")];
    const header = this.#sealed(Buffer.concat(entry));
    const pack = Buffer.concat([sealed, header, fourBytesOf(header.length)]);
    const blobs = [{ id, type, offset: 0, length: sealed.length }];
    this.#packs.push({ id: this.#write((name) => `data/${name.slice(0, 2)}`, pack), blobs });
  }

  #write(directoryOf: (id: string) => string, bytes: Buffer): string {
    const id = idOf(bytes);
    const path = `${this.#directory}/${directoryOf(id)}/${id}`;
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, bytes);
    return id;
  }

  /** AES-256 in counter mode, and Poly1305-AES. */
  #sealed(plain: Buffer): Buffer {
    const { mac, encrypt } = this.#key;
    const nonce = randomBytes(16);
    const secret = createCipheriv("aes-256-ctr", Buffer.from(encrypt, "base64"), nonce).update(plain);
    const factor = numberOf(Buffer.from(mac.r, "base64")) & POLY1305.clamp;
    let sum = 0n;
    for (let at = 0; at < secret.length; at += 16)
      sum = ((sum + numberOf(Buffer.concat([secret.subarray(at, at + 16), Buffer.of(1)]))) * factor) % POLY1305.prime;
    sum += numberOf(createCipheriv("aes-128-ecb", Buffer.from(mac.k, "base64"), null).update(nonce));
    const code = Buffer.from(BigInt.asUintN(128, sum).toString(16).padStart(32, "0"), "hex").reverse();
    return Buffer.concat([nonce, secret, code]);
  }
}
