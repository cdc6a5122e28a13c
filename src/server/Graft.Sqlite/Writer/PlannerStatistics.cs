using System.Globalization;

namespace Graft.Sqlite;

/// <summary>Analyzes the tables whose statistics <c>PRAGMA optimize</c> considers missing or stale.</summary>
/// <remarks>
/// The pragma only lists its statements here, because it would also analyze Graft's tables and tiny ones.
/// </remarks>
internal static class PlannerStatistics
{
    // The statistics of a nearly empty table favor full scans, which become slow as the table grows.
    private const int RowsMin = 50;

    /// <summary>Lists the tables that have enough rows, and either statistics or an index.</summary>
    internal static IEnumerable<string> ListCandidates(SqliteConnection connection)
    {
        var analyzed = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        if (connection.Scalar("SELECT 1 FROM main.sqlite_master WHERE name='sqlite_stat1'") is not null)
        {
            analyzed.UnionWith(TableShape.Column(connection, "SELECT DISTINCT tbl FROM main.sqlite_stat1"));
        }

        return TableShape
            .Column(connection, "SELECT name FROM main.sqlite_master WHERE type='table' AND rootpage>0")
            .Where(table =>
                !OwnNames.IsOurs(table)
                && (analyzed.Contains(table) || HasIndex(connection, table))
                && HasEnoughRows(connection, table)
            );
    }

    /// <summary>Updates the statistics in the session's open transaction, unless the setting is off.</summary>
    internal static void Update(WriterSession session)
    {
        var settings = ClusterSettings.Parse(session.Setting(ClusterSettings.RowName));
        if (settings[ClusterSetting.OptimizeInterval] == TimeSpan.Zero)
        {
            return;
        }

        // The mask selects all tables, and the debug mode (https://sqlite.org/pragma.html#pragma_optimize).
        SqliteConnection connection = session.Connection;
        session.Hooks.Enter();
        string[] statements =
        [
            .. TableShape
                .Column(connection, "PRAGMA main.optimize(0x10003)")
                .Intersect(
                    ListCandidates(connection).Select(static table => $"ANALYZE \"main\".{TableShape.Quoted(table)}"),
                    StringComparer.Ordinal
                ),
        ];
        if (statements.Length == 0)
        {
            return;
        }

        // Like the pragma, sample fewer rows of each index if there are many (PragTyp_OPTIMIZE in pragma.c).
        int limit = Math.Clamp(50_000 / statements.Length, 100, 2000);
        connection.Execute(string.Create(CultureInfo.InvariantCulture, $"PRAGMA analysis_limit={limit}"));

        // The readers' connections reload their statistics only after a schema change.
        foreach (string sql in statements.Concat(["CREATE VIEW _graft_reload AS SELECT 1", "DROP VIEW _graft_reload"]))
        {
            TryStep(connection, sql);
        }

        connection.Execute("PRAGMA analysis_limit=0");
        session.ReloadStatistics();
    }

    private static bool HasIndex(SqliteConnection connection, string table) =>
        TryStep(connection, $"PRAGMA main.index_list({TableShape.Quoted(table)})");

    private static bool HasEnoughRows(SqliteConnection connection, string table) =>
        TryStep(connection, $"SELECT 1 FROM main.{TableShape.Quoted(table)} LIMIT 1 OFFSET {RowsMin - 1}");

    // Returns whether there is a row. A table that can't be used must not keep the others from being analyzed.
    private static bool TryStep(SqliteConnection connection, string sql)
    {
        using SqliteStatement? statement = connection.PrepareIfValid(sql);
        return statement?.StepOrThrow() == true;
    }
}
