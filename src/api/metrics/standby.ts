import { SIDES } from "../../model/standby/pairing.ts";
import type { StandbyRoleView, StandbyView } from "../../model/standby/pairing.ts";
import { hasPassedTest } from "../../model/standby/texts.ts";
import { family } from "../../platform/http/prometheus.ts";
import type { Labels, Sample } from "../../platform/http/prometheus.ts";

export function standbyFamilies(view: StandbyView, { cluster = "" }: Labels): string[] {
  const { side: own, peer, roles, lostSinceWallMs, lastTest } = view;
  const ifPaired = (samples: Sample[]): Sample[] => (peer === null ? [] : samples);
  const ofRoles = (value: (role: StandbyRoleView) => number | null): Sample[] =>
    roles.flatMap((role): Sample[] => (value(role) === null ? [] : [[{ cluster, role: role.role }, value(role)!]]));
  return [
    family(
      "muster_standby_side",
      "gauge",
      "1 for the part of this site in its pairing: active, yielding, standby or superseded.",
      ifPaired(SIDES.map((side) => [{ cluster, side }, Number(side === own)])),
    ),
    family(
      "muster_standby_link_up",
      "gauge",
      "1 = the other site answers.",
      ifPaired([[{ cluster }, Number(lostSinceWallMs === null)]]),
    ),
    family(
      "muster_standby_data_age_seconds",
      "gauge",
      "The age of the role's data at the standby. Absent while it has none.",
      ofRoles(({ ageMs }) => ageMs && Math.round(ageMs / 1_000)),
    ),
    family(
      "muster_standby_role_ready",
      "gauge",
      "1 = the standby has recent data of the role, and lacks nothing to start it.",
      ofRoles(({ ageMs, isTooOld, lacks }) => Number(ageMs !== null && !isTooOld && lacks.length === 0)),
    ),
    family(
      "muster_standby_test_passed",
      "gauge",
      "1 = all roles have passed the last test of the standby.",
      lastTest === null ? [] : [[{ cluster }, Number(hasPassedTest(lastTest))]],
    ),
  ];
}
