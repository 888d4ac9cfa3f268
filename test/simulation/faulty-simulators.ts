import type { Simulator } from "./simulators.ts";

/** Simulators with known failures, for hunt.test.ts. */
export const SIMULATORS: Readonly<Record<string, Pick<Simulator, "play">>> = {
  sound: { play: () => null },
  faulty: {
    play(seed) {
      if (seed === 12) throw new TypeError("a bug in the simulator");
      return seed === 11 ? "two owners" : null;
    },
  },
  endless: {
    play() {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
      return null;
    },
  },
};
