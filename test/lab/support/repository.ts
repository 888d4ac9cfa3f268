import type { ChildProcess } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, renameSync, statSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { sh } from "../../support/sh.ts";
import { output, stagePackage } from "./lab-packages.ts";
import type { LabPackage } from "./lab-packages.ts";

const SERVER = fileURLToPath(new URL("./programs/file-server.ts", import.meta.url));
const PORT = 8080;

/** An apt repository that the client host serves over HTTP, for hosts with their own root file systems. */
export class Repository {
  /** Has the .deb files, and is visible in all hosts. */
  readonly directory: string;
  readonly #lab: Lab;
  readonly #musterPackage: string;
  /** The paragraph in the index for each file. Earlier versions stay, so that a host can go back. */
  readonly #index = new Map<string, string>();
  #server: ChildProcess | null = null;

  /** @param directory is created; it must be below one that the lab makes visible */
  constructor(lab: Lab, directory: string, musterPackage: string) {
    this.directory = directory;
    this.#lab = lab;
    this.#musterPackage = musterPackage;
    mkdirSync(directory);
    this.#writeIndex();
  }

  /** Makes this the host's only source of packages, and removes the hooks and proxies of the machine. */
  async useOn(host: LabHost): Promise<void> {
    if (!host.hasOwnRoot) throw new Error(`${host.name} shares its packages with the machine`);
    const entry = `deb [trusted=yes] http://${this.#lab.client.addresses[0]!.ipv4}:${PORT}/ ./`;
    const inherited = "apt.conf apt.conf.d/* sources.list.d/* preferences preferences.d/* /var/lib/apt/lists/*";
    await sh(host, `cd /etc/apt && rm -rf ${inherited} && echo '${entry}' > sources.list`);
  }

  /** Publishes these packages as version N; corosync and muster get `+labN` after their own version. */
  async publish(version: number, names: readonly LabPackage[]): Promise<void> {
    await Promise.all(names.map((name) => this.#build(name, version)));
    this.#writeIndex();
  }

  async #build(name: LabPackage, version: number): Promise<void> {
    const work = mkdtempSync(join(this.directory, "build-"));
    const [stage, fileName] = [join(work, "stage"), `${name}_${version}.deb`];
    const file = join(this.directory, fileName);
    await stagePackage(name, version, stage, this.#musterPackage);
    await output("dpkg-deb", "--root-owner-group", "-Znone", "--build", stage, file);
    await rm(work, { recursive: true });
    const [fields, sum] = await Promise.all([output("dpkg-deb", "--field", file), output("sha256sum", file)]);
    const place = `Filename: ./${fileName}\nSize: ${statSync(file).size}\nSHA256: ${sum.split(" ")[0]}`;
    this.#index.set(fileName, `${fields.trimEnd()}\n${place}\n`);
  }

  #writeIndex(): void {
    const packages = [...this.#index.values()].join("\n");
    const sum = `${createHash("sha256").update(packages).digest("hex")} ${Buffer.byteLength(packages)} Packages`;
    const release = `Origin: Lab\nLabel: Lab\nDate: ${new Date().toUTCString()}\nSHA256:\n ${sum}\n`;
    for (const [name, text] of Object.entries({ Packages: packages, Release: release })) {
      writeFileSync(join(this.directory, "partial"), text);
      renameSync(join(this.directory, "partial"), join(this.directory, name));
    }
  }

  /** Starts the server, also after `stop`. */
  async start(): Promise<void> {
    const args = [process.execPath, "--disable-warning=ExperimentalWarning", SERVER, this.directory, String(PORT)];
    this.#server = this.#lab.client.spawn(args, { stdio: ["ignore", "pipe", "inherit"] });
    await once(this.#server.stdout!, "data", { signal: AbortSignal.timeout(60_000) });
  }

  /** Makes the repository unreachable: connections are refused. */
  async stop(): Promise<void> {
    const server = this.#server;
    this.#server = null;
    if (server?.kill("SIGKILL") === true) await once(server, "close");
  }
}
