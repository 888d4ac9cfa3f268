import assert from "node:assert/strict";
import { test } from "node:test";
import { harmfulChecks } from "../../../src/service/checks/ceph-health.ts";

test("only those health checks of Ceph are passed on that can stop I/O and are not muted", () => {
  const check = (message: string, muted = false) => ({ severity: "HEALTH_WARN", summary: { message }, muted });
  const checks = {
    MON_CLOCK_SKEW: check("clock skew detected on mon.b"),
    OSD_DOWN: check("1 osds down", true),
    OSD_FULL: check("3 full osd(s)"),
  };
  assert.deepEqual(harmfulChecks(JSON.stringify({ status: "HEALTH_ERR", checks })), ["3 full osd(s) (OSD_FULL)"]);
});

test("requests that wait at a metadata server are passed on, because the probes of mounts can pass meanwhile", () => {
  const checks = {
    MDS_CLIENT_LATE_RELEASE: { summary: { message: "1 clients failing to respond to capability release" } },
    MDS_SLOW_REQUEST: { summary: { message: "1 MDSs report slow requests" } },
    MGR_DOWN: { summary: { message: "no active mgr" } },
  };
  assert.deepEqual(harmfulChecks(JSON.stringify({ checks })), [
    "1 clients failing to respond to capability release (MDS_CLIENT_LATE_RELEASE)",
    "1 MDSs report slow requests (MDS_SLOW_REQUEST)",
  ]);
});
