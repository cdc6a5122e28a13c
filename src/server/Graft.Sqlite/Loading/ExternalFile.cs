namespace Graft.Sqlite;

/// <summary>
/// Copies and checks a database file that belongs to another program. Unlike <see cref="DatabaseFile"/>, this changes
/// nothing in the copy, and accepts schemas that need another SQLite version or the program's own extensions.
/// </summary>
internal static class ExternalFile
{
    /// <summary>
    /// Copies the last committed state, with the same page size, journal mode and <c>auto_vacuum</c>.
    /// </summary>
    /// <param name="path">The database, which a program may be using.</param>
    /// <param name="copy">The file to create.</param>
    /// <param name="library">The SQLite library, as in <see cref="SqliteOptions.Library"/>.</param>
    /// <exception cref="DatabaseFileException">The database could not be read, or the copy not written.</exception>
    internal static void Copy(string path, string copy, string? library)
    {
        try
        {
            using SqliteConnection source = SourceDatabase.Open(SqliteLibrary.Load(library), path);

            // The pragma starts the read transaction without parsing the schema.
            source.Execute("BEGIN; PRAGMA schema_version");
            using SqliteConnection target = Open(copy, library, OpenFlags.ReadWrite | OpenFlags.Create);
            DatabaseCopy.Copy(source, target, CancellationToken.None);
        }
        catch (Exception failed) when (failed is SqliteException or SqliteLibraryException)
        {
            throw new DatabaseFileException(failed.Message, failed);
        }
    }

    /// <summary>Checks the structure of a private copy.</summary>
    /// <param name="path">The database, which no program is using.</param>
    /// <param name="library">The SQLite library, as in <see cref="SqliteOptions.Library"/>.</param>
    /// <param name="whyUnchecked">The reason why this SQLite can't check the file, or null if it was checked.</param>
    /// <returns>The first corruption found, or null if there is none.</returns>
    /// <exception cref="DatabaseFileException">The file could not be read.</exception>
    internal static string? FindFault(string path, string? library, out string? whyUnchecked) =>
        FindFault(() => Open(path, library, OpenFlags.ReadWrite), out whyUnchecked, CancellationToken.None);

    /// <summary>Checks the structure of a database that doesn't change during the check.</summary>
    /// <param name="open">Opens a connection, which this method closes.</param>
    /// <param name="whyUnchecked">The reason why this SQLite can't check the file, or null if it was checked.</param>
    /// <param name="cancellationToken">Interrupts the check.</param>
    /// <returns>The first corruption found, or null if there is none.</returns>
    /// <exception cref="DatabaseFileException">The file could not be read, or the check was interrupted.</exception>
    internal static string? FindFault(
        Func<SqliteConnection> open,
        out string? whyUnchecked,
        CancellationToken cancellationToken
    )
    {
        whyUnchecked = null;
        try
        {
            using SqliteConnection connection = open();
            using CancellationTokenRegistration interruption = cancellationToken.Register(connection.Interrupt);
            connection.Execute("PRAGMA trusted_schema=OFF; PRAGMA query_only=ON; SELECT count(*) FROM sqlite_master");

            // A full check compares indexes with their tables, which needs the program's collations and functions.
            CheckResult result = IntegrityCheck.Verdict(connection, "quick_check");
            whyUnchecked = result.Skipped is [var (table, error), ..] ? $"{table}: {error}" : result.WhyIncomplete;
            return result.Fault;
        }
        catch (SqliteException failed) when (CorruptionCheck.IsCorruption(failed))
        {
            return failed.Message;
        }
        catch (SqliteException failed) when (!ErrorClass.IsNodeLocal(failed.Code))
        {
            whyUnchecked = failed.Message;
            return null;
        }
        catch (Exception failed) when (failed is SqliteException or SqliteLibraryException)
        {
            throw new DatabaseFileException(failed.Message, failed);
        }
    }

    private static SqliteConnection Open(string path, string? library, OpenFlags flags) =>
        SqliteConnection.Open(
            SqliteLibrary.Load(library),
            Path.GetFullPath(path),
            flags | OpenFlags.NoMutex,
            vfs: null
        );
}
