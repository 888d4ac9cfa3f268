import type { Shell } from "./examples.ts";
import { asOnPage } from "./reader.ts";

/** What the two tests of this page share: the story on whole machines, and the installation on fresh Debian. */

export const TWO_SERVERS = "docs/tutorials/two-servers.md";
export const HOSTS = ["n1", "n2", "witness"];

const PASSWORD = "correct-horse-battery";
/** Answers the questions of ssh, which has no terminal here. */
const ANSWERING = `cat > /root/answer <<'END'
#!/bin/sh
case $1 in *yes/no*) echo yes ;; *) echo ${PASSWORD} ;; esac
END
chmod +x /root/answer; export SSH_ASKPASS=/root/answer SSH_ASKPASS_REQUIRE=force
`;
/** Where the value of each placeholder is printed. */
const PLACEHOLDERS = {
  TOKEN: /muster-join-\S+/,
  FINGERPRINT: /(?<=Fingerprint=)\S+/,
  CODE: /(?<=AdmissionCode=)\S+/,
};

/** Does what a reader does: uses the lab's subnet, pastes what was printed, and types a password. */
export function asReader(shell: Shell): Shell {
  const values = new Map<string, string>();
  return async (command, host) => {
    const typed = command
      .replaceAll("10.0.0.", "10.77.0.")
      .replaceAll(/\b[A-Z]+\b/g, (word) => values.get(word) ?? word)
      .replace(/\bpasswd /, `yes ${PASSWORD} | passwd `);
    const result = await shell(command.includes("ssh-copy-id") ? ANSWERING + typed : typed, host);
    for (const [name, pattern] of Object.entries(PLACEHOLDERS)) {
      const value = pattern.exec(result.stdout)?.[0];
      if (value !== undefined) values.set(name, value);
    }
    return { ...result, stdout: asOnPage(result.stdout, [["10.0.0.", "10.77.0."]]) };
  };
}
