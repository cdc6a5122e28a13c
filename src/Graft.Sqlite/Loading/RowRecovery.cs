using System.Globalization;

namespace Graft.Sqlite;

/// <summary>
/// Finds the rows that a write has removed or changed, and the SQL that brings them back into a database that has been
/// written to since.
/// </summary>
/// <remarks>
/// Rows are compared by their primary keys, or by their rowids if a table has none. Virtual tables aren't compared. The
/// SQL is tried on a copy, with all constraints: only what works there is written. It changes no row that was written
/// later, neither by a trigger (<see cref="RecoveryScript"/>) nor by a foreign key (<see cref="UpdateCascades"/>).
/// </remarks>
internal static class RowRecovery
{
    /// <summary>Writes the SQL.</summary>
    /// <param name="before">A file with the database as it was before the write.</param>
    /// <param name="after">The same right after it.</param>
    /// <param name="now">A copy of the database as it is today. It's changed: the rows come back in it.</param>
    /// <param name="enforcesKeys">Whether a row may refer only to rows that are there.</param>
    /// <param name="sql">A seekable stream for the statements, as UTF-8. They belong into one transaction.</param>
    /// <param name="renumbers">Whether a removed row comes back under a new number if a later row has its own.</param>
    /// <param name="library">A library of SQLite, as <see cref="SqliteOptions.Library"/>.</param>
    /// <returns>The tables that the write has changed.</returns>
    /// <exception cref="DatabaseFileException">A file can't be read.</exception>
    internal static IReadOnlyList<RecoveredTable> Write(
        string before,
        string after,
        string now,
        bool enforcesKeys,
        Stream sql,
        bool renumbers = false,
        string? library = null
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(before);
        ArgumentException.ThrowIfNullOrEmpty(after);
        ArgumentException.ThrowIfNullOrEmpty(now);
        ArgumentNullException.ThrowIfNull(sql);
        try
        {
            SqliteLibrary loaded = SqliteLibrary.Load(library);
            using SqliteConnection earlier = Open(loaded, before);
            List<DumpedTable> tables = DumpedTable.ParentsFirst(earlier, DumpedTable.ReadAll(earlier));
            using SqliteConnection connection = Open(loaded, now);
            connection.Execute("PRAGMA trusted_schema=OFF; PRAGMA synchronous=OFF");
            connection.Execute($"ATTACH {Literal(before)} AS {RowComparison.Before}");
            connection.Execute($"ATTACH {Literal(after)} AS {RowComparison.After}");
            connection.Execute(
                string.Create(CultureInfo.InvariantCulture, $"PRAGMA foreign_keys={(enforcesKeys ? 1 : 0)}; BEGIN")
            );
            long start = sql.Position;
            IReadOnlyList<RecoveredTable> found = Plan();
            if (TryCommit(connection))
            {
                return found;
            }

            // Some row violates a deferred foreign key. Outside a transaction, SQLite checks such keys after each
            // statement, which finds that row. This isn't the first choice, because it rejects cycles of rows too.
            connection.Execute("ROLLBACK; PRAGMA main.journal_mode=MEMORY");
            sql.SetLength(start);
            return Plan();

            IReadOnlyList<RecoveredTable> Plan() =>
                new RowWriter(connection, renumbers, new RecoveryScript(connection, sql)).Write([
                    .. tables.Where(static table => table.Virtual is null),
                ]);
        }
        catch (Exception failed) when (failed is SqliteException or SqliteLibraryException)
        {
            throw new DatabaseFileException(failed.Message, failed);
        }
    }

    private static bool TryCommit(SqliteConnection connection)
    {
        try
        {
            connection.Execute("COMMIT");
            return true;
        }
        catch (SqliteException refused) when (refused.Code == ResultCode.ConstraintForeignKey)
        {
            return false;
        }
    }

    private static SqliteConnection Open(SqliteLibrary library, string path) =>
        SqliteConnection.Open(library, Path.GetFullPath(path), OpenFlags.ReadWrite | OpenFlags.NoMutex, vfs: null);

    private static string Literal(string path) =>
        $"'{Path.GetFullPath(path).Replace("'", "''", StringComparison.Ordinal)}'";
}
