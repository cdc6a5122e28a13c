using Graft.Storage;

namespace Graft.Pages;

/// <summary>Puts SQLite databases in place where other programs open them.</summary>
/// <remarks>
/// SQLite pairs a database with its sidecar files by name alone, so it applies a leftover WAL or journal to any file
/// that gets the name later (https://sqlite.org/howtocorrupt.html, section 1.4).
/// </remarks>
internal static class SqliteFiles
{
    /// <summary>The suffixes of the files that SQLite keeps next to a database.</summary>
    internal static readonly string[] SidecarSuffixes = ["-wal", "-shm", "-journal"];

    /// <summary>Returns the paths of a database's existing sidecar files.</summary>
    internal static string[] FindSidecars(string path) =>
        [.. SidecarSuffixes.Select(suffix => path + suffix).Where(Path.Exists)];

    /// <summary>Returns the reason why the sidecar files of a path prevent <see cref="Place"/>, or null.</summary>
    internal static string? FindConflict(string path, bool replaces) =>
        FindSidecars(path) is not { Length: > 0 } sidecars ? null
        : !replaces
            ? $"SQLite would combine the new file with '{string.Join("' and '", sidecars)}' of an earlier database"
        : MayBeLocked(path) || MayBeLocked(path + "-shm") ? "another program may have that database open"
        : null;

    /// <summary>Renames a complete database, so that SQLite reads exactly its content at the new path.</summary>
    /// <param name="draft">A closed database that needs no WAL or journal, on the same file system.</param>
    /// <param name="path">The new path.</param>
    /// <param name="replaces">Whether to replace an existing database, including its sidecar files.</param>
    /// <exception cref="IOException">The path is occupied, or the file can't be renamed.</exception>
    internal static void Place(string draft, string path, bool replaces)
    {
        if (FindConflict(path, replaces) is { } conflict)
        {
            throw new IOException($"'{path}' was not written, because {conflict}.");
        }

        // A read-only connection that checked the draft may have left an empty WAL and its index.
        DeleteSidecars(draft);
        if (replaces)
        {
            DeleteSidecars(path);
        }

        File.Move(draft, path, replaces);
        FileSync.FlushName(path);
    }

    /// <summary>Deletes a database, if it exists, and its sidecar files.</summary>
    internal static void Delete(string path)
    {
        // The main file is last, so that a crash never leaves only a WAL.
        DeleteSidecars(path);
        if (Path.Exists(path))
        {
            File.Delete(path);
        }
    }

    internal static void DeleteSidecars(string path) => Array.ForEach(FindSidecars(path), File.Delete);

    // A transaction holds a byte-range lock on the main file, and even an idle WAL connection holds one on the -shm
    // file (UNIX_SHM_DMS in os_unix.c). .NET doesn't support such locks on macOS.
    private static bool MayBeLocked(string path)
    {
        if (!OperatingSystem.IsLinux() && !OperatingSystem.IsWindows())
        {
            return File.Exists(path);
        }

        try
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
            file.Lock(0, int.MaxValue);
            return false;
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            return failed is not FileNotFoundException;
        }
    }
}
