import type { TestContext } from "node:test";
import { TestMachine } from "./machine.ts";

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
export async function debianMachine(t: TestContext, hasSystemd = false): Promise<TestMachine> {
  const machine = new TestMachine(hasSystemd);
  t.after(() => machine.remove());
  await machine.create();
  machine.write("/etc/apt/sources.list", "deb [trusted=yes] copy:/srv/repository ./\n");
  machine.write("/srv/repository/Packages", "");
  await installDebs(machine, { name: "base", version: "1" });
  return machine;
}

/** Builds packages as FOLDER/NAME_VERSION.deb. */
export async function buildDebs(machine: TestMachine, folder: string, ...debs: readonly Deb[]): Promise<void> {
  const scripts = debs.map(({ name, version, fields, files = "", ...scripts }) => {
    const tree = `/tmp/${name}_${version}`;
    const control = [
      `Package: ${name}`,
      `Version: ${version}`,
      "Architecture: all",
      "Maintainer: Test <t@example.org>",
    ];
    machine.write(`${tree}/DEBIAN/control`, `${[...control, fields ?? [], "Description: test"].flat().join("\n")}\n`);
    for (const [file, script] of Object.entries(scripts))
      machine.write(`${tree}/DEBIAN/${file}`, `#!/bin/sh\n${script}\n`, 0o755);
    return `cd ${tree}\n${files}\ndpkg-deb -Znone --build . ${folder}/${name}_${version}.deb; cd /; rm -r ${tree}`;
  });
  await machine.sh([`mkdir -p ${folder}`, ...scripts].join("\n"));
}

export async function installDebs(machine: TestMachine, ...debs: readonly Deb[]): Promise<void> {
  await buildDebs(machine, "/tmp/debs", ...debs);
  await machine.sh("dpkg --install /tmp/debs/*.deb; rm -r /tmp/debs");
}

export async function publishDebs(machine: TestMachine, ...debs: readonly Deb[]): Promise<void> {
  await buildDebs(machine, "/srv/repository", ...debs);
  await machine.sh("cd /srv/repository; apt-ftparchive packages . > Packages");
}

/** Installs version 1 of each package, and publishes version 2 with the given content. */
export async function offerUpdates(machine: TestMachine, ...debs: readonly Omit<Deb, "version">[]): Promise<void> {
  await installDebs(machine, ...debs.map(({ name, files = "" }) => ({ name, files, version: "1" })));
  await publishDebs(machine, ...debs.map((deb) => ({ ...deb, version: "2" })));
}

/** `files` of a package with one program, a copy of sleep. */
export function program(name: string): string {
  return `mkdir -p usr/bin; cp /bin/sleep usr/bin/${name}`;
}
