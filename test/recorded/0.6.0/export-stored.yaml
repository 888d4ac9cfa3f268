version: 2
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
roles:
  Available Storage:
    online: false
    properties:
      GroupType: 2
  clock:
    preferredOwners: [n2]
    properties:
      GroupType: 107
    resources:
      clock program:
        type: Generic Application
        properties:
          CommandLine: sleep infinity
          CurrentDirectory: /
          Environment: [LICENSE=(set)]
  db:
    preferredOwners: [n1]
    resources:
      data:
        type: Physical Disk
        properties:
          DiskDriver: plain
          DiskId: file:/tmp/muster-recorded/data.disk
          FileSystemUuid: 962a2938-3d97-4c50-8a3c-359d26e2c129
          MountPoint: /srv/data
      db address:
        type: IP Address
        properties:
          Address: 10.77.0.70
      db database:
        type: Generic Application
        needs: "[db address] and [data]"
        properties:
          WritesOnlyToDisks: "yes"
          CommandLine: /usr/lib/postgresql/15/bin/postgres -D "%DATA%" -k "%DATA%" -h %ADDRESS% -p %PORT% -c
            recovery_init_sync_method=syncfs
          CurrentDirectory: /
          DataDirectory: /srv/data/postgresql
          DatabaseServer: postgresql
          HealthCheckCommand: /usr/lib/postgresql/15/bin/psql -X -h "%DATA%" -p %PORT% -c "select 1" postgres
          HealthCheckDelay: 1h
          HealthCheckTimeout: 10s
          Port: 5432
          StopSignal: SIGINT
          StopTimeout: 5m
          User: postgres
  files:
    preferredOwners: [n1]
    properties:
      GroupType: 100
    resources:
      files:
        type: Physical Disk
        properties:
          DiskDriver: plain
          DiskId: file:/tmp/muster-recorded/files.disk
          FileSystemUuid: 0e13a667-7cf0-42e8-8b40-5f550794a0d1
          MountPoint: /srv/files
      files address:
        type: IP Address
        properties:
          Address: 10.77.0.61
      files server:
        type: File Server
        needs: "[files address] and [files]"
        properties:
          WritesOnlyToDisks: "yes"
          LastId: 2
          Passwords: [clerk=(set)]
          ServerName: files
          Shares:
            - docs id=2 protocol=smb path=/srv/files/docs write=everyone
          StateDirectory: /srv/files/.file-server
          Users:
            - clerk id=1 passwordVersion=1
  web:
    online: false
    properties:
      GroupType: 111
    resources:
      web machine:
        type: Virtual Machine
        properties:
          CpuModel: Westmere
          CreatedFiles: [/tmp/muster-recorded/guests/web/disk0.qcow2, /tmp/muster-recorded/guests/web]
          Disks:
            - disk0 source=/tmp/muster-recorded/guests/web/disk0.qcow2 format=qcow2 slot=8
          HotPlug: true
          MachineType: pc-q35-7.2
          Memory: 32
          SleepStates: false
          StateDirectory: /tmp/muster-recorded/guests/web
          Uuid: 50d77ac2-0712-496d-b740-fb6605dd45d1
users:
  operator:
    access: Operate
    roles: [clock]
