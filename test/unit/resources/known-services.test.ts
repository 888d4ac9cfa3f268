import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { knownServiceOf } from "../../../src/resources/systemd/known-services.ts";

const HERE = [{ address: "10.0.0.60", adapter: "eth0" }];
const adapt = (unit: string, text: string, addresses = HERE): string => knownServiceOf(unit)!.adapt(text, addresses);

describe("what a service that Muster knows needs in a role", () => {
  test("redis serves the role's address beside its own, unless it serves all", () => {
    const redis = (text: string, addresses = HERE): string => adapt("redis-server.service", text, addresses);
    assert.match(redis("port 1\nbind 127.0.0.1 -::1\n"), /\nbind 127\.0\.0\.1 -::1 10\.0\.0\.60\n$/);
    for (const all of ["port 1\n", "bind * -::*\n", "bind 0.0.0.0\n"]) assert.equal(redis(all), all);
    assert.equal(redis("bind 127.0.0.1\n", []), "bind 127.0.0.1\n");
  });

  test("cups lets others print, keeps jobs at once, and does not exit when it is idle", () => {
    const cups = (text: string, addresses = HERE): string => adapt("cups.service", text, addresses);
    const shipped = "Listen localhost:631\nListen /run/cups/cups.sock\n<Location />\n  Order allow,deny\n</Location>\n";
    const own = cups(shipped);
    assert.match(own, /<Location \/>\n {2}Order allow,deny\n {2}Allow @LOCAL\n<\/Location>/);
    assert.match(own, /^Listen 10\.0\.0\.60:631$/m);
    assert.match(own, /^DirtyCleanInterval 0$/m);
    assert.match(own, /^IdleExitTimeout 0$/m);
    // What an administrator decided stays so.
    assert.doesNotMatch(cups("Port 632\n<Location />\n  Allow 10.1.0.0/16\n</Location>\n"), /@LOCAL|^Listen/m);
    assert.doesNotMatch(cups(shipped, []), /@LOCAL/);
  });

  test("kea serves from the role's address, tries again, and keeps the other settings of its file", () => {
    const interfaces = (text: string, addresses = HERE): unknown => {
      const settings = JSON.parse(adapt("kea-dhcp4-server.service", text, addresses)) as {
        readonly Dhcp4: { readonly "interfaces-config": Record<string, unknown>; readonly note?: string };
      };
      assert.equal(settings.Dhcp4["interfaces-config"]["service-sockets-max-retries"], 60);
      assert.equal(settings.Dhcp4.note ?? "a // b # c, ]", "a // b # c, ]");
      return settings.Dhcp4["interfaces-config"]["interfaces"];
    };
    const file = (list: string): string => `{ # one
      "Dhcp4": { /* two
        */ "interfaces-config": { "interfaces": ${list}, }, "note": "a // b # c, ]" // three
      } }`;
    assert.deepEqual(interfaces(file("[ ]")), ["eth0/10.0.0.60"]);
    assert.deepEqual(interfaces(file('[ "*" ]')), ["eth0/10.0.0.60"]);
    assert.deepEqual(interfaces(file('[ "eth0", "eth1", ]')), ["eth0/10.0.0.60", "eth1"]);
    assert.deepEqual(interfaces('{ "Dhcp4": {} }', []), ["*"]);
    assert.throws(() => interfaces('{ "Dhcp6": {} }'), /there is no Dhcp4/);
  });
});
