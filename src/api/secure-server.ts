import { readFileSync } from "node:fs";
import type { RequestListener, Server } from "node:http";
import { createSecureContext } from "node:tls";
import { createTlsServer } from "../http/listeners.ts";
import { readApiCertificate } from "../security/api-certificate.ts";
import { CLUSTER_SERVER_NAME } from "../security/pinned.ts";
import { clusterPaths } from "../service/directory/cluster-files.ts";

export interface SecureServer {
  readonly server: Server;
  /** From now on others than nodes see this certificate; "" = the cluster's own. Connections that are open stay. */
  show(certificate: string): void;
}

/**
 * The listener for other machines. Who joins asks for the cluster's own certificate by a name, and compares the
 * fingerprint of its authority, which goes with it.
 */
export function createSecureServer(directory: string, handler: RequestListener): SecureServer {
  const text = (path: string): string => readFileSync(path, "utf8");
  const own = {
    key: text(clusterPaths.certificateKey(directory)),
    cert: `${text(clusterPaths.certificate(directory)).trim()}\n${text(clusterPaths.authority(directory))}`,
  };
  const ownContext = createSecureContext(own);
  let context = ownContext;
  const server = createTlsServer(
    {
      ...own,
      SNICallback: (name, done) => done(null, name === CLUSTER_SERVER_NAME ? ownContext : context),
      // Whose certificate it is, users say: any authority may have signed it.
      requestCert: true,
      rejectUnauthorized: false,
    },
    handler,
  );
  return {
    server,
    show: (certificate) => {
      const { chain: cert, key } =
        certificate === "" ? { chain: own.cert, key: own.key } : readApiCertificate(certificate);
      context = createSecureContext({ cert, key });
      // For who names nobody, because he connects to an address.
      server.setSecureContext({ cert, key });
    },
  };
}
