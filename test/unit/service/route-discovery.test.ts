import assert from "node:assert/strict";
import { test } from "node:test";
import { cephMonitorsIn } from "../../../src/service/admission/route-discovery.ts";

test("the monitors of Ceph are read in each notation", () => {
  for (const [line, hosts] of [
    ["mon_host = [v2:10.0.0.1:3300/0,v1:10.0.0.1:6789/0] [v2:10.0.0.2:3300/0]", ["10.0.0.1", "10.0.0.2"]],
    ["\tmon host=a.example, b:6789 # c", ["a.example", "b"]],
    ["mon_host = [v2:[fd00::1]:3300,v1:[fd00::1]:6789],fd00::2", ["fd00::1", "fd00::2"]],
    ["# mon_host = a", []],
  ] as const)
    assert.deepEqual(cephMonitorsIn(`[global]\n${line}\nfsid = 1\n`), hosts);
});
