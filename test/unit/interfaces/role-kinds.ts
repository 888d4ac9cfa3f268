import { composeOf } from "./container-rows.ts";
import { IMAGE, POOL } from "./file-site.ts";
import type { FileSite } from "./file-site.ts";

/** A command for each kind of role, and what the commands need. */

export const PASSWORD = "secret-of-twelve";

/** ROLE stands for its name, ADDRESS for its address, and FOLDER for the folder of the site. */
export const CREATIONS = [
  "role create ROLE",
  "role create ROLE --address ADDRESS",
  "role create ROLE --address ADDRESS --port 80 --user www Priority=high -- /srv/shop --title 'a b'",
  "role create ROLE --instances all --address ADDRESS Environment=A=b,DB_PASSWORD=secret-one -- /srv/shop",
  "role create ROLE --size 32M --unit redis-server --preferred-owners n2,n1",
  "role create ROLE --address ADDRESS --port 81 --unit nginx",
  "role create ROLE --script /srv/control --user www --volume data",
  "role create ROLE --template postgresql-15 --size 32M --address ADDRESS --port 5444",
  "role create ROLE --template mariadb --disk spare:/var/lib/maria --address ADDRESS",
  "role create ROLE --template postgresql-15 --replicas 1 --address ADDRESS --read-address 192.0.2.99" +
    " --preferred-owners n1,n3",
  "role create ROLE --template postgresql-15 --replicas 2 --address ADDRESS Settings=work_mem=8MB",
  "role create ROLE --template file-server --size 32M --address ADDRESS",
  "role create ROLE --template iscsi-target --size 32M --address ADDRESS",
  `role create ROLE --image ${IMAGE} --size 32M --address ADDRESS --publish 80:8080 --keep /app -- serve --fast`,
  `role create ROLE --image ${IMAGE} --port 80 --volume data`,
  "role create ROLE --compose FOLDER/compose.yaml --variable HOSTS=secret-one --address ADDRESS --size 32M",
  "vm create ROLE --image /srv/debian.qcow2 --size 64M --memory 128M --bridge br0 --vlan 7 --ssh-key FOLDER/key.pub",
  "vm create ROLE --os windows --memory 128M --size 64M --volume data --iso /ClusterStorage/data/a.iso --bridge br0",
  "vm create ROLE --cluster-disk spare --size 16M --cpu Westmere --user-data FOLDER/key.pub",
  "vm create ROLE --path /mnt/guests --disk /mnt/guests/old.qcow2 --kernel /boot/linux --append quiet",
];

export async function prepare(site: FileSite): Promise<void> {
  site.write("compose.yaml", `${composeOf("db", "web")}\n    environment: {HOSTS: "\${HOSTS}"}\n    depends_on: [db]`);
  site.write("key.pub", "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA admin@example.org\n");
  site.write("password", PASSWORD);
  await site.run(POOL, "volume add --name data --size 32M --no-wait", "disk create spare --size 32M");
}
