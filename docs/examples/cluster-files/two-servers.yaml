# Two servers with an empty disk each, and a witness: a database, a wiki, a guest and their backups.
# Put a cloud image and your public key beside this file.
version: 3
pools:
  main: { devices: [n1:/dev/sdb, n2:/dev/sdb] }
roles:
  db: { template: postgresql, size: 20G, address: 10.0.0.70 }
  wiki: { compose: wiki/compose.yaml, size: 10G, address: 10.0.0.71 }
vms:
  web: { image: debian.qcow2, size: 20G, memory: 1G, bridge: br0, ssh-key: admin.pub }
backups:
  targets:
    # If vault.txt does not exist, a password is generated and written to it.
    vault: { repository: "sftp:backups@10.0.0.3:/office", password: { file: vault.txt } }
  jobs:
    nightly: { all: true, at: "02:00", keep-daily: 7 }
