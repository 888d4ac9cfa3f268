import { parseSync, Visitor } from "oxc-parser";
import type { TemplateLiteral } from "oxc-parser";

/** Finds offered commands that get a value without the builders `muster` and `sh` of src/model/text/quote.ts. */

/** The other programs that advice names, or may come to name. */
export const PROGRAMS = `
  apt apt-get blkdiscard cat cd ceph chattr chgrp chmod chown cp curl df dig dmsetup dnf dpkg dpkg-reconfigure
  drbdadm du e2fsck echo ethtool findmnt fsck fuser install ip iscsiadm journalctl kill kinit ln ls lvextend
  lvremove lvs mariadb mkdir modprobe mount multipath mv nft openssl pg_ctlcluster ping podman psql qemu-img rbd
  restic rm rmdir rsync runuser scp setfacl sg_persist smbclient ssh sudo sysctl systemctl tar touch tsig-keygen
  umount useradd usermod vgcreate virsh wipefs`
  .trim()
  .split(/\s+/);

/** Where a command begins. Labels of keys begin with the program's name too, but not with one of its nouns. */
export function commandStart(nouns: readonly string[], programs: readonly string[]): RegExp {
  const own = String.raw`(?<![\w./=-])muster (?=(?:${nouns.join("|")})(?![\w-]))`;
  const others = programs.map((name) => String.raw`(?<=^|: |&& |\(|[Rr]un )${name} `);
  return new RegExp([own, ...others].join("|"), "g");
}

/** Where the sentence or the shell continues after it. */
export const COMMAND_END =
  /[.,:;?](?= |\\n|$)| ?\\n| \(|\)| &&| \|| {2}|\\`|'(?![\w-])| (?:on|or|and|to|as|for|first|if|shows) /;

/** A script that we run ourselves, or a report on a program. */
const NOT_OFFERED = /\n|"\$\w|\(ssh exited|^\S+ (x x: |(x )?(has )?(failed|exited|could not))/;

/** The offsets of the templates that build a command themselves. */
export function handMadeCommands(
  file: string,
  source: string,
  nouns: readonly string[],
  programs = PROGRAMS,
): number[] {
  const starts = commandStart(nouns, programs);
  const found: number[] = [];
  const tagged = new Set<TemplateLiteral>();
  new Visitor({
    TaggedTemplateExpression: ({ quasi }) => void tagged.add(quasi),
    TemplateLiteral(node) {
      const parts = node.quasis.map(({ value }) => value.raw);
      const isOpenAfter = (count: number): boolean => {
        const text = parts.slice(0, count).join("x");
        const start = [...text.matchAll(starts)].at(-1);
        // The value follows, so the end of this part is not the end of a sentence.
        return start !== undefined && !COMMAND_END.test(`${text.slice(start.index)}x`);
      };
      if (tagged.has(node) || NOT_OFFERED.test(parts.join("x"))) return;
      if (node.expressions.some((_, at) => isOpenAfter(at + 1))) found.push(node.start);
    },
  }).visit(parseSync(file, source).program);
  return found;
}
