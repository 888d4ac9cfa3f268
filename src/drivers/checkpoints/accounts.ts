import { readFile } from "node:fs/promises";

/** Users and groups of this machine, by number and by name. */
export interface Accounts {
  readonly users: Names;
  readonly groups: Names;
}

interface Names {
  /** The name, or the number where there is no name. */
  nameOf(id: number): string;
  /** The id of the account; null = this machine has no such name. */
  idOf(name: string): number | null;
}

/** Service accounts are listed in these files. Other owners are stored as numbers. */
export async function readAccounts(): Promise<Accounts> {
  const [users, groups] = await Promise.all(["/etc/passwd", "/etc/group"].map(readNames));
  return { users: users!, groups: groups! };
}

async function readNames(path: string): Promise<Names> {
  const ids = new Map<string, number>();
  const names = new Map<number, string>();
  for (const line of (await readFile(path, "utf8").catch(() => "")).split("\n")) {
    const [name = "", , id = ""] = line.split(":");
    if (name === "" || !/^\d+$/.test(id)) continue;
    ids.set(name, Number(id));
    if (!names.has(Number(id))) names.set(Number(id), name);
  }
  return {
    nameOf: (id) => names.get(id) ?? String(id),
    idOf: (name) => (/^\d+$/.test(name) ? Number(name) : (ids.get(name) ?? null)),
  };
}
