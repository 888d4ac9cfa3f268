namespace Muster.FailoverClusters.PowerShell;

/// <summary>A host of a load balancing cluster, as it was when it was read.</summary>
public sealed record NlbClusterNode(string Cluster, string Name, NlbNodeState State, long? HostPriority, string Reason)
{
    internal Endpoint Endpoint { get; init; }
    public long? HostID => HostPriority;
    public string Host => Name;
    public override string ToString() => Name;
}

/// <summary>Prints as on Windows, such as "Converged(default)", and has the number that scripts compare.</summary>
public sealed record NlbNodeState(string NodeStatusCode, long? Code)
{
    public override string ToString() => NodeStatusCode == "Default" ? "Converged(default)" : NodeStatusCode;
    public static implicit operator NlbNodeState(string text) => new(text.Is("Converged(default)") ? "Default" : text, null);
    public bool Equals(NlbNodeState other) => NodeStatusCode.Is(other?.NodeStatusCode);
    public override int GetHashCode() => StringComparer.OrdinalIgnoreCase.GetHashCode(NodeStatusCode);
}

public abstract class NlbCmdlet : MusterCmdlet
{
    [Parameter(Position = 0), Alias("Host", "HN", "H"), ValidateNotNullOrEmpty] public string HostName { get; set; }

    [Parameter, Alias("Interface", "IN", "I"), ValidateNotNullOrEmpty] public string InterfaceName { get; set; }

    [Parameter(ValueFromPipeline = true), ValidateNotNull] public NlbClusterNode[] InputObject { get; set; }

    /// <summary>A host that answers for the cluster of -HostName, with its status.</summary>
    private protected (Endpoint Endpoint, JsonNode Status) Find()
    {
        var named = ConnectionFile.Find(HostName);
        ClusterCmdletException refusal = null;
        foreach (var endpoint in named ?? ConnectionFile.DefaultHost())
        {
            try
            {
                var status = Status(endpoint);
                if (named == null && !ConnectionFile.IsThisMachine(HostName) && !Nodes(endpoint, status).Any(node => node.Name.Is(HostName))) break;
                return (endpoint, status);
            }
            catch (ClusterCmdletException error) { refusal = error; }
        }
        throw refusal ?? ConnectionFile.Unknown(HostName);
    }

    private protected static JsonNode Status(Endpoint endpoint) => endpoint.Send("GET", "/nlb/status", null, Connection.Limit);

    private protected static IEnumerable<NlbClusterNode> Nodes(Endpoint endpoint, JsonNode status) => status.Items("hosts").Select(host =>
    {
        var state = host.Text("state") == "notHeard" ? "Unreachable" : char.ToUpperInvariant(host.Text("state")[0]) + host.Text("state")[1..];
        return new NlbClusterNode(status["cluster"].Text("name"), host.Text("name") ?? host.Text("id"), new(state, host.Number("code")), host.Number("id"), host["why"].Text("text")) { Endpoint = endpoint };
    });

    private protected static NlbClusterNode Reread(NlbClusterNode node) => Nodes(node.Endpoint, Status(node.Endpoint)).FirstOrDefault(one => one.HostID == node.HostID) ?? throw Unknown(node.Name);

    private protected static ClusterCmdletException Unknown(string name) => new("MUSTER_NLB_HOST_UNKNOWN", $"There is no host '{name}'. Next: Get-NlbClusterNode");

    /// <summary>The host that -HostName names; without it, this machine.</summary>
    private protected NlbClusterNode Named(Endpoint endpoint, JsonNode status) => Nodes(endpoint, status).FirstOrDefault(node => node.Name.Is(HostName))
        ?? (endpoint.IsLocal && ConnectionFile.IsThisMachine(HostName) ? Nodes(endpoint, status).Single(node => node.HostID == status.Number("self")) : throw Unknown(HostName ?? Environment.MachineName));

    /// <summary>A host has one adapter, so -InterfaceName can only confirm it.</summary>
    private protected void CheckInterface(Endpoint endpoint, long? host)
    {
        if (InterfaceName != null && endpoint.Send("GET", $"/nlb/configuration?host={host}", null, Connection.Limit).Text("adapter") is var adapter && adapter != InterfaceName)
            throw ClusterCmdletException.Invalid("InterfaceName", $"the host balances on {adapter}");
    }
}

public sealed partial class GetNlbClusterNode
{
    private protected override void Process()
    {
        IEnumerable<NlbClusterNode> nodes = InputObject?.Select(Reread);
        if (nodes == null)
        {
            var (endpoint, status) = Find();
            nodes = Nodes(endpoint, status);
            CheckInterface(endpoint, nodes.FirstOrDefault(node => node.Name.Is(HostName))?.HostID ?? status.Number("self"));
        }
        var found = nodes.Where(node => node.Name.Matches(NodeName ?? "*")).ToList();
        if (found.Count == 0 && !WildcardPattern.ContainsWildcardCharacters(NodeName ?? "*")) throw Unknown(NodeName);
        WriteObject(found, enumerateCollection: true);
    }
}

/// <summary>Sends a command to a host, and waits until the host has carried it out.</summary>
public abstract class NlbControlCmdlet : NlbCmdlet
{
    private const int PollMs = 250;
    private static readonly TimeSpan SettleLimit = TimeSpan.FromMinutes(1);

    private protected sealed override void Process()
    {
        if (InputObject != null) foreach (var node in InputObject) Attempt(node, () => Control(node));
        else if (Find() is var (endpoint, status)) Control(Named(endpoint, status));
    }

    private void Control(NlbClusterNode node)
    {
        var request = Fields.Put("hosts", new[] { node.HostID });
        var (verb, deadlineMs) = (request.Text("verb"), request.Number("deadlineMs"));
        var isDrain = verb == "drainstop";
        if (deadlineMs != null && !isDrain) throw ClusterCmdletException.Invalid("Timeout", "it requires -Drain");
        CheckInterface(node.Endpoint, node.HostID);
        if (!MayChange(node.Name)) return;
        (request["rule"], request["deadlineMs"]) = (null, deadlineMs);
        var outcome = node.Endpoint.Send("POST", "/nlb/command", request, Connection.Limit)[0];
        if (outcome.Text("problem") is { } problem) throw new ClusterCmdletException("MUSTER_NLB_HOST_SILENT", $"Host {node} does not answer: {problem}");
        if (Api.NlbRefusals.TryGetValue($"{verb} {outcome.Text("code")}", out var refusal)) throw ClusterCmdletException.From(JsonNode.Parse(refusal.Replace("{host}", $"{node.HostID}")));
        for (var until = DateTime.UtcNow + SettleLimit; !Api.NlbDoneStates[verb].Any((node = Reread(node)).State.NodeStatusCode.Is); Pause(PollMs))
        {
            // A drain lasts as long as its connections, or until the host applies the deadline.
            if (isDrain && node.State.NodeStatusCode == "Draining") until = DateTime.UtcNow + SettleLimit;
            if (DateTime.UtcNow > until)
                throw new ClusterCmdletException("MUSTER_NLB_STILL", $"Host {node} is still {node.State}. {node.Reason} Next: muster nlb why {node}");
        }
        WriteObject(node);
    }
}
