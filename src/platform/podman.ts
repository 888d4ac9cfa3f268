import { runTool } from "./run.ts";

/** The images of this machine's Podman. */

export const PODMAN = "podman";
const LIMIT_MS = 30_000;
const FETCH_LIMIT_MS = 3_600_000;

/** The fields of `podman image inspect` that Muster reads. */
export interface InspectedImage {
  readonly Id: string;
  /** Of the manifest or the list of manifests that it was fetched by. */
  readonly Digest: string;
  readonly RepoTags: readonly string[] | null;
  readonly Config: {
    readonly Volumes?: Readonly<Record<string, unknown>>;
    readonly Entrypoint?: readonly string[];
    readonly Cmd?: readonly string[];
    /** A name or a number. */
    readonly StopSignal?: string;
  };
}

/** @throws Error if Podman is not installed */
export async function hasImage(image: string): Promise<boolean> {
  return (await runTool(PODMAN, ["image", "exists", image], LIMIT_MS)).code === 0;
}

/** @returns Podman's error; null = the image is here */
export async function fetchImage(image: string): Promise<string | null> {
  const pull = runTool(PODMAN, ["pull", "--quiet", image], FETCH_LIMIT_MS, { isBulk: true });
  const { code, errors } = await pull.catch((error: Error) => ({ code: null, errors: error.message }));
  return code === 0 ? null : errors.replace(/^.*Error: /, "");
}

/** @returns null if this machine does not have it @throws Error if Podman is not installed */
export async function inspectImage(image: string): Promise<InspectedImage | null> {
  const { code, output } = await runTool(PODMAN, ["image", "inspect", image], LIMIT_MS);
  return code === 0 ? (JSON.parse(output) as InspectedImage[])[0]! : null;
}
