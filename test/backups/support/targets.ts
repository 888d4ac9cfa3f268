import { mkdirSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { sh } from "../../support/sh.ts";
import { startObjectStore } from "../../unit/witness/object-store.ts";

/** The three kinds of target, each with a real server on the lab's client. */

export type TargetKind = "directory" | "sftp" | "s3";

export interface Target {
  readonly repository: string;
  /** For `muster backup target add`. */
  readonly options: readonly string[];
  close(): Promise<void>;
}

const S3_PORT = 9_000;

/** @param shared a directory that all hosts see */
export async function startTarget(kind: TargetKind, lab: Lab, shared: string): Promise<Target> {
  const [directory, address] = [`${shared}/repository`, lab.client.addresses[0]!.ipv4];
  writeFileSync(`${shared}/password`, "open sesame\n");
  const options = ["--password-file", `${shared}/password`];
  if (kind === "directory") return { repository: directory, options, close: async () => undefined };
  if (kind === "sftp") {
    await startSftp(lab, shared, lab.client);
    return { repository: `sftp:nas:${directory}`, options, close: async () => undefined };
  }
  // The object store listens on this machine's loopback, which the lab reaches only through a socket.
  const store = await startObjectStore();
  const relay = createServer((from) => {
    const to = connect(Number(new URL(store.endpoint).port), "127.0.0.1");
    from
      .on("error", () => to.destroy())
      .pipe(to.on("error", () => from.destroy()))
      .pipe(from);
  }).listen(`${shared}/s3.sock`);
  const forward = `const net = require("net"); net.createServer((from) => {
    const to = net.connect("${shared}/s3.sock").on("error", () => from.destroy());
    from.on("error", () => to.destroy()).pipe(to).pipe(from) }).listen(${S3_PORT})`;
  lab.client.spawn([process.execPath, "-e", forward], { stdio: "ignore" });
  writeFileSync(
    `${shared}/s3.env`,
    `AWS_ACCESS_KEY_ID=${store.account}\nexport AWS_SECRET_ACCESS_KEY="${store.key}"\n`,
  );
  return {
    repository: `s3:http://${address}:${S3_PORT}/backups`,
    options: [...options, "--environment-file", `${shared}/s3.env`],
    close: () => (relay.close(), store.stop()),
  };
}

/** Root on every host reaches it as `nas`. */
export async function startSftp(lab: Lab, shared: string, nas: LabHost): Promise<void> {
  const keys = `${shared}/ssh`;
  mkdirSync(keys, { recursive: true });
  const server = [`HostKey ${keys}/host`, `AuthorizedKeysFile ${keys}/client.pub`, "StrictModes no", "UsePAM no"];
  await sh(
    nas,
    `for key in host client; do [ -e ${keys}/$key ] || ssh-keygen -q -t ed25519 -N '' -f ${keys}/$key; done
    mkdir -p /run/sshd; cat > ${keys}/sshd_config; /usr/sbin/sshd -f ${keys}/sshd_config`,
    { input: [...server, "PidFile none", "Subsystem sftp internal-sftp", ""].join("\n"), stopsAtError: true },
  );
  const client = [
    `HostName ${nas.addresses[0]!.ipv4}`,
    `IdentityFile ${keys}/client`,
    `UserKnownHostsFile ${keys}/known`,
  ];
  const input = ["Host nas", ...client, "StrictHostKeyChecking accept-new", "LogLevel ERROR", ""].join("\n");
  for (const host of lab.hosts.filter(({ isOn }) => isOn))
    await sh(host, "cat > /etc/ssh/ssh_config.d/nas.conf", { input });
}
