namespace Muster.FailoverClusters.PowerShell;

/// <summary>An object of a cluster. It compares, sorts and prints as its name. Assigning to a property changes the cluster.</summary>
public abstract class ClusterObject : IComparable
{
    /// <summary>Windows' "not set", which the API calls -1 in some properties.</summary>
    private const long Unset = uint.MaxValue;

    internal Snapshot Snapshot { get; private set; }
    internal JsonNode Row { get; private set; }
    internal Connection Connection => Snapshot.Connection;
    internal Kind Kind => Api.Kinds[GetType()];
    internal string Key => Row.Text("id") ?? Name;
    internal bool IsPlaceholder => Row.Flag("isPlaceholder");

    /// <summary>false = a Get cmdlet returns it only when it is given its exact name.</summary>
    internal virtual bool IsListed => !IsPlaceholder;

    public string Name { get => Row.Text("name"); set => Change(Json.Of("name", value), "Name"); }
    public virtual string Id => Row.Text("guid") ?? Key;

    internal ClusterObject Attach(Snapshot snapshot, JsonNode row)
    {
        (Snapshot, Row) = (snapshot, row);
        return this;
    }

    /// <summary>Reads all properties again.</summary>
    public void Refresh()
    {
        var now = new Snapshot(Connection).Find(this) ?? throw Kind.NotFound(Name);
        Attach(now.Snapshot, now.Row);
    }

    /// <summary>Scripts for some releases of Windows call it after an assignment. Here that has already changed the cluster.</summary>
    public void Update() => Refresh();

    /// <summary>
    /// For the state and the owner, which scripts poll on the same object: this object as it is now, at the cost of one
    /// list a second for all objects. null = the cluster does not answer, has no quorum, or no longer has it.
    /// </summary>
    internal ClusterObject Live
    {
        get
        {
            try { return Snapshot.IsRecent ? this : Connection.Recent.Find(this); }
            catch (ClusterCmdletException) { return null; }
        }
    }

    internal ClusterNode LiveNode(string field) => Live is { } now ? now.Snapshot.Find<ClusterNode>(now.Row.Text(field)) : null;

    /// <summary>Runs a command whose subject is this object.</summary>
    internal JsonNode Run(string command, JsonObject fields, TimeSpan? wait = null)
    {
        if (IsPlaceholder)
            throw ClusterCmdletException.Invalid(Name, $"it is only a placeholder, and cannot be changed{(Key == ClusterResource.WitnessKey ? ". Use Set-ClusterQuorum" : "")}");
        return Connection.Run(command, Kind.Field == null ? fields : fields.Put(Kind.Field, Name), wait);
    }

    private protected object Get(string property) => Row["properties"].Value(property);

    private protected long? GetNumber(string property) => Row["properties"].Number(property) is var value && value == -1 ? Unset : value;

    private protected void Set(string property, object value, bool takesMinusOne = false) =>
        Change(Json.Of($"properties.{property}", takesMinusOne && value is Unset ? -1L : value ?? throw ClusterCmdletException.Invalid(property, "it needs a value")), property);

    private void Change(JsonObject fields, string property)
    {
        if (Kind.Change == null || (property == "Name" && !Kind.CanBeRenamed)) throw ClusterCmdletException.Invalid(property, $"it cannot be changed for a {Kind.Noun}");
        // An assignment has no parameter -WhatIf, but a script that was called with it must change nothing.
        const string WhatIf = "if ($WhatIfPreference) { $Host.UI.WriteLine($args[0]); $true }";
        if (LanguagePrimitives.IsTrue(ScriptBlock.Create(WhatIf).InvokeReturnAsIs($"What if: Setting {property} of \"{Name}\"."))) return;
        Refresh();
        Run(Kind.Change, fields);
        Refresh();
    }

    public override string ToString() => Name;

    public override int GetHashCode() => StringComparer.OrdinalIgnoreCase.GetHashCode(Name);

    public override bool Equals(object other) => (other is PSObject wrapped ? wrapped.BaseObject : other) switch
    {
        ClusterObject one => one.GetType() == GetType() && one.Key == Key && one.Snapshot.Cluster.Key == Snapshot.Cluster.Key,
        var value => value is string name && name.Is(Name),
    };

    int IComparable.CompareTo(object other) => StringComparer.OrdinalIgnoreCase.Compare(Name, other?.ToString());
}

/// <summary>Any object but the cluster itself.</summary>
public abstract class ClusterMember : ClusterObject
{
    public Cluster Cluster => Snapshot.Cluster;
}

/// <summary>What the API calls a kind of object.</summary>
/// <param name="Field">The field of its commands that names it.</param>
/// <param name="Change">The command that sets its properties; null = there is none.</param>
internal sealed record Kind(string Noun, string Field, string Change, bool CanBeRenamed, string NotFoundCode)
{
    public ClusterCmdletException NotFound(string name) => new(NotFoundCode, $"There is no {Noun} '{name}'.");
}
