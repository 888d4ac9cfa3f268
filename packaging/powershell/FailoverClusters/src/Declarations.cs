// Made by `npm run docs` from scripts/powershell; do not edit.

namespace Muster.FailoverClusters.PowerShell;

internal static class Api
{
    public const string PublicSocket = "/run/muster/api.sock";
    public const string StateDirectory = "/var/lib/muster";
    public const string CoreGroup = "Cluster Group";
    public const string AvailableStorage = "Available Storage";
    public static readonly TimeSpan ProcedureLimit = TimeSpan.FromMilliseconds(345600000);
    public static readonly Dictionary<string, string> Queries = new()
    {
        ["cluster show"] = "/cluster",
        ["cluster responder"] = "/responder",
        ["cluster export"] = "/document",
        ["cluster domain"] = "/domain",
        ["node list"] = "/nodes",
        ["node show"] = "/nodes/{0}",
        ["node why"] = "/nodes/{0}/why",
        ["node usage"] = "/nodes/{0}/usage",
        ["usage list"] = "/usage",
        ["readiness list"] = "/readiness",
        ["role list"] = "/groups",
        ["role show"] = "/groups/{0}",
        ["role why"] = "/groups/{0}/why",
        ["role usage"] = "/groups/{0}/usage",
        ["resource list"] = "/resources",
        ["resource show"] = "/resources/{0}",
        ["resource why"] = "/resources/{0}/why",
        ["replica list"] = "/replicas",
        ["replica show"] = "/groups/{0}/replicas",
        ["postgresql show"] = "/groups/{0}/postgresql",
        ["disk list"] = "/disks",
        ["disk show"] = "/disks/{0}",
        ["disk snapshots"] = "/disks/{0}/snapshots",
        ["pool list"] = "/pools",
        ["pool show"] = "/pools/{0}",
        ["backup status"] = "/backup-status",
        ["backup list"] = "/backups",
        ["standby show"] = "/standby",
        ["iscsi list"] = "/iscsi-targets",
        ["iscsi show"] = "/iscsi-targets/{0}",
        ["vm list"] = "/machines",
        ["vm show"] = "/machines/{0}",
        ["image list"] = "/images",
        ["volume list"] = "/volumes",
        ["volume show"] = "/volumes/{0}",
        ["share list"] = "/file-servers",
        ["share show"] = "/shares/{0}",
        ["operation list"] = "/operations",
        ["operation show"] = "/operations/{0}",
        ["update status"] = "/updates",
        ["update list"] = "/updates/runs",
        ["update report"] = "/updates/runs/{0}",
        ["type list"] = "/resource-types",
        ["type show"] = "/resource-types/{0}",
        ["agent list"] = "/agents",
        ["order list"] = "/groupsets",
        ["order show"] = "/groupsets/{0}",
        ["rule list"] = "/affinity-rules",
        ["rule show"] = "/affinity-rules/{0}",
        ["site list"] = "/fault-domains",
        ["site show"] = "/fault-domains/{0}",
        ["user list"] = "/users",
        ["user show"] = "/users/{0}",
        ["realm list"] = "/realms",
        ["second-factor list"] = "/second-factors",
        ["alert list"] = "/alerts",
        ["alert show"] = "/alerts/{0}",
        ["network list"] = "/networks",
        ["network show"] = "/networks/{0}",
        ["interface list"] = "/interfaces",
        ["quorum show"] = "/quorum",
        ["quorum why"] = "/quorum/explain",
        ["lease show"] = "/lease",
    };
    public static readonly Dictionary<string, (string Method, string Path, string Preset)> Commands = new()
    {
        ["cluster start"] = ("POST", "/cluster/start", "{}"),
        ["cluster stop"] = ("POST", "/cluster/stop", "{}"),
        ["cluster upgrade"] = ("POST", "/cluster/upgrade", "{}"),
        ["cluster validate"] = ("POST", "/validations", "{}"),
        ["quorum.set"] = ("PUT", "/quorum", "{}"),
        ["node pause"] = ("POST", "/nodes/{node}/pause", "{\"drain\":false}"),
        ["node resume"] = ("POST", "/nodes/{node}/resume", "{\"stopping\":true}"),
        ["node clear-quarantine"] = ("POST", "/nodes/{node}/clear-quarantine", "{}"),
        ["node remove"] = ("DELETE", "/nodes/{node}", "{}"),
        ["role create"] = ("POST", "/role-creations", "{}"),
        ["role start"] = ("POST", "/groups/{group}/online", "{}"),
        ["role stop"] = ("POST", "/groups/{group}/offline", "{}"),
        ["role move"] = ("POST", "/groups/{group}/move", "{}"),
        ["role delete"] = ("DELETE", "/groups/{group}", "{}"),
        ["resource set"] = ("PATCH", "/resources/{resource}", "{}"),
        ["resource create"] = ("POST", "/resources", "{}"),
        ["resource start"] = ("POST", "/resources/{resource}/online", "{}"),
        ["resource stop"] = ("POST", "/resources/{resource}/offline", "{}"),
        ["resource move"] = ("POST", "/resources/{resource}/move", "{}"),
        ["resource delete"] = ("DELETE", "/resources/{resource}", "{}"),
        ["resource fail"] = ("POST", "/resources/{resource}/fail", "{}"),
        ["resource depend"] = ("PUT", "/resources/{resource}/dependency", "{}"),
        ["disk add"] = ("POST", "/disk-additions", "{}"),
        ["volume add"] = ("POST", "/volume-additions", "{}"),
        ["volume move"] = ("POST", "/volumes/{volume}/move", "{}"),
        ["volume remove"] = ("POST", "/volumes/{volume}/removal", "{}"),
        ["disk maintenance"] = ("POST", "/resources/{resource}/hold", "{\"isOnHold\":true}"),
        ["disk resume"] = ("POST", "/resources/{resource}/hold", "{\"isOnHold\":false}"),
        ["update scan"] = ("POST", "/updates/scans", "{}"),
        ["update run"] = ("POST", "/updates/runs", "{}"),
        ["update stop"] = ("POST", "/updates/stop", "{}"),
        ["cluster set"] = ("PATCH", "/cluster", "{}"),
        ["node set"] = ("PATCH", "/nodes/{node}", "{}"),
        ["role set"] = ("PATCH", "/groups/{group}", "{}"),
        ["network set"] = ("PATCH", "/networks/{network}", "{}"),
        ["role cancel"] = ("POST", "/groups/{group}/cancel", "{}"),
        ["disk remove"] = ("DELETE", "/disks/{resource}", "{}"),
        ["volume maintenance"] = ("POST", "/volumes/{volume}/maintenance", "{}"),
        ["volume resume"] = ("POST", "/volumes/{volume}/resume", "{}"),
    };
    public static readonly Dictionary<Type, Kind> Kinds = new()
    {
        [typeof(Cluster)] = new("cluster", null, "cluster set", true, "MUSTER_OTHER_CLUSTER"),
        [typeof(ClusterNode)] = new("node", "node", "node set", false, "MUSTER_NODE_NOT_FOUND"),
        [typeof(ClusterGroup)] = new("role", "group", "role set", true, "MUSTER_GROUP_NOT_FOUND"),
        [typeof(ClusterResource)] = new("resource", "resource", "resource set", true, "MUSTER_RESOURCE_NOT_FOUND"),
        [typeof(ClusterResourceType)] = new("resource type", null, null, false, "MUSTER_TYPE_NOT_FOUND"),
        [typeof(ClusterNetwork)] = new("network", "network", "network set", true, "MUSTER_NETWORK_NOT_FOUND"),
        [typeof(ClusterNetworkInterface)] = new("network interface", null, null, false, "MUSTER_NETWORK_NOT_FOUND"),
        [typeof(ClusterSharedVolume)] = new("shared volume", "volume", null, false, "MUSTER_VOLUME_NOT_FOUND"),
    };
    public static readonly Dictionary<string, string> ValidationCategories = new(StringComparer.OrdinalIgnoreCase)
    {
        ["Inventory"] = "inventory",
        ["Network"] = "network",
        ["Storage"] = "storage",
        ["System Configuration"] = "system",
        ["Cluster Configuration"] = "cluster",
    };
    public static readonly Dictionary<string, string> NlbRefusals = new()
    {
        ["start 1003"] = "{\"code\":\"MUSTER_INVALID_ARGUMENT\",\"message\":\"rule: host {host} refused the command: invalid parameters\",\"next\":\"Correct rule and try again.\"}",
        ["start 1004"] = "{\"code\":\"MUSTER_INVALID_ARGUMENT\",\"message\":\"rule: host {host} refused the command: no such rule\",\"next\":\"Correct rule and try again.\"}",
        ["start 1005"] = "{\"code\":\"MUSTER_NLB_STOPPED\",\"message\":\"Load balancing is stopped on host {host}.\",\"next\":\"Start it: muster nlb host start '{host}'\"}",
        ["start 1009"] = "{\"code\":\"MUSTER_NLB_DRAINING\",\"message\":\"Host {host} is draining: its port rules cannot be changed one by one.\",\"next\":\"Start it again (muster nlb host start '{host}'), or wait until it has stopped.\"}",
        ["start 1013"] = "{\"code\":\"MUSTER_NLB_SUSPENDED\",\"message\":\"Load balancing is suspended on host {host}. Until it is resumed, it accepts no other command.\",\"next\":\"Resume it: muster nlb host resume '{host}'\"}",
        ["start 1014"] = "{\"code\":\"MUSTER_INVALID_ARGUMENT\",\"message\":\"rule: host {host} refused the command: host is disconnected\",\"next\":\"Correct rule and try again.\"}",
        ["stop 1003"] = "{\"code\":\"MUSTER_INVALID_ARGUMENT\",\"message\":\"rule: host {host} refused the command: invalid parameters\",\"next\":\"Correct rule and try again.\"}",
        ["stop 1004"] = "{\"code\":\"MUSTER_INVALID_ARGUMENT\",\"message\":\"rule: host {host} refused the command: no such rule\",\"next\":\"Correct rule and try again.\"}",
        ["stop 1005"] = "{\"code\":\"MUSTER_NLB_STOPPED\",\"message\":\"Load balancing is stopped on host {host}.\",\"next\":\"Start it: muster nlb host start '{host}'\"}",
        ["stop 1009"] = "{\"code\":\"MUSTER_NLB_DRAINING\",\"message\":\"Host {host} is draining: its port rules cannot be changed one by one.\",\"next\":\"Start it again (muster nlb host start '{host}'), or wait until it has stopped.\"}",
        ["stop 1013"] = "{\"code\":\"MUSTER_NLB_SUSPENDED\",\"message\":\"Load balancing is suspended on host {host}. Until it is resumed, it accepts no other command.\",\"next\":\"Resume it: muster nlb host resume '{host}'\"}",
        ["stop 1014"] = "{\"code\":\"MUSTER_INVALID_ARGUMENT\",\"message\":\"rule: host {host} refused the command: host is disconnected\",\"next\":\"Correct rule and try again.\"}",
        ["drainstop 1003"] = "{\"code\":\"MUSTER_INVALID_ARGUMENT\",\"message\":\"rule: host {host} refused the command: invalid parameters\",\"next\":\"Correct rule and try again.\"}",
        ["drainstop 1004"] = "{\"code\":\"MUSTER_INVALID_ARGUMENT\",\"message\":\"rule: host {host} refused the command: no such rule\",\"next\":\"Correct rule and try again.\"}",
        ["drainstop 1005"] = "{\"code\":\"MUSTER_NLB_STOPPED\",\"message\":\"Load balancing is stopped on host {host}.\",\"next\":\"Start it: muster nlb host start '{host}'\"}",
        ["drainstop 1009"] = "{\"code\":\"MUSTER_NLB_DRAINING\",\"message\":\"Host {host} is draining: its port rules cannot be changed one by one.\",\"next\":\"Start it again (muster nlb host start '{host}'), or wait until it has stopped.\"}",
        ["drainstop 1013"] = "{\"code\":\"MUSTER_NLB_SUSPENDED\",\"message\":\"Load balancing is suspended on host {host}. Until it is resumed, it accepts no other command.\",\"next\":\"Resume it: muster nlb host resume '{host}'\"}",
        ["drainstop 1014"] = "{\"code\":\"MUSTER_INVALID_ARGUMENT\",\"message\":\"rule: host {host} refused the command: host is disconnected\",\"next\":\"Correct rule and try again.\"}",
        ["suspend 1003"] = "{\"code\":\"MUSTER_INVALID_ARGUMENT\",\"message\":\"rule: host {host} refused the command: invalid parameters\",\"next\":\"Correct rule and try again.\"}",
        ["suspend 1004"] = "{\"code\":\"MUSTER_INVALID_ARGUMENT\",\"message\":\"rule: host {host} refused the command: no such rule\",\"next\":\"Correct rule and try again.\"}",
        ["suspend 1009"] = "{\"code\":\"MUSTER_NLB_DRAINING\",\"message\":\"Host {host} is draining: its port rules cannot be changed one by one.\",\"next\":\"Start it again (muster nlb host start '{host}'), or wait until it has stopped.\"}",
        ["suspend 1013"] = "{\"code\":\"MUSTER_NLB_SUSPENDED\",\"message\":\"Load balancing is suspended on host {host}. Until it is resumed, it accepts no other command.\",\"next\":\"Resume it: muster nlb host resume '{host}'\"}",
        ["suspend 1014"] = "{\"code\":\"MUSTER_INVALID_ARGUMENT\",\"message\":\"rule: host {host} refused the command: host is disconnected\",\"next\":\"Correct rule and try again.\"}",
        ["resume 1003"] = "{\"code\":\"MUSTER_INVALID_ARGUMENT\",\"message\":\"rule: host {host} refused the command: invalid parameters\",\"next\":\"Correct rule and try again.\"}",
        ["resume 1004"] = "{\"code\":\"MUSTER_INVALID_ARGUMENT\",\"message\":\"rule: host {host} refused the command: no such rule\",\"next\":\"Correct rule and try again.\"}",
        ["resume 1005"] = "{\"code\":\"MUSTER_NLB_STOPPED\",\"message\":\"Load balancing is stopped on host {host}.\",\"next\":\"Start it: muster nlb host start '{host}'\"}",
        ["resume 1009"] = "{\"code\":\"MUSTER_NLB_DRAINING\",\"message\":\"Host {host} is draining: its port rules cannot be changed one by one.\",\"next\":\"Start it again (muster nlb host start '{host}'), or wait until it has stopped.\"}",
        ["resume 1013"] = "{\"code\":\"MUSTER_NLB_SUSPENDED\",\"message\":\"Load balancing is suspended on host {host}. Until it is resumed, it accepts no other command.\",\"next\":\"Resume it: muster nlb host resume '{host}'\"}",
        ["resume 1014"] = "{\"code\":\"MUSTER_INVALID_ARGUMENT\",\"message\":\"rule: host {host} refused the command: host is disconnected\",\"next\":\"Correct rule and try again.\"}",
    };
    public static readonly Dictionary<string, string[]> NlbDoneStates = new()
    {
        ["start"] = new[] { "converged", "default" },
        ["stop"] = new[] { "stopped" },
        ["drainstop"] = new[] { "stopped" },
        ["suspend"] = new[] { "suspended" },
        ["resume"] = new[] { "stopped", "converging", "converged", "default", "draining", "mediaDisconnected" },
    };
}

public enum ClusterNodeState
{
    Unknown = -1,
    Up = 0,
    Down = 1,
    Paused = 2,
    Joining = 3,
}

public enum ClusterNodeDrainStatus
{
    NotInitiated = 0,
    InProgress = 1,
    Completed = 2,
    Failed = 3,
}

[Flags] public enum ClusterNodeStatusInformation
{
    Normal = 0,
    Isolated = 1,
    Quarantined = 2,
    DrainInProgress = 4,
    DrainCompleted = 8,
    DrainFailed = 16,
    AvoidPlacement = 32,
}

public enum ClusterGroupState
{
    Unknown = -1,
    Online = 0,
    Offline = 1,
    Failed = 2,
    PartialOnline = 3,
    Pending = 4,
}

public enum ClusterResourceState
{
    Unknown = -1,
    Inherited = 0,
    Initializing = 1,
    Online = 2,
    Offline = 3,
    Failed = 4,
    Pending = 128,
    OnlinePending = 129,
    OfflinePending = 130,
}

public enum ClusterNetworkState
{
    Unknown = -1,
    Unavailable = 0,
    Down = 1,
    Partitioned = 2,
    Up = 3,
}

public enum ClusterNetworkInterfaceState
{
    Unknown = -1,
    Unavailable = 0,
    Failed = 1,
    Unreachable = 2,
    Up = 3,
}

public enum ClusterNetworkRole
{
    None = 0,
    Cluster = 1,
    ClientAccess = 2,
    ClusterAndClient = 3,
}

public enum GroupType
{
    Cluster = 1,
    AvailableStorage = 2,
    Temporary = 3,
    ClusterSharedVolume = 4,
    ClusterStoragePool = 5,
    FileServer = 100,
    PrintServer = 101,
    DhcpServer = 102,
    Dtc = 103,
    Msmq = 104,
    Wins = 105,
    StandAloneDfs = 106,
    GenericApplication = 107,
    GenericService = 108,
    GenericScript = 109,
    IScsiNameService = 110,
    VirtualMachine = 111,
    TsSessionBroker = 112,
    IScsiTarget = 113,
    ScaleoutFileServer = 114,
    VMReplicaBroker = 115,
    TaskScheduler = 116,
    ClusterUpdateAgent = 117,
    ScaleoutCluster = 118,
    StorageReplica = 119,
    VMReplicaCoordinator = 120,
    CrossClusterOrchestrator = 121,
    InfrastructureFileServer = 122,
    CoreSddc = 123,
    UserManager = 124,
    KeyValueStoreManager = 125,
    HcsVirtualMachine = 126,
    MetaVirtualMachine = 127,
    Unknown = 9999,
}

public sealed partial class Cluster
{
    public long? AutoBalancerLevel { get => (long?)GetNumber("AutoBalancerLevel"); set => Set("AutoBalancerLevel", value); }
    public long? AutoBalancerMode { get => (long?)GetNumber("AutoBalancerMode"); set => Set("AutoBalancerMode", value); }
    public long? ClusterEnforcedAntiAffinity { get => (long?)GetNumber("ClusterEnforcedAntiAffinity"); set => Set("ClusterEnforcedAntiAffinity", value); }
    public long? ClusterGroupWaitDelay { get => (long?)GetNumber("ClusterGroupWaitDelay"); set => Set("ClusterGroupWaitDelay", value); }
    public long? DisableGroupPreferredOwnerRandomization { get => (long?)GetNumber("DisableGroupPreferredOwnerRandomization"); set => Set("DisableGroupPreferredOwnerRandomization", value); }
    public long? FailbackAfterRestart { get => (long?)GetNumber("FailbackAfterRestart"); set => Set("FailbackAfterRestart", value); }
    public long? MaxNumberOfNodes => (long?)GetNumber("MaxNumberOfNodes");
    public long? MaximumParallelMigrations { get => (long?)GetNumber("MaximumParallelMigrations"); set => Set("MaximumParallelMigrations", value); }
    public string MigrationNetwork { get => (string)Get("MigrationNetwork"); set => Set("MigrationNetwork", value); }
    public long? MinimumNeverPreemptPriority { get => (long?)GetNumber("MinimumNeverPreemptPriority"); set => Set("MinimumNeverPreemptPriority", value); }
    public long? MinimumPreemptorPriority { get => (long?)GetNumber("MinimumPreemptorPriority"); set => Set("MinimumPreemptorPriority", value); }
    public long? PlacementMayMove { get => (long?)GetNumber("PlacementMayMove"); set => Set("PlacementMayMove", value); }
    public long? PlacementOptions { get => (long?)GetNumber("PlacementOptions"); set => Set("PlacementOptions", value); }
    public string PreferredSite { get => (string)Get("PreferredSite"); set => Set("PreferredSite", value); }
    public long? QuarantineDuration { get => (long?)GetNumber("QuarantineDuration"); set => Set("QuarantineDuration", value); }
    public long? QuarantineThreshold { get => (long?)GetNumber("QuarantineThreshold"); set => Set("QuarantineThreshold", value); }
    public long? AcceptedRisk { get => (long?)GetNumber("AcceptedRisk"); set => Set("AcceptedRisk", value); }
    public long? AdminAccessPoint => (long?)GetNumber("AdminAccessPoint");
    public string AdminExtensions { get => (string)Get("AdminExtensions"); set => Set("AdminExtensions", value); }
    public long? AddEvictDelay { get => (long?)GetNumber("AddEvictDelay"); set => Set("AddEvictDelay", value); }
    public string ApiCertificate { get => (string)Get("ApiCertificate"); set => Set("ApiCertificate", value); }
    public long? BlockCacheSize { get => (long?)GetNumber("BlockCacheSize"); set => Set("BlockCacheSize", value); }
    public long? ClusterFunctionalLevel => (long?)GetNumber("ClusterFunctionalLevel");
    public long? ClusterLogLevel { get => (long?)GetNumber("ClusterLogLevel"); set => Set("ClusterLogLevel", value); }
    public long? ClusterLogSize { get => (long?)GetNumber("ClusterLogSize"); set => Set("ClusterLogSize", value); }
    public long? CrossSiteDelay { get => (long?)GetNumber("CrossSiteDelay"); set => Set("CrossSiteDelay", value); }
    public long? CrossSiteThreshold { get => (long?)GetNumber("CrossSiteThreshold"); set => Set("CrossSiteThreshold", value); }
    public long? CrossSubnetDelay { get => (long?)GetNumber("CrossSubnetDelay"); set => Set("CrossSubnetDelay", value); }
    public long? CrossSubnetThreshold { get => (long?)GetNumber("CrossSubnetThreshold"); set => Set("CrossSubnetThreshold", value); }
    public long? CsvBalancer { get => (long?)GetNumber("CsvBalancer"); set => Set("CsvBalancer", value); }
    public long? DatabaseReadWriteMode { get => (long?)GetNumber("DatabaseReadWriteMode"); set => Set("DatabaseReadWriteMode", value); }
    public long? DefaultNetworkRole { get => (long?)GetNumber("DefaultNetworkRole"); set => Set("DefaultNetworkRole", value); }
    public string Description { get => (string)Get("Description"); set => Set("Description", value); }
    public long? DrainOnShutdown { get => (long?)GetNumber("DrainOnShutdown"); set => Set("DrainOnShutdown", value); }
    public long? DynamicQuorum { get => (long?)GetNumber("DynamicQuorum"); set => Set("DynamicQuorum", value); }
    public long? FixQuorum => (long?)GetNumber("FixQuorum");
    public long? GroupDependencyTimeout { get => (long?)GetNumber("GroupDependencyTimeout"); set => Set("GroupDependencyTimeout", value); }
    public long? HangRecoveryAction { get => (long?)GetNumber("HangRecoveryAction"); set => Set("HangRecoveryAction", value); }
    public long? IgnorePersistentStateOnStartup { get => (long?)GetNumber("IgnorePersistentStateOnStartup"); set => Set("IgnorePersistentStateOnStartup", value); }
    public long? LowerQuorumPriorityNodeID { get => (long?)GetNumber("LowerQuorumPriorityNodeID"); set => Set("LowerQuorumPriorityNodeID", value); }
    public long? DetectionTime { get => (long?)GetNumber("DetectionTime"); set => Set("DetectionTime", value); }
    public long? DiskTimeout { get => (long?)GetNumber("DiskTimeout"); set => Set("DiskTimeout", value); }
    public long? QuorumArbitrationTimeMax { get => (long?)GetNumber("QuorumArbitrationTimeMax"); set => Set("QuorumArbitrationTimeMax", value); }
    public long? RequestReplyTimeout { get => (long?)GetNumber("RequestReplyTimeout"); set => Set("RequestReplyTimeout", value); }
    public long? ResiliencyDefaultPeriod { get => (long?)GetNumber("ResiliencyDefaultPeriod"); set => Set("ResiliencyDefaultPeriod", value); }
    public long? ResiliencyLevel { get => (long?)GetNumber("ResiliencyLevel"); set => Set("ResiliencyLevel", value); }
    public long? RouteHistoryLength { get => (long?)GetNumber("RouteHistoryLength"); set => Set("RouteHistoryLength", value); }
    public long? SameSubnetDelay { get => (long?)GetNumber("SameSubnetDelay"); set => Set("SameSubnetDelay", value); }
    public long? SameSubnetThreshold { get => (long?)GetNumber("SameSubnetThreshold"); set => Set("SameSubnetThreshold", value); }
    public long? SecurityLevel => (long?)GetNumber("SecurityLevel");
    public long? ShutdownTimeoutInMinutes { get => (long?)GetNumber("ShutdownTimeoutInMinutes"); set => Set("ShutdownTimeoutInMinutes", value); }
    public string SmtpAuthority { get => (string)Get("SmtpAuthority"); set => Set("SmtpAuthority", value); }
    public string SmtpFrom { get => (string)Get("SmtpFrom"); set => Set("SmtpFrom", value); }
    public string SmtpPassword { get => (string)Get("SmtpPassword"); set => Set("SmtpPassword", value); }
    public string SmtpServer { get => (string)Get("SmtpServer"); set => Set("SmtpServer", value); }
    public string SmtpUser { get => (string)Get("SmtpUser"); set => Set("SmtpUser", value); }
    public string HttpProxy { get => (string)Get("HttpProxy"); set => Set("HttpProxy", value); }
    public StringCollection HttpProxyExceptions { get => (StringCollection)Get("HttpProxyExceptions"); set => Set("HttpProxyExceptions", value ?? new()); }
    public long? WitnessDatabaseWriteTimeout { get => (long?)GetNumber("WitnessDatabaseWriteTimeout"); set => Set("WitnessDatabaseWriteTimeout", value); }
    public long? WitnessDynamicWeight => (long?)GetNumber("WitnessDynamicWeight");
    public long? WitnessRestartInterval { get => (long?)GetNumber("WitnessRestartInterval"); set => Set("WitnessRestartInterval", value); }
}

public sealed partial class ClusterNode
{
    public string AdminExtensions { get => (string)Get("AdminExtensions"); set => Set("AdminExtensions", value); }
    public string Description { get => (string)Get("Description"); set => Set("Description", value); }
    public long? DrainErrorCode => (long?)GetNumber("DrainErrorCode");
    public long? DynamicWeight => (long?)GetNumber("DynamicWeight");
    public StringCollection FaultDomain => (StringCollection)Get("FaultDomain");
    public string FaultDomainId => (string)Get("FaultDomainId");
    public string FenceAgent { get => (string)Get("FenceAgent"); set => Set("FenceAgent", value); }
    public long? FenceDelay { get => (long?)GetNumber("FenceDelay"); set => Set("FenceDelay", value); }
    public StringCollection FenceParameters { get => (StringCollection)Get("FenceParameters"); set => Set("FenceParameters", value ?? new()); }
    public string Hypervisor => (string)Get("Hypervisor");
    public long? MemoryReserve { get => (long?)GetNumber("MemoryReserve"); set => Set("MemoryReserve", value); }
    public long? NodeCapacity { get => (long?)GetNumber("NodeCapacity"); set => Set("NodeCapacity", value); }
    public long? NodeDrainStatus => (long?)GetNumber("NodeDrainStatus");
    public long? NodeDrainTarget => (long?)GetNumber("NodeDrainTarget");
    public long? NodeFailbackStatus => (long?)GetNumber("NodeFailbackStatus");
    public long? NodeHighestVersion => (long?)GetNumber("NodeHighestVersion");
    public long? NodeLowestVersion => (long?)GetNumber("NodeLowestVersion");
    public string NodeName => (string)Get("NodeName");
    public long? NodeWeight { get => (long?)GetNumber("NodeWeight"); set => Set("NodeWeight", value); }
    public ClusterNodeStatusInformation? StatusInformation => (ClusterNodeStatusInformation?)(GetNumber("StatusInformation") & 35);
    public long? TrustVirtualWatchdog { get => (long?)GetNumber("TrustVirtualWatchdog"); set => Set("TrustVirtualWatchdog", value); }
    public string Watchdog { get => (string)Get("Watchdog"); set => Set("Watchdog", value); }
}

public sealed partial class ClusterGroup
{
    public long? AcceptedRisk { get => (long?)GetNumber("AcceptedRisk"); set => Set("AcceptedRisk", value); }
    public string AdminExtensions { get => (string)Get("AdminExtensions"); set => Set("AdminExtensions", value); }
    public StringCollection AntiAffinityClassNames { get => (StringCollection)Get("AntiAffinityClassNames"); set => Set("AntiAffinityClassNames", value ?? new()); }
    public long? AutoBalance { get => (long?)GetNumber("AutoBalance"); set => Set("AutoBalance", value); }
    public long? AutoFailbackType { get => (long?)GetNumber("AutoFailbackType"); set => Set("AutoFailbackType", value); }
    public long? ClientCheck { get => (long?)GetNumber("ClientCheck"); set => Set("ClientCheck", value); }
    public long? ColdStartSetting { get => (long?)GetNumber("ColdStartSetting"); set => Set("ColdStartSetting", value); }
    public long? DefaultOwner { get => (long?)GetNumber("DefaultOwner"); set => Set("DefaultOwner", value, takesMinusOne: true); }
    public string Description { get => (string)Get("Description"); set => Set("Description", value); }
    public long? FailbackDelay { get => (long?)GetNumber("FailbackDelay"); set => Set("FailbackDelay", value); }
    public long? FailbackWindowEnd { get => (long?)GetNumber("FailbackWindowEnd"); set => Set("FailbackWindowEnd", value, takesMinusOne: true); }
    public long? FailbackWindowStart { get => (long?)GetNumber("FailbackWindowStart"); set => Set("FailbackWindowStart", value, takesMinusOne: true); }
    public long? FailoverPeriod { get => (long?)GetNumber("FailoverPeriod"); set => Set("FailoverPeriod", value); }
    public long? FailoverThreshold { get => (long?)GetNumber("FailoverThreshold"); set => Set("FailoverThreshold", value); }
    public long? FaultDomain { get => (long?)GetNumber("FaultDomain"); set => Set("FaultDomain", value, takesMinusOne: true); }
    public long? GroupStartDelay { get => (long?)GetNumber("GroupStartDelay"); set => Set("GroupStartDelay", value); }
    public GroupType? GroupType { get => (GroupType?)GetNumber("GroupType"); set => Set("GroupType", value); }
    public long? GroupWeight { get => (long?)GetNumber("GroupWeight"); set => Set("GroupWeight", value); }
    public string KeyPrefix { get => (string)Get("KeyPrefix"); set => Set("KeyPrefix", value); }
    public long? LockedFromMoving { get => (long?)GetNumber("LockedFromMoving"); set => Set("LockedFromMoving", value); }
    public long? NodeRestartWait { get => (long?)GetNumber("NodeRestartWait"); set => Set("NodeRestartWait", value); }
    public long? OnHold { get => (long?)GetNumber("OnHold"); set => Set("OnHold", value); }
    public long? PersistentState { get => (long?)GetNumber("PersistentState"); set => Set("PersistentState", value); }
    public long? PlacementOptions { get => (long?)GetNumber("PlacementOptions"); set => Set("PlacementOptions", value); }
    public string PreferredSite { get => (string)Get("PreferredSite"); set => Set("PreferredSite", value); }
    public long? Priority { get => (long?)GetNumber("Priority"); set => Set("Priority", value); }
    public string ReadsFrom { get => (string)Get("ReadsFrom"); set => Set("ReadsFrom", value); }
    public long? RequireFencing { get => (long?)GetNumber("RequireFencing"); set => Set("RequireFencing", value); }
    public long? ResiliencyPeriod { get => (long?)GetNumber("ResiliencyPeriod"); set => Set("ResiliencyPeriod", value); }
    public long? StatusInformation => (long?)GetNumber("StatusInformation");
    public long? UpdateDomain { get => (long?)GetNumber("UpdateDomain"); set => Set("UpdateDomain", value, takesMinusOne: true); }
}

public sealed partial class ClusterResource
{
    public string AdminExtensions { get => (string)Get("AdminExtensions"); set => Set("AdminExtensions", value); }
    public long? CheckReadiness { get => (long?)GetNumber("CheckReadiness"); set => Set("CheckReadiness", value); }
    public long? DeadlockTimeout { get => (long?)GetNumber("DeadlockTimeout"); set => Set("DeadlockTimeout", value); }
    public string DebugPrefix { get => (string)Get("DebugPrefix"); set => Set("DebugPrefix", value); }
    public string Description { get => (string)Get("Description"); set => Set("Description", value); }
    public long? EmbeddedFailureAction { get => (long?)GetNumber("EmbeddedFailureAction"); set => Set("EmbeddedFailureAction", value); }
    public long? HealthCheckThreshold { get => (long?)GetNumber("HealthCheckThreshold"); set => Set("HealthCheckThreshold", value); }
    public long? IsAlivePollInterval { get => (long?)GetNumber("IsAlivePollInterval"); set => Set("IsAlivePollInterval", value); }
    public long? LooksAlivePollInterval { get => (long?)GetNumber("LooksAlivePollInterval"); set => Set("LooksAlivePollInterval", value); }
    public long? PendingTimeout { get => (long?)GetNumber("PendingTimeout"); set => Set("PendingTimeout", value); }
    public long? OnHold { get => (long?)GetNumber("OnHold"); set => Set("OnHold", value); }
    public long? PersistentState => (long?)GetNumber("PersistentState");
    public long? ResourceSpecificData1 { get => (long?)GetNumber("ResourceSpecificData1"); set => Set("ResourceSpecificData1", value); }
    public long? ResourceSpecificData2 { get => (long?)GetNumber("ResourceSpecificData2"); set => Set("ResourceSpecificData2", value); }
    public string ResourceSpecificStatus { get => (string)Get("ResourceSpecificStatus"); set => Set("ResourceSpecificStatus", value); }
    public long? RestartAction { get => (long?)GetNumber("RestartAction"); set => Set("RestartAction", value); }
    public long? RestartDelay { get => (long?)GetNumber("RestartDelay"); set => Set("RestartDelay", value); }
    public long? RestartPeriod { get => (long?)GetNumber("RestartPeriod"); set => Set("RestartPeriod", value); }
    public long? RestartThreshold { get => (long?)GetNumber("RestartThreshold"); set => Set("RestartThreshold", value); }
    public long? RetryPeriodOnFailure { get => (long?)GetNumber("RetryPeriodOnFailure"); set => Set("RetryPeriodOnFailure", value); }
    public string ScoreCommand { get => (string)Get("ScoreCommand"); set => Set("ScoreCommand", value); }
    public long? ScoreInterval { get => (long?)GetNumber("ScoreInterval"); set => Set("ScoreInterval", value); }
    public long? SeparateMonitor { get => (long?)GetNumber("SeparateMonitor"); set => Set("SeparateMonitor", value); }
    public long? StatusInformation => (long?)GetNumber("StatusInformation");
    public long? ClaimNetworkFiles { get => (long?)GetNumber("ClaimNetworkFiles"); set => Set("ClaimNetworkFiles", value); }
    public long? FailoverWhenFrozen { get => (long?)GetNumber("FailoverWhenFrozen"); set => Set("FailoverWhenFrozen", value); }
    public long? WritesOnlyToDisks { get => (long?)GetNumber("WritesOnlyToDisks"); set => Set("WritesOnlyToDisks", value); }
}

public sealed partial class ClusterResourceType
{
    public string AdminExtensions => (string)Get("AdminExtensions");
    public long? DeadlockTimeout => (long?)GetNumber("DeadlockTimeout");
    public string DebugPrefix => (string)Get("DebugPrefix");
    public string Description => (string)Get("Description");
    public long? IsAlivePollInterval => (long?)GetNumber("IsAlivePollInterval");
    public long? LooksAlivePollInterval => (long?)GetNumber("LooksAlivePollInterval");
    public long? MaximumMonitors => (long?)GetNumber("MaximumMonitors");
    public long? PendingTimeout => (long?)GetNumber("PendingTimeout");
}

public sealed partial class ClusterNetwork
{
    public string AdminExtensions { get => (string)Get("AdminExtensions"); set => Set("AdminExtensions", value); }
    public long? AdmitsContainers { get => (long?)GetNumber("AdmitsContainers"); set => Set("AdmitsContainers", value); }
    public string Address => (string)Get("Address");
    public string AddressMask => (string)Get("AddressMask");
    public long? AutoMetric { get => (long?)GetNumber("AutoMetric"); set => Set("AutoMetric", value); }
    public string Description { get => (string)Get("Description"); set => Set("Description", value); }
    public StringCollection IPv4Addresses => (StringCollection)Get("IPv4Addresses");
    public StringCollection IPv4PrefixLengths => (StringCollection)Get("IPv4PrefixLengths");
    public StringCollection IPv6Addresses => (StringCollection)Get("IPv6Addresses");
    public StringCollection IPv6PrefixLengths => (StringCollection)Get("IPv6PrefixLengths");
    public long? Metric { get => (long?)GetNumber("Metric"); set => Set("Metric", value); }
    public long? Private { get => (long?)GetNumber("Private"); set => Set("Private", value); }
    public ClusterNetworkRole? Role { get => (ClusterNetworkRole?)GetNumber("Role"); set => Set("Role", value); }
}

public sealed partial class ClusterNetworkInterface
{
    public string Adapter => (string)Get("Adapter");
    public string AdapterId => (string)Get("AdapterId");
    public string Address => (string)Get("Address");
    public string AdminExtensions => (string)Get("AdminExtensions");
    public string Description => (string)Get("Description");
    public long? DhcpEnabled => (long?)GetNumber("DhcpEnabled");
    public StringCollection IPv4Addresses => (StringCollection)Get("IPv4Addresses");
    public StringCollection IPv6Addresses => (StringCollection)Get("IPv6Addresses");
}

[Cmdlet("Get", "Cluster")]
public sealed partial class GetCluster : ClusterCmdlet<Cluster>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public object Name { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object Domain { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["Domain"] = "Clusters are not looked up in a directory. Name a connection of your connections file in -Name." };
}

[Cmdlet("Start", "Cluster", SupportsShouldProcess = true)]
public sealed partial class StartCluster : ChangeCmdlet<Cluster>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public object Name { get; set; }
    [Parameter(), ValidateRange(0, int.MaxValue)] public int? Wait { get; set; }
    [Parameter(), Alias("IPS")] public SwitchParameter IgnorePersistentState { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["IgnorePersistentState"] = "Roles always return to their stored state. Stop those that must stay offline with Stop-ClusterGroup." };
    private protected override string Command => "cluster start";
    private protected override TimeSpan? Patience => Wait is { } seconds ? TimeSpan.FromSeconds(seconds) : Connection.WaitMax;
}

[Cmdlet("Stop", "Cluster", SupportsShouldProcess = true)]
public sealed partial class StopCluster : ChangeCmdlet<Cluster>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public object Name { get; set; }
    [Parameter()] public SwitchParameter Force { get; set; }
    [Parameter(), ValidateRange(0, int.MaxValue)] public int? Wait { get; set; }
    private protected override string Command => "cluster stop";
    private protected override TimeSpan? Patience => Wait is { } seconds ? TimeSpan.FromSeconds(seconds) : Connection.WaitMax;
    private protected override bool ReturnsObject => false;
}

[Cmdlet("Update", "ClusterFunctionalLevel", SupportsShouldProcess = true)]
public sealed partial class UpdateClusterFunctionalLevel : ChangeCmdlet<Cluster>
{
    [Parameter()] public SwitchParameter Force { get; set; }
    private protected override string Command => "cluster upgrade";
}

[Cmdlet("Test", "Cluster", SupportsShouldProcess = true)]
public sealed partial class TestCluster : ChangeCmdlet<Cluster>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Node { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] Include { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] Ignore { get; set; }
    [Parameter()] public SwitchParameter List { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string ReportName { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object Disk { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object Pool { get; set; }
    [Parameter()] public SwitchParameter Force { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["Disk"] = "Validation takes no storage offline, and tests all of it. Use -Include Storage.", ["Pool"] = "Validation takes no storage offline, and tests all of it. Use -Include Storage." };
    private protected override string Command => "cluster validate";
}

[Cmdlet("Get", "ClusterQuorum")]
public sealed partial class GetClusterQuorum : ClusterCmdlet<Cluster>
{
}

[Cmdlet("Set", "ClusterQuorum", SupportsShouldProcess = true)]
public sealed partial class SetClusterQuorum : ChangeCmdlet<Cluster>
{
    [Parameter(), Alias("NodeMajority")] public SwitchParameter NoWitness { get; set; }
    [Parameter(), Alias("NodeAndFileShareMajority"), ValidateNotNullOrEmpty] public string FileShareWitness { get; set; }
    [Parameter(), Alias("NodeAndDiskMajority"), ValidateNotNullOrEmpty] public string DiskWitness { get; set; }
    [Parameter()] public SwitchParameter CloudWitness { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string Endpoint { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string ContainerName { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string AccountName { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string AccessKey { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object DiskOnly { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["DiskOnly"] = "The nodes always vote, so that no disk can stop the cluster. Use -DiskWitness." };
    private protected override string Command => "quorum.set";
    private protected override JsonObject Fields => new JsonObject().Put("properties.SharePath", FileShareWitness).Put("properties.Device", DiskWitness).Put("properties.EndpointInfo", Endpoint).Put("properties.ContainerName", ContainerName).Put("properties.AccountName", AccountName).Put("properties.PrimaryKey", AccessKey);
}

[Cmdlet("Get", "ClusterNode")]
public sealed partial class GetClusterNode : ClusterCmdlet<ClusterNode>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    private protected override string[] Names => Name;
}

[Cmdlet("Suspend", "ClusterNode", SupportsShouldProcess = true)]
public sealed partial class SuspendClusterNode : ChangeCmdlet<ClusterNode>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter(Position = 1), ValidateNotNullOrEmpty] public string TargetNode { get; set; }
    [Parameter()] public SwitchParameter Drain { get; set; }
    [Parameter()] public SwitchParameter ForceDrain { get; set; }
    [Parameter()] public SwitchParameter RetryDrainOnFailure { get; set; }
    [Parameter()] public SwitchParameter Wait { get; set; }
    private protected override string Command => "node pause";
    private protected override string[] Names => Name;
    private protected override JsonObject Fields => new JsonObject().Put("target", TargetNode).Put("drain", MyInvocation.BoundParameters.ContainsKey(nameof(Drain)) ? (Drain.IsPresent) : null).Put("force", MyInvocation.BoundParameters.ContainsKey(nameof(ForceDrain)) ? (ForceDrain.IsPresent) : null).Put("retry", MyInvocation.BoundParameters.ContainsKey(nameof(RetryDrainOnFailure)) ? (RetryDrainOnFailure.IsPresent) : null);
    private protected override TimeSpan? Patience => Wait ? Connection.WaitMax : null;
}

[Cmdlet("Resume", "ClusterNode", SupportsShouldProcess = true)]
public sealed partial class ResumeClusterNode : ChangeCmdlet<ClusterNode>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter(Position = 1), ValidateSet("NoFailback", "Immediate", "Policy")] public string Failback { get; set; }
    private protected override string Command => "node resume";
    private protected override string[] Names => Name;
    private protected override JsonObject Fields => new JsonObject().Put("failback", "DoNotFailbackGroups").Put("failback", Choose(Failback, "NoFailback", "DoNotFailbackGroups", "Immediate", "FailbackGroupsImmediately", "Policy", "FailbackGroupsPerPolicy"));
    private protected override TimeSpan? Patience => Connection.WaitMax;
}

[Cmdlet("Start", "ClusterNode", SupportsShouldProcess = true)]
public sealed partial class StartClusterNode : ChangeCmdlet<ClusterNode>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter(), Alias("CQ")] public SwitchParameter ClearQuarantine { get; set; }
    [Parameter(), Alias("FQ", "FixQuorum")] public SwitchParameter ForceQuorum { get; set; }
    [Parameter(), Alias("PQ")] public SwitchParameter PreventQuorum { get; set; }
    [Parameter(), Alias("IPS")] public SwitchParameter IgnorePersistentState { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object Wait { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["IgnorePersistentState"] = "Roles always return to their stored state. Stop those that must stay offline with Stop-ClusterGroup.", ["Wait"] = "The cmdlet always waits for the service of this machine. To continue meanwhile, use Start-Job." };
    private protected override string Command => "node clear-quarantine";
    private protected override string[] Names => Name;
}

[Cmdlet("Stop", "ClusterNode", SupportsShouldProcess = true)]
public sealed partial class StopClusterNode : ChangeCmdlet<ClusterNode>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object Wait { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["Wait"] = "The cmdlet always waits for the service of this machine. To continue meanwhile, use Start-Job." };
    private protected override string[] Names => Name;
}

[Cmdlet("Remove", "ClusterNode", SupportsShouldProcess = true)]
public sealed partial class RemoveClusterNode : ChangeCmdlet<ClusterNode>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter()] public SwitchParameter Force { get; set; }
    [Parameter()] public SwitchParameter CleanupDisks { get; set; }
    [Parameter()] public SwitchParameter IgnoreStorageConnectivityLoss { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public int? Wait { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["CleanupDisks"] = "Removing a node erases no data. First take its devices out of their pool: muster pool remove-device --help", ["IgnoreStorageConnectivityLoss"] = "The check for copies of disks cannot be turned off here. Move them first: muster disk replace --help" };
    private protected override string Command => "node remove";
    private protected override string[] Names => Name;
    private protected override bool ReturnsObject => false;
}

[Cmdlet("Get", "ClusterNetwork")]
public sealed partial class GetClusterNetwork : ClusterCmdlet<ClusterNetwork>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    private protected override string[] Names => Name;
}

[Cmdlet("Get", "ClusterNetworkInterface")]
public sealed partial class GetClusterNetworkInterface : ClusterCmdlet<ClusterNetworkInterface>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] Node { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] Network { get; set; }
    private protected override string[] Names => Name;
}

[Cmdlet("Get", "ClusterGroup")]
public sealed partial class GetClusterGroup : ClusterCmdlet<ClusterGroup>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object VMId { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["VMId"] = "Guests have no id of Hyper-V. Select the role by its name, as in Get-ClusterGroup -Name." };
    private protected override string[] Names => Name;
}

[Cmdlet("Add", "ClusterGroup", SupportsShouldProcess = true)]
public sealed partial class AddClusterGroup : ChangeCmdlet<Cluster>
{
    [Parameter(Position = 0, Mandatory = true), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter(Position = 1), ValidateNotNullOrEmpty] public GroupType? GroupType { get; set; }
    private protected override string Command => "role create";
    private protected override JsonObject Fields => new JsonObject().Put("properties.GroupType", GroupType);
}

[Cmdlet("Add", "ClusterGenericApplicationRole", SupportsShouldProcess = true)]
public sealed partial class AddClusterGenericApplicationRole : RoleCmdlet
{
    [Parameter(Position = 0, Mandatory = true), ValidateNotNullOrEmpty] public string Name { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] StaticAddress { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] Storage { get; set; }
    [Parameter(Mandatory = true), ValidateNotNullOrEmpty] public string CommandLine { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string Parameters { get; set; }
    [Parameter(), ValidateRange(0, int.MaxValue)] public int? Wait { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object CheckpointKey { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] IgnoreNetwork { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["CheckpointKey"] = "Linux has no registry. To have files follow a resource, run: muster resource set RESOURCE --checkpoints PATH" };
    private protected override string Command => "role create";
    private protected override JsonObject Fields => new JsonObject().Put("name", Name).Put("address", StaticAddress == null ? null : string.Join(",", StaticAddress)).Put("disks", Storage).Put("commandLine", $"{CommandLine} {Parameters}");
    private protected override TimeSpan? Patience => Wait is { } seconds ? TimeSpan.FromSeconds(seconds) : Connection.WaitMax;
}

[Cmdlet("Add", "ClusterGenericServiceRole", SupportsShouldProcess = true)]
public sealed partial class AddClusterGenericServiceRole : RoleCmdlet
{
    [Parameter(Position = 0, Mandatory = true), ValidateNotNullOrEmpty] public string Name { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] StaticAddress { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] Storage { get; set; }
    [Parameter(Mandatory = true), ValidateNotNullOrEmpty] public string ServiceName { get; set; }
    [Parameter(), ValidateRange(0, int.MaxValue)] public int? Wait { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object CheckpointKey { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] IgnoreNetwork { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["CheckpointKey"] = "Linux has no registry. To have files follow a resource, run: muster resource set RESOURCE --checkpoints PATH" };
    private protected override string Command => "role create";
    private protected override JsonObject Fields => new JsonObject().Put("name", Name).Put("address", StaticAddress == null ? null : string.Join(",", StaticAddress)).Put("disks", Storage).Put("unit", ServiceName);
    private protected override TimeSpan? Patience => Wait is { } seconds ? TimeSpan.FromSeconds(seconds) : Connection.WaitMax;
}

[Cmdlet("Add", "ClusterGenericScriptRole", SupportsShouldProcess = true)]
public sealed partial class AddClusterGenericScriptRole : RoleCmdlet
{
    [Parameter(Position = 0, Mandatory = true), ValidateNotNullOrEmpty] public string Name { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] StaticAddress { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] Storage { get; set; }
    [Parameter(Mandatory = true), ValidateNotNullOrEmpty] public string ScriptFilePath { get; set; }
    [Parameter(), ValidateRange(0, int.MaxValue)] public int? Wait { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] IgnoreNetwork { get; set; }
    private protected override string Command => "role create";
    private protected override JsonObject Fields => new JsonObject().Put("name", Name).Put("address", StaticAddress == null ? null : string.Join(",", StaticAddress)).Put("disks", Storage).Put("script", ScriptFilePath);
    private protected override TimeSpan? Patience => Wait is { } seconds ? TimeSpan.FromSeconds(seconds) : Connection.WaitMax;
}

[Cmdlet("Add", "ClusterFileServerRole", SupportsShouldProcess = true)]
public sealed partial class AddClusterFileServerRole : RoleCmdlet
{
    [Parameter(Position = 0, Mandatory = true), ValidateNotNullOrEmpty] public string Name { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] StaticAddress { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] Storage { get; set; }
    [Parameter(), ValidateRange(0, int.MaxValue)] public int? Wait { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] IgnoreNetwork { get; set; }
    private protected override string Command => "role create";
    private protected override JsonObject Fields => new JsonObject().Put("template", "file-server").Put("name", Name).Put("address", StaticAddress == null ? null : string.Join(",", StaticAddress)).Put("disks", Storage);
    private protected override TimeSpan? Patience => Wait is { } seconds ? TimeSpan.FromSeconds(seconds) : Connection.WaitMax;
}

[Cmdlet("Add", "ClusterServerRole", SupportsShouldProcess = true)]
public sealed partial class AddClusterServerRole : RoleCmdlet
{
    [Parameter(Position = 0, Mandatory = true), ValidateNotNullOrEmpty] public string Name { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] StaticAddress { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] Storage { get; set; }
    [Parameter(), ValidateRange(0, int.MaxValue)] public int? Wait { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] IgnoreNetwork { get; set; }
    private protected override string Command => "role create";
    private protected override JsonObject Fields => new JsonObject().Put("name", Name).Put("address", StaticAddress == null ? null : string.Join(",", StaticAddress)).Put("disks", Storage);
    private protected override TimeSpan? Patience => Wait is { } seconds ? TimeSpan.FromSeconds(seconds) : Connection.WaitMax;
}

[Cmdlet("Start", "ClusterGroup", SupportsShouldProcess = true)]
public sealed partial class StartClusterGroup : ChangeCmdlet<ClusterGroup>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter()] public SwitchParameter ChooseBestNode { get; set; }
    [Parameter()] public SwitchParameter IgnoreLocked { get; set; }
    [Parameter(), ValidateRange(0, int.MaxValue)] public int? Wait { get; set; }
    private protected override string Command => "role start";
    private protected override string[] Names => Name;
    private protected override JsonObject Fields => new JsonObject().Put("bestPossible", MyInvocation.BoundParameters.ContainsKey(nameof(ChooseBestNode)) ? (ChooseBestNode.IsPresent) : null).Put("ignoreLocked", MyInvocation.BoundParameters.ContainsKey(nameof(IgnoreLocked)) ? (IgnoreLocked.IsPresent) : null);
    private protected override TimeSpan? Patience => Wait is { } seconds ? TimeSpan.FromSeconds(seconds) : Connection.WaitMax;
}

[Cmdlet("Stop", "ClusterGroup", SupportsShouldProcess = true)]
public sealed partial class StopClusterGroup : ChangeCmdlet<ClusterGroup>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter()] public SwitchParameter IgnoreLocked { get; set; }
    [Parameter(), ValidateRange(0, int.MaxValue)] public int? Wait { get; set; }
    private protected override string Command => "role stop";
    private protected override string[] Names => Name;
    private protected override JsonObject Fields => new JsonObject().Put("ignoreLocked", MyInvocation.BoundParameters.ContainsKey(nameof(IgnoreLocked)) ? (IgnoreLocked.IsPresent) : null);
    private protected override TimeSpan? Patience => Wait is { } seconds ? TimeSpan.FromSeconds(seconds) : Connection.WaitMax;
}

[Cmdlet("Move", "ClusterGroup", SupportsShouldProcess = true)]
public sealed partial class MoveClusterGroup : ChangeCmdlet<ClusterGroup>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter(Position = 1), ValidateNotNullOrEmpty] public string Node { get; set; }
    [Parameter()] public SwitchParameter IgnoreLocked { get; set; }
    [Parameter(), ValidateRange(0, int.MaxValue)] public int? Wait { get; set; }
    private protected override string Command => "role move";
    private protected override string[] Names => Name;
    private protected override JsonObject Fields => new JsonObject().Put("node", Node).Put("ignoreLocked", MyInvocation.BoundParameters.ContainsKey(nameof(IgnoreLocked)) ? (IgnoreLocked.IsPresent) : null);
    private protected override TimeSpan? Patience => Wait is { } seconds ? TimeSpan.FromSeconds(seconds) : Connection.WaitMax;
}

[Cmdlet("Move", "ClusterVirtualMachineRole", SupportsShouldProcess = true)]
public sealed partial class MoveClusterVirtualMachineRole : ChangeCmdlet<ClusterGroup>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter(Position = 1), ValidateNotNullOrEmpty] public string Node { get; set; }
    [Parameter(), ValidateSet("Live", "Quick", "Shutdown")] public string MigrationType { get; set; }
    [Parameter()] public SwitchParameter Cancel { get; set; }
    [Parameter()] public SwitchParameter IgnoreLocked { get; set; }
    [Parameter(), ValidateRange(0, int.MaxValue)] public int? Wait { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object VMId { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["VMId"] = "Guests have no id of Hyper-V. Select the role by its name, as in Get-ClusterGroup -Name." };
    private protected override string Command => "role move";
    private protected override string[] Names => Name;
    private protected override JsonObject Fields => new JsonObject().Put("node", Node).Put("migration", Choose(MigrationType, "Live", "live", "Quick", "quick", "Shutdown", "restart")).Put("ignoreLocked", MyInvocation.BoundParameters.ContainsKey(nameof(IgnoreLocked)) ? (IgnoreLocked.IsPresent) : null);
    private protected override TimeSpan? Patience => Wait is { } seconds ? TimeSpan.FromSeconds(seconds) : Connection.WaitMax;
}

[Cmdlet("Remove", "ClusterGroup", SupportsShouldProcess = true)]
public sealed partial class RemoveClusterGroup : ChangeCmdlet<ClusterGroup>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter()] public SwitchParameter RemoveResources { get; set; }
    [Parameter()] public SwitchParameter Force { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object VMId { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["VMId"] = "Guests have no id of Hyper-V. Select the role by its name, as in Get-ClusterGroup -Name." };
    private protected override string Command => "role delete";
    private protected override string[] Names => Name;
    private protected override JsonObject Fields => new JsonObject().Put("force", true);
    private protected override bool ReturnsObject => false;
}

[Cmdlet("Get", "ClusterOwnerNode")]
public sealed partial class GetClusterOwnerNode : ClusterCmdlet<ClusterObject>
{
    [Parameter(), ValidateNotNullOrEmpty] public string Group { get; set; }
    [Parameter(), Alias("Res"), ValidateNotNullOrEmpty] public string Resource { get; set; }
    [Parameter(), Alias("ResType"), ValidateNotNullOrEmpty] public string ResourceType { get; set; }
}

[Cmdlet("Set", "ClusterOwnerNode", SupportsShouldProcess = true)]
public sealed partial class SetClusterOwnerNode : ChangeCmdlet<ClusterObject>
{
    [Parameter(Position = 0, Mandatory = true), AllowEmptyString, AllowEmptyCollection] public string[] Owners { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string Group { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string Resource { get; set; }
    private protected override string Command => "resource set";
    private protected override bool ReturnsObject => false;
}

[Cmdlet("Get", "ClusterResource")]
public sealed partial class GetClusterResource : ClusterCmdlet<ClusterResource>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object VMId { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["VMId"] = "Guests have no id of Hyper-V. Select the role by its name, as in Get-ClusterGroup -Name." };
    private protected override string[] Names => Name;
}

[Cmdlet("Get", "ClusterResourceType")]
public sealed partial class GetClusterResourceType : ClusterCmdlet<ClusterResourceType>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    private protected override string[] Names => Name;
}

[Cmdlet("Add", "ClusterResource", SupportsShouldProcess = true)]
public sealed partial class AddClusterResource : ChangeCmdlet<ClusterGroup>
{
    [Parameter(Position = 0, Mandatory = true), ValidateNotNullOrEmpty] public string Name { get; set; }
    [Parameter(Position = 1), ValidateNotNullOrEmpty] public string[] Group { get; set; }
    [Parameter(Position = 2, Mandatory = true), Alias("ResType", "Type"), ValidateNotNullOrEmpty] public string ResourceType { get; set; }
    [Parameter()] public SwitchParameter SeparateMonitor { get; set; }
    private protected override string Command => "resource create";
    private protected override string[] Names => Group;
    private protected override JsonObject Fields => new JsonObject().Put("incomplete", true).Put("start", false).Put("name", Name).Put("type", ResourceType).Put("properties.SeparateMonitor", MyInvocation.BoundParameters.ContainsKey(nameof(SeparateMonitor)) ? (SeparateMonitor ? 1 : 0) : null);
}

[Cmdlet("Start", "ClusterResource", SupportsShouldProcess = true)]
public sealed partial class StartClusterResource : ChangeCmdlet<ClusterResource>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter(), ValidateRange(0, int.MaxValue)] public int? Wait { get; set; }
    [Parameter()] public SwitchParameter ChooseBestNode { get; set; }
    [Parameter()] public SwitchParameter IgnoreLocked { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["ChooseBestNode"] = "A resource starts where its role is. Use Start-ClusterGroup -ChooseBestNode." };
    private protected override string Command => "resource start";
    private protected override string[] Names => Name;
    private protected override TimeSpan? Patience => Wait is { } seconds ? TimeSpan.FromSeconds(seconds) : Connection.WaitMax;
}

[Cmdlet("Stop", "ClusterResource", SupportsShouldProcess = true)]
public sealed partial class StopClusterResource : ChangeCmdlet<ClusterResource>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter()] public SwitchParameter IgnoreLocked { get; set; }
    [Parameter(), ValidateRange(0, int.MaxValue)] public int? Wait { get; set; }
    private protected override string Command => "resource stop";
    private protected override string[] Names => Name;
    private protected override JsonObject Fields => new JsonObject().Put("ignoreLocked", MyInvocation.BoundParameters.ContainsKey(nameof(IgnoreLocked)) ? (IgnoreLocked.IsPresent) : null);
    private protected override TimeSpan? Patience => Wait is { } seconds ? TimeSpan.FromSeconds(seconds) : Connection.WaitMax;
}

[Cmdlet("Move", "ClusterResource", SupportsShouldProcess = true)]
public sealed partial class MoveClusterResource : ChangeCmdlet<ClusterResource>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter(Position = 1, Mandatory = true), ValidateNotNullOrEmpty] public string Group { get; set; }
    private protected override string Command => "resource move";
    private protected override string[] Names => Name;
    private protected override JsonObject Fields => new JsonObject().Put("group", Group);
}

[Cmdlet("Remove", "ClusterResource", SupportsShouldProcess = true)]
public sealed partial class RemoveClusterResource : ChangeCmdlet<ClusterResource>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter()] public SwitchParameter Force { get; set; }
    private protected override string Command => "resource delete";
    private protected override string[] Names => Name;
    private protected override JsonObject Fields => new JsonObject().Put("force", true);
    private protected override bool ReturnsObject => false;
}

[Cmdlet("Test", "ClusterResourceFailure", SupportsShouldProcess = true)]
public sealed partial class TestClusterResourceFailure : ChangeCmdlet<ClusterResource>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    private protected override string Command => "resource fail";
    private protected override string[] Names => Name;
}

[Cmdlet("Get", "ClusterParameter")]
public sealed partial class GetClusterParameter : ClusterCmdlet<ClusterObject>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
}

[Cmdlet("Set", "ClusterParameter", SupportsShouldProcess = true)]
public sealed partial class SetClusterParameter : ChangeCmdlet<ClusterObject>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string Name { get; set; }
    [Parameter(Position = 1), AllowNull] public object Value { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public Hashtable Multiple { get; set; }
    [Parameter()] public SwitchParameter Create { get; set; }
    [Parameter()] public SwitchParameter Delete { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["Delete"] = "A resource always has all parameters of its type. Set the default value instead." };
    private protected override string Command => "resource set";
}

[Cmdlet("Get", "ClusterResourceDependency")]
public sealed partial class GetClusterResourceDependency : ClusterCmdlet<ClusterResource>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Resource { get; set; }
    [Parameter()] public SwitchParameter Guid { get; set; }
    private protected override string[] Names => Resource;
}

[Cmdlet("Set", "ClusterResourceDependency", SupportsShouldProcess = true)]
public sealed partial class SetClusterResourceDependency : ChangeCmdlet<ClusterResource>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Resource { get; set; }
    [Parameter(Position = 1, Mandatory = true), AllowEmptyString] public string Dependency { get; set; }
    private protected override string Command => "resource depend";
    private protected override string[] Names => Resource;
    private protected override JsonObject Fields => new JsonObject().Put("dependency", Dependency);
}

[Cmdlet("Add", "ClusterResourceDependency", SupportsShouldProcess = true)]
public sealed partial class AddClusterResourceDependency : ChangeCmdlet<ClusterResource>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Resource { get; set; }
    [Parameter(Position = 1, Mandatory = true), ValidateNotNullOrEmpty] public string Provider { get; set; }
    private protected override string Command => "resource depend";
    private protected override string[] Names => Resource;
}

[Cmdlet("Remove", "ClusterResourceDependency", SupportsShouldProcess = true)]
public sealed partial class RemoveClusterResourceDependency : ChangeCmdlet<ClusterResource>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Resource { get; set; }
    [Parameter(Position = 1, Mandatory = true), ValidateNotNullOrEmpty] public string Provider { get; set; }
    private protected override string Command => "resource depend";
    private protected override string[] Names => Resource;
}

[Cmdlet("Get", "ClusterAvailableDisk")]
public sealed partial class GetClusterAvailableDisk : ClusterCmdlet<Cluster>
{
    [Parameter()] public SwitchParameter All { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object Disk { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["All"] = "Only disks that all nodes reach can be added. For local ones, run: muster pool create --help", ["Disk"] = "Linux has no Get-Disk. Filter the result instead: Where-Object Id -eq ID" };
}

[Cmdlet("Add", "ClusterDisk", SupportsShouldProcess = true)]
public sealed partial class AddClusterDisk : ChangeCmdlet<Cluster>
{
    private protected override string Command => "disk add";
}

[Cmdlet("Get", "ClusterSharedVolume")]
public sealed partial class GetClusterSharedVolume : ClusterCmdlet<ClusterSharedVolume>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    private protected override string[] Names => Name;
}

[Cmdlet("Get", "ClusterSharedVolumeState")]
public sealed partial class GetClusterSharedVolumeState : ClusterCmdlet<ClusterSharedVolume>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] Node { get; set; }
    private protected override string[] Names => Name;
}

[Cmdlet("Add", "ClusterSharedVolume", SupportsShouldProcess = true)]
public sealed partial class AddClusterSharedVolume : ChangeCmdlet<ClusterResource>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    private protected override string Command => "volume add";
    private protected override string[] Names => Name;
    private protected override TimeSpan? Patience => Connection.WaitMax;
}

[Cmdlet("Move", "ClusterSharedVolume", SupportsShouldProcess = true)]
public sealed partial class MoveClusterSharedVolume : ChangeCmdlet<ClusterSharedVolume>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter(Position = 1), ValidateNotNullOrEmpty] public string Node { get; set; }
    [Parameter(), ValidateRange(0, int.MaxValue)] public int? Wait { get; set; }
    private protected override string Command => "volume move";
    private protected override string[] Names => Name;
    private protected override JsonObject Fields => new JsonObject().Put("node", Node);
    private protected override TimeSpan? Patience => Wait is { } seconds ? TimeSpan.FromSeconds(seconds) : Connection.WaitMax;
}

[Cmdlet("Remove", "ClusterSharedVolume", SupportsShouldProcess = true)]
public sealed partial class RemoveClusterSharedVolume : ChangeCmdlet<ClusterSharedVolume>
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    private protected override string Command => "volume remove";
    private protected override string[] Names => Name;
    private protected override bool ReturnsObject => false;
}

[Cmdlet("Suspend", "ClusterResource", SupportsShouldProcess = true)]
public sealed partial class SuspendClusterResource : MaintenanceCmdlet
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter()] public SwitchParameter Force { get; set; }
    [Parameter(), Alias("FileSystemRedirectedAccess")] public SwitchParameter RedirectedAccess { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object VolumeName { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["RedirectedAccess"] = "Access to a volume on a disk always goes through its coordinator. Choose that with Move-ClusterSharedVolume.", ["VolumeName"] = "A disk has one volume. Give the disk or the shared volume in -Name." };
    private protected override string Command => "disk maintenance";
    private protected override string[] Names => Name;
    private protected override TimeSpan? Patience => Connection.WaitMax;
}

[Cmdlet("Resume", "ClusterResource", SupportsShouldProcess = true)]
public sealed partial class ResumeClusterResource : MaintenanceCmdlet
{
    [Parameter(Position = 0), ValidateNotNullOrEmpty] public string[] Name { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object VolumeName { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["VolumeName"] = "A disk has one volume. Give the disk or the shared volume in -Name." };
    private protected override string Command => "disk resume";
    private protected override string[] Names => Name;
    private protected override TimeSpan? Patience => Connection.WaitMax;
}

[Cmdlet("Invoke", "CauScan", SupportsShouldProcess = true)]
public sealed partial class InvokeCauScan : CauCmdlet
{
    [Parameter(), ValidateNotNullOrEmpty] public string[] CauPluginName { get; set; }
    [Parameter()] public SwitchParameter AttemptSoftReboot { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object CauPluginArguments { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object Credential { get; set; }
    [Parameter()] public SwitchParameter OsRollingUpgrade { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object RebootMode { get; set; }
    [Parameter()] public SwitchParameter RunPluginsSerially { get; set; }
    [Parameter()] public SwitchParameter StopOnPluginFailure { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["AttemptSoftReboot"] = "Nodes reboot through their firmware. To avoid a reboot, use Invoke-CauRun -Reboot never.", ["CauPluginArguments"] = "A plug-in has its argument in its name. Use -CauPluginName apt:PACKAGE or folder:PATH.", ["Credential"] = "The cluster takes tokens, and no accounts of Windows. Put one in the connection that -ClusterName names.", ["OsRollingUpgrade"] = "A run does not change the release of the distribution by itself. Do that in a script: -CauPluginName script:PATH", ["RebootMode"] = "There is one kind of reboot. Choose when it happens with Invoke-CauRun -Reboot." };
    private protected override string Command => "update scan";
    private protected override JsonObject Fields => new JsonObject().Put("properties.CauPluginName", Plugins(CauPluginName));
}

[Cmdlet("Invoke", "CauRun", SupportsShouldProcess = true)]
public sealed partial class InvokeCauRun : CauCmdlet
{
    [Parameter()] public SwitchParameter AllowDowntime { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] CauPluginName { get; set; }
    [Parameter(), ValidateSet("NoFailback", "Immediate", "Policy")] public string FailbackMode { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public long? InstallTimeoutMinutes { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public long? MaxFailedNodes { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public long? MaxRetriesPerNode { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] NodeOrder { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string PostUpdateScript { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string PreUpdateScript { get; set; }
    [Parameter(), ValidateSet("never", "if-needed", "always")] public string Reboot { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public long? RebootTimeoutMinutes { get; set; }
    [Parameter()] public SwitchParameter RequireAllNodesOnline { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public string[] SiteAwareUpdatingOrder { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public TimeSpan? StopAfter { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public long? SuspendClusterNodeTimeoutMinutes { get; set; }
    [Parameter()] public SwitchParameter WaitForCeph { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public long? WaitForStorageRepairTimeoutMinutes { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public TimeSpan? WarnAfter { get; set; }
    [Parameter(), Alias("F")] public SwitchParameter Force { get; set; }
    [Parameter()] public SwitchParameter AttemptSoftReboot { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object CauPluginArguments { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object Credential { get; set; }
    [Parameter()] public SwitchParameter OsRollingUpgrade { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object RebootMode { get; set; }
    [Parameter()] public SwitchParameter RunPluginsSerially { get; set; }
    [Parameter()] public SwitchParameter StopOnPluginFailure { get; set; }
    [Parameter()] public SwitchParameter ClearCorruptReports { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object ConfigurationName { get; set; }
    [Parameter()] public SwitchParameter EnableFirewallRules { get; set; }
    [Parameter()] public SwitchParameter ForcePauseAndDrain { get; set; }
    [Parameter()] public SwitchParameter ForcePauseDrainAndReboot { get; set; }
    [Parameter()] public SwitchParameter ForcePauseNoDrain { get; set; }
    [Parameter(), Alias("Recover")] public SwitchParameter ForceRecovery { get; set; }
    [Parameter()] public SwitchParameter ForceSelfUpdate { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object ResumeNode { get; set; }
    [Parameter()] public SwitchParameter SeparateReboots { get; set; }
    [Parameter()] public SwitchParameter SkipUpdateChecks { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object SuspendNode { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object SuspendRetriesPerNode { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["AttemptSoftReboot"] = "Nodes reboot through their firmware. To avoid a reboot, use Invoke-CauRun -Reboot never.", ["CauPluginArguments"] = "A plug-in has its argument in its name. Use -CauPluginName apt:PACKAGE or folder:PATH.", ["Credential"] = "The cluster takes tokens, and no accounts of Windows. Put one in the connection that -ClusterName names.", ["OsRollingUpgrade"] = "A run does not change the release of the distribution by itself. Do that in a script: -CauPluginName script:PATH", ["RebootMode"] = "There is one kind of reboot. Choose when it happens with Invoke-CauRun -Reboot.", ["ConfigurationName"] = "Scripts do not run in a PowerShell session. Give a program in -PreUpdateScript.", ["ForcePauseAndDrain"] = "A run never forces roles off a node. Use -AllowDowntime, or first run Suspend-ClusterNode -Drain -ForceDrain.", ["ForcePauseDrainAndReboot"] = "A run never forces roles off a node. Use -AllowDowntime, or first run Suspend-ClusterNode -Drain -ForceDrain.", ["ForcePauseNoDrain"] = "A run never forces roles off a node. Use -AllowDowntime, or first run Suspend-ClusterNode -Drain -ForceDrain.", ["ForceRecovery"] = "A run that fails leaves no lock. End one that hangs with Stop-CauRun.", ["ForceSelfUpdate"] = "The plug-ins are part of Muster. Update its package: -CauPluginName apt:muster", ["ResumeNode"] = "A run resumes the nodes that it has paused. For another one, use Resume-ClusterNode.", ["SeparateReboots"] = "A node reboots once, after all plug-ins. Start one run for each -CauPluginName.", ["SkipUpdateChecks"] = "Each node is scanned first. To reboot it even without updates, use -Reboot always.", ["SuspendNode"] = "A run pauses each node in its turn. Choose the order with -NodeOrder.", ["SuspendRetriesPerNode"] = "A drain is limited by time. Use -SuspendClusterNodeTimeoutMinutes." };
    private protected override string Command => "update run";
    private protected override JsonObject Fields => new JsonObject().Put("properties.AllowDowntime", MyInvocation.BoundParameters.ContainsKey(nameof(AllowDowntime)) ? (AllowDowntime ? 1 : 0) : null).Put("properties.CauPluginName", Plugins(CauPluginName)).Put("properties.FailbackMode", Choose(FailbackMode, "NoFailback", 0, "Immediate", 1, "Policy", 2)).Put("properties.InstallTimeoutMinutes", InstallTimeoutMinutes).Put("properties.MaxFailedNodes", MaxFailedNodes).Put("properties.MaxRetriesPerNode", MaxRetriesPerNode).Put("properties.NodeOrder", NodeOrder).Put("properties.PostUpdateScript", PostUpdateScript).Put("properties.PreUpdateScript", PreUpdateScript).Put("properties.Reboot", Choose(Reboot, "never", 0, "if-needed", 1, "always", 2)).Put("properties.RebootTimeoutMinutes", RebootTimeoutMinutes).Put("properties.RequireAllNodesOnline", MyInvocation.BoundParameters.ContainsKey(nameof(RequireAllNodesOnline)) ? (RequireAllNodesOnline ? 1 : 0) : null).Put("properties.SiteAwareUpdatingOrder", SiteAwareUpdatingOrder).Put("properties.StopAfter", StopAfter?.TotalMilliseconds).Put("properties.SuspendClusterNodeTimeoutMinutes", SuspendClusterNodeTimeoutMinutes).Put("properties.WaitForCeph", MyInvocation.BoundParameters.ContainsKey(nameof(WaitForCeph)) ? (WaitForCeph ? 1 : 0) : null).Put("properties.WaitForStorageRepairTimeoutMinutes", WaitForStorageRepairTimeoutMinutes).Put("properties.WarnAfter", WarnAfter?.TotalMilliseconds);
}

[Cmdlet("Get", "CauRun")]
public sealed partial class GetCauRun : CauCmdlet
{
    [Parameter()] public SwitchParameter WaitForStart { get; set; }
    [Parameter()] public SwitchParameter WaitForCompletion { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object Credential { get; set; }
    [Parameter()] public SwitchParameter ShowClusterNodeState { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["Credential"] = "The cluster takes tokens, and no accounts of Windows. Put one in the connection that -ClusterName names." };
}

[Cmdlet("Stop", "CauRun", SupportsShouldProcess = true)]
public sealed partial class StopCauRun : CauCmdlet
{
    [Parameter()] public SwitchParameter Wait { get; set; }
    [Parameter()] public SwitchParameter Force { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object Credential { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["Credential"] = "The cluster takes tokens, and no accounts of Windows. Put one in the connection that -ClusterName names." };
    private protected override string Command => "update stop";
}

[Cmdlet("Get", "CauReport")]
public sealed partial class GetCauReport : CauCmdlet
{
    [Parameter(Position = 1), ValidateNotNullOrEmpty] public DateTime? StartDate { get; set; }
    [Parameter(Position = 2), ValidateNotNullOrEmpty] public DateTime? EndDate { get; set; }
    [Parameter()] public SwitchParameter Last { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public CauReport Report { get; set; }
    [Parameter()] public SwitchParameter Detailed { get; set; }
    [Parameter(), ValidateNotNullOrEmpty] public object Credential { get; set; }
    private protected override Dictionary<string, string> Refusals => new() { ["Credential"] = "The cluster takes tokens, and no accounts of Windows. Put one in the connection that -ClusterName names." };
}

[Cmdlet("Get", "NlbClusterNode")]
public sealed partial class GetNlbClusterNode : NlbCmdlet
{
    [Parameter(), Alias("Name", "NN"), ValidateNotNullOrEmpty] public string NodeName { get; set; }
}

[Cmdlet("Start", "NlbClusterNode", SupportsShouldProcess = true)]
public sealed partial class StartNlbClusterNode : NlbControlCmdlet
{
    private protected override JsonObject Fields => new JsonObject().Put("verb", "start");
}

[Cmdlet("Stop", "NlbClusterNode", SupportsShouldProcess = true)]
public sealed partial class StopNlbClusterNode : NlbControlCmdlet
{
    [Parameter(), Alias("D")] public SwitchParameter Drain { get; set; }
    [Parameter(), Alias("T"), ValidateRange(1, 1440)] public int? Timeout { get; set; }
    private protected override JsonObject Fields => new JsonObject().Put("verb", "stop").Put("verb", MyInvocation.BoundParameters.ContainsKey(nameof(Drain)) ? (Drain ? "drainstop" : null) : null).Put("deadlineMs", Timeout * 60_000L);
}

[Cmdlet("Suspend", "NlbClusterNode", SupportsShouldProcess = true)]
public sealed partial class SuspendNlbClusterNode : NlbControlCmdlet
{
    private protected override JsonObject Fields => new JsonObject().Put("verb", "suspend");
}

[Cmdlet("Resume", "NlbClusterNode", SupportsShouldProcess = true)]
public sealed partial class ResumeNlbClusterNode : NlbControlCmdlet
{
    private protected override JsonObject Fields => new JsonObject().Put("verb", "resume");
}
