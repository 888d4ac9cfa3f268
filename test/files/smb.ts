import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { LabHost } from "../../src/lab/lab.ts";
import type { LabCluster } from "../lab/support/cluster.ts";

/** SMB clients, and the users that they log in as. */

const CLIENT = fileURLToPath(new URL("smb-client.py", import.meta.url));
const LIMIT_MS = 120_000;
export const PASSWORD = "first-secret";

/** Evaluates one line in smb-client.py, and gives "ok", a value, or the name of an error. */
export type SmbClient = (line: string) => Promise<string>;

/** It exits with its host. Debian's Python has the module. */
export function startSmbClient(host: LabHost): SmbClient {
  const child = host.spawn(["/usr/bin/python3", "-u", CLIENT], { stdio: ["pipe", "pipe", "inherit"] });
  child.stdin!.on("error", () => undefined);
  const lines = createInterface(child.stdout!)[Symbol.asyncIterator]();
  return async (line) => {
    child.stdin!.write(`${line}\n`);
    return String((await lines.next()).value);
  };
}

/** A client whose connection to the share is `s`. */
export async function connectAs(host: LabHost, address: string, share: string, user = "alice"): Promise<SmbClient> {
  const client = startSmbClient(host);
  assert.equal(await client(`(s := Share('${address}', '${share}', '${user}', '${PASSWORD}', 600))`), "ok");
  return client;
}

/** Runs Samba's own client. @returns its first NT status, or "ok" */
export async function smbclient(host: LabHost, service: string, login: string, commands: string): Promise<string> {
  const user = login.includes("%") ? login : `${login}%${PASSWORD}`;
  const { code, stdout, stderr } = await host.run(["smbclient", service, "-U", user, "-c", commands], {
    timeoutMs: LIMIT_MS,
  });
  return /NT_STATUS_(\w+)/.exec(stdout + stderr)?.[1] ?? (code === 0 ? "ok" : stdout + stderr);
}

/** Runs a `muster share user` command that asks for a password. */
export async function withPassword(cluster: LabCluster, args: readonly string[], password = PASSWORD): Promise<void> {
  await cluster.host("n1").run(["sh", "-c", "cat > /run/password"], { input: password });
  await cluster.muster("n1", ...args, "--password-file", "/run/password");
}
