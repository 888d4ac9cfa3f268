import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import type { Lab } from "../../../src/lab/lab.ts";

const MUSTER = fileURLToPath(new URL("../../../bin/muster.js", import.meta.url));

/**
 * Starts a real sshd on one host, which admits root from another with the key /run/ssh/client. Its `muster` runs under
 * the command in /run/ssh/prefix, if there is one.
 *
 * @returns its address, and options for ssh
 */
export async function letIn(
  lab: Lab,
  from: string,
  to: string,
): Promise<{ readonly address: string; readonly options: readonly string[] }> {
  const address = lab.host(to).addresses[0]!.ipv4;
  const script = (name: string, text: string, input = ""): Promise<void> =>
    lab
      .host(name)
      .run(["sh", "-ec", text], { input })
      .then(({ code, stderr }) => assert.equal(code, 0, stderr));
  await script(from, "mkdir -p /run/ssh; test -e /run/ssh/client || ssh-keygen -q -t ed25519 -N '' -f /run/ssh/client");
  const { stdout: key } = await lab.host(from).run(["cat", "/run/ssh/client.pub"]);
  await script(
    to,
    "mkdir -p /run/ssh/bin /run/sshd && cat > /run/ssh/authorized && ssh-keygen -q -t ed25519 -N '' -f /run/ssh/host",
    key,
  );
  await script(
    to,
    "cat > /run/ssh/bin/muster && chmod +x /run/ssh/bin/muster",
    `#!/bin/sh\necho "$*" >> /run/ssh/words\nexec $(cat /run/ssh/prefix 2>/dev/null) ${process.execPath} ` +
      `--disable-warning=ExperimentalWarning ${MUSTER} "$@"\n`,
  );
  const configuration = [
    `ListenAddress ${address}`,
    "HostKey /run/ssh/host",
    "AuthorizedKeysFile /run/ssh/authorized",
    "PermitRootLogin prohibit-password",
    "StrictModes no",
    "UsePAM no",
    "PidFile none",
    // With another HOME, the shell does not run the start-up files of this machine's root.
    "SetEnv HOME=/run/ssh PATH=/run/ssh/bin:/usr/sbin:/usr/bin:/sbin:/bin " +
      `MUSTER_BUILT=${process.env["MUSTER_BUILT"] ?? ""}`,
  ];
  await script(
    to,
    "cat > /run/ssh/sshd_config && /usr/sbin/sshd -f /run/ssh/sshd_config",
    `${configuration.join("\n")}\n`,
  );
  return {
    address,
    options: [
      "StrictHostKeyChecking=no",
      "UserKnownHostsFile=/dev/null",
      "BatchMode=yes",
      "IdentitiesOnly=yes",
      "LogLevel=ERROR",
    ],
  };
}
