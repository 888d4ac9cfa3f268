import type { ClusterState } from "../../core/index.ts";
import { finding } from "../../model/findings.ts";
import type { NodeFinding } from "../../model/findings.ts";
import { readApiCertificate } from "../../security/api-certificate.ts";
import type { Secrets } from "../../security/secrets.ts";
import { keptCertificate } from "../admission/secret-values.ts";

const DAY_MS = 86_400_000;
/** Public authorities give certificates for 90 days and fewer, and programs renew them a month before. */
const SOON_MS = 14 * DAY_MS;

/** Whether the certificate that browsers see expires soon, or has expired. */
export class CertificateWatch {
  #known = "";
  #untilMs = Infinity;

  /** @param nowMs wall time */
  findings(state: ClusterState, secrets: Secrets, nowMs: number): NodeFinding[] {
    const command = "muster cluster certificate fullchain.pem privkey.pem";
    return finding("certificate", this.problem(state, secrets, nowMs), command);
  }

  /** @param nowMs wall time @returns a sentence, or null */
  problem(state: ClusterState, secrets: Secrets, nowMs: number): string | null {
    const kept = keptCertificate(state);
    if (kept !== this.#known) {
      this.#known = kept;
      this.#untilMs = kept === "" ? Infinity : readApiCertificate(secrets.read(kept)).untilMs;
    }
    if (this.#untilMs - nowMs > SOON_MS) return null;
    const day = new Date(this.#untilMs).toISOString().slice(0, 10);
    return this.#untilMs > nowMs
      ? `The certificate that the API shows to browsers expires on ${day}.`
      : `The certificate that the API shows to browsers expired on ${day}: they refuse to connect.`;
  }
}
