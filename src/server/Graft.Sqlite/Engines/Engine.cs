namespace Graft.Sqlite;

/// <summary>
/// The combination of a SQLite library, the cluster's foreign key setting and a rule set. The engine determines the
/// results of statements.
/// </summary>
/// <param name="library">The SQLite library.</param>
/// <param name="foreignKeys">Whether foreign keys are enforced.</param>
/// <param name="rules">The rule set for decisions made by Graft's own code.</param>
internal sealed class Engine(SqliteLibrary library, bool foreignKeys, SqlRules rules)
{
    internal SqliteLibrary Library { get; } = library;

    internal bool ForeignKeys { get; } = foreignKeys;

    internal SqlRules Rules { get; } = rules;

    /// <summary>
    /// Whether this engine can take over the other engine's file without a copy, because newer rules are the only
    /// difference. Both engines use the same library and so share file locks, and every rule set accepts any database
    /// produced by earlier sets.
    /// </summary>
    internal bool OnlyHasNewerRulesThan(Engine other) =>
        Library == other.Library && ForeignKeys == other.ForeignKeys && Rules.Number > other.Rules.Number;

    /// <summary>Returns this engine, or the same one with older rules if its own are newer than the limit.</summary>
    internal Engine WithRulesUpTo(SqlRules limit) =>
        Rules.Number <= limit.Number ? this : new Engine(Library, ForeignKeys, limit);

    /// <summary>This engine with rules up to <see cref="RuleSets.LastForStatements"/>. Thread-safe.</summary>
    internal Engine ForStatements => field ??= WithRulesUpTo(RuleSets.LastForStatements);

    /// <summary>The fingerprint by which nodes identify this engine.</summary>
    internal Fingerprint Fingerprint { get; } = FingerprintProbe.Of(library, foreignKeys, rules);
}
