using System.Text;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>Formats database contents as strings for comparison.</summary>
internal static class Contents
{
    private const string Schema =
        "SELECT type, name, sql FROM sqlite_master WHERE name NOT LIKE '\\_graft\\_%' ESCAPE '\\'"
        + " AND tbl_name NOT LIKE '\\_graft\\_%' ESCAPE '\\' ORDER BY type, name";

    private const string Tables =
        "SELECT name FROM sqlite_master WHERE type='table' AND name NOT LIKE '\\_graft\\_%' ESCAPE '\\'"
        + " AND sql NOT LIKE 'CREATE VIRTUAL%' ORDER BY name";

    // ANALYZE visits tables in hash order, so sort the rows.
    private const string Statistics = "SELECT * FROM sqlite_stat1 ORDER BY tbl, idx, stat";

    // Shadow tables of FTS3, FTS4 and FTS5. PRAGMA integrity_check verifies them against the indexed content.
    private static readonly string[] Pieces = ["_segdir\"", "_segments\"", "_stat\"", "_data\"", "_idx\""];

    /// <summary>Describes the first table or setting in which two databases differ.</summary>
    /// <param name="one">Queries the first database.</param>
    /// <param name="other">Queries the second database.</param>
    /// <param name="hasOwnPieces">
    /// Whether full-text index segments may differ. An index writes a segment at each savepoint, and the index of a
    /// loaded database merges segments only on an explicit command.
    /// </param>
    /// <returns>Null if only the order of the statistics or the index segments differ.</returns>
    internal static string? Difference(
        Func<string, IReadOnlyList<SqlResult>> one,
        Func<string, IReadOnlyList<SqlResult>> other,
        bool hasOwnPieces = false
    )
    {
        bool hasStatistics = false;
        foreach (string query in QueriesOf(one(Tables)))
        {
            bool isOfPieces = Array.Exists(Pieces, name => query.EndsWith(name, StringComparison.Ordinal));
            hasStatistics |= query == Statistics || (hasOwnPieces && isOfPieces);
            if (hasOwnPieces && isOfPieces)
            {
                continue;
            }

            string first = AnswerText.Of(one(query), hasRowIds: false);
            string second = AnswerText.Of(other(query), hasRowIds: false);
            if (first != second)
            {
                return $"{query}\n--- the first node\n{first}\n--- the other database\n{second}";
            }
        }

        return hasStatistics ? null : "SELECT * shows no difference, so the rowids or the row order must differ.";
    }

    /// <summary>Formats the entire contents of a database.</summary>
    internal static async Task<string> AllAsync(Func<string, Task<IReadOnlyList<SqlResult>>> ask)
    {
        var text = new StringBuilder();
        foreach (string query in QueriesOf(await ask(Tables)))
        {
            text.AppendLine(query).AppendLine(AnswerText.Of(await ask(query), hasRowIds: false));
        }

        return text.ToString();
    }

    private static IEnumerable<string> QueriesOf(IReadOnlyList<SqlResult> tables) =>
        [
            "PRAGMA user_version",
            "PRAGMA application_id",
            Schema,
            .. tables is [SqlRows names]
                ? Enumerable.Range(0, names.Count).Select(row => QueryOf(names[row][0].Text))
                : [],
        ];

    private static string QueryOf(string table) =>
        table == "sqlite_stat1" ? Statistics : $"SELECT * FROM {TableShape.Quoted(table)}";
}
