namespace Graft.Sqlite;

/// <summary>Loads SQLite libraries that use <see cref="SqliteAllocator"/>. Thread-safe.</summary>
/// <remarks>
/// An allocator applies to a whole library, and can be set only before the library's first use
/// (https://sqlite.org/c3ref/config.html). An application may use the same file through Microsoft.Data.Sqlite at any
/// time, so an embedded node loads a private copy.
/// </remarks>
internal static class MeteredLibraries
{
    private static readonly Lock Gate = new();
    private static readonly Dictionary<SqliteLibrary, SqliteLibrary> Copies = [];

    /// <summary>Returns a metered library with the same code as the given one.</summary>
    /// <exception cref="SqliteLibraryException">The copy could not be created or loaded.</exception>
    internal static SqliteLibrary For(SqliteLibrary shared)
    {
        lock (Gate)
        {
            return shared.IsMetered ? shared
                : Copies.TryGetValue(shared, out SqliteLibrary? copy) ? copy
                : Copies[shared] = LoadCopy(shared);
        }
    }

    private static SqliteLibrary LoadCopy(SqliteLibrary shared)
    {
        try
        {
            string source = shared.FindFile() ?? throw new IOException("The library's file is unknown.");
            DirectoryInfo directory = Directory.CreateTempSubdirectory("graft-sqlite-");
            try
            {
                string copy = Path.Combine(directory.FullName, "metered.library");
                File.Copy(source, copy);
                return SqliteLibrary.Load(copy, original: shared);
            }
            finally
            {
                // Windows can't delete a loaded library.
                if (!OperatingSystem.IsWindows())
                {
                    directory.Delete(recursive: true);
                }
            }
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or SqliteLibraryException)
        {
            throw new SqliteLibraryException(
                $"MemoryBytes requires a private copy of '{shared.Name}' in {Path.GetTempPath()}. Set TMPDIR to a "
                    + $"writable directory that allows execution, or don't set MemoryBytes. {exception.Message}"
            );
        }
    }
}
