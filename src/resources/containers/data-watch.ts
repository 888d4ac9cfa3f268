import { inspectImage } from "../../drivers/containers/images.ts";
import { unkeptDirectory, writtenFiles } from "../../drivers/containers/unkept-data.ts";
import type { WrittenFile } from "../../drivers/containers/unkept-data.ts";
import { writableLayerOf } from "../../drivers/containers/volumes.ts";
import { containerList, containerText } from "../../model/containers/settings.ts";
import { plainPathOf } from "../../model/containers/volumes.ts";
import { keepCommand } from "../../model/roles/new-containers.ts";
import { isAtOrBelow } from "../../model/storage/places.ts";
import type { ResourceContext } from "../../monitor/resource-type.ts";
import { monotonicMs } from "../../platform/clock.ts";

/** The first searches come sooner, because most programs create their database at the start. */
const PAUSE_MS = { least: 5_000, most: 60_000 };
/** A search takes at most this share of the time. */
const BUSY_SHARE = 0.01;

/** Reports the data that a container has written outside its volumes. */
export class DataWatch {
  readonly #context: ResourceContext;
  readonly #name: string;
  readonly #startedFile: string;
  readonly #restored: readonly string[];
  readonly #startedMs = monotonicMs();
  #layer: string | null | undefined;
  readonly #image: string;
  /** The paths that its image declares as volumes. */
  #declared: readonly string[] | undefined;
  #nextAtMs = this.#startedMs + PAUSE_MS.least;
  #disposable = "";

  /**
   * @param name of the container, in Podman
   * @param image that it runs, as Podman knows it
   * @param startedFile a file from before its start
   * @param restored the paths with data of an earlier run that are not on a disk
   */
  constructor(context: ResourceContext, name: string, image: string, startedFile: string, restored: readonly string[]) {
    this.#image = image;
    this.#restored = restored;
    this.#context = context;
    this.#name = name;
    this.#startedFile = startedFile;
  }

  /** Begins a search in the background if one is due. */
  poll(): void {
    const context = this.#context;
    const beganMs = monotonicMs();
    const disposable = containerList(context.values, "DisposablePaths").join();
    if (this.#nextAtMs === Infinity || (beganMs < this.#nextAtMs && disposable === this.#disposable)) return;
    this.#disposable = disposable;
    this.#nextAtMs = Infinity;
    void this.#find()
      .then(
        (path) => (path === null ? null : this.#riskOf(path)),
        (error: Error) => ({
          text: `it may have data outside its volumes, because the search fails: ${error.message}`,
        }),
      )
      .then((risk) => context.signal.aborted || context.setCondition("unkeptData", risk))
      .catch(() => undefined)
      .finally(() => {
        const pauseMs = Math.min(PAUSE_MS.most, Math.max(PAUSE_MS.least, beganMs - this.#startedMs));
        this.#nextAtMs = monotonicMs() + Math.max(pauseMs, (monotonicMs() - beganMs) / BUSY_SHARE);
      });
  }

  async files(): Promise<WrittenFile[]> {
    if (this.#layer === undefined) this.#layer = await writableLayerOf(this.#name);
    const files = this.#layer === null ? [] : await writtenFiles(this.#layer, this.#startedFile);
    if (files.length === 0) return files;
    const declared = (this.#declared ??= Object.keys((await inspectImage(this.#image))?.Config.Volumes ?? {}));
    const isDeclared = (path: string): boolean => declared.some((one) => isAtOrBelow(path, plainPathOf(one) ?? one));
    return files.map((file) => ({ ...file, isDeclared: isDeclared(file.path) }));
  }

  /** The directory with such data; null = there are none. */
  async #find(): Promise<string | null> {
    const disposable = containerList(this.#context.values, "DisposablePaths");
    const restored = this.#restored.find((path) => !disposable.some((one) => isAtOrBelow(path, one)));
    return restored ?? unkeptDirectory(await this.files(), disposable);
  }

  #riskOf(path: string): { readonly text: string; readonly command?: string } {
    const { groupName, values } = this.#context;
    const name = containerText(values, "ContainerName");
    const text = `it has written data to ${path}, outside its volumes. They are lost if its node fails`;
    const command = keepCommand(groupName.replace(/#.*/, ""), name, path);
    return { text, ...(command !== undefined && { command }) };
  }
}
