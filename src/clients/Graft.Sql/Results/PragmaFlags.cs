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
}

/// <summary>Describes one of the <see cref="PragmaFlags"/> for clients, writers and readers.</summary>
/// <param name="Name">The pragma's name in lower case.</param>
/// <param name="Flag">The flag that records the pragma.</param>
/// <param name="FirstRuleSet">
/// The first SQL rule set in which a statement of a write can switch the pragma. Null if special code decides that.
/// </param>
/// <param name="IsMode">
/// Whether the pragma is off by default, and a node only has to pass it on to SQLite. Other pragmas need special code.
/// </param>
/// <param name="AffectsQueries">Whether the mode can change the result of a query that doesn't read the pragma.</param>
internal sealed record PragmaDefinition(
    string Name,
    PragmaFlags Flag,
    int? FirstRuleSet = null,
    bool IsMode = false,
    bool AffectsQueries = false
)
{
    // Statement replication gets no pragmas that were added after this rule set.
    private const int LastRuleSetForStatements = 4;

    internal static readonly PragmaDefinition[] All =
    [
        new("foreign_keys", PragmaFlags.ForeignKeysOff),
        new("defer_foreign_keys", PragmaFlags.DeferForeignKeys),
        new("recursive_triggers", PragmaFlags.RecursiveTriggers, FirstRuleSet: 3, IsMode: true),
        new("legacy_alter_table", PragmaFlags.LegacyAlterTable, FirstRuleSet: 2, IsMode: true),
        new("writable_schema", PragmaFlags.WritableSchema, FirstRuleSet: 2),
        new("query_only", PragmaFlags.QueryOnly),
    ];

    /// <summary>The highest valid encoding of <see cref="PragmaFlags"/>.</summary>
    internal static readonly long FlagsMax = All.Sum(static each => (long)each.Flag);

    /// <summary>Returns the pragma with a lower-case name, if connections remember that pragma.</summary>
    internal static PragmaDefinition? Find(string name) => Array.Find(All, each => each.Name == name);

    internal static PragmaFlags FlagOf(string name) => Find(name)?.Flag ?? PragmaFlags.None;

    internal static bool IsOn(PragmaFlags settings, PragmaFlags flag) =>
        settings.HasFlag(flag) != (flag == PragmaFlags.ForeignKeysOff);

    internal bool CanSwitch(int ruleSet, bool replicatesEffects) =>
        FirstRuleSet <= ruleSet && (replicatesEffects || FirstRuleSet <= LastRuleSetForStatements);

    /// <summary>Returns the statement that gives the pragma its value in <paramref name="settings"/>.</summary>
    internal string ToSql(PragmaFlags settings) => $"PRAGMA {Name}={(IsOn(settings, Flag) ? "ON" : "OFF")}";
}
