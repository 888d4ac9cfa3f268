import { existsSync } from "node:fs";
import { open } from "node:fs/promises";
import type { Command as Program } from "commander";
import { uploadImage } from "../../client/image-upload.ts";
import { invalid } from "../../model/errors.ts";
import { roundedSize } from "../../model/text/sizes.ts";
import { imageNameFor, isImageName, isUrl } from "../../model/vms/images.ts";
import type { ImageUpload } from "../../model/vms/images.ts";
import { connect } from "../connect.ts";
import { listCommand } from "../list-show.ts";
import { defineOptions, runProcedure } from "../procedures.ts";
import type { Adaptation, Options } from "../procedures.ts";

export function imageCommands(program: Program): void {
  const image = program.command("image").description("ISOs and cloud images for virtual machines");
  listCommand(image, "image", "the images on the volumes that are active", {
    IMAGE: ({ name }) => name,
    KIND: ({ kind }) => kind,
    SIZE: ({ sizeBytes }) => roundedSize(sizeBytes),
    PATH: ({ path }) => path,
  });
  const add = image.command("add").argument("<file|url>", "a file on this machine, or an http(s) URL");
  const readOptions = defineOptions(add, "image add");
  add.action((source: string, options: Options) => addImage(source, readOptions(options), options));
}

async function addImage(source: string, given: { readonly name?: string }, options: Options): Promise<void> {
  const client = await connect(options);
  const input = { ...given, source, name: given.name ?? imageNameFor(source) };
  const add = (upload?: ImageUpload) =>
    runProcedure(client, "image add", { ...input, upload }, options, { needsClient: upload !== undefined });
  if (isUrl(source)) return void (await add());
  const file = await open(source);
  try {
    const status = await file.stat();
    if (!status.isFile() || status.size === 0) throw invalid(source, "it is empty, or not a regular file");
    await uploadImage({
      sizeBytes: status.size,
      add,
      async send(path, { start, end }, signal) {
        if (options.dryRun === true) return;
        const { buffer, bytesRead } = await file.read(Buffer.alloc(end - start), 0, end - start, start);
        if (bytesRead < buffer.length) throw invalid(source, "it has become shorter meanwhile");
        await client.putBytes(`/v1${path}`, buffer, signal);
      },
    });
  } finally {
    await file.close();
  }
}

/** For `vm create` and `vm set`: a name is that of an image, unless only the working directory has such a file. */
export const imageNameAdaptation: Adaptation = {
  async fields(options) {
    const named = ["image", "iso", "iso2"].flatMap((key) => {
      const text = options[key];
      return typeof text === "string" && isImageName(text) ? [[key, text] as const] : [];
    });
    const isAmbiguous = named.some(([, name]) => existsSync(name));
    const images = isAmbiguous ? await (await connect(options)).ask("image list") : [];
    return Object.fromEntries(named.filter(([, name]) => !existsSync(name) || images.some((one) => one.name === name)));
  },
};
