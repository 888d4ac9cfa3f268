import { describeDomain, domainOf } from "../../core/index.ts";
import { registerAddresses, registeredAddresses } from "../../drivers/domain/secure-dns.ts";
import type { DomainRecord } from "../../model/domain.ts";
import { MusterError } from "../../model/errors.ts";
import { finding } from "../../model/findings.ts";
import type { Controller, Pass, PassResult } from "../controllers/contract.ts";
import { asCluster, changePassword, readAccount } from "./cluster-account.ts";
import type { DomainService } from "./cluster-account.ts";

const ROUND_MS = 600_000;
const RETRY_MS = 20_000;
/** Name servers delete dynamic records that are not refreshed. */
const REFRESH_MS = 86_400_000;
/** As in Windows. */
const PASSWORD_AGE_MS = 30 * 86_400_000;

/**
 * On the orderer: keeps the names of the cluster and its roles in DNS, and changes the cluster's password. A failure is
 * a finding and nothing else: no role depends on this.
 */
export class DomainKeeper implements Controller {
  readonly name = "names in the domain";
  readonly runsOn = "orderer";
  readonly everyMs = 2_000;
  readonly #service: DomainService;
  #roundAtMs = 0;
  #refreshAtMs = 0;
  /** The input of the last round. */
  #known = "";

  constructor(service: DomainService) {
    this.#service = service;
  }

  async reconcile({ state, nowMs, isFirst, progress }: Pass): Promise<PassResult> {
    if (isFirst || domainOf(state) === null) this.#known = "";
    if (domainOf(state) === null) return { findings: [] };
    const wanted = JSON.stringify(describeDomain(state));
    if (wanted === this.#known && nowMs < this.#roundAtMs) return {};
    this.#known = wanted;
    const problem = await this.#round(nowMs >= this.#refreshAtMs, progress).then(() => null, MusterError.from);
    this.#roundAtMs = nowMs + (problem === null ? ROUND_MS : RETRY_MS);
    if (problem === null && nowMs >= this.#refreshAtMs) this.#refreshAtMs = nowMs + REFRESH_MS;
    return { findings: finding("domain", problem?.sentences ?? null, "muster cluster domain") };
  }

  async #round(refreshes: boolean, progress: () => void): Promise<void> {
    const record = await readAccount(this.#service);
    const failures = await this.#register(record, refreshes, progress);
    progress();
    if (isPasswordDue(record, Date.now())) await changePassword(this.#service);
    if (failures.length > 0) throw failures[0];
  }

  /** The registration logs on even if no name needs it: that checks the account. @returns the errors of single names */
  #register(record: DomainRecord, refreshes: boolean, progress: () => void): Promise<unknown[]> {
    return asCluster(this.#service, record, async (session) => {
      const failures: unknown[] = [];
      // After the logon, which takes a while: a name that was removed meanwhile must not come back.
      const wanted = describeDomain(this.#service.state());
      // Otherwise a change back to the round's first input would not be noticed.
      if (JSON.stringify(wanted) !== this.#known) this.#known = "";
      for (const { name, addresses, ttlS } of wanted.names.filter((one) => one.addresses.length > 0)) {
        progress();
        if (!refreshes && String(await registeredAddresses(session, name)) === String([...addresses].sort())) continue;
        await registerAddresses(session, name, addresses, ttlS).catch((error: unknown) => failures.push(error));
      }
      return failures;
    });
  }
}

/** @param nowMs wall time */
export function isPasswordDue({ nextPassword, changedAtWallMs }: DomainRecord, nowMs: number): boolean {
  return nextPassword !== undefined || nowMs - changedAtWallMs >= PASSWORD_AGE_MS;
}
