import { execFile } from "node:child_process";
import { cpSync, existsSync, globSync, lstatSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, extname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

/** The contents of the packages in the lab's repository (repository.ts). */

export type LabPackage = "liblab1" | "lab-app" | "lab-service" | "lab-kernel" | "corosync" | "muster";

/** The program of lab-app. Its argument is the port. */
export const APPLICATION = "/usr/bin/lab-app";
/** The units of lab-service, and their ports. */
export const SERVICE_PORTS: Readonly<Record<string, number>> = {
  "lab-service1": 7101,
  "lab-service2": 7102,
  "lab-service3": 7103,
};

const source = (name: string): string => fileURLToPath(new URL(`./programs/${name}`, import.meta.url));

/** @returns what the program printed */
export async function output(program: string, ...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(program, args)).stdout;
}

/** Puts the files of a package, with DEBIAN/, into the empty directory `stage`. */
export async function stagePackage(name: LabPackage, version: number, stage: string, muster: string): Promise<void> {
  const write = (path: string, text: string, mode = 0o644): void => {
    mkdirSync(dirname(join(stage, path)), { recursive: true });
    writeFileSync(join(stage, path), text, { mode });
  };
  const compile = async (path: string, ...args: readonly string[]): Promise<void> => {
    mkdirSync(dirname(join(stage, path)), { recursive: true });
    await output("cc", `-DVERSION=${version}`, "-o", join(stage, path), ...args);
  };
  const library = ["-shared", "-fPIC", "-Wl,-soname,liblab.so.1", source("lab-library.c")];
  write(`usr/share/doc/${name}/lab-version`, `${version}\n`);
  if (name === "corosync" || name === "muster") {
    const control = name === "muster" ? await unpack(muster, stage) : await copyInstalled(name, stage);
    return write("DEBIAN/control", control.replace(/^Version: .*/m, `$&+lab${version}`));
  }
  const hasServer = name === "lab-app" || name === "lab-service";
  const fields = [
    `Package: ${name}`,
    `Version: ${version}`,
    `Architecture: ${(await output("dpkg", "--print-architecture")).trim()}`,
    "Maintainer: The Muster authors <maintainers@muster.invalid>",
    ...(hasServer ? ["Depends: liblab1"] : []),
    "Description: a package for tests of Muster",
  ];
  write("DEBIAN/control", `${fields.join("\n")}\n`);
  if (hasServer) {
    await compile("../link.so", ...library);
    await compile(`usr/bin/${name}`, source("lab-server.c"), join(stage, "../link.so"));
  }
  if (name === "liblab1") {
    await compile("usr/lib/liblab.so.1", ...library);
    write("DEBIAN/triggers", "activate-noawait ldconfig\n");
  }
  if (name === "lab-kernel") write("DEBIAN/postinst", REQUEST_REBOOT, 0o755);
  if (name === "lab-service") {
    for (const [unit, port] of Object.entries(SERVICE_PORTS))
      write(
        `lib/systemd/system/${unit}.service`,
        `[Service]\nExecStart=/usr/bin/lab-service ${port}\n\n[Install]\nWantedBy=multi-user.target\n`,
      );
    write("DEBIAN/postinst", SERVICE_POSTINST, 0o755);
    write("DEBIAN/prerm", SERVICE_PRERM, 0o755);
  }
}

/** @returns the control file */
async function unpack(file: string, stage: string): Promise<string> {
  await output("dpkg-deb", "--extract", file, stage);
  await output("dpkg-deb", "--control", file, join(stage, "DEBIAN"));
  return readFileSync(join(stage, "DEBIAN", "control"), "utf8");
}

/** Debian's package from its installed files and scripts, so that nothing is downloaded. @returns the control file */
async function copyInstalled(name: string, stage: string): Promise<string> {
  for (const path of (await output("dpkg-query", "--listfiles", name)).split("\n").filter(existsSync)) {
    if (statSync(path).isDirectory()) mkdirSync(join(stage, path), { recursive: true });
    else cpSync(path, join(stage, path), { verbatimSymlinks: lstatSync(path).isSymbolicLink() });
  }
  for (const path of globSync(`/var/lib/dpkg/info/${name}.*`))
    if (!path.endsWith(".list")) cpSync(path, join(stage, "DEBIAN", extname(path).slice(1)));
  return (await output("dpkg-query", "--status", name)).replaceAll(/^(Status|Conffiles):.*\n( .*\n)*/gm, "");
}

/** Only an upgrade asks, so that new hosts need no reboot. */
const REQUEST_REBOOT = `#!/bin/sh
set -e
if [ "$1" = configure ] && [ -n "$2" ]; then
  echo '*** System restart required ***' > /run/reboot-required
  echo lab-kernel >> /run/reboot-required.pkgs
fi
`;

const UNITS = Object.keys(SERVICE_PORTS)
  .map((unit) => `${unit}.service`)
  .join(" ");

/** What dh_installsystemd does by default: enable and start at installation, restart at an upgrade. */
const SERVICE_POSTINST = `#!/bin/sh
set -e
[ "$1" = configure ] || exit 0
for unit in ${UNITS}; do
  if deb-systemd-helper --quiet was-enabled $unit; then action=enable; else action=update-state; fi
  deb-systemd-helper $action $unit >/dev/null || true
done
systemctl --system daemon-reload >/dev/null || true
if [ -n "$2" ]; then action=restart; else action=start; fi
deb-systemd-invoke $action ${UNITS} >/dev/null || true
`;

const SERVICE_PRERM = `#!/bin/sh
set -e
[ "$1" != remove ] || deb-systemd-invoke stop ${UNITS} >/dev/null || true
`;
