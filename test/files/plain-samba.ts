import type { LabHost } from "../../src/lab/lab.ts";
import { sh } from "../storage/rounds/commands.ts";
import { PASSWORD } from "./smb.ts";

/** Samba without Muster, to compare with. It has the user alice and the share docs. */

export const PLAIN_PORT = 4450;
export const QUIET = "< /dev/null > /dev/null 2>&1";
export const ADD_USER = `useradd --no-create-home alice || :
  printf '${PASSWORD}\\n${PASSWORD}\\n' | smbpasswd -s -a alice`;
export const share = (path: string): string => `[docs]\npath = ${path}\nread only = no\nforce user = root\n`;

export async function startPlainSamba(host: LabHost, path: string): Promise<void> {
  await sh(host, "cat > /etc/samba/smb.conf", { input: `[global]\nsmb ports = ${PLAIN_PORT}\n${share(path)}` });
  await sh(host, `mkdir -p /run/samba ${path}; ${ADD_USER}; smbd ${QUIET}`);
  await sh(host, `until ss -Htln sport = :${PLAIN_PORT} | grep -q .; do sleep 0.1; done`);
}
