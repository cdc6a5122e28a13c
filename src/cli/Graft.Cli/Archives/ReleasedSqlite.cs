namespace Graft.Cli;

/// <summary>
/// Maps SQLite versions to the graft releases that shipped them. An archive can only be replayed with the SQLite
/// version that the nodes used.
/// </summary>
internal static class ReleasedSqlite
{
    // Add an entry for each release that changes the SQLite version, and keep the existing entries.
    private static readonly (string Sqlite, string Release)[] All = [("3.53.4", "0.2.0")];

    /// <summary>Finds the first release that shipped the SQLite version of an engine.</summary>
    /// <param name="engine">The engine's description as the log stores it: <c>SQLite VERSION, …</c>.</param>
    /// <returns>
    /// Null if the library came from a later release or from another application.
    /// </returns>
    internal static string? FindRelease(string engine) =>
        Array.Find(All, each => engine.StartsWith($"SQLite {each.Sqlite},", StringComparison.Ordinal)).Release;
}
