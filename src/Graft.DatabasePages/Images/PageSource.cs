using Graft.Storage;

namespace Graft.DatabasePages;

/// <summary>The databases as they were when a run began, for the files that its program gets.</summary>
/// <param name="image">The databases.</param>
/// <param name="locate">
/// Finds the file of a database in the machine's file system; null if it isn't there, or if all lies in journals.
/// </param>
internal sealed class PageSource(PageImage image, Func<PageDatabase, string?> locate) : IDisposable
{
    private static readonly string[] Beside = ["-wal", "-shm", "-journal"];

    /// <summary>The last run; zero if there was none.</summary>
    internal ulong Run => image.Run.Number;

    /// <inheritdoc cref="PageCatalog.HasRunEnded"/>
    internal bool HasRunEnded => image.HasRunEnded;

    internal IReadOnlyList<PageDatabase> Databases => image.Databases;

    public void Dispose() => image.Dispose();

    /// <summary>Makes a file, in the place of the one that is there. Nobody has that open.</summary>
    /// <param name="database">The name of the database.</param>
    /// <param name="path">Where the program looks for it.</param>
    /// <param name="cancellation">Gives up.</param>
    /// <returns>False if the log has no such database: then no file is there.</returns>
    /// <exception cref="IOException">It can't be made.</exception>
    /// <exception cref="DiskException">It can't be made.</exception>
    internal bool MakeFile(string database, string path, CancellationToken cancellation)
    {
        var disk = new FileDisk(Path.GetDirectoryName(Path.GetFullPath(path))!);
        return MakeFile(database, disk, Path.GetFileName(path), found => TryCopy(found, path), cancellation);
    }

    /// <summary>Makes a file on a disk that isn't the machine's.</summary>
    /// <inheritdoc cref="MakeFile(string, string, CancellationToken)"/>
    internal bool MakeFile(string database, IDisk disk, string name, CancellationToken cancellation) =>
        MakeFile(database, disk, name, static _ => false, cancellation);

    private bool MakeFile(
        string database, IDisk disk, string name, Func<PageDatabase, bool> tryCopy, CancellationToken cancellation)
    {
        foreach (string file in Beside.Select(end => name + end).Prepend(name))
        {
            disk.DeleteIfThere(file);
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

    // Where the file system can share the bytes, this has it do so.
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
