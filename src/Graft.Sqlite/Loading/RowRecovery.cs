using System.Globalization;

namespace Graft.Sqlite;

/// <summary>
/// Finds the rows that a write deleted or changed, and generates the SQL that restores them in a database that has been
/// modified since.
/// </summary>
/// <remarks>
/// Rows are compared by their primary keys, or by their rowids if a table has none. Virtual tables aren't compared.
/// Each statement is first tried on a copy, with all constraints, and only statements that succeed there are included.
/// The SQL changes no row that was written later, whether through a trigger (<see cref="RecoveryScript"/>) or through a
/// foreign key (<see cref="UpdateCascades"/>).
/// </remarks>
internal static class RowRecovery
{
    /// <summary>Writes the SQL that restores the rows.</summary>
    /// <param name="before">The path of the database as it was before the write.</param>
    /// <param name="after">The path of the database as it was immediately after the write.</param>
    /// <param name="now">
    /// The path of a copy of the current database. This method restores the rows in that copy.
    /// </param>
    /// <param name="enforcesKeys">Whether foreign keys are enforced.</param>
    /// <param name="sql">
    /// A seekable stream that receives the statements as UTF-8. They must be run in one transaction.
    /// </param>
    /// <param name="renumbers">
    /// Whether a deleted row is restored with a new rowid if a later row has taken the original one.
    /// </param>
    /// <param name="library">The SQLite library to use, as in <see cref="SqliteOptions.Library"/>.</param>
    /// <returns>The tables that the write changed.</returns>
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
            // statement, which identifies that row. This is only a fallback, because it also rejects rows that
            // reference each other in a cycle.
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
        catch (SqliteException exception) when (exception.Code == ResultCode.ConstraintForeignKey)
        {
            return false;
        }
    }

    private static SqliteConnection Open(SqliteLibrary library, string path) =>
        SqliteConnection.Open(library, Path.GetFullPath(path), OpenFlags.ReadWrite | OpenFlags.NoMutex, vfs: null);

    private static string Literal(string path) =>
        $"'{Path.GetFullPath(path).Replace("'", "''", StringComparison.Ordinal)}'";
}
