import { as, data, flag, name, optional, secret } from "../commands/field.ts";
import { roleCommands } from "../commands/roles.ts";
import { MEMBERS_MAX } from "../replicas/members.ts";
import { procedure, subject } from "./declaration.ts";
import { imageSize, poolField } from "./disks.ts";
import { integer, line, negated, oneOrSeveral, path, repeated, shownAs, withCommas } from "./field.ts";

export const TEMPLATE_NAMES = [
  "postgresql",
  "mariadb",
  "file-server",
  "scale-out-file-server",
  "iscsi-target",
] as const;
export type TemplateName = (typeof TEMPLATE_NAMES)[number];

const { properties, preferredOwners, instances } = roleCommands["group.create"].fields;
const texts = (description: string) =>
  optional(secret(data<readonly string[]>(description, { type: "array", items: { type: "string" }, maxItems: 4_096 })));

const composeFields = {
  compose: optional(
    shownAs("file", oneOrSeveral(path("run the containers of this compose file, which is on the node that is asked"))),
  ),
  composeContent: optional(
    secret(
      data<string>("the text of a compose file that needs no files beside it", { type: "string", maxLength: 262_144 }),
    ),
  ),
  variables: optional(
    secret(as("variable", shownAs("name=value", repeated(line("a variable of the compose file; it wins over .env"))))),
  ),
  composeProfiles: optional(
    as("compose-profile", shownAs("name", repeated(line("also run the services of this profile")))),
  ),
  allowNodeAccess: optional(flag("accept that the compose file asks for paths, devices or privileges of the node")),
};
const publish = optional(
  shownAs("port[:inside][/udp]", repeated(line("publish this port of the container at the role's address"))),
);
const container = optional(shownAs("name", line("which container, if the role has several")));
const firstDisk = optional(shownAs("name:path", line("a cluster disk for a role that has none yet")));
const withoutImages = optional(flag("even if a node cannot fetch an image"));
const acceptLoss = optional(flag("even if a container has data outside its volumes, which the change may lose"));

export const roleProcedures = {
  "role create": procedure({
    api: "POST /role-creations",
    subject: subject("role", "running", "name"),
    description: "Create a role, and start it if an address or a workload is given",
    waits: true,
    fields: {
      name: name("its name"),
      properties,
      preferredOwners,
      instances: shownAs("number", instances),
      address: optional(shownAs("address", withCommas(line("the address its clients use, or several with commas")))),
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
      keep: optional(shownAs("path", repeated(line("with --image: also keep this path of the container on the disk")))),
      publish,
      ...composeFields,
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
      follow: optional(
        shownAs("url", line("with --replicas: copy and follow this running PostgreSQL, until `role take-over`")),
      ),
      password: optional(secret(shownAs("password", line("with --follow: the password of its user")))),
      settings: texts("properties of the role and of what it runs, each as NAME=VALUE"),
      ou: optional(
        shownAs("dn", line("where the computer object of a file server goes; default: beside the cluster's")),
      ),
      domain: optional(
        negated("a file server does not join the domain of the cluster", flag("false = a file server joins no domain")),
      ),
      start: optional(
        negated("leave it offline; another service may still have its address", flag("false = it is not started")),
      ),
      startsLater: optional(
        data<boolean>("with start: false, the caller starts it, so its address must be free", { type: "boolean" }),
      ),
      fix: optional(flag("with --unit: stop and disable the service on all nodes, so only the cluster starts it")),
      force: optional(flag("even if no node can run it or have the address, or a node that may have its data is down")),
    },
    help: `Examples:
  muster role create shop --address 10.0.0.60 --user www -- python3 /srv/shop.py
  muster role create db --address 10.0.0.70 --template postgresql --size 50G
  muster role create orders --address 10.0.0.70 --template postgresql --replicas 2
  muster role create files --address 10.0.0.61 --template file-server --disk data
  muster role create app --address 10.0.0.63 --image docker.io/library/nginx:1.27 --port 80 --size 10G
  muster role create paperless --address 10.0.0.64 --compose compose.yaml --size 50G
  muster role create cache --address 10.0.0.61 --unit redis-server --size 10G
  muster role create web --address 10.0.0.62 --agent nginx configfile=/srv/nginx.conf`,
  }),
  "role take-over": procedure({
    api: "POST /groups/:group/take-over",
    subject: subject("role", "running", "group"),
    description: "Wait until the old service has stopped, and let a prepared or following role serve in its place",
    waits: true,
    fields: {
      group: shownAs("role", name("the role")),
      fix: optional(flag("also stop and disable the role's systemd services on all nodes")),
      force: optional(flag("promote a following database now, although its source is not known to have stopped")),
    },
    help: `Run it first, and then stop the old service. Examples:
  muster role take-over proxy --fix
  muster role take-over orders`,
  }),
  "role set-image": procedure({
    api: "PUT /groups/:group/image",
    subject: subject("role", "running", "group"),
    description: "Set the image of a role's container. All nodes fetch it, and the next start uses it",
    arguments: ["group", "image"],
    fields: {
      group: name("the role"),
      image: shownAs("image", line("such as docker.io/library/nginx:1.28")),
      container,
      force: withoutImages,
    },
  }),
  "role update": procedure({
    api: "POST /groups/:group/updates",
    subject: subject("role", "running", "group"),
    description: "Make the containers of a role match a changed compose file, and restart only those that differ",
    waits: true,
    fields: {
      group: name("the role"),
      ...composeFields,
      pull: optional(flag("also look up tags that have not changed in the file, such as latest")),
      disk: firstDisk,
      force: withoutImages,
      acceptLoss,
    },
    help: `Examples:
  muster role update paperless --compose compose.yaml --dry-run
  muster role update paperless --compose compose.yaml --pull`,
  }),
  "role keep": procedure({
    api: "POST /groups/:group/kept-paths",
    subject: subject("role", "running", "group"),
    description: "Keep a path of a container on the role's disk, with what the container has written there",
    arguments: ["group", "path"],
    fields: {
      group: name("the role"),
      path: shownAs("path", line("in the container, such as /app/data")),
      container,
      disk: firstDisk,
    },
  }),
  "role convert": procedure({
    api: "POST /groups/:group/conversion",
    subject: subject("role", "running", "group"),
    description: "Replace a container from an old release by a confined one with the same data. The role restarts",
    fields: { group: name("the role"), publish, acceptLoss },
  }),
  "role reload": procedure({
    api: "POST /groups/:group/reload",
    subject: subject("role", "running", "group"),
    description: "Test the configuration files of a role's programs, and have them read again without a restart",
    needs: "Operate",
    fields: { group: name("the role") },
  }),
};
