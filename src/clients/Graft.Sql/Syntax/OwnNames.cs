using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Recognizes names that have a special meaning to Graft or SQLite. SQLite ignores ASCII case in names.
/// </summary>
internal static class OwnNames
{
    /// <summary>The prefix of all of Graft's internal tables.</summary>
    internal const string Prefix = "_graft_";

    /// <summary>The name of the schema table, as SQLite reports it.</summary>
    internal const string Schema = "sqlite_master";

    /// <summary>The number of Graft's internal tables.</summary>
    internal const int TableCount = 3;

    internal static bool IsOurs(ReadOnlySpan<byte> name) => BeginsWith(name, "_graft_"u8);

    internal static bool IsOurs(string name) => name.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Whether a SQL text may name one of Graft's internal tables. SQL can't concatenate or escape identifiers, so a
    /// text without the prefix names none.
    /// </summary>
    internal static bool AreIn(ReadOnlySpan<byte> sql) => SqlText.Contains(sql, "_graft_"u8);

    /// <summary>Whether a SQL text may name the schema table.</summary>
    internal static bool IsSchemaIn(ReadOnlySpan<byte> sql) =>
        SqlText.Contains(sql, "sqlite_master"u8) || SqlText.Contains(sql, "sqlite_schema"u8);

    /// <summary>
    /// Whether an index is the primary key index of an internal table. Those tables have no other indexes.
    /// </summary>
    internal static bool IsOurIndex(ReadOnlySpan<byte> name) => BeginsWith(name, "sqlite_autoindex__graft_"u8);

    internal static bool IsStatistics(ReadOnlySpan<byte> name) => BeginsWith(name, "sqlite_stat"u8);

    internal static bool IsSchema(ReadOnlySpan<byte> name) =>
        Is(name, "sqlite_master"u8) || Is(name, "sqlite_schema"u8);

    /// <summary>
    /// Whether a table may be a shadow table that has one row for each row of its virtual table, with the same rowid.
    /// </summary>
    internal static bool IsRowOfVirtual(ReadOnlySpan<byte> name) =>
        name.EndsWith("_docsize"u8) || name.EndsWith("_content"u8) || name.EndsWith("_rowid"u8);

    internal static bool Is(ReadOnlySpan<byte> name, ReadOnlySpan<byte> other) => Ascii.EqualsIgnoreCase(name, other);

    internal static bool BeginsWith(ReadOnlySpan<byte> name, ReadOnlySpan<byte> prefix) =>
        name.Length >= prefix.Length && Ascii.EqualsIgnoreCase(name[..prefix.Length], prefix);
}
