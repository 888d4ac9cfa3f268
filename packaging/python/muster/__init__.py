"""Scripts for failover clusters of Muster, with the objects that Windows has for them.

    import muster

    cluster = muster.Cluster.Open("office")
    cluster.ResourceGroups["web"].Move("n2")

help(muster.ResourceGroup) lists what a role can do. Examples stand in
/usr/share/doc/python3-muster/automation.md.
"""

from .errors import MusterError
from .model import Cluster, FileServer, IscsiTarget, NetInterface, Network, Node, Resource, ResourceGroup, ResourceType
from .model import VirtualMachine

__all__ = [
    "Cluster",
    "FileServer",
    "IscsiTarget",
    "MusterError",
    "NetInterface",
    "Network",
    "Node",
    "Resource",
    "ResourceGroup",
    "ResourceType",
    "VirtualMachine",
]
