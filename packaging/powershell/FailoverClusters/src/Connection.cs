namespace Muster.FailoverClusters.PowerShell;

/// <summary>Runs the cluster's queries and commands on a node that answers.</summary>
internal sealed class Connection
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);
    public static readonly TimeSpan WaitMax = TimeSpan.FromHours(24);
    private static readonly TimeSpan ProbeLimit = TimeSpan.FromSeconds(5);

    private readonly Endpoint[] endpoints;
    private Endpoint current;
    private string clusterId;
    private Snapshot recent;

    /// <summary>Counts the commands of this process, so that objects notice when they are out of date.</summary>
    public static int Changes { get; private set; }

    /// <summary>The node of this machine; null = the cluster is elsewhere.</summary>
    public string LocalNode { get; private set; }

    private Connection(Endpoint[] endpoints) => this.endpoints = endpoints;

    /// <param name="name">Of a connection, or of this machine's cluster or one of its nodes; null or "." = this machine.</param>
    public static Connection Open(string name)
    {
        if (ConnectionFile.Find(name) is { } named) return new(named);
        var isLocal = ConnectionFile.IsThisMachine(name);
        if (ConnectionFile.Default() is not { Length: > 0 } endpoints) throw ConnectionFile.Unknown(isLocal ? null : name);
        var local = new Connection(endpoints);
        if (isLocal || local.Ask("cluster show").Text("name").Is(name) || local.Ask("node list").AsArray().Any(node => node.Text("name").Is(name))) return local;
        throw ConnectionFile.Unknown(name);
    }

    /// <summary>What the cluster was like a moment ago. All objects that need it share it.</summary>
    public Snapshot Recent => recent?.IsRecent == true ? recent : recent = new Snapshot(this);

    /// <summary>A query of the command line, such as "role list". Without quorum it is an error, never an old state.</summary>
    public JsonNode Ask(string query, string about = "")
    {
        var path = $"{string.Format(Api.Queries[query], Uri.EscapeDataString(about))}?consistent=true";
        var isKnown = current != null;
        try { return Send("GET", path, null, Limit); }
        catch (ClusterCmdletException error) when (error.IsTransient && isKnown && endpoints.Length > 1) { return Send("GET", path, null, Limit); }
    }

    /// <summary>A command of the command line, such as "role move". The node waits for its effect, by the same rules.</summary>
    /// <param name="wait">null = do not wait.</param>
    /// <returns>The answer, in which `effect.error` is set if the effect is still pending.</returns>
    public JsonNode Run(string command, JsonObject fields, TimeSpan? wait = null)
    {
        var (method, path, preset) = Api.Commands[command];
        var body = JsonNode.Parse(preset).AsObject();
        var query = new List<string>();
        if (wait is { } time) query.Add($"waitMs={(long)Math.Min(time.TotalMilliseconds, WaitMax.TotalMilliseconds)}");
        foreach (var (name, value) in fields)
        {
            if (path.Contains($"{{{name}}}")) path = path.Replace($"{{{name}}}", Uri.EscapeDataString(value.ToString()));
            else if (method == "DELETE") query.Add($"{name}={Uri.EscapeDataString(value.ToString())}");
            else body[name] = value?.DeepClone();
        }
        try
        {
            var answer = Send(method, $"{path}?{string.Join('&', query)}", method == "DELETE" ? null : body, Api.ProcedureLimit + (wait ?? default));
            if (answer is JsonObject && answer["effect"]?["error"] is { } error && error.Text("code") != "MUSTER_GROUP_PENDING") throw ClusterCmdletException.From(error);
            return answer;
        }
        finally { Changes++; }
    }

    public JsonNode Send(string method, string path, JsonNode body, TimeSpan limit)
    {
        try { return (current ??= Find()).Send(method, path, body, limit); }
        catch (ClusterCmdletException error) when (error.IsTransient)
        {
            current = null;
            throw;
        }
    }

    /// <summary>A node in the active view, or else one that can explain why there is none.</summary>
    private Endpoint Find()
    {
        (Endpoint Endpoint, JsonNode Cluster) best = default;
        ClusterCmdletException refusal = null;
        foreach (var endpoint in endpoints)
        {
            try
            {
                var cluster = endpoint.Send("GET", Api.Queries["cluster show"], null, endpoints.Length == 1 ? Limit : ProbeLimit);
                // An object must never be changed in another cluster that has the same names.
                if ((clusterId ??= cluster.Text("id")) != cluster.Text("id")) throw new ClusterCmdletException("MUSTER_OTHER_CLUSTER", $"Another cluster answers at {endpoint.Address}.");
                var isActive = cluster["answeredBy"].Text("phase") == "active";
                if (isActive || best.Endpoint == null) best = (endpoint, cluster);
                if (isActive) break;
            }
            catch (ClusterCmdletException error) { refusal = refusal?.IsTransient == false ? refusal : error; }
        }
        LocalNode = (best.Endpoint ?? throw refusal).IsLocal ? best.Cluster["answeredBy"].Text("node") : null;
        return best.Endpoint;
    }
}
