import type { PropertyBag } from "../properties/definition.ts";
import { ADDRESS_REFERENCE } from "../properties/references.ts";

/** Defaults for commonly clustered services, used when a role is created from just a unit name. */
export interface ServiceTemplate {
  /** As `systemctl` has it, without `.service`; other distributions may call it by another of these names. */
  readonly units: readonly string[];
  /** Private properties of the resource. */
  readonly settings: PropertyBag;
  /** Fails if its configuration files have a mistake; absent = it has no such test. */
  readonly configurationTest?: readonly string[];
  /** Decisions left to the administrator, as whole sentences. */
  readonly advice: readonly string[];
}

const web: PropertyBag = { HealthCheckUrl: `http://${ADDRESS_REFERENCE}/` };

export const serviceTemplates: readonly ServiceTemplate[] = [
  {
    units: ["redis-server", "redis"],
    settings: {
      HealthCheckUrl: `tcp://${ADDRESS_REFERENCE}:6379`,
      // The kernel accepts connections also for one that hangs.
      HealthCheckCommand: `redis-cli -h ${ADDRESS_REFERENCE} ping`,
    },
    advice: [
      "Redis refuses clients on other machines until it has a password. " +
        "On every node, add 'requirepass PASSWORD' to /etc/redis/redis.conf. Then: muster role restart ROLE",
    ],
  },
  { units: ["nginx"], settings: web, configurationTest: ["nginx", "-t", "-q"], advice: [] },
  { units: ["apache2", "httpd"], settings: web, advice: [] },
  {
    units: ["kea-dhcp4-server", "kea-dhcp4"],
    settings: { HealthCheckUrl: `udp://${ADDRESS_REFERENCE}:67` },
    advice: ["Kea serves the subnets in /etc/kea/kea-dhcp4.conf. Keep this file the same on every node."],
  },
  {
    units: ["cups"],
    settings: { HealthCheckUrl: `http://${ADDRESS_REFERENCE}:631/` },
    advice: ["Machines in the networks of the nodes can print. To change that, edit <Location /> in cupsd.conf."],
  },
];

/** @param unit as an administrator writes it; @returns null when nothing is known of it */
export function serviceTemplateOf(unit: string): ServiceTemplate | null {
  const name = unit.replace(/\.service$/, "");
  return serviceTemplates.find(({ units }) => units.includes(name)) ?? null;
}
