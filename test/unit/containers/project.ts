import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import type { TestContext } from "node:test";
import { containerOf, notesOn, requireUsable } from "../../../src/drivers/containers/compose/containers.ts";
import { readCompose } from "../../../src/drivers/containers/compose/project.ts";
import type { ComposeRequest } from "../../../src/drivers/containers/compose/project.ts";
import { describeImage } from "../../../src/drivers/containers/images.ts";
import type { ContainerImage } from "../../../src/model/containers/images.ts";

export const PLAIN_IMAGE = describeImage(`sha256:${"a".repeat(64)}`, null);

/** By path: the content of a file, or the target of a link. */
export type Tree = Readonly<Record<string, string | Buffer | { readonly link: string }>>;

/** A temporary directory with these files. */
export function plant(t: TestContext, tree: Tree): string {
  const top = fs.realpathSync(fs.mkdtempSync(`${tmpdir()}/muster-compose-`));
  t.after(() => fs.rmSync(top, { recursive: true, force: true }));
  for (const [name, content] of Object.entries(tree)) {
    fs.mkdirSync(dirname(`${top}/${name}`), { recursive: true });
    if (typeof content === "object" && "link" in content) fs.symlinkSync(content.link, `${top}/${name}`);
    else fs.writeFileSync(`${top}/${name}`, content);
  }
  return top;
}

/** A file with the service `web`. The first of these lines is line 4. */
export function web(...lines: string[]): string {
  return ["services:", "  web:", "    image: web", ...lines.map((line) => `    ${line}`), ""].join("\n");
}

export async function open(source: ComposeRequest["source"], request: Partial<ComposeRequest> = {}) {
  const project = await readCompose({
    source,
    role: "shop",
    variables: [],
    profiles: [],
    allowNodeAccess: false,
    ...request,
  });
  const service = (name = "web") => project.services.find((one) => one.name === name)!;
  return {
    project,
    service,
    notes: () => notesOn(project),
    container: (name = "web", image: Partial<ContainerImage> = {}) =>
      containerOf(service(name), { ...PLAIN_IMAGE, ...image }, project),
    /** The lines of the error; none = the file is accepted. */
    refusals(hasConsent = false): string[] {
      try {
        requireUsable(project, () => hasConsent);
        return [];
      } catch (error) {
        return (error as Error).message.split("\n").flatMap((line) => /^ {2}(.*?)\.?$/.exec(line)?.[1] ?? []);
      }
    },
  };
}

/** Reads the text as `app/compose.yaml`. The paths of the tree begin in `app`. */
export async function compose(t: TestContext, text: string, tree: Tree = {}, request: Partial<ComposeRequest> = {}) {
  const inApp = Object.entries(tree).map(([name, content]) => [`app/${name}`, content]);
  const top = plant(t, { "app/compose.yaml": text, ...Object.fromEntries(inApp) });
  return { top, ...(await open({ path: `${top}/app/compose.yaml` }, request)) };
}
