import type { TestContext } from "node:test";
import { TestHost } from "./host.ts";

export interface Deb {
  readonly name: string;
  readonly version: string;
  /** More lines of the control file. */
  readonly fields?: string;
  /** A script that creates the package's files in the current directory. */
  readonly files?: string;
  readonly preinst?: string;
  readonly postinst?: string;
}

/** A machine whose only repository is /srv/repository. It is removed after the test. */
export async function debianHost(t: TestContext, hasSystemd = false): Promise<TestHost> {
  const host = new TestHost(hasSystemd);
  t.after(() => host.remove());
  await host.create();
  host.write("/etc/apt/sources.list", "deb [trusted=yes] copy:/srv/repository ./\n");
  host.write("/srv/repository/Packages", "");
  await installDebs(host, { name: "base", version: "1" });
  return host;
}

/** Builds packages as FOLDER/NAME_VERSION.deb. */
export async function buildDebs(host: TestHost, folder: string, ...debs: readonly Deb[]): Promise<void> {
  const scripts = debs.map(({ name, version, fields, files = "", ...scripts }) => {
    const tree = `/tmp/${name}_${version}`;
    const control = [
      `Package: ${name}`,
      `Version: ${version}`,
      "Architecture: all",
      "Maintainer: Test <t@example.org>",
    ];
    host.write(`${tree}/DEBIAN/control`, `${[...control, fields ?? [], "Description: test"].flat().join("\n")}\n`);
    for (const [file, script] of Object.entries(scripts))
      host.write(`${tree}/DEBIAN/${file}`, `#!/bin/sh\n${script}\n`, 0o755);
    return `cd ${tree}\n${files}\ndpkg-deb -Znone --build . ${folder}/${name}_${version}.deb; cd /; rm -r ${tree}`;
  });
  await host.sh([`mkdir -p ${folder}`, ...scripts].join("\n"));
}

export async function installDebs(host: TestHost, ...debs: readonly Deb[]): Promise<void> {
  await buildDebs(host, "/tmp/debs", ...debs);
  await host.sh("dpkg --install /tmp/debs/*.deb; rm -r /tmp/debs");
}

export async function publishDebs(host: TestHost, ...debs: readonly Deb[]): Promise<void> {
  await buildDebs(host, "/srv/repository", ...debs);
  await host.sh("cd /srv/repository; apt-ftparchive packages . > Packages");
}

/** Installs version 1 of each package, and publishes version 2 with the given content. */
export async function offerUpdates(host: TestHost, ...debs: readonly Omit<Deb, "version">[]): Promise<void> {
  await installDebs(host, ...debs.map(({ name, files = "" }) => ({ name, files, version: "1" })));
  await publishDebs(host, ...debs.map((deb) => ({ ...deb, version: "2" })));
}

/** `files` of a package with one program, a copy of sleep. */
export function program(name: string): string {
  return `mkdir -p usr/bin; cp /bin/sleep usr/bin/${name}`;
}
