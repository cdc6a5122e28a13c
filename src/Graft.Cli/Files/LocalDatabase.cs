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

    internal long Rows => Tables.Sum(static table => table.Rows);

    /// <summary>A summary such as "2 tables, 1,640,012 rows, 112 MB".</summary>
    internal string Summary =>
        $"{Words.Count(Tables.Count, "table")}, {Words.Count(Rows, "row")}, {Words.Bytes(Bytes)}";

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
            throw new FailureException(
                new Failure(FailureCode.Refused, $"can't read '{path}' as a SQLite database")
                {
                    Facts = [unreadable.Message],
                }
            );
        }
    }
}
