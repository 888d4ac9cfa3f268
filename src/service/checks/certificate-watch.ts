import type { ClusterState } from "../../core/index.ts";
import { finding } from "../../model/findings.ts";
import { readApiCertificate } from "../../platform/security/api-certificate.ts";
import type { Secrets } from "../../platform/security/secrets.ts";
import { keptCertificate } from "../admission/secret-values.ts";
import type { Controller, Pass, PassResult } from "../controllers/contract.ts";

const DAY_MS = 86_400_000;
/** Public authorities give certificates for 90 days and fewer, and programs renew them a month before. */
const SOON_MS = 14 * DAY_MS;

/** Reports that the certificate which browsers see expires soon. All nodes have the same, so one of them checks. */
export class CertificateWatch implements Controller {
  readonly name = "check of the certificate";
  readonly runsOn = "orderer";
  readonly everyMs = 1_000;
  readonly #secrets: Secrets;
  #known = "";
  #untilMs = Infinity;

  constructor(secrets: Secrets) {
    this.#secrets = secrets;
  }

  reconcile({ state, wallMs }: Pass): PassResult {
    const command = "muster cluster certificate fullchain.pem privkey.pem";
    const problem = this.problem(state, wallMs);
    // The warning stays, because its end would be reported as a repair.
    const expired = finding("certificateExpired", this.#untilMs > wallMs ? null : problem, command);
    return { findings: [...expired, ...finding("certificate", problem, command)] };
  }

  /** @param nowMs wall time @returns a sentence, or null */
  problem(state: ClusterState, nowMs: number): string | null {
    const kept = keptCertificate(state);
    if (kept !== this.#known) {
      this.#untilMs = kept === "" ? Infinity : readApiCertificate(this.#secrets.read(kept)).untilMs;
      this.#known = kept;
    }
    if (this.#untilMs - nowMs > SOON_MS) return null;
    const day = new Date(this.#untilMs).toISOString().slice(0, 10);
    return this.#untilMs > nowMs
      ? `The certificate that the API shows to browsers expires on ${day}.`
      : `The certificate that the API shows to browsers expired on ${day}: they refuse to connect.`;
  }
}
