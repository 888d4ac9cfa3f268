import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { keyOf } from "../../../src/console/actions/action.ts";
import type { Input, Values } from "../../../src/console/actions/action.ts";
import { givenOf, lineOf, textOf } from "../../../src/console/actions/filling.ts";
import { actions } from "../../../src/console/actions/index.ts";
import { propertyInputs } from "../../../src/console/actions/inputs.ts";
import { problemOf as shownProblem } from "../../../src/console/actions/problems.ts";
import { afterTyping, typedOf, valueWith } from "../../../src/console/actions/stored-secrets.ts";
import { invalid, notNow } from "../../../src/model/errors.ts";
import { builtInResourceTypes } from "../../../src/model/resource-types.ts";
import { HIDDEN } from "../../../src/model/secrets.ts";
import { problemOf } from "../../support/next-lines.ts";
import { forms, subjectsOf, variantsOf } from "./every-form.ts";

/** What holds for every form. */

/** @returns what `faultOf` finds at any input of any variant of any form */
async function faultsOf(faultOf: (input: Input, all: readonly Input[], values: Values, name: string) => unknown) {
  const faults = new Set<string>();
  for (const name of actions.keys())
    for (const values of variantsOf(name)) {
      const all = await forms.inputs(name, subjectsOf(name), values);
      for (const input of all.filter(({ control }) => control !== "hidden")) {
        const fault = faultOf(input, all, values, name);
        if (fault) faults.add(`${name}, ${input.name}: ${fault}`);
      }
    }
  return [...faults];
}

test("a form sends what is typed into a field, also over a stored secret, and no present value", async () => {
  await forms.submit("cluster set", [], { "SmtpPassword=": "old" });
  await forms.submit("realm set", ["two"], { "password-file": "old" });
  let secrets = 0;
  const faults = await faultsOf((input) => {
    const shown = typedOf(input, textOf(input, {}));
    const sent = (values: Values): string => {
      const { given, pairs } = givenOf([input], values);
      return [...Object.values(given), ...pairs].join(" ");
    };
    if (input.current?.includes(HIDDEN)) secrets += 1;
    if (shown.includes(HIDDEN)) return "shows a placeholder as its text";
    if (input.preset === undefined && sent({}) !== "") return `sends ${sent({})} untouched`;
    if (input.isStrict === true) return null;
    const typed = sent({ [keyOf(input)]: afterTyping(input, textOf(input, {}), `${shown}x`) });
    return (!typed.endsWith("x") || typed.includes(HIDDEN)) && `sends ${typed}`;
  });
  assert.deepEqual(faults, []);
  assert.ok(secrets > 0);
});

test("the secrets of a list stay, are replaced or are removed one by one", () => {
  const { privateProperties } = builtInResourceTypes.find(({ name }) => name === "Generic Application")!;
  const values = { Environment: [`KEY=${HIDDEN}`, "MODE=a"] };
  const input = propertyInputs(privateProperties, { values }).find(({ name }) => name === "Environment")!;
  const pairs = (value: string) => givenOf([input], { "Environment=": value }).pairs;
  assert.equal(typedOf(input, input.current!), "MODE=a");
  assert.deepEqual(pairs(afterTyping(input, input.current!, "MODE=b")), ["Environment+=MODE=b"]);
  assert.deepEqual(pairs(afterTyping(input, input.current!, "MODE=a\nKEY=new")), ["Environment+=KEY=new"]);
  assert.deepEqual(pairs(valueWith(input, "MODE=a", [])), ["Environment-=KEY"]);
});

/** The parser checks the form of a value too. */
const SAMPLES = ["a b", "1", "2", "1h", "1G", "192.0.2.1"];

function samplesOf({ control, options = [] }: Input): string[] {
  return control === "flag" ? ["yes", ""] : [...options.map(({ value }) => value).filter(Boolean), ...SAMPLES];
}

test("the parser accepts the words of every form's command, whichever field is filled", async () => {
  // One property is written like the next.
  const isChecked = (input: Input, all: readonly Input[]): boolean =>
    input.property === undefined || input === all.find(({ property }) => property !== undefined);
  const faults = await faultsOf((input, all, values, name) => {
    if (!isChecked(input, all)) return null;
    const required = all.filter((one) => one.isRequired === true && textOf(one, values) === "");
    const filled = { ...values, ...Object.fromEntries(required.map((one) => [keyOf(one), samplesOf(one)[0]!])) };
    const lineWith = (text: string): string =>
      lineOf(actions.get(name)!, subjectsOf(name), all, { ...filled, [keyOf(input)]: text });
    const lines = samplesOf(input).map(lineWith);
    return lines.every((line) => problemOf(line) !== null) && `${lines[0]}: ${problemOf(lines[0]!)}`;
  });
  assert.deepEqual(faults, []);
});

test("no field asks for the quotes of a shell, or offers a choice twice", async () => {
  const faults = await faultsOf(({ hint = "", options = [], control, empty, written }) => {
    const labels = options.map(({ label }) => label.toLowerCase());
    if (written !== "program" && /, in quotes/.test(hint)) return hint;
    return control === "select" && empty !== undefined && labels.includes("none") && "has None twice";
  });
  assert.deepEqual(faults, []);
});

test("a field is labelled as what it takes, and offers nodes only if it takes one", async () => {
  const faults = await faultsOf(({ label, hint, shownAs, options = [] }) => {
    if (label === "Name" && shownAs !== undefined) return "a secret or file is called Name";
    const offersNodes = options.some(({ value }) => value === "n1") || /node/i.test(label);
    return offersNodes && /backup target/.test(hint ?? "") && `${label} offers nodes`;
  });
  assert.deepEqual(faults, []);
});

test("no full stop follows a command", () => {
  const error = invalid("roles", "name them. For the former ones: muster user set ada --roles web");
  assert.match(error.sentences, /--roles web$/);
  assert.match(shownProblem(error.toBody(), []).text, /--roles web$/);
  assert.equal(notNow("Its mount is busy: fuser -m /srv", "Try again.").sentences.split("\n")[1], "Try again.");
});

test("empty access fields admit no user, in a new share and in its settings", async () => {
  const share = { role: "files", share: "docs" };
  await assert.rejects(forms.submit("share add", [], share), /needs users/);
  await forms.submit("share add", [], { ...share, write: "everyone" });
  await assert.rejects(forms.submit("share set", ["docs"], { ...share, write: "" }), /needs users/);
});

test("a user's form saves the roles that it shows, and none that were hidden", async () => {
  const roles = async () => (await forms.api.ask("user show", "ada")).roles;
  await assert.rejects(forms.submit("user create", [], { name: "ada", access: "full", roles: "files" }), /roles/);
  await forms.submit("user create", [], { name: "ada", access: "operate", roles: "files" });
  await forms.submit("user set", ["ada"], { access: "read" });
  const field = (await forms.inputs("user set", ["ada"], { access: "operate" })).find(({ name }) => name === "roles")!;
  assert.deepEqual([textOf(field, {}), field.isRequired], ["", true]);
  await forms.submit("user set", ["ada"], { access: "operate", roles: "all" });
  assert.equal(await roles(), null);
});

test("the settings of a program begin with its command line", async () => {
  const privateProperties = { CommandLine: "/bin/true" };
  const program = { name: "app", type: "Generic Application", privateProperties };
  await forms.facade.command({ verb: "resource.create", group: "guest", ...program });
  const inputs = await forms.inputs("resource set", ["app"]);
  assert.equal(inputs.find(({ property }) => property !== undefined)!.name, "CommandLine");
});

test("Starts after has only the entries that the form can change", async () => {
  await forms.submit("role create", [], { name: "shop", template: "empty" });
  await forms.submit("order create", [], { name: "late", roles: "shop", "starts-after": "files" });
  await forms.submit("role set", ["shop"], { "starts-after": "guest" });
  const inputs = await forms.inputs("role set", ["shop"]);
  assert.equal(inputs.find(({ name }) => name === "starts-after")!.current, "guest");
});

test("only one file of the console formats times", () => {
  const formats = /toLocale(Date|Time)String|Date\([^)]*\)\.toLocaleString|new Intl\.DateTimeFormat|toUTCString|getUTC/;
  const directory = new URL("../../../src/console/", import.meta.url);
  const files = globSync("**/*.{ts,tsx}", { cwd: directory });
  assert.deepEqual(
    files.filter((file) => formats.test(readFileSync(new URL(file, directory), "utf8"))),
    ["parts/moments.ts"],
  );
});
