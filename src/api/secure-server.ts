import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import type { RequestListener, Server } from "node:http";
import { createSecureContext } from "node:tls";
import { createTlsServer } from "../platform/http/listeners.ts";
import { readApiCertificate } from "../platform/security/api-certificate.ts";
import { CLUSTER_SERVER_NAME } from "../platform/security/pinned.ts";
import { clusterPaths } from "../service/directory/cluster-files.ts";

export interface SecureServer {
  readonly server: Server;
  /**
   * From now on clients see this certificate where it can be valid; "" = the cluster's own. The others keep that one,
   * so that those which trust authority.pem still connect. Connections that are open stay.
   */
  show(certificate: string): void;
  /** Reads the certificate of the node again. */
  reload(): void;
}

/**
 * The listener for other machines. Who joins asks for the cluster's own certificate by a name, and compares the
 * fingerprint of its authority, which goes with it.
 */
export function createSecureServer(directory: string, handler: RequestListener): SecureServer {
  const text = (path: string): string => readFileSync(path, "utf8");
  const readOwn = (): { readonly key: string; readonly cert: string } => ({
    key: text(clusterPaths.certificateKey(directory)),
    cert: `${text(clusterPaths.certificate(directory)).trim()}\n${text(clusterPaths.authority(directory))}`,
  });
  let own = readOwn();
  let shown = "";
  let ownContext = createSecureContext(own);
  let context = ownContext;
  let leaf = new X509Certificate(own.cert);
  const isCovered = (name: string): boolean => name !== CLUSTER_SERVER_NAME && leaf.checkHost(name) !== undefined;
  const server = createTlsServer(
    {
      ...own,
      SNICallback: (name, done) => done(null, isCovered(name) ? context : ownContext),
      // User records identify client certificates, so any authority may have signed them.
      requestCert: true,
      rejectUnauthorized: false,
    },
    handler,
  );
  const show = (certificate: string): void => {
    const { chain: cert, key } =
      certificate === "" ? { chain: own.cert, key: own.key } : readApiCertificate(certificate);
    context = createSecureContext({ cert, key });
    leaf = new X509Certificate(cert);
    // For clients that connect to an address, and so send no name.
    server.setSecureContext(leaf.subjectAltName?.includes("IP Address:") === true ? { cert, key } : own);
    shown = certificate;
  };
  const reload = (): void => {
    own = readOwn();
    ownContext = createSecureContext(own);
    show(shown);
  };
  return { server, show, reload };
}
