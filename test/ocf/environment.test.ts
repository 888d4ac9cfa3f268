import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { reasonIn } from "../../src/resources/ocf/agents.ts";
import { environmentOf, extraParameters, waitFor } from "../../src/resources/ocf/environment.ts";
import { refusePromoted } from "../../src/resources/ocf/promoted.ts";
import { heldIn, isMounted } from "../../src/resources/ocf/traces.ts";

const call = {
  name: { provider: "heartbeat", agent: "redis" },
  instance: "muster-1",
  values: {},
  intervalMs: 0,
  checkLevel: 0,
  limitMs: 30_000,
};

describe("what an agent is given", () => {
  test("a fixed list, and nothing that was not set", () => {
    assert.deepEqual(environmentOf(call), {
      PATH: "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
      OCF_ROOT: "/usr/lib/ocf",
      OCF_RA_VERSION_MAJOR: "1",
      OCF_RA_VERSION_MINOR: "1",
      OCF_RESOURCE_INSTANCE: "muster-1",
      OCF_RESOURCE_PROVIDER: "heartbeat",
      OCF_RESOURCE_TYPE: "redis",
      OCF_RESKEY_CRM_meta_interval: "0",
      OCF_RESKEY_CRM_meta_timeout: "20000",
    });
  });

  test("what was set, and what it does not describe; Muster's own properties are not passed on", () => {
    const values = { port: 6379, config: "/etc/a b", bin: "", StopTimeout: 5, ExtraParameters: ["netmask=24", "x="] };
    const { OCF_CHECK_LEVEL: level, ...given } = environmentOf({ ...call, values, checkLevel: 10, intervalMs: 60_000 });
    const parameters = Object.entries(given).filter(([name]) => name.startsWith("OCF_RESKEY_"));
    assert.deepEqual(Object.fromEntries(parameters), {
      OCF_RESKEY_port: "6379",
      OCF_RESKEY_config: "/etc/a b",
      OCF_RESKEY_netmask: "24",
      OCF_RESKEY_x: "",
      OCF_RESKEY_CRM_meta_interval: "60000",
      OCF_RESKEY_CRM_meta_timeout: "20000",
    });
    assert.equal(level, "10");
    assert.throws(() => extraParameters({ ExtraParameters: ["netmask"] }), /'netmask' is not NAME=VALUE/);
  });

  test("it is given a shorter timeout than Muster's own", () => {
    const stated = 20_000;
    const reported = environmentOf({ ...call, limitMs: waitFor(stated) })["OCF_RESKEY_CRM_meta_timeout"];
    assert.equal(reported, String(stated));
    assert.ok(waitFor(stated) > stated);
  });

  test("promoted copies are refused with what to use instead", () => {
    const refused = /muster role create NAME --instances/;
    const pgsql = { provider: "heartbeat", agent: "pgsql" };
    assert.throws(() => refusePromoted(pgsql, { rep_mode: "sync" }), refused);
    assert.throws(() => refusePromoted({ ...pgsql, agent: "galera" }, {}), refused);
    assert.throws(() => refusePromoted(pgsql, { ExtraParameters: ["CRM_meta_promoted_max=1"] }), refused);
    refusePromoted(pgsql, { rep_mode: "none" });
    refusePromoted(pgsql, {});
  });
});

describe("what an agent leaves", () => {
  test("the sentence for people is the last one of its kind", () => {
    assert.equal(reasonIn("a\nocf-exit-reason:first\nocf-exit-reason:  port in use \nERROR: x\n"), "port in use");
    assert.equal(reasonIn("ERROR: x"), null);
  });

  test("addresses on adapters, also when they are down", () => {
    const lines = `1: lo    inet 127.0.0.1/8 scope host lo\\       valid_lft forever preferred_lft forever
2: eth0    inet 10.0.0.5/24 brd 10.0.0.255 scope global eth0\\       valid_lft forever
2: eth0    inet6 fe80::1/64 scope link \\       valid_lft forever`;
    assert.deepEqual(heldIn(lines, "10.0.0.5"), [{ address: "10.0.0.5/24", adapter: "eth0" }]);
    assert.deepEqual(heldIn(lines, "FE80::1"), [{ address: "fe80::1/64", adapter: "eth0" }]);
    assert.deepEqual(heldIn(lines, "10.0.0.50"), []);
  });

  test("mounts, by the whole path", () => {
    const table = "22 1 0:5 / /srv/two\\040words rw - ext4 /dev/sda1 rw\n23 1 0:6 / /srv/data1 rw - ext4 /dev/sdb rw";
    assert.equal(isMounted("/srv/two words", table), true);
    assert.equal(isMounted("/srv/data", table), false);
  });
});
