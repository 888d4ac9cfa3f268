namespace Muster.FailoverClusters.PowerShell;

// The members that are not common properties. Those and the enums are in Declarations.cs.

public sealed partial class Cluster : ClusterObject
{
    internal Cluster() { }
}

public sealed partial class ClusterNode : ClusterMember
{
    internal ClusterNode() { }
    public override string Id => Key;
    public string NodeInstanceID => Row.Text("guid");
    public ClusterNodeState State => (Live?.Row).Word<ClusterNodeState>("state");
    public ClusterNodeDrainStatus? DrainStatus => Live?.Row.Word<ClusterNodeDrainStatus>("drainStatus");
    public ClusterNode DrainTarget => LiveNode("drainTarget");
}

public sealed partial class ClusterGroup : ClusterMember
{
    internal ClusterGroup() { }
    internal override bool IsListed => Name == Api.CoreGroup || (!IsPlaceholder && GroupType != PowerShell.GroupType.ClusterSharedVolume);
    public ClusterGroupState State => (Live?.Row).Word<ClusterGroupState>("state");
    public ClusterNode OwnerNode => LiveNode("ownerNode");
    public bool IsCoreGroup => Name is Api.CoreGroup or Api.AvailableStorage;
}

public sealed partial class ClusterResource : ClusterMember
{
    internal const string WitnessKey = "witness";
    internal ClusterResource() { }
    internal override bool IsListed => OwnerGroup?.IsListed ?? true;
    internal bool IsDisk => Row.Text("type") == "Physical Disk";
    public ClusterResourceState State => (Live?.Row).Word<ClusterResourceState>("state");
    public ClusterGroup OwnerGroup => Snapshot.Find<ClusterGroup>(Row.Text("group"));
    public ClusterNode OwnerNode => LiveNode("ownerNode");
    public ClusterResourceType ResourceType => Snapshot.Find<ClusterResourceType>(Row.Text("type"));
    public bool IsCoreResource => Row.Text("group") == Api.CoreGroup;
    public bool MaintenanceMode => IsDisk && OnHold == 1;
}

public sealed partial class ClusterResourceType : ClusterMember
{
    internal ClusterResourceType() { }
    public string DisplayName => Name;
}

public sealed partial class ClusterNetwork : ClusterMember
{
    internal ClusterNetwork() { }
    public ClusterNetworkState State => (Live?.Row).Word<ClusterNetworkState>("state");
}

public sealed partial class ClusterNetworkInterface : ClusterMember
{
    internal ClusterNetworkInterface() { }
    public ClusterNetworkInterfaceState State => (Live?.Row).Word<ClusterNetworkInterfaceState>("state");
    public ClusterNode Node => Snapshot.Find<ClusterNode>(Row.Text("node"));
    public ClusterNetwork Network => Snapshot.Find<ClusterNetwork>(Row.Text("network"));
}

public sealed class ClusterSharedVolume : ClusterMember
{
    internal ClusterSharedVolume() { }
    internal ClusterGroup Role => Snapshot.Find<ClusterGroup>(Row.Text("role"));
    public ClusterNode OwnerNode => LiveNode("coordinator");

    public ClusterResourceState State => Live is not ClusterSharedVolume now ? ClusterResourceState.Unknown
        : now.Row.Text("state") == "Active" ? ClusterResourceState.Online
        : now.Row.Text("state") == "Paused" ? ClusterResourceState.Pending
        : now.Role?.Row.Text("state") == "Failed" ? ClusterResourceState.Failed
        : ClusterResourceState.Offline;

    public ClusterSharedVolumeInfo[] SharedVolumeInfo
    {
        get
        {
            var (size, free, isInMaintenance) = (Row.Number("sizeBytes"), Row.Number("freeBytes"), Row.Flag("isInMaintenance"));
            var fault = isInMaintenance ? ClusterSharedVolumeFaultState.InMaintenance
                : Row.Text("state") == "Active" ? ClusterSharedVolumeFaultState.NoFaults : ClusterSharedVolumeFaultState.NoAccess;
            var partition = new ClusterDiskPartitionInfo(Row.Text("path"), size, free, size - free, size > 0 ? 100f * free / size : null, Row.Text("engine"));
            // Muster has no mode in which a fault redirects the I/O of a node.
            return new[] { new ClusterSharedVolumeInfo(Row.Text("path"), isInMaintenance, false, fault, partition) };
        }
    }
}

public enum ClusterSharedVolumeFaultState { NoFaults = 0, NoDirectIO = 1, NoAccess = 2, InMaintenance = 4 }

public enum ClusterQuorumType { Majority, DiskOnly }

public sealed record ClusterSharedVolumeInfo(string FriendlyVolumeName, bool MaintenanceMode, bool RedirectedAccess, ClusterSharedVolumeFaultState FaultState, ClusterDiskPartitionInfo Partition)
{
    public override string ToString() => FriendlyVolumeName;
}

/// <summary>Sizes are in bytes; null = not known now.</summary>
public sealed record ClusterDiskPartitionInfo(string Name, long? Size, long? FreeSpace, long? UsedSpace, float? PercentFree, string FileSystem);

public sealed record ClusterSharedVolumeStateInfo(string Name, string VolumeFriendlyName, string VolumeName, ClusterNode Node, string StateInfo, string Reason);

public sealed record ClusterParameter(ClusterObject ClusterObject, string Name, object Value)
{
    /// <summary>Set it, and pipe the parameter to Set-ClusterParameter.</summary>
    public object Value { get; set; } = Value;
}

public sealed record ClusterOwnerNodeList(ClusterObject ClusterObject, ClusterNode[] OwnerNodes);

public sealed record ClusterResourceDependency(ClusterResource Resource, string DependencyExpression);

public sealed record ClusterQuorumSettings(Cluster Cluster, ClusterResource QuorumResource, ClusterQuorumType QuorumType);

/// <param name="Size">In bytes.</param>
public sealed record ClusterDiskInfo(Cluster Cluster, string Id, long? Size, string Content)
{
    public string Name => Id;
}
