"""The objects of a cluster. Made by `npm run docs` from src/automation/declaration.ts; do not edit."""

from .objects import Collection, Root, Thing


class Cluster(Root):
    """A cluster."""

    _asks = "cluster show"
    _field = None
    _failure = "MUSTER_NOT_AS_ASKED"

    @property
    def Name(self):
        """Its name."""
        return self._read("name")

    @Name.setter
    def Name(self, value):
        self._change(("cluster set", "name"), value)

    @property
    def State(self):
        """Active, or Waiting when the node that answers is in no active view."""
        return self._read("state")

    @property
    def Problems(self):
        """Sentences about what is not as it should be."""
        return self._read("problems")

    @property
    def Version(self):
        """The version of Muster on the node that answers."""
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
        """All cluster disks."""
        return Collection(self, Disk, "disk list", deletes="Delete")

    @property
    def FileServers(self):
        """All file servers."""
        return Collection(self, FileServer, "share list")

    @property
    def SharedVolumes(self):
        """All shared volumes. CreateItem(name, disk, cephfs, cephUser, cephConf) makes one."""
        return Collection(
            self,
            SharedVolume,
            "volume list",
            creates=["volume add", ["name", "disk", "cephfs", "cephUser", "cephConf"]],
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


class Node(Thing):
    """A node."""

    _asks = "node show"
    _field = "node"
    _failure = "MUSTER_NOT_AS_ASKED"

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

    def Pause(self):
        """Place nothing more on a node; its roles stay."""
        self._run("node pause", {})

    def Drain(self, target=None, timeout=60):
        """Move all roles away from a node and place nothing there. `target`: the node that takes
        them, as far as it can. Waits up to `timeout` seconds, and returns True when it still
        goes on then."""
        return self._call(
            "node drain",
            {"target": target},
            timeout,
            {"reads": "drainStatus", "until": ["NotInitiated", "Completed"]},
        )

    def Resume(self, failback=None, timeout=60):
        """Let a node host roles again. `failback`: whether the roles that were drained come
        back. Waits up to `timeout` seconds, and returns True when it still goes on then."""
        return self._call(
            "node resume",
            {"failback": failback},
            timeout,
            {"reads": "failbackStatus", "until": ["NotInitiated", "Completed"]},
        )

    def Evict(self, force=None):
        """Remove a node from the cluster: its vote and its places in lists of owners end.
        `force`: also when it is not drained."""
        self._run("node remove", {"force": force})


class ResourceGroup(Thing):
    """A role: resources that run together on one node."""

    _asks = "role show"
    _field = "group"
    _failure = "MUSTER_GROUP_FAILED"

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
    def PreferredOwnerNodes(self):
        """The nodes it prefers, best first."""
        return Collection(
            self,
            Node,
            "node list",
            reads="preferredOwners",
            changes=("role set", "preferredOwners"),
        )

    def Online(self, node=None, timeout=60):
        """Bring a role online. `node`: the node; without it, its owner. Waits up to `timeout`
        seconds, and returns True when it still goes on then."""
        return self._call(
            "role start",
            {"node": node},
            timeout,
            {"reads": "state", "until": ["Online", "PartialOnline"], "unless": "movingTo", "at": "ownerNode"},
        )

    def Offline(self, timeout=60):
        """Take a role offline. Waits up to `timeout` seconds, and returns True when it still
        goes on then."""
        return self._call(
            "role stop",
            {},
            timeout,
            {"reads": "state", "until": ["Offline", "Failed"], "unless": "movingTo"},
        )

    def Move(self, node=None, timeout=60):
        """Move a role to another node. `node`: the node; without it, the best other one. Waits
        up to `timeout` seconds, and returns True when it still goes on then."""
        return self._call(
            "role move",
            {"node": node},
            timeout,
            {"reads": "state", "until": ["Online", "PartialOnline", "Offline"], "unless": "movingTo", "at": "ownerNode"},
        )

    def Delete(self, force=None):
        """Delete a role and its resources. `force`: also when it is online."""
        self._run("role delete", {"force": force})


class Resource(Thing):
    """A resource: a part of a role."""

    _asks = "resource show"
    _field = "resource"
    _failure = "MUSTER_RESOURCE_FAILED"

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

    def Online(self, timeout=60):
        """Bring a resource online, with what it depends on. Waits up to `timeout` seconds, and
        returns True when it still goes on then."""
        return self._call(
            "resource start",
            {},
            timeout,
            {"reads": "state", "until": ["Online"], "unlessRule": "restart"},
        )

    def Offline(self, timeout=60):
        """Take a resource offline, with what depends on it. Waits up to `timeout` seconds, and
        returns True when it still goes on then."""
        return self._call(
            "resource stop",
            {},
            timeout,
            {"reads": "state", "until": ["Offline", "Failed"], "unlessRule": "restart"},
        )

    def Fail(self):
        """Simulate a failure; it counts like a real one."""
        self._run("resource fail", {})

    def ChangeResourceGroup(self, group):
        """Move an offline resource, with all it is connected with, to another role. `group`: the
        role."""
        self._run("resource move", {"group": group})

    def Delete(self, force=None):
        """Delete a resource. `force`: also when it is online."""
        self._run("resource delete", {"force": force})


class ResourceType(Thing):
    """A type of resources."""

    _asks = "type show"
    _field = "type"
    _failure = "MUSTER_NOT_AS_ASKED"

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
    _failure = "MUSTER_RESOURCE_FAILED"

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
        """End the maintenance of a disk."""
        self._run("disk resume", {})

    def Delete(self):
        """Take it out of the cluster; its data stay."""
        self._run("resource delete", {})


class SharedVolume(Thing):
    """A shared volume."""

    _asks = "volume list"
    _field = "volume"
    _failure = "MUSTER_NOT_AS_ASKED"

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
        """Return the disk of a volume to Available Storage. The role of the volume must be
        offline."""
        self._run("volume remove", {})


class FileServer(Thing):
    """A file server."""

    _asks = "share list"
    _field = None
    _failure = "MUSTER_NOT_AS_ASKED"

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


class Network(Thing):
    """A network: a subnet that nodes share."""

    _asks = "network show"
    _field = "network"
    _failure = "MUSTER_NOT_AS_ASKED"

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
    _failure = "MUSTER_NOT_AS_ASKED"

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
