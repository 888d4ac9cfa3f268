global using System;
global using System.Collections;
global using System.Collections.Generic;
global using System.Collections.Specialized;
global using System.IO;
global using System.Linq;
global using System.Management.Automation;
global using System.Text.Json.Nodes;
global using System.Threading;

namespace Muster.FailoverClusters.PowerShell;

/// <summary>An error of the cluster or of the module. The message includes what to do next.</summary>
public sealed class ClusterCmdletException : Exception
{
    /// <summary>A code of docs/reference/errors.md, such as MUSTER_NO_QUORUM.</summary>
    public string Code { get; }

    internal ClusterCmdletException(string code, string message) : base(message) => Code = code;

    internal static ClusterCmdletException From(JsonNode error) =>
        new(error.Text("code"), $"{error.Text("message")?.TrimEnd('.')}. Next: {error.Text("next")}");

    internal static ClusterCmdletException Invalid(string field, string problem) =>
        new("MUSTER_INVALID_ARGUMENT", $"{field}: {problem}.");

    /// <summary>The same request may succeed later, or on another node.</summary>
    internal bool IsTransient => Code is "MUSTER_NOT_REACHABLE" or "MUSTER_NO_QUORUM" or "MUSTER_TIMEOUT";
}

/// <summary>Reads answers and builds requests. Unlike ConvertFrom-Json, it never takes a text for a time.</summary>
internal static class Json
{
    public static string Text(this JsonNode node, string name) => node?[name]?.ToString();

    public static long? Number(this JsonNode node, string name) => node?[name] is { } value ? (long)double.Parse(value.ToJsonString(), System.Globalization.CultureInfo.InvariantCulture) : null;

    public static bool Flag(this JsonNode node, string name) => node.Text(name) == "true";

    public static DateTime? Time(this JsonNode node, string name) =>
        node.Number(name) is { } ms ? DateTimeOffset.FromUnixTimeMilliseconds(ms).LocalDateTime : null;

    public static IEnumerable<JsonNode> Items(this JsonNode node, string name) => node?[name]?.AsArray() ?? new JsonArray();

    public static string[] Texts(this JsonNode node, string name) => node.Items(name).Select(item => item.ToString()).ToArray();

    /// <summary>An enum by its name; a name that this module does not know is Unknown.</summary>
    public static T Word<T>(this JsonNode node, string name) where T : struct =>
        Enum.TryParse(node.Text(name), out T word) ? word : Enum.Parse<T>("Unknown");

    /// <summary>A property value as a script expects it.</summary>
    public static object Value(this JsonNode node, string name)
    {
        if (node?[name] is not JsonArray) return node?[name]?.GetValueKind() switch
        {
            null => null,
            System.Text.Json.JsonValueKind.Number => node.Number(name),
            System.Text.Json.JsonValueKind.String => node.Text(name),
            _ => node.Flag(name),
        };
        var list = new StringCollection();
        list.AddRange(node.Texts(name));
        return list;
    }

    /// <summary>Sets a field unless the value is null. A dot in the path leads into an object.</summary>
    public static JsonObject Put(this JsonObject fields, string path, object value)
    {
        if (value == null) return fields;
        var parts = path.Split('.', 2);
        if (parts.Length == 2) (fields[parts[0]] ??= new JsonObject()).AsObject().Put(parts[1], value);
        else fields[path] = From(value);
        return fields;
    }

    public static JsonObject Of(string path, object value) => new JsonObject().Put(path, value);

    public static JsonNode From(object value) => value switch
    {
        JsonNode node => node,
        string text => text,
        bool flag => flag,
        IEnumerable list => new JsonArray(list.Cast<object>().Select(From).ToArray()),
        _ => Convert.ToInt64(value),
    };

    /// <summary>Names are compared as the cluster compares them.</summary>
    public static bool Is(this string name, string other) => string.Equals(name, other, StringComparison.OrdinalIgnoreCase);

    public static bool Matches(this string name, string pattern) =>
        name.Is(pattern) || WildcardPattern.Get(pattern, WildcardOptions.IgnoreCase).IsMatch(name);
}
