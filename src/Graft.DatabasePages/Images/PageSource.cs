using Graft.Storage;

namespace Graft.DatabasePages;

/// <summary>The databases as of the start of a run, from which the application's files are created.</summary>
/// <param name="image">The databases.</param>
/// <param name="locate">
/// Returns the path of a database's file in the real file system. Returns null if the copy is on another kind of disk,
/// or the database exists only in journals.
/// </param>
internal sealed class PageSource(PageImage image, Func<PageDatabase, string?> locate) : IDisposable
{
    private static readonly string[] SidecarSuffixes = ["-wal", "-shm", "-journal"];

    /// <summary>The number of the latest run, or zero if there has been none.</summary>
    internal ulong Run => image.Run.Number;

    /// <inheritdoc cref="PageCatalog.HasRunEnded"/>
    internal bool HasRunEnded => image.HasRunEnded;

    internal IReadOnlyList<PageDatabase> Databases => image.Databases;

    public void Dispose() => image.Dispose();

    /// <summary>
    /// Creates the application's database file, replacing any existing one. The file must not be open.
    /// </summary>
    /// <param name="database">The name of the database.</param>
    /// <param name="path">The path at which the application expects the file.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <returns>False if the log contains no such database, in which case no file remains at the path.</returns>
    /// <exception cref="IOException">The file could not be created.</exception>
    /// <exception cref="DiskException">The file could not be created.</exception>
    internal bool MakeFile(string database, string path, CancellationToken cancellation)
    {
        var disk = new FileDisk(Path.GetDirectoryName(Path.GetFullPath(path))!);
        return MakeFile(database, disk, Path.GetFileName(path), found => TryCopy(found, path), cancellation);
    }

    /// <summary>Creates the file on the given disk instead of the real file system.</summary>
    /// <inheritdoc cref="MakeFile(string, string, CancellationToken)"/>
    internal bool MakeFile(string database, IDisk disk, string name, CancellationToken cancellation) =>
        MakeFile(database, disk, name, static _ => false, cancellation);

    private bool MakeFile(
        string database,
        IDisk disk,
        string name,
        Func<PageDatabase, bool> tryCopy,
        CancellationToken cancellation
    )
    {
        foreach (string file in SidecarSuffixes.Select(end => name + end).Prepend(name))
        {
            disk.DeleteIfExists(file);
        }

        if (Databases.FirstOrDefault(known => known.Name == database) is not { } found)
        {
            return false;
        }

        bool isCopied = tryCopy(found);
        using IDiskFile copy = disk.Open(name, isCopied ? DiskAccess.ReadWrite : DiskAccess.Create);
        if (!isCopied)
        {
            image.Copy(found, copy, cancellation);
        }

        image.Complete(found, copy, cancellation);
        return true;
    }

    // File.Copy shares blocks with the source where the file system supports that.
    private bool TryCopy(PageDatabase database, string path)
    {
        if (locate(database) is not { } source)
        {
            return false;
        }

        File.Copy(source, path);
        return true;
    }
}
