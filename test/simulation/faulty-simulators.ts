import type { Simulator } from "./simulators.ts";

/** Simulators with known failures, for hunt.test.ts. */
export const SIMULATORS: Readonly<Record<string, Pick<Simulator, "run">>> = {
  sound: { run: () => null },
  faulty: {
    run(seed) {
      if (seed === 12) throw new TypeError("a bug in the simulator");
      return seed === 11 ? "two owners" : null;
    },
  },
  endless: {
    run() {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
      return null;
    },
  },
};
