# A file server and an iSCSI target on a pool of three nodes.
# The files in secrets/ each hold one password. Keep them out of git.
version: 3
pools:
  main: { devices: [n1:/dev/sdb, n2:/dev/sdb, n3:/dev/sdb] }
roles:
  files:
    template: file-server
    size: 50G
    address: 10.0.0.61
    users:
      alice: { password: { file: secrets/alice }, groups: [hr] }
    shares:
      docs: { write: [everyone], comment: For everyone }
      hr: { write: ["@hr"] }
      builds: { protocol: nfs, write: [10.0.0.0/24] }
  san:
    template: iscsi-target
    size: 30G
    address: 10.0.0.62
    iscsi-targets:
      hosts:
        initiators: ["iqn.2026-01.org.example:host1"]
        chap-user: host1
        chap-secret: { file: secrets/chap }
    iscsi-disks:
      data: { target: hosts, size: 20G }
    resources:
      san-data: { properties: { MountOptions: noatime } }
