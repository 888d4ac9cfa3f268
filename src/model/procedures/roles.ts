import { as, data, flag, name, optional, secret } from "../commands/field.ts";
import { roleCommands } from "../commands/roles.ts";
import { MEMBERS_MAX } from "../replicas/members.ts";
import { TEMPLATE_NAMES } from "../roles/templates.ts";
import { procedure } from "./declaration.ts";
import { imageSize, poolField } from "./disks.ts";
import { integer, line, negated, repeated, shownAs } from "./field.ts";

const { properties, preferredOwners, instances } = roleCommands["group.create"].fields;
const texts = (description: string) =>
  optional(secret(data<readonly string[]>(description, { type: "array", items: { type: "string" }, maxItems: 4_096 })));

export const roleProcedures = {
  "role create": procedure({
    api: "POST /role-creations",
    description: "Create a role, and start it if an address or a workload is given",
    waits: true,
    fields: {
      name: name("its name"),
      properties,
      preferredOwners,
      instances: shownAs("number", instances),
      address: optional(shownAs("address", line("the address its clients use"))),
      disks: optional(
        as(
          "disk",
          shownAs("name:path", repeated(line("a cluster disk and where it is mounted, by default /srv/NAME"))),
        ),
      ),
      sizeBytes: imageSize("create its disk in a pool, with this size, such as 50G; it is mounted at /srv/NAME"),
      pool: poolField,
      volumes: optional(
        as("volume", repeated(line("a shared volume that it uses; implied by a path below /ClusterStorage"))),
      ),
      port: optional(
        shownAs(
          "port",
          integer("the port it serves: used for health checks, and passed to a program as PORT", {
            minimum: 1,
            maximum: 65_535,
          }),
        ),
      ),
      user: optional(line("the user that its program runs as")),
      program: texts("run this program: its path and its arguments"),
      commandLine: optional(
        secret(
          data<string>("run this program: one line, quoted as for a shell", { type: "string", maxLength: 32_768 }),
        ),
      ),
      unit: optional(line("run this systemd service")),
      image: optional(shownAs("image", line("run this container image with Podman; its arguments follow after --"))),
      agent: optional(line("run this OCF agent")),
      script: optional(shownAs("path", line("run this control script"))),
      template: optional(line(`run a server that Muster sets up: ${TEMPLATE_NAMES.join(", ")}`)),
      replicas: optional(
        integer("with --template postgresql: keep this many copies besides the primary, each on its node's own disk", {
          minimum: 1,
          maximum: MEMBERS_MAX - 1,
        }),
      ),
      readAddress: optional(shownAs("address", line("with --replicas: an address that follows a current replica"))),
      adopt: optional(
        shownAs("directory", line("with --replicas: take over this stopped server of the node that is asked")),
      ),
      settings: texts("properties of the role and of what it runs, each as NAME=VALUE"),
      ou: optional(
        shownAs("dn", line("where the computer object of a file server goes; default: beside the cluster's")),
      ),
      domain: optional(
        negated("a file server does not join the domain of the cluster", flag("false = a file server joins no domain")),
      ),
      fix: optional(flag("with --unit: stop and disable the service on all nodes, so only the cluster starts it")),
      force: optional(flag("even if no node can run it or have the address")),
    },
    help: `Examples:
  muster role create shop --address 10.0.0.60 --user www -- python3 /srv/shop.py
  muster role create db --address 10.0.0.70 --template postgresql --size 50G
  muster role create orders --address 10.0.0.70 --template postgresql --replicas 2
  muster role create files --address 10.0.0.61 --template file-server --disk data
  muster role create app --address 10.0.0.63 --image docker.io/library/nginx:1.27 --size 10G
  muster role create cache --address 10.0.0.61 --unit redis-server
  muster role create web --address 10.0.0.62 --agent nginx configfile=/srv/nginx.conf`,
  }),
  "role set-image": procedure({
    api: "PUT /groups/:group/image",
    description: "Set the image of a role's container. All nodes fetch it, and the next start uses it",
    arguments: ["group", "image"],
    fields: { group: name("the role"), image: shownAs("image", line("such as docker.io/library/nginx:1.28")) },
  }),
  "role reload": procedure({
    api: "POST /groups/:group/reload",
    description: "Test the configuration files of a role's programs, and have them read again without a restart",
    needs: "Operate",
    fields: { group: name("the role") },
  }),
};
