using System.Net;

namespace Muster.FailoverClusters.PowerShell;

/// <summary>Where clusters answer: the file that `muster connection add` writes, and the sockets of this machine.</summary>
internal static class ConnectionFile
{
    private const UnixFileMode ForOthers = UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.OtherRead | UnixFileMode.OtherWrite;

    public static string Location =>
        Variable("MUSTER_CONNECTIONS") ?? Path.Join(Variable("XDG_CONFIG_HOME") ?? Path.Join(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".config"), "muster", "connections.json");

    private static string StateDirectory => Variable("MUSTER_DIRECTORY") ?? Api.StateDirectory;

    private static string Variable(string name) => Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    public static bool IsThisMachine(string name) => name is null or "." || name.Is("localhost") || name.Is(Environment.MachineName) || name.Is(Dns.GetHostName());

    /// <summary>The addresses of the connection with this name, or with this node; null = there is none.</summary>
    public static Endpoint[] Find(string name)
    {
        if (name is null or "." || !File.Exists(Location)) return null;
        if (!OperatingSystem.IsWindows() && (File.GetUnixFileMode(Location) & ForOthers) != 0)
            throw ClusterCmdletException.Invalid(Location, $"it holds tokens, and other users have access to it. Run: chmod 600 '{Location}'");
        try
        {
            var entries = JsonNode.Parse(File.ReadAllText(Location)).AsObject();
            var found = entries.Where(one => one.Key.Is(name)).ToList();
            if (found.Count == 0) found = entries.Where(one => one.Value.Texts("nodes").Any(name.Is)).ToList();
            if (found.Count > 1) throw ClusterCmdletException.Invalid(name, $"it is a node of several connections. Use one of: {string.Join(", ", found.Select(one => one.Key))}");
            if (found is not [(_, var entry)]) return null;
            if (entry.Texts("addresses") is not { Length: > 0 } addresses || !addresses.All(address => address.StartsWith("https://") || address.StartsWith("unix:")))
                throw ClusterCmdletException.Invalid(Location, $"each address of '{name}' must be https://HOST:PORT or unix:PATH");
            return addresses.Select(address => new Endpoint(address, entry.Text("token") ?? Variable("MUSTER_TOKEN"), entry.Text("authority"), entry.Text("fingerprint"))).ToArray();
        }
        catch (Exception error) when (error is not ClusterCmdletException)
        {
            // The parser's message may quote a token.
            throw ClusterCmdletException.Invalid(Location, "it cannot be read, or is not a JSON object of connections");
        }
    }

    /// <summary>Where the command line asks without --connect.</summary>
    public static Endpoint[] Default()
    {
        if (Variable("MUSTER_CONNECT") is { } address)
            return Find(address) ?? new[] { new Endpoint(address, Variable("MUSTER_TOKEN"), Variable("MUSTER_AUTHORITY") is { } path ? Read(path) : null) };
        var nodes = Path.Join(StateDirectory, "nodes");
        var own = Directory.Exists(nodes) ? Directory.GetDirectories(nodes, "*", new EnumerationOptions()).Order().Select(node => Path.Join(node, "api.sock")) : Array.Empty<string>();
        return Sockets(Variable("MUSTER_DIRECTORY") == null ? own.Append(Api.PublicSocket) : own);
    }

    /// <summary>The load balancing host of this machine answers itself, or through the node.</summary>
    public static Endpoint[] DefaultHost() =>
        Variable("MUSTER_CONNECT") == null && Sockets(new[] { Path.Join(StateDirectory, "nlb", "api.sock") }) is { Length: > 0 } own ? own : Default();

    private static Endpoint[] Sockets(IEnumerable<string> paths) => paths.Where(File.Exists).Select(path => new Endpoint($"unix:{path}")).ToArray();

    private static string Read(string path)
    {
        try { return File.ReadAllText(path); }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException) { throw ClusterCmdletException.Invalid("MUSTER_AUTHORITY", $"{path} cannot be read"); }
    }

    public static ClusterCmdletException Unknown(string name) => new("MUSTER_NOT_REACHABLE",
        $"{(name == null ? "This machine is in no cluster that runs" : $"'{name}' is neither in the cluster of this machine nor in {Location}")}. Next: muster connection add NAME https://HOST:3343");
}
