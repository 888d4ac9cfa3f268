import { after } from "node:test";
import { fakePodman, restorePodman } from "../../support/fake-podman.ts";
import { file } from "./rows.ts";
import type { Rows } from "./rows.ts";
import type { Site } from "./site.ts";

/** The rows of the procedures for containers. Every node has every image, and no Podman is needed. */

const INSPECTED = [{ Id: "1".repeat(64), Digest: `sha256:${"1".repeat(64)}`, RepoTags: null, Config: {} }];
after(restorePodman);

export const pinnedImage = (digit: string): string => `example.org/app:1@sha256:${digit.repeat(64)}`;
export const composeOf = (...services: readonly string[]): string =>
  ["services:", ...services.map((name) => `  ${name}:\n    image: ${pinnedImage("1")}`)].join("\n");
const PRIVILEGED = `${composeOf("web")}\n    privileged: true`;
const WITH_VARIABLE = `${composeOf("web")}\n    environment:\n      HOSTS: \${HOSTS}`;

export async function withPodman({ facade: { jobs } }: Site): Promise<void> {
  fakePodman(`echo '${JSON.stringify(INSPECTED)}'`);
  jobs["container.fetch"] = () => null;
  jobs["container.findUnkept"] = () => "";
}

export async function withContainers(site: Site): Promise<void> {
  await withPodman(site);
  await site.client.procedure("disk add", { name: "data", disk: "wwn:shared" });
  await site.client.procedure("role create", { name: "app", composeContent: composeOf("web", "db") });
}

export async function withFormerContainer(site: Site): Promise<void> {
  await withPodman(site);
  const privateProperties = { Image: pinnedImage("1"), CommandLine: "podman run %IMAGE%" };
  const group = "app";
  site.facade.commit({ verb: "group.create", name: group });
  site.facade.commit({
    verb: "resource.create",
    name: "app program",
    group,
    type: "Generic Application",
    privateProperties,
  });
  site.facade.commit({ verb: "group.online", group });
}

const imageRow = (image: string, error?: RegExp) => ({
  before: withFormerContainer,
  line: `app ${image}`,
  form: ["app", { image }] as const,
  input: { group: "app", image },
  error,
});

const conversionRow = { line: "app --publish 80", form: ["app", { publish: "80" }] } as const;

export const containerRows: Rows = {
  "role create": [
    {
      before: withPodman,
      line: `app --image ${pinnedImage("1")} --publish 80:8080 --publish 53/udp --no-wait`,
      form: [null, { name: "app", template: "container", image: pinnedImage("1"), publish: "80:8080,53/udp" }],
      input: { name: "app", image: pinnedImage("1"), publish: ["80:8080", "53/udp"] },
    },
    {
      before: withPodman,
      line: `app --compose ${file("variable.yaml", WITH_VARIABLE)} --variable HOSTS=a,b --no-wait`,
      form: [null, { name: "app", template: "compose", "compose-content": WITH_VARIABLE, variable: "HOSTS=a,b" }],
      input: { name: "app", composeContent: WITH_VARIABLE, variables: ["HOSTS=a,b"] },
    },
  ],
  "role set-image": [
    imageRow(pinnedImage("2")),
    imageRow("a,b", /write it as/),
    {
      before: withContainers,
      line: `app ${pinnedImage("2")} --container db`,
      form: ["app", { image: pinnedImage("2"), container: "db" }],
      input: { group: "app", image: pinnedImage("2"), container: "db" },
    },
    { ...imageRow(pinnedImage("2"), /choose one of role 'app': web, db/), before: withContainers },
  ],
  "role update": [
    {
      before: withContainers,
      line: `app --compose ${file("privileged.yaml", PRIVILEGED)} --allow-node-access --no-wait`,
      form: ["app", { "compose-content": PRIVILEGED, "allow-node-access": "yes" }],
      input: { group: "app", composeContent: PRIVILEGED, allowNodeAccess: true },
    },
    {
      before: withFormerContainer,
      line: `app --compose ${file("web.yaml", composeOf("web"))}`,
      form: ["app", { "compose-content": composeOf("web") }],
      input: { group: "app", composeContent: composeOf("web") },
      error: /release 0\.5\.0/,
    },
  ],
  "role keep": [
    {
      before: withContainers,
      line: "app /var/lib/db --container db --disk data",
      form: ["app", { path: "/var/lib/db", container: "db", disk: "data" }],
      input: { group: "app", path: "/var/lib/db", container: "db", disk: "data" },
    },
    {
      before: withContainers,
      line: "app /var/lib/db --container db",
      form: ["app", { path: "/var/lib/db", container: "db" }],
      input: { group: "app", path: "/var/lib/db", container: "db" },
      error: /has no disk/,
    },
  ],
  "role convert": [
    { ...conversionRow, before: withFormerContainer, input: { group: "app", publish: ["80"] } },
    { ...conversionRow, before: withContainers, input: { group: "app", publish: ["80"] }, error: /converted already/ },
  ],
};
