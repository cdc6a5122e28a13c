namespace Graft.Sqlite;

/// <summary>The pragmas of a connection that differ from their defaults. The values appear in the log.</summary>
[Flags]
internal enum PragmaFlags
{
    None = 0,
    ForeignKeysOff = 1,
    DeferForeignKeys = 2,
    RecursiveTriggers = 4,
    LegacyAlterTable = 8,
    WritableSchema = 16,
    QueryOnly = 32,
    All = ForeignKeysOff | DeferForeignKeys | RecursiveTriggers | LegacyAlterTable | WritableSchema | QueryOnly,
}

/// <summary>Describes one of the <see cref="PragmaFlags"/> for clients, writers and readers.</summary>
/// <param name="Name">The pragma's name in lower case.</param>
/// <param name="Flag">The flag that records the pragma.</param>
/// <param name="IsMode">
/// Whether the pragma is off by default, and a node only has to pass it on to SQLite. Other pragmas need special code.
/// </param>
/// <param name="AffectsQueries">Whether the mode can change the result of a query that doesn't read the pragma.</param>
internal sealed record PragmaDefinition(string Name, PragmaFlags Flag, bool IsMode = false, bool AffectsQueries = false)
{
    internal static readonly PragmaDefinition[] All =
    [
        new("foreign_keys", PragmaFlags.ForeignKeysOff),
        new("defer_foreign_keys", PragmaFlags.DeferForeignKeys),
        new("recursive_triggers", PragmaFlags.RecursiveTriggers, IsMode: true),
        new("legacy_alter_table", PragmaFlags.LegacyAlterTable, IsMode: true),
        new("writable_schema", PragmaFlags.WritableSchema),
        new("query_only", PragmaFlags.QueryOnly),
    ];

    /// <summary>Returns the flag for a lower-case name, if connections remember that pragma.</summary>
    internal static PragmaFlags FlagOf(string name) =>
        Array.Find(All, each => each.Name == name)?.Flag ?? PragmaFlags.None;

    internal static bool IsOn(PragmaFlags settings, PragmaFlags flag) =>
        settings.HasFlag(flag) != (flag == PragmaFlags.ForeignKeysOff);

    /// <summary>Returns the statement that gives the pragma its value in <paramref name="settings"/>.</summary>
    internal string ToSql(PragmaFlags settings) => $"PRAGMA {Name}={(IsOn(settings, Flag) ? "ON" : "OFF")}";
}
