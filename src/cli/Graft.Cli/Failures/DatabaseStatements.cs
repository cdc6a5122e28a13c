using System.Collections.Immutable;

namespace Graft.Cli;

/// <summary>Suggests commands for the statements with which other SQL servers manage databases.</summary>
internal static class DatabaseStatements
{
    private const int PrefixLength = 200;

    /// <summary>Returns the equivalent of SQL that has failed, or nothing.</summary>
    internal static ImmutableArray<string> HintsFor(string sql) =>
        sql[..Math.Min(sql.Length, PrefixLength)]
            .ToUpperInvariant()
            .Split([' ', '\t', '\r', '\n', ';'], StringSplitOptions.RemoveEmptyEntries) switch
        {
            ["CREATE", "DATABASE", ..] => ["graft database create NAME"],
            ["DROP", "DATABASE", ..] => ["graft database drop NAME"],
            ["SHOW", "DATABASES", ..] => ["graft database list"],
            ["USE", _, ..] => ["graft sql --database NAME"],
            _ => [],
        };
}
