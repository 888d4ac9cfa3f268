import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { Server } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createApi } from "../../src/api/server.ts";
import type { ApiServer } from "../../src/platform/http/http-server.ts";
import { certify, createAuthority, createRequest } from "../../src/platform/security/certificates.ts";
import { FacadeOfCore } from "../unit/api/facade.ts";

/** A cluster whose API listens with TLS as that of a node does, for tools that know nothing of Muster. */

const LIMIT_MS = 120_000;

export interface Ran {
  readonly code: number | null;
  readonly out: string;
  readonly error: string;
}

export class ClusterForTools {
  readonly facade = new FacadeOfCore();
  /** For files that tools write. */
  readonly directory = mkdtempSync(join(tmpdir(), "muster-tools-"));
  readonly authority = join(this.directory, "authority.pem");
  /** Of a user who may do everything. */
  token = "";
  port = 0;
  #api: ApiServer | null = null;
  #server: Server | null = null;

  async start(): Promise<void> {
    const own = "token-of-the-cluster";
    this.#api = await createApi(this.facade, { token: own });
    const authority = await createAuthority("c");
    writeFileSync(this.authority, authority.certificate);
    const { key, request } = await createRequest("n1");
    const cert = await certify(authority, "c", request, "n1", ["127.0.0.1"]);
    const options = { key, cert, requestCert: true, rejectUnauthorized: false };
    await this.#api.ready();
    const server = createServer(options, this.#api.routing);
    this.#server = server;
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    this.port = (server.address() as AddressInfo).port;
    const headers = { authorization: `Bearer ${own}` };
    await this.#api.inject({ method: "POST", url: "/v1/users", headers, payload: { name: "ada", access: "Full" } });
    const made = await this.#api.inject({ method: "POST", url: "/v1/users/ada/token", headers, payload: {} });
    this.token = made.json().token;
    await this.makeRole("web");
    this.facade.written.splice(0);
  }

  async makeRole(name: string): Promise<void> {
    await this.facade.command({ verb: "group.create", name });
    await this.facade.command({
      verb: "resource.create",
      name: `${name} program`,
      group: name,
      type: "Generic Application",
      privateProperties: { CommandLine: `/srv/${name}` },
    });
    await this.facade.command({ verb: "group.online", group: name });
  }

  async stop(): Promise<void> {
    this.#server?.close();
    this.#server?.closeAllConnections();
    await this.#api?.close();
    rmSync(this.directory, { recursive: true, force: true });
  }

  run(program: string, args: readonly string[], more: Readonly<Record<string, string>> = {}): Promise<Ran> {
    return new Promise((resolve) => {
      const env = { ...process.env, HOME: this.directory, ...more };
      const options = { env, cwd: this.directory, timeout: LIMIT_MS, killSignal: "SIGKILL" } as const;
      const child = execFile(program, args, options, (_, out, error) => resolve({ code: child.exitCode, out, error }));
      child.stdin?.end();
    });
  }
}
