import type { Authenticate, Heartbeat, Refusal } from "./heartbeat.ts";
import { claimedCluster, decodeHeartbeat } from "./heartbeat.ts";
import type { HostLifecycle } from "./map.ts";
import type { HostId } from "./parameters.ts";

/**
 * Lives of one host that are remembered: the one that is there, former ones, and those of a machine that has the same
 * number by mistake.
 */
export const LIVES_MAX = 64;

/** A rival that has been silent for this long is no longer reported. */
const RIVAL_SILENT_MS = 5_000;

interface Lives {
  /** The newest sequence of each, by incarnation; the one that was heard longest ago comes first. */
  readonly newest: Map<number, number>;
  /** The highest that was forgotten: who is not higher may be a recording of it. */
  forgotten: number;
}

/**
 * Lets through what was made with the key of the cluster, by another host, and not before: the
 * sequence of each life only rises. What is refused is counted, never answered.
 */
export class HeartbeatReceiver {
  readonly #self: HostLifecycle;
  readonly #cluster: number;
  readonly #authenticate: Authenticate;
  readonly #lives = new Map<HostId, Lives>();
  readonly #refused: Record<Refusal, number> = {
    malformed: 0,
    version: 0,
    forged: 0,
    otherCluster: 0,
    own: 0,
    replayed: 0,
  };
  #accepted = 0;
  #rival: { readonly from: string; readonly atMs: number } | null = null;

  constructor(self: HostLifecycle, cluster: number, authenticate: Authenticate) {
    this.#self = self;
    this.#cluster = cluster;
    this.#authenticate = authenticate;
  }

  /** @param arrival for {@link rival} @returns null when it was refused */
  accept(bytes: Uint8Array, arrival?: { readonly from: string; readonly atMs: number }): Heartbeat | null {
    const decoded = decodeHeartbeat(bytes, this.#authenticate);
    if (decoded === "forged" && arrival !== undefined && claimedCluster(bytes) === this.#cluster) this.#rival = arrival;
    const refusal = typeof decoded === "string" ? decoded : this.#refuse(decoded);
    if (refusal !== null) {
      this.#refused[refusal] += 1;
      return null;
    }
    this.#accepted += 1;
    return decoded as Heartbeat;
  }

  /**
   * The address of a machine that sends heartbeats for the same primary address with another key, such as a host that
   * was down while its cluster was deleted and created again. It answers clients too.
   */
  rival(nowMs: number): string | null {
    return this.#rival !== null && nowMs - this.#rival.atMs < RIVAL_SILENT_MS ? this.#rival.from : null;
  }

  get accepted(): number {
    return this.#accepted;
  }

  get refused(): Readonly<Record<Refusal, number>> {
    return this.#refused;
  }

  #refuse(heartbeat: Heartbeat): Refusal | null {
    const { host, incarnation, sequence } = heartbeat;
    if (heartbeat.cluster !== this.#cluster) return "otherCluster";
    if (host === this.#self.host && incarnation === this.#self.incarnation) return "own";
    const lives = this.#lives.get(host) ?? { newest: new Map<number, number>(), forgotten: -1 };
    const known = lives.newest.get(incarnation);
    if (known === undefined ? incarnation <= lives.forgotten : sequence <= known) return "replayed";
    lives.newest.delete(incarnation);
    lives.newest.set(incarnation, sequence);
    this.#lives.set(host, lives);
    if (lives.newest.size > LIVES_MAX) forgetOne(lives);
    return null;
  }
}

/**
 * Keep an incarnation that is heard continuously, even if another machine with its ID restarts repeatedly. Keep the
 * highest one too, even if recorded older ones are replayed in a burst.
 */
function forgetOne(lives: Lives): void {
  const highest = Math.max(...lives.newest.keys());
  const [silent] = [...lives.newest.keys()].filter((incarnation) => incarnation !== highest);
  lives.newest.delete(silent!);
  lives.forgotten = Math.max(lives.forgotten, silent!);
}
