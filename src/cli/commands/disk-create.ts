import { Option } from "commander";
import type { Command as Program } from "commander";
import { FILE_SYSTEMS } from "../../model/disks.ts";
import { changing } from "../common.ts";
import { createImage, withCephOptions } from "./disk-create-rbd.ts";

/** `muster disk create`: cluster disks whose storage Muster sets up. */
export function createCommand(disk: Program): void {
  withCephOptions(changing(disk.command("create").argument("<name>")))
    .description("Create a disk, format it, and make it a cluster disk")
    .requiredOption("--rbd <pool[/image]>", "as a Ceph image; its name is that of the disk by default")
    .option("--size <size>", "of the Ceph image, as 10G")
    .addOption(new Option("--file-system <type>", "default: ext4").choices(FILE_SYSTEMS))
    .action(createImage);
}
