import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import type { LabHost } from "../../src/lab/lab.ts";
import { sh } from "../support/sh.ts";
import { PASSWORD, smbclient } from "./smb.ts";

/** The permissions and named streams of files, with Samba's own clients. */

export const PUT = "put /etc/passwd";
/** Access masks: full control, modify, and modify without delete. */
export const [FULL, MODIFY, NO_DELETE] = ["0x001f01ff", "0x001301bf", "0x001201bf"];
/** Of a domain that the server does not know, as on files that were copied from Windows. */
export const STRANGER = "S-1-5-21-1-2-3-1104";
const COPY_ALL = fileURLToPath(new URL("copy-all.py", import.meta.url));
const MARK = "[ZoneTransfer] ZoneId=3";

/** One user of one share. */
export class Visitor {
  readonly #client: LabHost;
  readonly #service: string;
  readonly #login: string;

  constructor(client: LabHost, service: string, user: string, password: string = PASSWORD) {
    this.#client = client;
    this.#service = service;
    this.#login = `${user}%${password}`;
  }

  /** @returns "ok", or the first NT status */
  run(commands: string): Promise<string> {
    return smbclient(this.#client, this.#service, this.#login, commands);
  }

  async sid(): Promise<string> {
    const [server, name] = [this.#service.split("/")[2], this.#login.split("%")[0]!.replace("\\", "\\\\")];
    const answer = await sh(this.#client, `rpcclient ${server} -U '${this.#login}' -c 'lookupnames ${name}'`);
    return /S-1-5-21-[\d-]+/.exec(answer)![0];
  }

  /** Runs smbcacls. @returns its output, or its NT status */
  async acl(path: string, ...args: readonly string[]): Promise<string> {
    const command = ["smbcacls", this.#service, path, "-U", this.#login, "--numeric", ...args];
    const { code, stdout, stderr } = await this.#client.run(command, { timeoutMs: 60_000 });
    return /NT_STATUS_(\w+)/.exec(stdout + stderr)?.[1] ?? (code === 0 ? stdout.trim() : stdout + stderr);
  }

  /** Each as SID:TYPE/FLAGS/MASK, sorted. */
  async entries(path: string): Promise<string[]> {
    return Array.from((await this.acl(path)).matchAll(/^ACL:(.*)/gm), (match) => match[1]!).sort();
  }

  /** Replaces the entries, and checks that exactly those are read back. */
  async set(path: string, entries: readonly string[]): Promise<void> {
    assert.equal(await this.acl(path, "--set", entries.map((entry) => `ACL:${entry}`).join(",")), "");
    assert.deepEqual(await this.entries(path), entries.toSorted());
  }

  /** Runs copy-all.py. Debian's Python has the module. */
  setAll(path: string, sddl: string): Promise<string> {
    return sh(this.#client, `/usr/bin/python3 ${COPY_ALL} ${this.#service} '${this.#login}' ${path} '${sddl}'`);
  }

  async write(path: string, text: string): Promise<string> {
    await this.#client.run(["sh", "-c", "cat > /run/upload"], { input: text });
    return this.run(`put /run/upload ${path}`);
  }

  /** @returns the content, or the NT status */
  async read(path: string): Promise<string> {
    const status = await this.run(`get ${path} /run/download`);
    return status === "ok" ? sh(this.#client, "cat /run/download") : status;
  }
}

/** An entry of a folder that its files and folders inherit. */
export const allow = (sid: string, mask: string): string => `${sid}:0/0x3/${mask}`;

export interface Team {
  readonly owner: Visitor;
  readonly colleague: Visitor;
  readonly outsider: Visitor;
}

/**
 * The owner creates the folder `plans`, in which the colleague may create and change files, but not delete them.
 *
 * @returns a check that all of it still holds
 */
export async function restrictFolder(team: Team): Promise<(now: Team) => Promise<void>> {
  const [ownerSid, colleagueSid] = [await team.owner.sid(), await team.colleague.sid()];
  const entries = [allow(ownerSid, FULL), allow(colleagueSid, NO_DELETE), allow(STRANGER, MODIFY)];
  assert.equal(await team.owner.run("mkdir plans"), "ok");
  await team.owner.set("plans", entries);
  assert.equal(await team.owner.run(`mkdir plans/deep; ${PUT} plans/deep/file`), "ok");
  assert.equal(await team.owner.write("plans/deep/file:Zone.Identifier", MARK), "ok");
  const check = async ({ owner, colleague, outsider }: Team): Promise<void> => {
    assert.deepEqual(await owner.entries("plans"), entries.toSorted());
    const masks = (all: readonly string[]): string[] => all.map((entry) => entry.replace(/\/.*\//, " ")).sort();
    assert.deepEqual(masks(await owner.entries("plans/deep/file")), masks(entries));
    assert.equal(await colleague.read("plans/deep/file:Zone.Identifier"), MARK);
    assert.equal(await colleague.run(`${PUT} plans/deep/notes; ${PUT} plans/deep/notes`), "ok");
    assert.equal(await colleague.run("del plans/deep/file"), "ACCESS_DENIED");
    assert.equal(await colleague.acl("plans/deep/file", "--add", `ACL:${colleagueSid}:0/0/${FULL}`), "ACCESS_DENIED");
    assert.equal(await outsider.read("plans/deep/file"), "ACCESS_DENIED");
    assert.equal(await outsider.read("plans/deep/file:Zone.Identifier"), "ACCESS_DENIED");
    assert.equal(await owner.run("del plans/deep/notes"), "ok");
  };
  await check(team);
  return check;
}

/** Entries for groups take effect, also for those that Linux does not have. @param groups SIDs of the colleague's */
export async function grantToGroups({ owner, colleague }: Team, ...groups: readonly string[]): Promise<void> {
  const ownerSid = await owner.sid();
  for (const group of ["S-1-1-0", "S-1-5-11", "S-1-5-32-545", ...groups]) {
    assert.equal(await owner.run(`mkdir ${group}`), "ok");
    await owner.set(group, [allow(ownerSid, FULL), allow(group, MODIFY)]);
    assert.equal(await owner.write(`${group}/file`, "text"), "ok");
    assert.equal(await colleague.read(`${group}/file`), "text", group);
    assert.equal(await colleague.run(`${PUT} ${group}/file; ${PUT} ${group}/new; del ${group}/file`), "ok", group);
  }
}

/** The administrator gives `plans` of {@link restrictFolder} to the heir, who had no access. */
export async function takeOver(administrator: Visitor, heir: Visitor): Promise<void> {
  const sid = await heir.sid();
  assert.equal(await heir.acl("plans", "--chown", sid), "ACCESS_DENIED");
  for (const path of ["plans", "plans/deep", "plans/deep/file"]) {
    assert.equal(await administrator.acl(path, "--chown", sid), "");
    await administrator.set(path, [`${sid}:0/0x0/${FULL}`]);
    assert.match(await heir.acl(path), new RegExp(`^OWNER:${sid}$`, "m"));
  }
  assert.equal(await heir.run(`${PUT} plans/deep/file; del plans/deep/file`), "ok");
}

/** Sets owner, permissions and auditing entries of a new file, as `robocopy /COPYALL` does. @returns "ok" if kept */
export async function copyAll(visitor: Visitor, path: string): Promise<string> {
  const entries = `D:PARAI(A;;${FULL};;;BA)(A;;${MODIFY};;;${STRANGER})S:(AU;SA;${MODIFY};;;WD)`;
  assert.equal(await visitor.run(`${PUT} ${path}`), "ok");
  return visitor.setAll(path, `O:BAG:${STRANGER}${entries}`);
}
