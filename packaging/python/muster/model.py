"""The objects of a cluster. Made by `npm run docs` from src/automation/declaration.ts; do not edit."""

from .objects import Collection, Root, Thing


class Cluster(Root):
    """A cluster."""

    _asks = "cluster show"
    _field = None

    @property
    def Name(self):
        """Its name."""
        return self._read("name")

    @Name.setter
    def Name(self, value):
        self._change(("cluster set", "name"), value)

    @property
    def State(self):
        """Active, or Waiting when the responding node is in no active view."""
        return self._read("state")

    @property
    def Problems(self):
        """Descriptions of current problems."""
        return self._read("problems")

    @property
    def Version(self):
        """The version of Muster on the responding node."""
        return self._read("answeredBy.version")

    @property
    def QuorumType(self):
        """NodeMajority or NodeAndWitnessMajority."""
        return self._read("type", "quorum show")

    @property
    def QuorumWitness(self):
        """The witness; None = there is none."""
        return self._read("witness", "quorum show")

    @property
    def Domain(self):
        """Its domain and its account there; None = there is none."""
        return self._read("joined", "cluster domain")

    @property
    def UpdateOptions(self):
        """The stored options of update runs."""
        return self._read("properties", "update status")

    @property
    def UpdateRun(self):
        """The update run or scan in progress, or else the last run; None = there is none."""
        return self._read("run", "update status")

    @property
    def BackupStatus(self):
        """The targets and jobs of backups, and each role's last backup."""
        return self._read("", "backup status")

    @property
    def BackupList(self):
        """The complete backups in all targets, and the targets that could not be read. It runs
        restic."""
        return self._read("", "backup list")

    @property
    def CommonProperties(self):
        """Properties of the cluster."""
        return self._bag("properties", ("cluster set", "properties"))

    @property
    def Nodes(self):
        """All nodes."""
        return Collection(self, Node, "node list", deletes="Evict")

    @property
    def ResourceGroups(self):
        """All roles. CreateItem(name, properties, preferredOwners) makes one."""
        return Collection(
            self,
            ResourceGroup,
            "role list",
            creates=["role create", ["name", "properties", "preferredOwners"]],
            deletes="Delete",
        )

    @property
    def Resources(self):
        """All resources. CreateItem(name, type, group, privateProperties, dependency) makes one."""
        return Collection(
            self,
            Resource,
            "resource list",
            creates=["resource create", ["name", "type", "group", "privateProperties", "dependency"]],
            deletes="Delete",
        )

    @property
    def ResourceTypes(self):
        """The types that resources can have."""
        return Collection(self, ResourceType, "type list")

    @property
    def Disks(self):
        """All cluster disks. CreateItem(name, disk, fileSystem, force, driver) makes one."""
        return Collection(
            self,
            Disk,
            "disk list",
            creates=["disk add", ["name", "disk", "fileSystem", "force", "driver"]],
            deletes="Delete",
        )

    @property
    def FileServers(self):
        """All file servers."""
        return Collection(self, FileServer, "share list")

    @property
    def SharedVolumes(self):
        """All shared volumes. CreateItem(name, disk, cephfs, cephUser, cephConf, network) makes
        one."""
        return Collection(
            self,
            SharedVolume,
            "volume list",
            creates=["volume add", ["name", "disk", "cephfs", "cephUser", "cephConf", "network"]],
            deletes="Delete",
        )

    @property
    def VirtualMachines(self):
        """All virtual machines. CreateItem(name, volume, image, sizeBytes, memoryMib,
        processors, bridges, sshKeys) makes one."""
        return Collection(
            self,
            VirtualMachine,
            "vm list",
            creates=["vm create", ["name", "volume", "image", "sizeBytes", "memoryMib", "processors", "bridges", "sshKeys"]],
            deletes="Delete",
        )

    @property
    def Networks(self):
        """The subnets that nodes share."""
        return Collection(self, Network, "network list")

    @property
    def NetInterfaces(self):
        """The adapters of all nodes."""
        return Collection(self, NetInterface, "interface list")

    def JoinDomain(self, domain, user, password, name=None, ou=None):
        """Give the cluster a computer account in Active Directory, or repair that account.
        `domain`: its name in DNS. `user`: someone who may create the computer object, or has
        full control of a prestaged one. `password`: it is not stored. `name`: of the account, at
        most 15 characters; default: the name of the cluster. `ou`: where a new computer object
        goes, as OU=Servers,DC=example,DC=org."""
        return self._run(
            "cluster join-domain",
            {"domain": domain, "user": user, "password": password, "name": name, "ou": ou},
        )

    def LeaveDomain(self, force=None):
        """Remove the cluster's name from DNS, and forget its computer account. `force`: do not
        contact the domain: the account and the DNS record stay as they are."""
        return self._run("cluster leave-domain", {"force": force})

    def ChangeDomainPassword(self):
        """Change the password of the cluster's computer account now. This happens every 30 days
        anyway."""
        return self._run("cluster change-domain-password", {})

    def Validate(self, fix=None):
        """Validate the cluster, and return the report. `fix`: make the repairs that findings
        name."""
        return self._run("cluster validate", {"fix": fix})

    def ImportVirtualMachine(self, xml, name=None, path=None, acceptedLosses=None):
        """Take a stopped domain over from libvirt, with its disks where they are. `xml`:
        libvirt's domain XML; the command line also takes the name of a domain. `name`: default:
        the domain's name. `path`: a directory on shared storage for its saved memory; default:
        the volume of its disks. `acceptedLosses`: a kind of loss to accept, so that the domain
        is imported anyway."""
        return self._run(
            "vm import",
            {"xml": xml, "name": name, "path": path, "acceptedLosses": acceptedLosses},
        )

    def SetUpdateOptions(self, properties=None):
        """Set the options of all later update runs, and their schedule. `properties`:
        properties, as NAME=VALUE."""
        self._run("update set", {"properties": properties})

    def StartUpdateScan(self, properties=None):
        """Preview an update run: what would be installed and restarted, and where roles would be
        meanwhile. `properties`: options for this time only, as NAME=VALUE."""
        self._run("update scan", {"properties": properties})

    def StartUpdateRun(self, properties=None):
        """Update the nodes one after the other, while their roles run on the others.
        `properties`: options for this time only, as NAME=VALUE."""
        self._run("update run", {"properties": properties})

    def StopUpdateRun(self):
        """Stop the update run; a node that has begun to install is finished first."""
        self._run("update stop", {})

    def UpgradeFunctionalLevel(self):
        """Raise the functional level when all nodes run the new release; afterwards no node can
        be downgraded."""
        self._run("cluster upgrade", {})


class Node(Thing):
    """A node."""

    _asks = "node show"
    _field = "node"

    @property
    def Name(self):
        """Its name."""
        return self._read("name")

    @property
    def NodeID(self):
        """Its number."""
        return self._read("id")

    @property
    def State(self):
        """Up, Down, Paused, Joining or StateUnknown."""
        return self._read("state")

    @property
    def Reason(self):
        """Why it is in this state, as a sentence."""
        return self._read("reason.text")

    @property
    def CommonProperties(self):
        """Properties of the node."""
        return self._bag("properties", ("node set", "properties"))

    @property
    def ResourceGroups(self):
        """The roles that it owns."""
        return Collection(self, ResourceGroup, "role list", reads="groups")

    @property
    def NetInterfaces(self):
        """Its adapters."""
        return Collection(self, NetInterface, "interface list", where="node")

    def Pause(self, timeout=None):
        """Keep new roles off a node; its current roles stay. Waits up to `timeout` seconds, and
        returns True if it is still pending."""
        return self._call("node pause", {}, timeout)

    def Drain(self, target=None, timeout=None):
        """Move all roles off a node, and pause it. `target`: the preferred target node. Waits up
        to `timeout` seconds, and returns True if it is still pending."""
        return self._call("node drain", {"target": target}, timeout)

    def Resume(self, failback=None, timeout=None):
        """Let a node host roles again. `failback`: whether the roles that were drained come
        back. Waits up to `timeout` seconds, and returns True if it is still pending."""
        return self._call("node resume", {"failback": failback}, timeout)

    def Evict(self, force=None):
        """Remove a node from the cluster, with its vote and owner list entries. `force`: even if
        it is down or not drained. This also replaces the cluster's keys and root token."""
        self._run("node remove", {"force": force})


class ResourceGroup(Thing):
    """A role: resources that run together on one node."""

    _asks = "role show"
    _field = "group"

    @property
    def Name(self):
        """Its name."""
        return self._read("name")

    @Name.setter
    def Name(self, value):
        self._change(("role set", "name"), value)

    @property
    def State(self):
        """Online, Offline, Failed, PartialOnline, Pending or StateUnknown."""
        return self._read("state")

    @property
    def Reason(self):
        """Why it is in this state, as a sentence."""
        return self._read("reason.text")

    @property
    def OwnerNode(self):
        """The node that has it; None = there is none."""
        return self._one(Node, "ownerNode")

    @property
    def CommonProperties(self):
        """Properties of the role."""
        return self._bag("properties", ("role set", "properties"))

    @property
    def Resources(self):
        """Its resources. CreateItem(name, type, privateProperties, dependency) makes one."""
        return Collection(
            self,
            Resource,
            "resource list",
            reads="resources",
            creates=["resource create", ["name", "type", "privateProperties", "dependency"]],
            deletes="Delete",
        )

    @property
    def Disks(self):
        """Its disks."""
        return Collection(self, Disk, "disk list", where="role")

    @property
    def IscsiTargets(self):
        """The targets of its iSCSI Target Server. CreateItem(target, initiators, iqn, chapUser,
        chapSecret, mutualUser, mutualSecret, chap) makes one."""
        return Collection(
            self,
            IscsiTarget,
            "iscsi list",
            where="role",
            is_per_role=True,
            creates=["iscsi target add", ["target", "initiators", "iqn", "chapUser", "chapSecret", "mutualUser", "mutualSecret", "chap"]],
            deletes="Delete",
        )

    @property
    def PreferredOwnerNodes(self):
        """The nodes it prefers, best first."""
        return Collection(
            self,
            Node,
            "node list",
            reads="preferredOwners",
            changes=("role set", "preferredOwners"),
        )

    def Online(self, node=None, timeout=None):
        """Bring a role online. `node`: the node; without it, its owner. Waits up to `timeout`
        seconds, and returns True if it is still pending."""
        return self._call("role start", {"node": node}, timeout)

    def Offline(self, timeout=None):
        """Take a role offline. Waits up to `timeout` seconds, and returns True if it is still
        pending."""
        return self._call("role stop", {}, timeout)

    def Move(self, node=None, timeout=None):
        """Move a role to another node. `node`: the target node; default: the best other node.
        Waits up to `timeout` seconds, and returns True if it is still pending."""
        return self._call("role move", {"node": node}, timeout)

    def Delete(self, force=None):
        """Delete a role and its resources. `force`: even if it is online."""
        self._run("role delete", {"force": force})

    def JoinDomain(self, ou=None):
        """Give a file server a computer account in the cluster's domain, or repair it. This
        restarts the server. `ou`: where a new computer object goes, as
        OU=Servers,DC=example,DC=org."""
        return self._run("role join-domain", {"ou": ou})

    def LeaveDomain(self, force=None):
        """Disable the computer account of a file server, and remove its name from DNS. This
        restarts the server. `force`: do not contact the domain: the account and the DNS record
        stay as they are."""
        return self._run("role leave-domain", {"force": force})


class Resource(Thing):
    """A resource: a part of a role."""

    _asks = "resource show"
    _field = "resource"

    @property
    def Name(self):
        """Its name."""
        return self._read("name")

    @Name.setter
    def Name(self, value):
        self._change(("resource set", "name"), value)

    @property
    def State(self):
        """Online, Offline, Failed, OnlinePending, OfflinePending and others."""
        return self._read("state")

    @property
    def Reason(self):
        """Why it is in this state, as a sentence."""
        return self._read("reason.text")

    @property
    def TypeName(self):
        """The name of its type."""
        return self._read("type")

    @property
    def Type(self):
        """Its type."""
        return self._one(ResourceType, "type")

    @property
    def Group(self):
        """Its role."""
        return self._one(ResourceGroup, "group")

    @property
    def OwnerNode(self):
        """The node that has it; None = there is none."""
        return self._one(Node, "ownerNode")

    @property
    def DependencyExpression(self):
        """What it needs: [a] and ([b] or [c]); empty = nothing."""
        return self._read("dependency")

    @DependencyExpression.setter
    def DependencyExpression(self, value):
        self._change(("resource depend", "dependency"), value)

    @property
    def CommonProperties(self):
        """Properties that every resource has."""
        return self._bag("properties", ("resource set", "properties"))

    @property
    def PrivateProperties(self):
        """Properties that its type has."""
        return self._bag("privateProperties", ("resource set", "privateProperties"))

    @property
    def Dependents(self):
        """The resources that need it."""
        return Collection(self, Resource, "resource list", reads="dependents")

    @property
    def PossibleOwnerNodes(self):
        """The nodes that may run it."""
        return Collection(
            self,
            Node,
            "node list",
            reads="possibleOwners",
            changes=("resource set", "possibleOwners"),
        )

    def Online(self, timeout=None):
        """Bring a resource online, with what it depends on. Waits up to `timeout` seconds, and
        returns True if it is still pending."""
        return self._call("resource start", {}, timeout)

    def Offline(self, timeout=None):
        """Take a resource offline, with what depends on it. Waits up to `timeout` seconds, and
        returns True if it is still pending."""
        return self._call("resource stop", {}, timeout)

    def Fail(self):
        """Simulate a failure; it counts like a real one."""
        self._run("resource fail", {})

    def ChangeResourceGroup(self, group):
        """Move an offline resource, with its dependencies and dependents, to another role.
        `group`: the role."""
        self._run("resource move", {"group": group})

    def Delete(self, force=None):
        """Delete a resource. `force`: even if it is online."""
        self._run("resource delete", {"force": force})


class ResourceType(Thing):
    """A type of resources."""

    _asks = "type show"
    _field = "type"

    @property
    def Name(self):
        """Its name."""
        return self._read("name")

    @property
    def Description(self):
        """What it is for."""
        return self._read("description")

    @property
    def CommonProperties(self):
        """Properties of the type."""
        return self._bag("properties", None)

    @property
    def Resources(self):
        """The resources of this type."""
        return Collection(self, Resource, "resource list", where="type")


class Disk(Thing):
    """A cluster disk."""

    _asks = "disk list"
    _field = "resource"

    @property
    def Name(self):
        """Its name."""
        return self._read("name")

    @property
    def DiskId(self):
        """What identifies it on every node."""
        return self._read("id")

    @property
    def Driver(self):
        """How a former owner is kept from writing."""
        return self._read("driver")

    @property
    def State(self):
        """The state of its resource."""
        return self._read("state")

    @property
    def Reason(self):
        """Why it is in this state, as a sentence."""
        return self._read("reason")

    @property
    def FileSystem(self):
        """ext4 or xfs."""
        return self._read("fileSystem")

    @property
    def MountPoint(self):
        """Where its owner mounts it; empty = nowhere."""
        return self._read("mountPoint")

    @property
    def Resource(self):
        """Its resource, which starts, stops and moves it."""
        return self._one(Resource, "name")

    @property
    def Group(self):
        """Its role."""
        return self._one(ResourceGroup, "role")

    @property
    def OwnerNode(self):
        """The node that has it; None = there is none."""
        return self._one(Node, "ownerNode")

    @property
    def ReachedBy(self):
        """The nodes that reach it."""
        return Collection(self, Node, "node list", reads="reachedBy")

    def Grow(self, sizeBytes=None):
        """Enlarge a disk, or use the space that was added to it at the storage. Its role keeps
        running. `sizeBytes`: for a disk of a pool or a Ceph image: its new size, such as 20G."""
        return self._run("disk grow", {"sizeBytes": sizeBytes})

    def ReplaceCopy(self, copy, force=None):
        """Replace or rebuild one copy of a replicated disk. Its role keeps running. `copy`: the
        new copy, as NODE:DEVICE, or in a pool as NODE; naming a present copy rebuilds it.
        `force`: use the new device even if it holds data, which is lost."""
        return self._run("disk replace", {"copy": copy, "force": force})

    def Format(self, force=None):
        """Create the file system of a cluster disk that lacks it, at its next start. `force`:
        format it even if it is not empty."""
        self._run("disk format", {"force": force})

    def TakeOver(self):
        """Take a cluster disk from whatever holds it, at its next start."""
        self._run("disk take-over", {})

    def Suspend(self):
        """Put the role of a disk on hold, so that the disk can be unmounted and repaired on its
        owner."""
        self._run("disk maintenance", {})

    def Resume(self):
        """Release the hold of a disk."""
        self._run("disk resume", {})

    def Delete(self):
        """Take it out of the cluster; its data stays."""
        self._run("resource delete", {})


class SharedVolume(Thing):
    """A shared volume."""

    _asks = "volume list"
    _field = "volume"

    @property
    def Name(self):
        """Its name."""
        return self._read("name")

    @property
    def Path(self):
        """Its directory on every node."""
        return self._read("path")

    @property
    def State(self):
        """Active, Paused or Unavailable: the best state that it has on a node."""
        return self._read("state")

    @property
    def Reason(self):
        """Why it is in this state, as a sentence."""
        return self._read("reason")

    @property
    def NodeStates(self):
        """Its state on each node, with the reason."""
        return self._read("nodes")

    @property
    def MaintenanceMode(self):
        """Whether it is in maintenance."""
        return self._read("isInMaintenance")

    @property
    def Size(self):
        """Of its file system, in bytes; None = there is none."""
        return self._read("sizeBytes")

    @property
    def PercentFree(self):
        """How much of that is free; None = there is none."""
        return self._read("freePercent")

    @property
    def OwnerNode(self):
        """Its coordinator; None = there is none."""
        return self._one(Node, "coordinator")

    @property
    def Group(self):
        """Its role, which moves the coordinator."""
        return self._one(ResourceGroup, "role")

    @property
    def Resource(self):
        """Its server; while that is set to offline, it is in maintenance."""
        return self._one(Resource, "server")

    @property
    def Disk(self):
        """Its cluster disk; None = there is none."""
        return self._one(Disk, "disk")

    @property
    def UsedBy(self):
        """The roles that use it."""
        return Collection(self, ResourceGroup, "role list", reads="usedBy")

    def Delete(self):
        """Unmount a volume, and leave its disk unused. Its files are kept."""
        self._run("volume remove", {})


class FileServer(Thing):
    """A file server."""

    _asks = "share list"
    _field = None
    _role_field = "role"

    @property
    def Name(self):
        """Its NetBIOS name."""
        return self._read("name")

    @property
    def ScaleOut(self):
        """Whether all nodes serve it at once."""
        return self._read("isScaleOut")

    @property
    def Shares(self):
        """Its shares, each with its state."""
        return self._read("shares")

    @property
    def Users(self):
        """Its local users."""
        return self._read("users")

    @property
    def Group(self):
        """Its role."""
        return self._one(ResourceGroup, "role")

    @property
    def Resource(self):
        """Its resource."""
        return self._one(Resource, "resource")

    def AddShare(self, share, write=None, read=None, comment=None, rootAccess=None, protocol=None, path=None, timeout=None):
        """Share a directory of a file server. `share`: the share. `write`: who may change files.
        SMB: users, @groups or everyone. NFS: addresses or subnets. `read`: who may only read.
        `comment`: shown to clients that list the shares. `rootAccess`: NFS: root on a client is
        root on the share. `protocol`: default: smb. `path`: on the role's disk or volume;
        default: a directory with the share's name. Waits up to `timeout` seconds, and returns
        True if it is still pending."""
        return self._confirm(
            "share add",
            {"share": share, "write": write, "read": read, "comment": comment, "rootAccess": rootAccess, "protocol": protocol, "path": path},
            timeout,
        )

    def SetShare(self, share, write=None, read=None, comment=None, rootAccess=None, timeout=None):
        """Change who may use a share. `share`: the share. `write`: who may change files. SMB:
        users, @groups or everyone. NFS: addresses or subnets. `read`: who may only read.
        `comment`: shown to clients that list the shares. `rootAccess`: NFS: root on a client is
        root on the share. Waits up to `timeout` seconds, and returns True if it is still
        pending."""
        return self._confirm(
            "share set",
            {"share": share, "write": write, "read": read, "comment": comment, "rootAccess": rootAccess},
            timeout,
        )

    def RemoveShare(self, share, timeout=None):
        """Stop sharing a directory. Its files are kept. `share`: the share. Waits up to
        `timeout` seconds, and returns True if it is still pending."""
        return self._confirm("share remove", {"share": share}, timeout)

    def AddUser(self, user, password, groups=None, timeout=None):
        """Add a local user to a file server. `user`: the user. `password`: only its NT hash is
        sent. `groups`: the user's groups; a new one is created. Waits up to `timeout` seconds,
        and returns True if it is still pending."""
        return self._confirm(
            "share user add",
            {"user": user, "password": password, "groups": groups},
            timeout,
        )

    def SetUser(self, user, password=None, groups=None, timeout=None):
        """Change the password or the groups of a file server's local user. `user`: the user.
        `password`: only its NT hash is sent. `groups`: the user's groups; a new one is created.
        Waits up to `timeout` seconds, and returns True if it is still pending."""
        return self._confirm(
            "share user set",
            {"user": user, "password": password, "groups": groups},
            timeout,
        )

    def RemoveUser(self, user, timeout=None):
        """Remove a local user from a file server and its shares. The user's files are kept.
        `user`: the user. Waits up to `timeout` seconds, and returns True if it is still pending."""
        return self._confirm("share user remove", {"user": user}, timeout)

    def GetSessions(self, file=None, user=None, client=None, share=None):
        """The connected SMB clients, each with its open files. `file`: only clients that have
        this file open; the end of its path is enough. `user`: only this user. `client`: only the
        client with this address. `share`: only this share."""
        return self._run(
            "share clients",
            {"file": file, "user": user, "client": client, "share": share},
        )

    def CloseSessions(self, file=None, user=None, client=None, share=None):
        """Disconnect the SMB clients that match, and return them. That closes all their files in
        the share. `file`: only clients that have this file open; the end of its path is enough.
        `user`: only this user. `client`: only the client with this address. `share`: only this
        share."""
        return self._run(
            "share close",
            {"file": file, "user": user, "client": client, "share": share},
        )


class IscsiTarget(Thing):
    """A target of an iSCSI Target Server."""

    _asks = "iscsi list"
    _field = "target"
    _role_field = "group"

    @property
    def Name(self):
        """Its name in its role."""
        return self._read("name")

    @property
    def TargetIqn(self):
        """Its iSCSI name."""
        return self._read("iqn")

    @property
    def State(self):
        """Online, Pending, Failed or Offline."""
        return self._read("state")

    @property
    def Problem(self):
        """Why it is Failed; None = there is none."""
        return self._read("problem")

    @property
    def Portals(self):
        """Where it listens, as ADDRESS:PORT."""
        return self._read("portals")

    @property
    def Initiators(self):
        """The iSCSI names that may log in."""
        return self._read("initiators")

    @property
    def ChapUser(self):
        """The name that initiators log in with; None = there is none."""
        return self._read("chapUser")

    @property
    def MutualUser(self):
        """The name that it answers with; None = there is none."""
        return self._read("mutualUser")

    @property
    def VirtualDisks(self):
        """Its virtual disks, each with its LUN, WWID and state."""
        return self._read("disks")

    @property
    def Group(self):
        """Its role."""
        return self._one(ResourceGroup, "role")

    @property
    def Resource(self):
        """Its server."""
        return self._one(Resource, "resource")

    def ChangeInitiators(self, addInitiators=None, removeInitiators=None, timeout=None):
        """Change who may log in to an iSCSI target. `addInitiators`: initiators that may log in
        from now on. `removeInitiators`: initiators that lose their sessions and reservations.
        Waits up to `timeout` seconds, and returns True if it is still pending."""
        return self._confirm(
            "iscsi target set",
            {"addInitiators": addInitiators, "removeInitiators": removeInitiators},
            timeout,
        )

    def SetChap(self, chapUser=None, chapSecret=None, mutualUser=None, mutualSecret=None, timeout=None):
        """Require CHAP, or turn it off. `chapUser`: initiators log in with this name and the
        CHAP secret; empty = no CHAP. `chapSecret`: 12 to 255 characters. `mutualUser`: the
        target answers with this name and its secret; empty = no. `mutualSecret`: 12 to 255
        characters. Waits up to `timeout` seconds, and returns True if it is still pending."""
        return self._confirm(
            "iscsi target set",
            {"chapUser": chapUser, "chapSecret": chapSecret, "mutualUser": mutualUser, "mutualSecret": mutualSecret},
            timeout,
        )

    def AddDisk(self, disk, size, thin=None, lun=None, timeout=None):
        """Add a virtual disk to a target. If its file exists on the role's disk, its data is
        kept. `disk`: the virtual disk. `size`: such as 20G. `thin`: allocate its space only when
        it is written. `lun`: default: the lowest that is free. Waits up to `timeout` seconds,
        and returns True if it is still pending."""
        return self._confirm(
            "iscsi disk add",
            {"disk": disk, "size": size, "thin": thin, "lun": lun},
            timeout,
        )

    def GrowDisk(self, disk, size, timeout=None):
        """Enlarge a virtual disk while it is in use. `disk`: the virtual disk. `size`: such as
        20G. Waits up to `timeout` seconds, and returns True if it is still pending."""
        return self._confirm("iscsi disk grow", {"disk": disk, "size": size}, timeout)

    def RemoveDisk(self, disk, timeout=None):
        """Remove a virtual disk from its target. Its file is kept. `disk`: the virtual disk.
        Waits up to `timeout` seconds, and returns True if it is still pending."""
        return self._confirm("iscsi disk remove", {"disk": disk}, timeout)

    def Delete(self):
        """Remove an iSCSI target that has no virtual disks."""
        self._run("iscsi target remove", {})


class VirtualMachine(Thing):
    """A virtual machine."""

    _asks = "vm show"
    _field = "group"

    @property
    def Name(self):
        """Its name, which is that of its role."""
        return self._read("name")

    @property
    def State(self):
        """The state of its resource."""
        return self._read("state")

    @property
    def Reason(self):
        """Why it is in this state, as a sentence."""
        return self._read("reason.text")

    @property
    def Hardware(self):
        """Its memory, processors, disks and networks."""
        return self._read("hardware")

    @property
    def RestartPending(self):
        """Changes that are not in force yet."""
        return self._read("restartPending")

    @property
    def OwnerNode(self):
        """The node that has it; None = there is none."""
        return self._one(Node, "ownerNode")

    @property
    def Group(self):
        """Its role."""
        return self._one(ResourceGroup, "name")

    @property
    def Resource(self):
        """Its resource, which has all its settings."""
        return self._one(Resource, "resource")

    def Start(self, node=None, timeout=None):
        """Bring a role online. `node`: the node; without it, its owner. Waits up to `timeout`
        seconds, and returns True if it is still pending."""
        return self._call("role start", {"node": node}, timeout)

    def Stop(self, mode=None, timeout=None):
        """Take a role offline. `mode`: how a virtual machine is stopped, instead of by its
        OfflineAction. Waits up to `timeout` seconds, and returns True if it is still pending."""
        return self._call("role stop", {"mode": mode}, timeout)

    def Move(self, node=None, migration=None, timeout=None):
        """Move a role to another node. `node`: the target node; default: the best other node.
        `migration`: how a virtual machine moves; without it, live or else quick. Waits up to
        `timeout` seconds, and returns True if it is still pending."""
        return self._call("role move", {"node": node, "migration": migration}, timeout)

    def SetHardware(self, memoryMib=None, processors=None, cpuModel=None):
        """Change the hardware of a virtual machine: devices and media at once, if it runs.
        `memoryMib`: such as 512M or 4G; a new machine has 1G. `processors`: a new machine has 1.
        `cpuModel`: a named model of QEMU; a new machine has the best that all nodes support."""
        return self._run(
            "vm set",
            {"memoryMib": memoryMib, "processors": processors, "cpuModel": cpuModel},
        )

    def AddDisk(self, addDiskBytes=None, attachDisk=None, addSharedDisk=None):
        """Add a disk, at once if the guest allows it, or else at the next start. `addDiskBytes`:
        the size of a new, empty disk, such as 20G. `attachDisk`: an existing file or
        rbd:POOL/IMAGE, with ,format=qcow2|raw. `addSharedDisk`: a virtual disk of Muster's iSCSI
        target, as DISK or ROLE/DISK, or an iscsi:// URL."""
        return self._run(
            "vm set",
            {"addDiskBytes": addDiskBytes, "attachDisk": attachDisk, "addSharedDisk": addSharedDisk},
        )

    def RemoveDisk(self, removeDisk=None):
        """Remove a disk, at once if the guest allows it, or else at the next start.
        `removeDisk`: the name of a disk; its data is kept."""
        return self._run("vm set", {"removeDisk": removeDisk})

    def AddNetwork(self, addNetwork=None):
        """Add a network adapter, at once if the guest allows it, or else at the next start.
        `addNetwork`: the bridge of a new adapter."""
        return self._run("vm set", {"addNetwork": addNetwork})

    def RemoveNetwork(self, removeNetwork=None):
        """Remove a network adapter, at once if the guest allows it, or else at the next start.
        `removeNetwork`: the name of an adapter, such as net1."""
        return self._run("vm set", {"removeNetwork": removeNetwork})

    def SetIso(self, iso=None):
        """Change its medium, at once if the guest allows it, or else at the next start. `iso`:
        an installation medium: a name in the library, or a path that all nodes have."""
        return self._run("vm set", {"iso": iso})

    def ResizeDisk(self, sizeBytes, disk=None):
        """Grow a disk of a virtual machine, running or stopped. `sizeBytes`: the new size, such
        as 40G. `disk`: its name, if there are several."""
        return self._run("vm resize", {"sizeBytes": sizeBytes, "disk": disk})

    def GetSnapshots(self):
        """Its snapshots, oldest first."""
        return self._run("vm snapshot list", {})

    def CreateSnapshot(self, snapshot):
        """Take a snapshot of all disks of a virtual machine at one instant, running or stopped.
        `snapshot`: the name of the snapshot."""
        return self._run("vm snapshot create", {"snapshot": snapshot})

    def RevertToSnapshot(self, snapshot):
        """Return the disks of a stopped virtual machine to a snapshot. Later data and saved
        memory are lost. `snapshot`: the name of the snapshot."""
        return self._run("vm snapshot revert", {"snapshot": snapshot})

    def DeleteSnapshot(self, snapshot):
        """Delete a snapshot. The disks stay as they are. `snapshot`: the name of the snapshot."""
        return self._run("vm snapshot delete", {"snapshot": snapshot})

    def Export(self):
        """Its hardware as libvirt's domain XML."""
        return self._run("vm export", {})

    def Delete(self, deleteFiles=None):
        """Delete a virtual machine that is off. By default its disks are kept. `deleteFiles`:
        also delete the disks that Muster created for it, with their snapshots."""
        return self._run("vm delete", {"deleteFiles": deleteFiles})


class Network(Thing):
    """A network: a subnet that nodes share."""

    _asks = "network show"
    _field = "network"

    @property
    def Name(self):
        """Its name."""
        return self._read("name")

    @Name.setter
    def Name(self, value):
        self._change(("network set", "name"), value)

    @property
    def NetworkID(self):
        """Its id."""
        return self._read("id")

    @property
    def State(self):
        """Up, Partitioned, Down, Unavailable or StateUnknown."""
        return self._read("state")

    @property
    def CommonProperties(self):
        """Properties of the network."""
        return self._bag("properties", ("network set", "properties"))

    @property
    def NetInterfaces(self):
        """Its adapters."""
        return Collection(self, NetInterface, "interface list", reads="interfaces")


class NetInterface(Thing):
    """An adapter of a node."""

    _asks = "interface list"
    _field = None

    @property
    def Name(self):
        """Its name: node - adapter."""
        return self._read("name")

    @property
    def State(self):
        """Up, Unreachable, Failed, Unavailable or StateUnknown."""
        return self._read("state")

    @property
    def Addresses(self):
        """Its addresses."""
        return self._read("addresses")

    @property
    def Node(self):
        """Its node."""
        return self._one(Node, "node")

    @property
    def Network(self):
        """Its network."""
        return self._one(Network, "network")

    @property
    def CommonProperties(self):
        """Properties of the adapter."""
        return self._bag("properties", None)
