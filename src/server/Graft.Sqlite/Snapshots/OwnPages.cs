using System.Globalization;

namespace Graft.Sqlite;

/// <summary>The page format of every cluster database: 4 KiB pages and no <c>auto_vacuum</c>.</summary>
internal static class OwnPages
{
    /// <summary>The number of leading bytes that <see cref="AreIn"/> needs.</summary>
    internal const int HeaderBytes = 100;

    private static readonly string PageSize = FixedSettings.PageSize.ToString(CultureInfo.InvariantCulture);

    /// <summary>Whether the bytes are the header of a SQLite database.</summary>
    internal static bool AreIn(ReadOnlySpan<byte> head) =>
        head.Length >= HeaderBytes && head.StartsWith("SQLite format 3\0"u8);

    /// <summary>Whether a database has a different page format.</summary>
    internal static bool Lacks(SqliteConnection database) =>
        database.Scalar("PRAGMA page_size") != PageSize || database.Scalar("PRAGMA auto_vacuum") != "0";

    /// <summary>
    /// Converts a database to this page format in place. Tables without an INTEGER PRIMARY KEY may get new rowids
    /// (https://sqlite.org/lang_vacuum.html).
    /// </summary>
    internal static void Renumber(SqliteConnection database) => database.Execute($"{Settings}; VACUUM");

    /// <summary>Copies a database to a file in this page format, omitting free pages and preserving rowids.</summary>
    /// <remarks>
    /// <c>VACUUM INTO</c> preserves rowids, whereas <c>VACUUM</c> does so only for tables with an index
    /// (<c>xferOptimization</c> in SQLite's insert.c).
    /// </remarks>
    /// <param name="database">
    /// The database. WAL mode must be off, because SQLite cannot change the page format in that mode.
    /// </param>
    /// <param name="path">The file to create. It must not exist yet.</param>
    internal static void Copy(SqliteConnection database, string path) =>
        database.Execute($"{Settings}; VACUUM INTO '{path.Replace("'", "''", StringComparison.Ordinal)}'");

    private static string Settings => $"PRAGMA page_size={PageSize}; PRAGMA auto_vacuum=NONE";
}
