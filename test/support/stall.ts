/** Stops this thread, as a pause of its machine does. */
export function stall(lengthMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, lengthMs);
}
