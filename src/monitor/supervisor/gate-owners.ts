import type { AddressOwner } from "../contract.ts";

/** The clustered addresses of a node: each of its monitors owns some, and the gate lets all of them pass. */
export class GateOwners<Owner> {
  #gate: AddressOwner | null;
  readonly #complain: (problem: string) => void;
  /** As each monitor last reported them. */
  readonly #owned = new Map<Owner, readonly string[]>();
  /** All addresses that each owner's current process may have put on an adapter. */
  readonly #had = new Map<Owner, Set<string>>();
  #last: Promise<unknown> = Promise.resolve();

  /** @param gate null = there is none */
  constructor(gate: AddressOwner | null, complain: (problem: string) => void) {
    this.#gate = gate;
    this.#complain = complain;
  }

  /** Another incarnation of the service has another gate. */
  continueWith(gate: AddressOwner | null): void {
    this.#gate = gate;
    void this.#report().then((problem) => problem !== null && this.#complain(problem));
  }

  /** These are its addresses now. @returns what went wrong; null = they pass */
  own(owner: Owner, addresses: readonly string[]): Promise<string | null> {
    this.#owned.set(owner, addresses);
    const had = this.#had.get(owner) ?? new Set();
    for (const address of addresses) had.add(address);
    this.#had.set(owner, had);
    return this.#report();
  }

  /** Nothing of it passes. Should that fail, the lease worker is gone, and the gate closes by itself. */
  lose(owner: Owner): void {
    const hadAddresses = (this.#owned.get(owner) ?? []).length > 0;
    this.#owned.delete(owner);
    void this.#report().then((problem) => {
      if (problem !== null && hadAddresses)
        this.#complain(`the gate still has addresses of a monitor that exited: ${problem}`);
    });
  }

  /**
   * What a process that died may have left on the adapters; the next one takes it away.
   *
   * @returns null = all that Muster put there, also in earlier incarnations
   */
  leftBy(owner: Owner, isCommon: boolean): readonly string[] | null {
    const others = new Set([...this.#owned].filter(([other]) => other !== owner).flatMap(([, addresses]) => addresses));
    const had = this.#had.get(owner) ?? [];
    this.#had.delete(owner);
    return isCommon && others.size === 0 ? null : [...had].filter((address) => !others.has(address));
  }

  /** Resolves when the gate has applied all changes. */
  async settled(): Promise<void> {
    await this.#last;
  }

  #report(): Promise<string | null> {
    const reported = (async () => {
      try {
        await this.#gate?.own([...new Set([...this.#owned.values()].flat())].sort());
        return null;
      } catch (error) {
        return `the gate cannot be changed: ${error instanceof Error ? error.message : String(error)}`;
      }
    })();
    this.#last = reported;
    return reported;
  }
}
