import type { ChildProcess } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { createAsk } from "../../../src/consensus/witness/s3.ts";
import type { QuorumView } from "../../../src/model/views.ts";
import { startObjectStore } from "../../unit/witness/object-store.ts";
import type { ObjectStore } from "../../unit/witness/object-store.ts";
import { passOn } from "./pass-on.ts";
import type { Scene } from "./scene.ts";

export type Kind = "none" | "fileShare" | "daemon" | "cloud";

const MUSTER = fileURLToPath(new URL("../../../bin/muster.js", import.meta.url));
const NODE = [process.execPath, "--disable-warning=ExperimentalWarning"];
const RELAY = fileURLToPath(new URL("./programs/relay.ts", import.meta.url));
const ADDRESS = "10.77.0.250";
const DAEMON_PORT = 3_345;
const STORE_PORT = 9_000;
const STORE_SOCKET = "object-store.sock";
const BUCKET = "witness";

/** Every kind of witness, on the machine of the clients. */
export class Witnesses {
  readonly #scene: Scene;
  readonly #daemon: ChildProcess;
  readonly #credentials: Readonly<Record<string, string>>;
  /** Started at its first use, so that other tests do not need Ceph. */
  #store: ObjectStore | null = null;
  #passing: { close(): void } | null = null;

  private constructor(scene: Scene, daemon: ChildProcess, printed: string) {
    this.#scene = scene;
    this.#daemon = daemon;
    const [, Fingerprint = "", AdmissionCode = ""] = /Fingerprint=(\S+) AdmissionCode=(\S+)/.exec(printed)!;
    this.#credentials = { Fingerprint, AdmissionCode };
  }

  static async with(scene: Scene, body: (witnesses: Witnesses) => Promise<void>): Promise<void> {
    mkdirSync(join(scene.shared, "share"));
    const daemon = scene.lab.client.spawn(
      [...NODE, MUSTER, "witness", "serve", "--listen", String(DAEMON_PORT), "--directory", "/run/witness"],
      { stdio: ["ignore", "pipe", "ignore"] },
    );
    const printed = await new Promise<string>((resolve) =>
      daemon.stdout!.once("data", (piece: Buffer) => resolve(piece.toString())),
    );
    const witnesses = new Witnesses(scene, daemon, printed);
    try {
      await body(witnesses);
    } finally {
      witnesses.#passing?.close();
      await witnesses.#store?.stop();
    }
  }

  async #startStore(): Promise<void> {
    const { endpoint, account, key } = (this.#store = await startObjectStore());
    const made = await createAsk({ endpoint, bucket: BUCKET, region: "us-east-1", account, key })("PUT", "");
    if (made.status !== 200) throw made.refusal();
    // The store is on the machine; hosts of the lab reach only each other, and files.
    const socket = join(this.#scene.shared, STORE_SOCKET);
    this.#passing = await passOn({ path: socket }, { host: "127.0.0.1", port: Number(new URL(endpoint).port) });
    const { client } = this.#scene.lab;
    client.spawn([...NODE, RELAY, ADDRESS, String(STORE_PORT), socket], { stdio: ["ignore", "ignore", "inherit"] });
    await this.#scene.cluster.until("the relay listens", async () =>
      (await client.run(["ss", "-Hltn", `sport = :${STORE_PORT}`])).stdout.includes(ADDRESS),
    );
  }

  get sharePath(): string {
    return join(this.#scene.shared, "share");
  }

  get daemon(): ChildProcess {
    return this.#daemon;
  }

  /** Until the cluster has it, and it answers. */
  async use(kind: Kind): Promise<void> {
    if (kind === "cloud" && this.#store === null) await this.#startStore();
    await this.#scene.through((api) =>
      api.send("PUT", "/v1/quorum", {
        body: { witness: kind === "none" ? null : { kind, properties: this.#properties(kind) } },
      }),
    );
    let seen: QuorumView["witness"] = null;
    await this.#scene.cluster.until(
      `the witness is ${kind}`,
      async () => {
        seen = (await this.#scene.through((api) => api.get<QuorumView>("/v1/quorum"))).witness;
        return kind === "none" ? seen === null : seen?.kind === kind && seen.state === "Online";
      },
      () => JSON.stringify(seen),
    );
  }

  #properties(kind: Exclude<Kind, "none">): Record<string, string> {
    switch (kind) {
      case "fileShare":
        return { SharePath: this.sharePath };
      case "daemon":
        return { Address: `${ADDRESS}:${DAEMON_PORT}`, ...this.#credentials };
      case "cloud":
        return {
          EndpointInfo: `http://${ADDRESS}:${STORE_PORT}`,
          ContainerName: BUCKET,
          AccountName: this.#store!.account,
          PrimaryKey: this.#store!.key,
        };
    }
  }
}
