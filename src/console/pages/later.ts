/** These pages are loaded together when the first of them is opened, to keep the first page small. */

export { List as UsersList, One as UsersOne } from "./access/users.tsx";
export { View as BackupsView } from "./backups/view.tsx";
export { List as BackupList } from "./cluster/backup.tsx";
export { List as DatabaseList } from "./cluster/database.tsx";
export { List as DomainList } from "./cluster/domain.tsx";
export { List as AlertsList, One as AlertsOne } from "./events/alerts.tsx";
export { View as OpenFilesView } from "./shares/open-files.tsx";
export { List as SharesList, One as SharesOne } from "./shares/shares.tsx";
export { List as ShareUsersList } from "./shares/users.tsx";
export { List as DisksList, One as DisksOne } from "./storage/disks.tsx";
export { List as IscsiList } from "./storage/iscsi.tsx";
export { List as PoolsList, One as PoolsOne } from "./storage/pools.tsx";
export { List as VolumesList, One as VolumesOne } from "./storage/volumes.tsx";
export { List as ValidationList } from "./validation/view.tsx";
export { List as ImagesList } from "./vms/images.tsx";
export { One as VmOne } from "./vms/vm.tsx";
