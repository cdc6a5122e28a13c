using System.Diagnostics.CodeAnalysis;

namespace Graft.Sqlite;

/// <summary>The rules for the names of databases, which are case-insensitive.</summary>
internal static class DatabaseNames
{
    internal const string Default = "default";

    // These follow the name in a libSQL URL, so a URL that lacks the name must not select a database.
    private static readonly string[] Reserved = ["v1", "v2", "v3", "v3-protobuf"];

    internal static bool IsDefault([NotNullWhen(false)] string? name) => GroupNames.IsDefault(name);

    /// <summary>Returns the error for a malformed name, or null if the name is valid.</summary>
    internal static string? FindProblem(string name) =>
        !GroupNames.IsValid(name) ? $"The database name is invalid. Use {GroupNames.Syntax}."
        : Reserved.Contains(name, StringComparer.OrdinalIgnoreCase)
            ? $"The database name '{name}' is reserved, because it is part of libSQL's URLs. Use another name, "
                + "or end the client's URL with a slash, as in /dev/shop/."
        : null;

    /// <summary>Returns the suffix that makes a suggested command act on a database.</summary>
    internal static string FlagOf(string? name) => IsDefault(name) ? "" : $" --database {name}";

    internal static string Normalize(string name) => IsDefault(name) ? Default : name.ToLowerInvariant();
}
