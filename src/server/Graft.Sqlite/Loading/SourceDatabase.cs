using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>Opens a user's database for reading, without changing the file, its WAL or its rollback journal.</summary>
/// <remarks>
/// A read-write connection rolls back a hot journal, and checkpoints and deletes the WAL if it closes last. A read-only
/// connection does neither, but can't delete the <c>-wal</c> and <c>-shm</c> files that it creates, and those could
/// lock out a program that runs as another user. So the connection is read-only exactly if sidecar files exist.
/// If a program only opens the database afterwards, and closes it first, this connection runs the checkpoint that the
/// program would have run. Disabling that checkpoint would also keep the sidecars (sqlite3WalClose in wal.c).
/// </remarks>
internal static class SourceDatabase
{
    // SQLite rebuilds the -shm file from the WAL.
    private static readonly string[] DataSuffixes = ["", "-wal", "-journal"];

    /// <summary>Returns a connection that reads the last committed state. The caller must not write to it.</summary>
    /// <param name="library">The SQLite library.</param>
    /// <param name="path">The database, which a program may be using.</param>
    /// <exception cref="SqliteException">The file is not a database, or could not be read.</exception>
    internal static SqliteConnection Open(SqliteLibrary library, string path)
    {
        // Opening touches no sidecar. Sidecars are next to the target of a symbolic link, which SQLite resolves.
        SqliteConnection connection = Connect(library, Path.GetFullPath(path), OpenFlags.ReadWrite);
        string file = connection.FileName;
        if (SqliteFiles.FindSidecars(file).Length > 0)
        {
            connection.Dispose();
            if (new FileInfo(file) is { Exists: true, Length: 0 })
            {
                // Even a read-only connection deletes the WAL of an empty file (pagerOpenWalIfPresent in pager.c).
                return Probe(OpenCopy(library, file));
            }

            connection = Connect(library, file, OpenFlags.ReadOnly);
            connection.DisableCheckpointOnClose();
        }

        try
        {
            return Probe(connection);
        }
        catch (SqliteException failed)
            when (ResultCode.Primary(failed.Code) is ResultCode.ReadOnly or ResultCode.CannotOpen)
        {
            // Reading needs a write: to roll back a hot journal, or to create the -wal or -shm file in a read-only
            // directory (https://sqlite.org/wal.html#readonly).
            return Probe(OpenCopy(library, file));
        }
    }

    private static SqliteConnection Connect(SqliteLibrary library, string path, OpenFlags flags) =>
        SqliteConnection.Open(library, path, flags | OpenFlags.NoMutex, vfs: null);

    // Reads the file without parsing the schema, and closes the connection if that fails.
    private static SqliteConnection Probe(SqliteConnection connection)
    {
        try
        {
            connection.Execute("PRAGMA busy_timeout=5000; PRAGMA schema_version");
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    // The copy is deleted when the connection closes.
    private static SqliteConnection OpenCopy(SqliteLibrary library, string file)
    {
        DirectoryInfo? directory = null;
        try
        {
            directory = Directory.CreateTempSubdirectory("graft-source-");
            string parent = directory.FullName;
            string copy = Path.Join(parent, "source.db");
            CopyFiles(file, copy);
            SqliteConnection connection = Connect(library, copy, OpenFlags.ReadWrite);
            connection.AfterClose(() => Directory.Delete(parent, recursive: true));
            directory = null;
            return connection;
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw new SqliteException(
                ResultCode.CannotOpen,
                $"SQLite can't read '{file}' in place without writing, and a temporary copy failed: {failed.Message}",
                failed
            );
        }
        finally
        {
            directory?.Delete(recursive: true);
        }
    }

    private static void CopyFiles(string file, string copy)
    {
        (long Length, DateTime Written)?[] before = Examine(file);
        foreach (string suffix in DataSuffixes.Where(suffix => File.Exists(file + suffix)))
        {
            // File.Copy would also copy a read-only mode.
            using var source = new FileStream(
                file + suffix,
                FileMode.Open,
                FileAccess.Read,
                FileShare.ReadWrite | FileShare.Delete
            );
            using FileStream target = File.Create(copy + suffix);
            source.CopyTo(target);
        }

        // No lock keeps a writer away during the copy.
        if (!before.SequenceEqual(Examine(file)))
        {
            throw new IOException("Another program changed the database. Stop that program, or try again.");
        }
    }

    private static (long Length, DateTime Written)?[] Examine(string file) =>
        Array.ConvertAll<string, (long, DateTime)?>(DataSuffixes, suffix =>
            new FileInfo(file + suffix) is { Exists: true } found ? (found.Length, found.LastWriteTimeUtc) : null
        );
}
