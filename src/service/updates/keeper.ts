import { join } from "node:path";
import { resultOf, UpdateDriver } from "../../consensus/node/update-driver.ts";
import { runningUpdate } from "../../core/index.ts";
import { clearNoout, prepareReboot } from "../../drivers/updates/ceph.ts";
import type { UpdatedHost } from "../../drivers/updates/contract.ts";
import { createUpdatedHost } from "../../drivers/updates/host.ts";
import { nextScheduledWallMs } from "../../drivers/updates/schedule.ts";
import type { UpdateSettings } from "../../model/updates/records.ts";
import { monotonicMs } from "../../platform/clock.ts";
import type { Controller, Pass, PassResult } from "../controllers/contract.ts";
import type { ServiceFacade } from "../facade.ts";
import type { Incarnation } from "../incarnation.ts";

const POLL_IN_RUN_MS = 100;
const COMMAND_LIMIT_MS = 10_000;

export interface UpdateKeeperOptions {
  readonly service: Pick<ServiceFacade, "nodeName" | "directory" | "configuration" | "status" | "state" | "command">;
  readonly self: () => number;
  readonly incarnation: () => Incarnation | null;
  readonly log: (line: string) => void;
}

/** Joins the driver of update runs to this service, its machine and the clock. */
export class UpdateKeeper implements Controller {
  readonly name = "update runs";
  readonly runsOn = "member";
  readonly everyMs = 1_000;
  readonly #options: UpdateKeeperOptions;
  #driver: UpdateDriver | null = null;
  readonly #host: UpdatedHost;
  #clearProblem: string | null = null;
  #due: { readonly settings: UpdateSettings; readonly atWallMs: number | null } | null = null;

  constructor(options: UpdateKeeperOptions) {
    this.#options = options;
    const { directory, nodeName, configuration } = options.service;
    const { clusterId } = configuration;
    this.#host = createUpdatedHost({
      directory: join(directory, "updates"),
      nodeName,
      clusterId,
      log: options.log,
    });
  }

  reconcile({ state, wallMs }: Pass): PassResult {
    // The incarnation of a service that is stopping is still in the view.
    if (this.#options.service.status.phase === "active") (this.#driver ??= this.#createDriver()).check(wallMs);
    return runningUpdate(state) === null ? {} : { againInMs: POLL_IN_RUN_MS };
  }

  /** The last line of the task that is running on this node. */
  activity(): string | null {
    return this.#host.activity();
  }

  #createDriver(): UpdateDriver {
    const { service, self, incarnation, log } = this.#options;
    let waiting = new AbortController();
    return new UpdateDriver({
      self: self(),
      state: () => service.state(),
      isOrderer: () => incarnation()?.node.replica.isOrderer === true,
      hasLease: () => (incarnation()?.node.permitUntilMs ?? 0) > monotonicMs(),
      // A command that is lost is sent again after the next look.
      send: (command, done) => void service.command(command, COMMAND_LIMIT_MS).then(done, done),
      run: (task, done) => {
        waiting.abort();
        waiting = new AbortController();
        void this.#host.run(task, waiting.signal).then(done, (error: unknown) => done(resultOf(String(error))));
      },
      cancel: () => {
        try {
          this.#host.cancel();
        } catch (error) {
          log(`cannot cancel the task of an update run: ${(error as Error).message}`);
        }
      },
      startMark: (kind) => this.#host.startMark(kind),
      restart: (kind, onRefused) => {
        log(kind === "reboot" ? "reboots the machine for an update run" : "restarts for an update run");
        this.#host.restart(kind).catch((error: Error) => onRefused(error.message));
      },
      prepareReboot: (daemons, noout, done) => void prepareReboot(daemons, noout).catch(String).then(done),
      clearNoout: (noout, done) =>
        void clearNoout(noout)
          .catch(String)
          .then((why) => {
            if (why !== null && why !== this.#clearProblem) log(`cannot clear Ceph's flag noout: ${why}`);
            this.#clearProblem = why;
            done(why);
          }),
      nextDueWallMs: (settings) => this.#nextDue(settings),
    });
  }

  #nextDue(settings: UpdateSettings): number | null {
    if (settings.properties["Schedule"] === undefined) return null;
    if (this.#due?.settings !== settings) {
      this.#due = { settings, atWallMs: null };
      try {
        this.#due = { settings, atWallMs: nextScheduledWallMs(settings.properties, settings.dueUntilWallMs) };
      } catch (error) {
        this.#options.log(`cannot follow the schedule of update runs: ${(error as Error).message}`);
      }
    }
    return this.#due.atWallMs;
  }
}
