using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>A local database file that has been read and verified in full.</summary>
/// <param name="Path">The file's path.</param>
/// <param name="Bytes">The file's size.</param>
/// <param name="Tables">The tables in the database.</param>
internal sealed record LocalDatabase(string Path, long Bytes, IReadOnlyList<DatabaseTable> Tables)
{
    /// <summary>Descriptions of foreign key violations. Only checked if the database is to be loaded.</summary>
    internal IReadOnlyList<string> BrokenKeys { get; init; } = [];

    /// <summary>Why this SQLite can't check an application's database, or null if the file was checked.</summary>
    internal string? WhyUnchecked { get; init; }

    /// <summary>Replaces the default <see cref="Summary"/>.</summary>
    internal string? Description { get; init; }

    internal long Rows => Tables.Sum(static table => table.Rows);

    /// <summary>A summary such as "2 tables, 1,640,012 rows, 112 MB".</summary>
    internal string Summary =>
        Description ?? $"{Words.Count(Tables.Count, "table")}, {Words.Count(Rows, "row")}, {Words.Bytes(Bytes)}";

    /// <summary>Reads and verifies a whole database file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="library">See <see cref="Invocation.SqliteLibrary"/>.</param>
    /// <exception cref="FailureException">
    /// The file is corrupt, is not a database, or would be rejected by the cluster.
    /// </exception>
    /// <param name="isToBeLoaded">
    /// Whether the file will replace a cluster's data. If so, the nodes' checks of the content run here too, under the
    /// newest SQL rule set, and fail with the same messages.
    /// </param>
    internal static LocalDatabase Check(string path, string? library, bool isToBeLoaded = false)
    {
        try
        {
            using DatabaseFile file = DatabaseFile.Open(path, library);
            if (!isToBeLoaded && file.FindFault() is { } fault)
            {
                throw new FailureException(
                    new Failure(FailureCode.Refused, $"the database '{path}' is corrupt") { Facts = [fault] }
                );
            }

            if (isToBeLoaded && file.FindRefusal() is { } refusal)
            {
                throw new FailureException(DatabaseUpload.Refused("the database", refusal));
            }

            return new LocalDatabase(path, new FileInfo(path).Length, file.CountRows())
            {
                BrokenKeys = isToBeLoaded ? file.FindBrokenKeys() : [],
            };
        }
        catch (DatabaseFileException unreadable)
        {
            throw Unreadable(path, unreadable);
        }
    }

    /// <summary>Copies the last committed state of an application's database, and checks the copy.</summary>
    /// <exception cref="FailureException">The file is corrupt or is not a database.</exception>
    internal static LocalDatabase CopyExternal(string path, string copy, string? library)
    {
        try
        {
            ExternalFile.Copy(path, copy, library);
        }
        catch (Exception failed) when (ScratchSpaceFailure.IsFull(failed))
        {
            throw new FailureException(ScratchSpaceFailure.Full);
        }
        catch (Exception failed) when (failed is DatabaseFileException or IOException or UnauthorizedAccessException)
        {
            throw Unreadable(path, failed);
        }

        return CheckExternal(copy, library, path);
    }

    /// <summary>Checks a copy of an application's database, whose schema this SQLite may not understand.</summary>
    /// <param name="path">The file.</param>
    /// <param name="library">See <see cref="Invocation.SqliteLibrary"/>.</param>
    /// <param name="name">The name of the database in errors.</param>
    /// <param name="onCorrupt">If set, corruption is no error, and the name is passed here instead.</param>
    /// <exception cref="FailureException">The file is corrupt or is not a database.</exception>
    internal static LocalDatabase CheckExternal(
        string path,
        string? library,
        string name,
        Action<string>? onCorrupt = null
    )
    {
        long bytes = new FileInfo(path).Length;
        string? whyUnchecked;
        try
        {
            if (ExternalFile.FindFault(path, library, out whyUnchecked) is { } fault)
            {
                if (onCorrupt is null)
                {
                    throw new FailureException(
                        new Failure(FailureCode.Refused, $"the database '{name}' is corrupt") { Facts = [fault] }
                    );
                }

                onCorrupt(name);
                return new LocalDatabase(path, bytes, []) { Description = Words.Bytes(bytes) };
            }
        }
        catch (DatabaseFileException unreadable)
        {
            throw Unreadable(name, unreadable);
        }

        try
        {
            using DatabaseFile file = DatabaseFile.Open(path, library);
            return new LocalDatabase(path, bytes, file.CountRows()) { WhyUnchecked = whyUnchecked };
        }
        catch (DatabaseFileException)
        {
            // Counting rows may need the application's own extensions.
            return new LocalDatabase(path, bytes, []) { WhyUnchecked = whyUnchecked, Description = Words.Bytes(bytes) };
        }
    }

    private static FailureException Unreadable(string path, Exception cause) =>
        new(new Failure(FailureCode.Refused, $"can't read '{path}' as a SQLite database") { Facts = [cause.Message] });
}
