import { Option } from "commander";
import type { Command as Program } from "commander";
import { FILE_SYSTEMS } from "../../model/disks.ts";
import { invalid } from "../../model/errors.ts";
import { changing } from "../common.ts";
import { createReplicated } from "./disk-copies.ts";
import type { CreateReplicatedOptions } from "./disk-copies.ts";
import { createImage, withCephOptions } from "./disk-create-rbd.ts";
import type { CreateImageOptions } from "./disk-create-rbd.ts";

const OF_CEPH = ["rbd", "size", "cephUser", "cephConf"];

/** `muster disk create`: cluster disks whose storage Muster sets up. */
export function createCommand(disk: Program): void {
  withCephOptions(changing(disk.command("create").argument("<name>")))
    .description("Create a replicated disk or a Ceph image, format it, and make it a cluster disk")
    .addOption(
      new Option("--copy <node:device>", "replicate it with DRBD; give this twice, as n1:/dev/sdb")
        .argParser((word, earlier: readonly string[] = []) => [...earlier, word])
        .conflicts(OF_CEPH),
    )
    .addOption(
      new Option("--network <names>", "for the replication, in this order: A,B; default: the links").conflicts(OF_CEPH),
    )
    .addOption(new Option("--force", "erase what is on the devices").conflicts(OF_CEPH))
    .option("--rbd <pool[/image]>", "as a Ceph image; its name is that of the disk by default")
    .option("--size <size>", "of the Ceph image, as 10G")
    .addOption(new Option("--file-system <type>", "default: ext4").choices(FILE_SYSTEMS))
    .action((name: string, options: Partial<CreateReplicatedOptions & CreateImageOptions>) => {
      if (options.copy !== undefined) return createReplicated(name, { ...options, copy: options.copy });
      if (options.rbd !== undefined) return createImage(name, { ...options, rbd: options.rbd });
      throw invalid("--copy", "give --copy NODE:DEVICE twice, or --rbd POOL with --size");
    });
}
