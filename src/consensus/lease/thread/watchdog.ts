import { closeSync, constants, openSync, writeSync } from "node:fs";
import type { WatchdogView } from "../../../model/views.ts";
import { kernelWatchdog, WATCHDOG_FEED, WATCHDOG_STOP } from "../../../platform/watchdog-control.ts";
import type { WatchdogControl } from "../../../platform/watchdog-control.ts";
import { watchdogStep } from "../rules/watchdog.ts";

/** The main thread's order for the watchdog. */
export interface WatchdogOrder {
  /** The watchdog device; null = none is used. */
  readonly device: string | null;
  /** Something of a role runs here, or its end is not proven. */
  readonly isNeeded: boolean;
}

export interface Permit {
  readonly untilMs: number;
  /** After so long without being fed the device is to reset the machine. */
  readonly seconds: number;
}

/** The timeout does not matter for a device that is stopped at once. */
const LEFT_SECONDS = 5;

const REFUSALS: Readonly<Record<string, string>> = {
  EBUSY: "another program uses it",
  ENOENT: "there is no such device. A kernel module may have to be loaded, such as softdog",
  ENODEV: "there is no such device. A kernel module may have to be loaded, such as softdog",
  ENXIO: "there is no such device. A kernel module may have to be loaded, such as softdog",
};

/**
 * The watchdog of the machine. The thread that keeps the lease drives it: when the machine or that thread stalls, it is
 * not fed, and the machine is reset.
 */
export class WatchdogKeeper {
  readonly #control: WatchdogControl;
  readonly #onChange: (view: WatchdogView | null) => void;
  #order: WatchdogOrder = { device: null, isNeeded: false };
  #descriptor: number | null = null;
  #seconds: number | null = null;
  /** The requested timeout; the device may have chosen another. */
  #wantedSeconds = 0;
  /** Why it cannot be used; null = it can, as far as is known. */
  #refusal: string | null = null;
  #triedMs = Number.NEGATIVE_INFINITY;
  #reported = "null";

  constructor(onChange: (view: WatchdogView | null) => void, control: WatchdogControl = kernelWatchdog) {
    this.#onChange = onChange;
    this.#control = control;
  }

  order(order: WatchdogOrder, nowMs: number, permit: Permit): void {
    const isOther = order.device !== this.#order.device;
    if (isOther) this.#stop();
    this.#order = order;
    if (isOther) {
      this.#seconds = null;
      // Shows at once whether it can be used, and stops what a service that died left counting.
      this.#open(nowMs, permit.seconds);
    }
    this.tick(nowMs, permit);
  }

  /** To be called as often as the lease is renewed. */
  tick(nowMs: number, { untilMs, seconds }: Permit): void {
    const { device, isNeeded } = this.#order;
    if (device === null) return this.#report();
    const sight = {
      isOpen: this.#descriptor !== null,
      isRefused: this.#refusal !== null,
      isNeeded,
      permitUntilMs: untilMs,
      triedMs: this.#triedMs,
    };
    switch (watchdogStep(sight, nowMs)) {
      case "open":
        this.#open(nowMs, seconds);
        break;
      case "feed":
        this.#feed(nowMs, seconds);
        break;
      case "close":
        this.#stop();
        break;
      case "nothing":
        break;
    }
    this.#report();
  }

  /** @param isEmpty nothing of a role is left here. Otherwise the device continues counting and resets the machine */
  close(isEmpty: boolean): void {
    if (isEmpty) this.#stop();
    this.#order = { device: null, isNeeded: false };
  }

  #open(nowMs: number, seconds: number): void {
    const { device } = this.#order;
    this.#triedMs = nowMs;
    this.#refusal = null;
    if (device === null) return;
    if (!this.#control.canStop(device)) {
      this.#refusal = "it cannot be stopped (nowayout), so each stop of the service would reset the machine";
      return;
    }
    this.#trying(() => {
      this.#descriptor = openSync(device, constants.O_WRONLY);
      this.#setTimeout(this.#descriptor, seconds);
      if (this.#seconds !== null) return;
      // Nothing may be written to what is not a watchdog: it may be a disk.
      this.#release();
      this.#refusal = "it is not a watchdog";
    });
  }

  #setTimeout(descriptor: number, seconds: number): void {
    this.#wantedSeconds = seconds;
    this.#seconds = this.#control.setTimeout(descriptor, this.#wantedSeconds);
  }

  #feed(nowMs: number, seconds: number): void {
    this.#triedMs = nowMs;
    this.#trying(() => {
      if (seconds !== this.#wantedSeconds) this.#setTimeout(this.#descriptor!, seconds);
      writeSync(this.#descriptor!, WATCHDOG_FEED);
    });
  }

  #stop(): void {
    // The next role starts it without a pause.
    this.#triedMs = Number.NEGATIVE_INFINITY;
    if (this.#descriptor !== null) this.#trying(() => writeSync(this.#descriptor!, WATCHDOG_STOP));
    this.#release();
  }

  #release(): void {
    if (this.#descriptor !== null) closeSync(this.#descriptor);
    this.#descriptor = null;
  }

  /** A device that fails must not take the lease with it. */
  #trying(action: () => void): void {
    try {
      action();
    } catch (error) {
      const { code = "", message } = error as NodeJS.ErrnoException;
      this.#refusal = REFUSALS[code] ?? message;
      this.#release();
    }
  }

  #problem(): string | null {
    if (this.#refusal !== null || this.#seconds === null || this.#seconds <= this.#wantedSeconds) return this.#refusal;
    return `it resets the machine after ${this.#seconds} s, others wait for ${this.#wantedSeconds} s`;
  }

  #report(): void {
    const { device } = this.#order;
    const view: WatchdogView | null =
      device === null
        ? null
        : {
            device,
            isCounting: this.#descriptor !== null,
            timeoutMs: this.#seconds === null ? null : this.#seconds * 1_000,
            problem: this.#problem(),
          };
    const text = JSON.stringify(view);
    if (text === this.#reported) return;
    this.#reported = text;
    this.#onChange(view);
  }
}

/** Stops a watchdog that a dead thread left running: nothing of a role is left, so the machine need not be reset. */
export function stopWatchdog(device: string): void {
  const keeper = new WatchdogKeeper(() => undefined);
  keeper.order({ device, isNeeded: false }, 0, { untilMs: 0, seconds: LEFT_SECONDS });
}
