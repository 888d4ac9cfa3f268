import assert from "node:assert/strict";
import { test } from "node:test";
import { readBag, readProperties } from "../../../src/model/commands/property-syntax.ts";
import { typedLine } from "../../../src/model/commands/syntax.ts";
import { commonProperties, validateProperties } from "../../../src/model/properties.ts";
import { readList, withWholeLists, writeList } from "../../../src/model/properties/lists.ts";
import { writeValue } from "../../../src/model/properties/text.ts";
import { builtInResourceTypes } from "../../../src/model/resource-types.ts";
import { hideSecrets } from "../../../src/model/secrets.ts";

const program = builtInResourceTypes.find(({ name }) => name === "Generic Application")!.privateProperties;
const read = (...args: string[]) => readProperties(args, program, "a program");

test("a duration needs a unit, except 0", () => {
  assert.throws(() => read("StopTimeout=30"), /StopTimeout: 30 needs a unit.*as 30ms/);
  assert.deepEqual(read("StopTimeout=30s", "HealthCheckDelay=0"), { StopTimeout: 30_000, HealthCheckDelay: 0 });
  assert.throws(
    () => validateProperties(commonProperties.group, { FailoverPeriod: "30m" }, "a role"),
    /a duration from 0 to 1193h, in whole hours/,
  );
});

test("every number is read back as it is shown", () => {
  const tables = [...Object.values(commonProperties), ...builtInResourceTypes.map((one) => one.privateProperties)];
  for (const table of tables)
    for (const one of table.filter(({ type }) => type === "number"))
      for (const value of [Number(one.default), one.minimum ?? 0, one.maximum ?? 1, one.unset ?? 1]) {
        const word = `${one.name}=${writeValue(value, one)}`;
        assert.deepEqual(readProperties([word], table, "it"), { [one.name]: value }, word);
      }
});

test("a command is shown with units and words", () => {
  const properties = { RestartPeriod: 900_000, RestartAction: 1, RetryPeriodOnFailure: 2 ** 32 - 1, OnHold: 1 };
  assert.equal(
    typedLine(
      { verb: "resource.set", resource: "db", properties, privateProperties: { StopTimeout: 30_000 } },
      program,
    ),
    "muster resource set db RestartPeriod=15m RestartAction=restart RetryPeriodOnFailure=never OnHold=yes " +
      "StopTimeout=30s",
  );
});

test("a repeated list adds up, and a repeated single value is refused", () => {
  assert.deepEqual(read("Environment=A=1", "environment=B=2"), { Environment: ["A=1", "B=2"] });
  assert.throws(() => read("User=a", "user=b"), /User: it is given twice/);
  assert.throws(() => readBag(program, { User: "a", user: "b" }), /User: it is given twice/);
  assert.throws(() => readBag(program, { Environment: ["A=1", "A=2"] }), /A is given twice/);
});

test("items of a list may contain commas and backslashes", () => {
  assert.deepEqual(readList(String.raw`HOSTS=a\,b, DIR=C:\x\\y`), ["HOSTS=a,b", String.raw`DIR=C:\x\\y`]);
  const items = ["a,b", "c\\", "d\\,e", ",", "A=f ", "g\\\\"];
  for (const first of items)
    for (const second of items) assert.deepEqual(readList(writeList([first, second])), [first, second]);
});

test("+= and -= change single items, and secrets among them are recognized", () => {
  const after = (...args: string[]) => withWholeLists(program, { Environment: ["A=1", "B=2"] }, read(...args));
  assert.deepEqual(after("Environment+=C=3", "Environment+=A=9"), { Environment: ["A=9", "B=2", "C=3"] });
  assert.deepEqual(after("Environment-=A", "Environment-=B=2"), { Environment: [] });
  assert.throws(() => after("Environment-=C"), /'C' is not in the list/);
  assert.throws(() => after("Environment-=B=3"), /'B' is not in the list with this value/);
  assert.throws(() => after("User+=a"), /\+= is for lists/);
  assert.deepEqual(hideSecrets(program, read("Environment+=API_KEY=x")), { "Environment+": ["API_KEY=(set)"] });
});

test("the API takes numbers in Windows' units, and texts as the command line does", () => {
  const bag = { StopTimeout: 30, HealthCheckTimeout: "3s", ServedByAddressOnly: true };
  assert.deepEqual(readBag(program, bag), { StopTimeout: 30, HealthCheckTimeout: 3_000, ServedByAddressOnly: 1 });
  assert.throws(() => readBag(program, { StopTimeout: "30" }), /needs a unit/);
});
