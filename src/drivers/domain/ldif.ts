/** LDIF (RFC 2849), as the ldb tools read and write it: pure. */

/** Values by attribute, whose names are in lower case. `dn` is one of them. */
export type Entry = Readonly<Record<string, readonly string[] | undefined>>;

/** Referrals and comments are left out. */
export function readEntries(text: string): Entry[] {
  return text
    .replaceAll("\n ", "")
    .split("\n\n")
    .map((record) => {
      const entry: Record<string, string[]> = {};
      for (const [, name, colons, value] of record.matchAll(/^(\w[\w-]*)(::?) (.*)$/gm))
        (entry[name!.toLowerCase()] ??= []).push(colons === "::" ? Buffer.from(value!, "base64").toString() : value!);
      return entry;
    })
    .filter((entry) => "dn" in entry);
}

/** Always in base64, so that no value can begin another line. */
export function line(name: string, value: string | Buffer): string {
  return `${name}:: ${Buffer.from(value).toString("base64")}`;
}

/** One part of a modification. */
export function change(operation: "add" | "delete" | "replace", name: string, value: string | Buffer): string {
  return `${operation}: ${name}\n${line(name, value)}\n-`;
}

/** The value of unicodePwd. */
export function passwordValue(password: string): Buffer {
  return Buffer.from(`"${password}"`, "utf16le");
}

export function parentOf(dn: string): string {
  return dn.replace(/^(\\.|[^\\,])*,/, "");
}
