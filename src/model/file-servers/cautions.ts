import { isInside, parseSubnet } from "../networks/subnets.ts";
import { EVERYONE, isBelow } from "./settings.ts";
import type { Share, ShareUser } from "./settings.ts";

type Rights = Pick<Share, "name" | "protocol" | "path" | "write" | "read">;

interface Server {
  readonly shares: readonly Rights[];
  readonly users: readonly Pick<ShareUser, "name" | "groups">[];
}

/** Sentences about rights that a share's own lists do not show. Such a share may be intended, so it is not refused. */
export function cautionsOf(share: Rights, { shares, users }: Server): string[] {
  const covers = (writer: string, reader: string): boolean =>
    writer === reader ||
    (share.protocol === "nfs"
      ? coversClient(writer, reader)
      : writer === EVERYONE ||
        users.some(({ name, groups }) => name === reader && groups.some((group) => `@${group}` === writer)));
  const writing = share.read.flatMap((reader) => {
    const writer = share.write.find((one) => covers(one, reader));
    return writer === undefined ? [] : [`${reader} can still write, because --write has ${writer}.`];
  });
  const overlapping = shares
    .filter(({ name, path }) => name !== share.name && (path === share.path || areNested(path, share.path)))
    .map(({ name }) => `Its files, or some of them, are also in share '${name}', which has its own permissions.`);
  return [...writing, ...overlapping];
}

const areNested = (one: string, other: string): boolean => isBelow(one, other) || isBelow(other, one);

function coversClient(writer: string, reader: string): boolean {
  const subnet = parseSubnet(writer);
  const [address = "", length = "128"] = reader.split("/");
  return subnet !== null && subnet.length <= Number(length) && isInside(address, subnet.prefix);
}
