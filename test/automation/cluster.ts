import { createApi } from "../../src/api/server.ts";
import type { Command } from "../../src/model/inputs.ts";
import type { ApiServer } from "../../src/platform/http/http-server.ts";
import { FacadeOfCore } from "../unit/api/facade.ts";

export const TOKEN = "a-token";

/** The cluster API for the examples in docs/how-to/automation.md: real decisions, simulated programs. */
export async function openOffice(): Promise<{
  readonly api: ApiServer;
  readonly url: string;
  readonly facade: FacadeOfCore;
}> {
  const facade = new FacadeOfCore();
  const commands: readonly Command[] = [
    ...["n1", "n2", "n3"].map((node, at): Command => ({
      verb: "network.discover",
      node,
      interfaces: [{ adapter: "eth0", hardwareAddress: "", addresses: [`192.0.2.${at + 1}/24`], defaultGateway: true }],
    })),
    { verb: "cluster.set", name: "office" },
    { verb: "group.create", name: "web", preferredOwners: ["n1"] },
    {
      verb: "resource.create",
      name: "site",
      group: "web",
      type: "Generic Application",
      privateProperties: { CommandLine: "/srv/site" },
    },
    { verb: "group.create", name: "db" },
    { verb: "group.online", group: "web" },
  ];
  for (const command of commands) await facade.command(command);
  const api = await createApi(facade, { token: TOKEN });
  return { api, facade, url: await api.listen({ host: "127.0.0.1", port: 0 }) };
}
