namespace Graft.Run;

/// <summary>Resolves the names by which users refer to an application's databases.</summary>
internal static class ProgramDatabaseNames
{
    /// <inheritdoc cref="Server.OwnDatabase.Name"/>
    internal const string Own = Server.OwnDatabase.Name;

    /// <summary>Precedes the list in the error for an unknown name. The CLI matches this text.</summary>
    internal const string Available = "; available databases: ";

    /// <summary>Precedes the list in the error for a missing or ambiguous name. The CLI matches this text.</summary>
    internal const string Specify = "; specify one of them: ";

    private const int ListedMax = 20;

    /// <summary>Finds a database by its path in the replicated tree, or by a file name that is unique.</summary>
    /// <param name="known">The paths of all databases.</param>
    /// <param name="name">The name. May be null if there is only one database.</param>
    /// <param name="error">Why no database was found, with the available ones.</param>
    /// <returns>The database's path, or null.</returns>
    internal static string? Find(IReadOnlyList<string> known, string? name, out string error)
    {
        string[] matches =
            name is null ? [.. known]
            : known.Contains(name, StringComparer.Ordinal) ? [name]
            : [.. known.Where(path => path.EndsWith($"/{name}", StringComparison.Ordinal))];
        error =
            matches.Length == 1 ? ""
            : known.Count == 0 ? "the application has not written to a database yet"
            : matches.Length == 0 ? $"database '{name}' not found{Available}{List(known)}"
            : name is null ? $"the application has {known.Count} databases{Specify}{List(known)}"
            : $"{matches.Length} databases are named '{name}'{Specify}{List(matches)}";
        return matches is [var only] ? only : null;
    }

    private static string List(IReadOnlyList<string> paths) =>
        string.Join(", ", paths.Take(ListedMax)) + (paths.Count > ListedMax ? ", ..." : "");
}
