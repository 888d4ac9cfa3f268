namespace Muster.FailoverClusters.PowerShell;

/// <summary>
/// The objects of a cluster at one time. Each kind is read once, together with the kinds that it refers to, because
/// PowerShell turns an error in a property getter into $null.
/// </summary>
internal sealed class Snapshot
{
    private const int RecentMs = 1_000;
    private readonly Dictionary<Type, List<ClusterObject>> lists = new();
    private readonly Dictionary<(Type, string), ClusterObject> index = new();
    private readonly int changes = Connection.Changes;
    private long readAtMs = Environment.TickCount64;
    private ClusterCmdletException failure;
    private JsonNode quorum;

    public Connection Connection { get; }

    public Snapshot(Connection connection) => Connection = connection;

    public bool IsRecent => changes == Connection.Changes && Environment.TickCount64 - readAtMs < RecentMs;

    public Cluster Cluster => All<Cluster>().Single();

    public JsonNode Quorum => quorum ??= Connection.Ask("quorum show");

    public IEnumerable<T> All<T>() where T : ClusterObject => All(typeof(T)).Cast<T>();

    public T Find<T>(string name) where T : ClusterObject => name == null ? null : (T)Lookup(typeof(T), $"name {name.ToLowerInvariant()}");

    /// <summary>The same object in this snapshot, whatever its name is now; null = it no longer exists.</summary>
    public ClusterObject Find(ClusterObject earlier) => Lookup(earlier.GetType(), $"key {earlier.Key}");

    private ClusterObject Lookup(Type kind, string key)
    {
        All(kind);
        return index.GetValueOrDefault((kind, key));
    }

    private List<ClusterObject> All(Type kind)
    {
        if (lists.TryGetValue(kind, out var known)) return known;
        if (failure != null) throw failure;
        try
        {
            var objects = Read(kind).Select(row => ((ClusterObject)Activator.CreateInstance(kind, nonPublic: true)).Attach(this, row)).ToList();
            foreach (var one in objects) index[(kind, $"key {one.Key}")] = index[(kind, $"name {one.Name.ToLowerInvariant()}")] = one;
            return lists[kind] = objects;
        }
        catch (ClusterCmdletException error) { throw failure = error; }
        finally { readAtMs = Environment.TickCount64; }
    }

    private IEnumerable<JsonNode> Read(Type kind)
    {
        IEnumerable<JsonNode> List(string query, params Type[] needed)
        {
            foreach (var other in needed.Prepend(typeof(Cluster))) All(other);
            return Connection.Ask(query).AsArray();
        }
        return kind.Name switch
        {
            nameof(PowerShell.Cluster) => new[] { Connection.Ask("cluster show") },
            nameof(ClusterNode) => List("node list"),
            nameof(ClusterNetwork) => List("network list"),
            nameof(ClusterNetworkInterface) => List("interface list", typeof(ClusterNode), typeof(ClusterNetwork)),
            nameof(ClusterGroup) => With(List("role list", typeof(ClusterNode)), CoreGroups()),
            nameof(ClusterResourceType) => With(List("type list"), WitnessTypes.Values.Select(name => Json.Of("name", name))),
            nameof(ClusterResource) => With(List("resource list", typeof(ClusterGroup), typeof(ClusterResourceType)), Witness()),
            _ => List("volume list", typeof(ClusterGroup)),
        };
    }

    // Every cluster of Windows has two core roles, and its witness is a resource. Scripts name them, so placeholders
    // stand in for those that Muster does not need.

    private static readonly Dictionary<string, string> WitnessTypes = new()
    {
        ["disk"] = "Physical Disk", ["fileShare"] = "File Share Witness", ["cloud"] = "Cloud Witness", ["daemon"] = "Witness Daemon",
    };

    private static IEnumerable<JsonNode> With(IEnumerable<JsonNode> rows, IEnumerable<JsonObject> placeholders) => rows.Concat(
        placeholders.Where(one => !rows.Any(row => row.Text("name").Is(one.Text("name")))).Select(one => one.Put("isPlaceholder", true)).ToList());

    /// <summary>Scripts choose one node for a job by the owner of Cluster Group, so all nodes must name the same.</summary>
    private IEnumerable<JsonObject> CoreGroups()
    {
        var owner = All<ClusterNode>().Select(node => node.Row).Where(row => row.Text("state") is "Up" or "Paused").MinBy(row => (row.Text("state") != "Up", row.Number("id"))).Text("name");
        JsonObject Group(string name, GroupType type, string state) => Json.Of("name", name).Put("state", state).Put("ownerNode", owner).Put("properties.GroupType", (long)type);
        return new[] { Group(Api.CoreGroup, GroupType.Cluster, "Online"), Group(Api.AvailableStorage, GroupType.AvailableStorage, "Offline") };
    }

    private IEnumerable<JsonObject> Witness()
    {
        if (Quorum["witness"] is not { } witness) yield break;
        var type = WitnessTypes.GetValueOrDefault(witness.Text("kind"), "Witness Daemon");
        yield return Json.Of("name", witness.Text("kind") == "disk" ? "Disk Witness" : type).Put("id", ClusterResource.WitnessKey).Put("type", type)
            .Put("group", Api.CoreGroup).Put("ownerNode", Find<ClusterGroup>(Api.CoreGroup).Row.Text("ownerNode")).Put("state", witness.Text("state"))
            .Put("reason.text", witness.Text("reason")).Put("privateProperties", witness["properties"].DeepClone());
    }
}
