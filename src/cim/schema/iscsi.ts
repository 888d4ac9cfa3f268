import { invalid } from "../../model/errors.ts";
import { hashText, printHash } from "../../model/hash.ts";
import type { IscsiDiskView, IscsiStatus, IscsiTargetView } from "../../model/storage/iscsi.ts";
import { ask, command } from "./cluster/asking.ts";
import type { CimClass, CimProperty, Namespace, Read } from "./definition.ts";
import { needed, numberOf, property, textOf } from "./parts.ts";

/** The iSCSI Target Server, with the classes that Windows has for it. They never show a CHAP secret. */

const MIB = 1_048_576;
const DiskType = { Fixed: 2, Dynamic: 3 } as const;

type Disk = IscsiDiskView & { readonly target: IscsiTargetView };

/** Two roles may have targets with one name. */
const hostNameOf = ({ role, name }: IscsiTargetView): string => `${role}/${name}`;

/** Windows numbers its disks. This number is the same on every node, and lasts as long as the disk. */
const numberOfDisk = ({ target, serial }: Disk): number =>
  Number.parseInt(printHash(hashText(`${target.iqn} ${serial}`)).slice(0, 8), 16);

const allDisks = async (read: Read): Promise<Disk[]> =>
  (await ask(read, "iscsi list")).flatMap((target) => target.disks.map((disk) => ({ ...disk, target })));

const diskKey: CimProperty<Disk> = {
  ...property("WTD", "uint32", "The number of the disk.", numberOfDisk),
  isKey: true,
};

const state: readonly CimProperty<IscsiStatus>[] = [
  property("State", "string", "Muster extension: Online, Pending, Failed or Offline.", (one) => one.state),
  property("Reason", "string", "Muster extension: why it is Failed.", ({ problem }) => problem),
];

const host: CimClass<IscsiTargetView> = {
  name: "WT_Host",
  about: "An iSCSI target. Its HostName is ROLE/TARGET.",
  properties: [
    { ...property("HostName", "string", "ROLE/TARGET.", hostNameOf), isKey: true },
    property("TargetIQN", "string", "Its iSCSI name.", ({ iqn }) => iqn),
    property("ResourceGroup", "string", "Its role.", ({ role }) => role),
    property("EnableCHAP", "boolean", "Whether initiators need a secret.", ({ chapUser }) => chapUser !== null),
    property("CHAPUserName", "string", "The name that initiators log in with.", ({ chapUser }) => chapUser),
    property("EnableReverseCHAP", "boolean", "Whether it has mutual CHAP.", ({ mutualUser }) => mutualUser !== null),
    property("ReverseCHAPUserName", "string", "The name that it answers with.", ({ mutualUser }) => mutualUser),
    {
      name: "Initiators",
      type: "string",
      isArray: true,
      about: "Muster extension: the iSCSI names that may log in.",
      read: ({ initiators }) => initiators,
    },
    ...state,
  ],
  methods: [
    {
      name: "NewHost",
      about:
        "Adds a target that no initiator may log in to. It requires CHAP, with a generated secret that is not shown.",
      isStatic: true,
      parameters: [needed("HostName", "Its name, without the role."), needed("ResourceGroup", "The role.")],
      asks: (given) => [
        {
          method: "POST",
          path: "/iscsi-targets?wait=false",
          body: {
            group: textOf(given, "ResourceGroup")!,
            target: textOf(given, "HostName")!,
          },
        },
      ],
    },
    {
      name: "RemoveWTDisk",
      about: "Removes a virtual disk. Its file is kept.",
      parameters: [needed("WTD", "The number of the disk.", { type: "uint32" })],
      asks(given, target) {
        const disk = target.disks.find((one) => numberOfDisk({ ...one, target }) === numberOf(given, "WTD"));
        if (disk === undefined) throw invalid("WTD", "the target has no such disk. See WT_LUNMapping");
        return [command({ verb: "iscsi.disk-remove", group: target.role, disk: disk.name })];
      },
    },
  ],
  all: (read) => ask(read, "iscsi list"),
  remove: ({ role, name }) => [command({ verb: "iscsi.target-remove", group: role, target: name })],
};

const disk: CimClass<Disk> = {
  name: "WT_Disk",
  about: "A virtual disk of an iSCSI target.",
  properties: [
    diskKey,
    property("Description", "string", "Its name.", ({ name }) => name),
    property("DevicePath", "string", "Its file on the node that has the role.", ({ file }) => file),
    property("Size", "uint32", "In megabytes.", ({ sizeBytes }) => sizeBytes / MIB),
    {
      name: "Type",
      type: "sint32",
      words: DiskType,
      about: "Dynamic = its space is allocated when it is written.",
      read: ({ isThin }) => (isThin ? DiskType.Dynamic : DiskType.Fixed),
    },
    property("SerialNumber", "string", "As initiators see it.", ({ serial }) => serial),
    property("ResourceGroup", "string", "Its role.", ({ target }) => target.role),
    ...state,
  ],
  methods: [
    {
      name: "Extend",
      about: "Enlarges it.",
      parameters: [needed("AdditionalSizeInMB", "By so many megabytes.", { type: "uint32" })],
      asks(given, { target, name, sizeBytes }) {
        const size = `${sizeBytes / MIB + numberOf(given, "AdditionalSizeInMB")!}M`;
        return [command({ verb: "iscsi.disk-grow", group: target.role, disk: name, size })];
      },
    },
  ],
  all: allDisks,
  remove: ({ target, name }) => [command({ verb: "iscsi.disk-remove", group: target.role, disk: name })],
};

const lunMapping: CimClass<Disk> = {
  name: "WT_LUNMapping",
  about: "Which target has a virtual disk, and as which LUN.",
  properties: [
    { ...property<Disk>("HostName", "string", "The target.", ({ target }) => hostNameOf(target)), isKey: true },
    diskKey,
    property("LUN", "uint32", "Its number in the target.", ({ lun }) => lun),
  ],
  all: allDisks,
};

export const iscsiTarget: Namespace = { name: "root/wmi", classes: [host, disk, lunMapping], associations: [] };
