import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

/** The libraries that ship with Muster: their licence notices, their SBOM, and the advisories that concern them. */

/** In `dist/`. */
export const SBOM_FILE = "sbom.cdx.json";
export const NOTICES_FILE = "THIRD-PARTY-NOTICES.txt";

export interface Library {
  /** Its directory, relative to the clone: "node_modules/fastify". */
  readonly location: string;
  readonly name: string;
  readonly version: string;
  /** An SPDX identifier or expression. */
  readonly license: string;
  readonly author?: string | { readonly name: string };
}

interface Component {
  readonly name: string;
  readonly version: string;
  readonly purl: string;
  readonly licenses: readonly ({ readonly license: { readonly id: string } } | { readonly expression: string })[];
  readonly evidence?: { readonly occurrences: readonly { readonly location: string }[] };
}

/** The part of CycloneDX 1.5 that is read again. */
export interface Sbom {
  readonly bomFormat: "CycloneDX";
  readonly metadata: { readonly component: Component };
  readonly components: readonly Component[];
}

/** The part of the output of `npm audit --json` that is used. A string in `via` names a vulnerable dependency. */
export interface AuditReport {
  readonly vulnerabilities: Readonly<
    Record<
      string,
      {
        readonly nodes: readonly string[];
        readonly via: readonly (string | { readonly severity: string; readonly title: string; readonly url: string })[];
      }
    >
  >;
}

/**
 * The packages that files belong to, sorted by location.
 *
 * @param paths relative to `root`, like the inputs of esbuild's metafile; those outside `node_modules` are ignored
 * @throws Error for a package that declares no licence
 */
export function librariesOf(root: string, paths: readonly string[]): readonly Library[] {
  const locations = paths.flatMap((path) => /^(?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? []);
  return [...new Set(locations)].sort().map((location) => readPackage(root, location));
}

function readPackage(root: string, location: string): Library {
  const { name, version, license, author } = JSON.parse(
    readFileSync(join(root, location, "package.json"), "utf8"),
  ) as Library;
  if (typeof license !== "string") throw new Error(`${location}/package.json declares no licence`);
  return { location, name, version, license, author };
}

/** The licence texts of libraries, as one file. */
export function noticesOf(root: string, libraries: readonly Library[]): string {
  const texts = libraries.map(({ location, name, version, license, author }) => {
    const file = readdirSync(join(root, location)).find((one) => /^(licen[cs]e|copying)/i.test(one));
    const by = typeof author === "string" ? author : author?.name;
    const short = `Licence ${license}${by === undefined ? "" : `, by ${by}`}.`;
    const text = file === undefined ? short : readFileSync(join(root, location, file), "utf8").trim();
    return `${name} ${version} (${license})\n\n${text}\n`;
  });
  return `Muster contains parts of these packages.\n\n${texts.join(`\n${"-".repeat(72)}\n\n`)}`;
}

/** An {@link Sbom} as JSON. It has no timestamp or serial number, so that builds stay reproducible. */
export function sbomOf(root: string, libraries: readonly Library[]): string {
  const components = [...Map.groupBy(libraries, purlOf).values()].map((copies) => ({
    type: "library",
    ...componentOf(copies[0]!),
    evidence: { occurrences: copies.map(({ location }) => ({ location })) },
  }));
  const metadata = { component: { type: "application", ...componentOf(readPackage(root, ".")) } };
  const sbom = { bomFormat: "CycloneDX", specVersion: "1.5", version: 1, metadata, components };
  return `${JSON.stringify(sbom, null, 2)}\n`;
}

function componentOf(library: Library): Component {
  const { name, version, license } = library;
  const licenses = [license.includes(" ") ? { expression: license } : { license: { id: license } }];
  return { name, version, purl: purlOf(library), licenses };
}

function purlOf({ name, version }: Library): string {
  return `pkg:npm/${name.replace("@", "%40")}@${version}`;
}

/** One line for each advisory about a package of the SBOM. Other installed copies of it do not count. */
export function advisoriesOf({ components }: Sbom, { vulnerabilities }: AuditReport): readonly string[] {
  return components.flatMap(({ name, version, evidence }) => {
    const { nodes = [], via = [] } = vulnerabilities[name] ?? {};
    if (!evidence?.occurrences.some(({ location }) => nodes.includes(location))) return [];
    return via.flatMap((one) =>
      typeof one === "string" ? [] : `${name} ${version}: ${one.severity}: ${one.title} (${one.url})`,
    );
  });
}
