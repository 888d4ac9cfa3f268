import { file } from "./rows.ts";
import type { Rows } from "./rows.ts";
import type { Site } from "./site.ts";

/** Rows of procedures.test.ts for passwords and realms. test/endtoend has real directories and providers. */

const withUser = ({ client }: Site) => client.run("user create", { name: "ada", access: "Read" });
const passwordRow = (password: string, error?: RegExp) => ({
  before: withUser,
  line: `ada --password-file ${file(`user-${password.length}`, password)}`,
  form: ["ada", { password }] as const,
  input: { user: "ada", password },
  error,
});
const testRow = (problem: string | null) => ({
  async before({ client, facade }: Site) {
    await client.run("realm add", { name: "corp", type: "Ldap", url: "ldaps://192.0.2.1" });
    facade.answers.testRealm = (node) => ({ found: ["It answers."], problem: node === "n2" ? problem : null });
  },
  line: "corp --account alice",
  form: ["corp", { account: "alice" }] as const,
  input: { realm: "corp", account: "alice" },
});

export const loginRows: Rows = {
  "user password": [passwordRow("a long password"), passwordRow("short", /at least 12/)],
  "realm test": [
    { ...testRow(null), isReading: true, warning: /No group has rights yet/ },
    { ...testRow("there is no route to it"), error: /from n2: there is no route/ },
  ],
};
