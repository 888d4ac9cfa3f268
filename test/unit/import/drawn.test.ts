import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "../../support/fast-check.ts";
import { cibOf, fromCib, meta, primitive } from "./support.ts";

/** `fromCib` itself asserts that each file is planned without a mistake, and loses no resource or constraint. */

const OPTIONS = { numRuns: 40 };
const id = fc.nat(5).map((number) => `p${number}`);
const score = fc.constantFrom("INFINITY", "INFINITY", "-INFINITY", "50", "-5", "0");
const agent = fc.constantFrom("Dummy", "IPaddr2", "Filesystem", "systemd:nginx", "ocf:pacemaker:ping", "lsb:/x");
const wrapper = fc.constantFrom("", "", "group", "clone", "master");
const constraint = fc.oneof(
  fc
    .tuple(id, id, score)
    .map(([one, other, value]) => `rsc_colocation rsc="${one}" with-rsc="${other}" score="${value}"`),
  fc.tuple(id, id).map(([one, other]) => `rsc_order first="${one}" then="${other}"`),
  fc
    .tuple(id, fc.nat(3), score)
    .map(([one, node, value]) => `rsc_location rsc="${one}" node="n${node}" score="${value}"`),
);

function member(type: string, at: number): string {
  const parameters = {
    ip: `192.0.2.${at + 1}`,
    device: `/dev/drbd${at}`,
    directory: `/srv/${at}`,
    fstype: "xfs",
    host_list: "gw",
  };
  return primitive(`p${at}`, type, parameters, meta({ "resource-stickiness": "10" }));
}

test("any mix of resources and constraints gives stopped roles that can be planned", async () => {
  const agents = fc.array(agent, { minLength: 6, maxLength: 6 });
  const cases = fc.tuple(
    agents,
    fc.tuple(wrapper, wrapper, wrapper),
    fc.array(constraint, { maxLength: 10, size: "max" }),
  );
  await fc.assert(
    fc.property(cases, ([types, wrappers, constraints]) => {
      const members = types.map(member);
      const resources = wrappers.map((tag, at) => {
        const two = members[2 * at]! + members[2 * at + 1]!;
        const group = `<group id="g${at}">${two}</group>`;
        return tag === "" ? two : tag === "group" ? group : `<${tag} id="c${at}">${group}</${tag}>`;
      });
      const { roles } = fromCib(
        cibOf(resources.join(""), constraints.map((one, at) => `<${one} id="k${at}"/>`).join("")),
      );
      assert.ok(Object.values(roles).every((role) => role["prepared"] === true || role["online"] === false));
    }),
    OPTIONS,
  );
});

test("a text stays that text in a value, and cannot leave a comment", async () => {
  const pieces = fc.constantFrom(
    "\n",
    "\r",
    "\u0085",
    "\u2028",
    "\u00a0",
    " ",
    "#",
    '"',
    "'",
    ": ",
    "{",
    "*",
    "no",
    "roles:",
    "0x1",
    "\\",
  );
  const texts = fc.array(pieces, { minLength: 1, maxLength: 6 }).map((some) => some.join(""));
  await fc.assert(
    fc.property(texts, (text) => {
      const { roles, named } = fromCib(cibOf(primitive("a", "Dummy", { fake: text }, meta({ [`x${text}`]: text }))));
      assert.deepEqual(Object.keys(roles), ["a"]);
      assert.equal(roles["a"]!.properties?.["fake"], text.includes("\n") ? undefined : text);
      assert.equal(named.length, text.includes("\n") ? 2 : 1);
    }),
    OPTIONS,
  );
});
