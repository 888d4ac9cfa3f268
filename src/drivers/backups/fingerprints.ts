import { hash } from "node:crypto";

/** Counts texts in eight bytes each, outside of the heap. The paths of a large tree would not fit into the service. */
export class Fingerprints {
  #values = new BigUint64Array(1_024);
  #length = 0;
  #isSorted = true;

  get isEmpty(): boolean {
    return this.#length === 0;
  }

  add(text: string): void {
    if (this.#length === this.#values.length)
      this.#values = new BigUint64Array(this.#values.buffer.transfer(2 * this.#values.byteLength));
    this.#values[this.#length++] = fingerprintOf(text);
    this.#isSorted = false;
  }

  /** Whether the text was added at least that often. The first call after an addition sorts them all. */
  has(text: string, times = 1): boolean {
    if (!this.#isSorted) this.#values.subarray(0, this.#length).sort();
    this.#isSorted = true;
    const wanted = fingerprintOf(text);
    let first = 0;
    for (let end = this.#length; first < end;) {
      const middle = (first + end) >>> 1;
      if (this.#values[middle]! < wanted) first = middle + 1;
      else end = middle;
    }
    return first + times <= this.#length && this.#values[first + times - 1] === wanted;
  }
}

function fingerprintOf(text: string): bigint {
  return BigInt(`0x${hash("sha256", text).slice(0, 16)}`);
}
