version: 3
name: lab
properties:
  QuarantineThreshold: 0
networks:
  Network 1:
    properties:
      Role: cluster
  Network 2:
    properties:
      Role: cluster
disks:
  data:
    disk: file:/tmp/muster-recorded/data.disk
    driver: plain
  files:
    disk: file:/tmp/muster-recorded/files.disk
    driver: plain
roles:
  clock:
    preferred-owners: [n2]
    program: sleep infinity
    properties:
      Environment:
        LICENSE: {file: secrets/clock.Environment.LICENSE}
  db:
    template: postgresql-15
    preferred-owners: [n1]
    address: 10.77.0.70
    disk: data
  files:
    template: file-server
    preferred-owners: [n1]
    address: 10.77.0.61
    disk: files
    users:
      clerk:
        password: {file: secrets/files.clerk.password}
    shares:
      docs: {}
vms:
  web:
    memory: 32M
    path: /tmp/muster-recorded/guests
    size: 4M
    online: false
backups:
  targets:
    nas:
      repository: /tmp/muster-recorded/repository
      password: {file: secrets/nas.password}
      verify-days: 0
  jobs:
    nightly:
      all: true
      at: []
users:
  operator:
    access: operate
    roles: [clock]
