import type { CommandOf } from "../../model/commands/index.ts";
import { invalid, notEmpty } from "../../model/errors.ts";
import { driversOf, fileSystemIn, findShared, whyUnavailable } from "../../model/storage/disk-choice.ts";
import { describeContent } from "../../model/storage/disks.ts";
import type { DiskDriverName, DisksOfNode, FileSystem } from "../../model/storage/disks.ts";

/** From what the nodes see and what an administrator typed to the command that adds a disk. */

export interface DiskRequest {
  readonly name: string;
  /** Its id, or the path of its device on a node. */
  readonly disk: string;
  readonly driver?: DiskDriverName | undefined;
  readonly fileSystem?: FileSystem | undefined;
  /** Format it, whatever is on it. */
  readonly force?: boolean | undefined;
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT */
export function commandToAdd(nodes: readonly DisksOfNode[], request: DiskRequest): CommandOf<"disk.add"> {
  const disk = findShared(nodes, request.disk);
  const problem = whyUnavailable(disk);
  if (problem !== null) throw invalid("disk", problem);
  const able = driversOf(disk);
  const driver = request.driver ?? able[0];
  if (driver === undefined || !able.includes(driver))
    throw invalid("--driver", `this disk can be used with: ${able.join(", ") || "no driver"}`);
  const { name, fileSystem, force } = request;
  const { content } = disk.sightings[0]!;
  const command = { verb: "disk.add", name, id: disk.id, driver } as const;
  if (force === true || content.kind === "empty")
    return { ...command, ...(fileSystem && { fileSystem }), ...(force === true && { force }) };
  const kept = fileSystemIn(content);
  if (content.kind !== "signature" || kept === undefined || (fileSystem ?? kept) !== kept)
    throw notEmpty("disk", `it holds ${describeContent(content)}`, "erase that and format the disk");
  return { ...command, fileSystem: kept, uuid: content.uuid };
}
