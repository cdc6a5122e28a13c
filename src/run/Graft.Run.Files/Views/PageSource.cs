using Graft.Pages;
using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>The databases as of the start of a run, from which the application's files are created.</summary>
/// <param name="image">The tree, which is disposed with this object.</param>
internal sealed class PageSource(TreeImage image) : IDisposable
{
    /// <summary>The number of the latest run, or zero if there has been none.</summary>
    internal ulong Run => image.View.Run.Number;

    /// <summary>Whether all application processes of the latest run have exited. True before the first run.</summary>
    internal bool HasRunEnded => !image.View.Run.IsUnderWay;

    internal IReadOnlyList<PageDatabase> Databases { get; } = image.View.ListDatabases();

    /// <summary>The whole tree as of the same log entry.</summary>
    internal ITreeReader Tree => image;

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
        return MakeFile(database, disk, Path.GetFileName(path), cancellation);
    }

    /// <summary>Creates the file on the given disk instead of the real file system.</summary>
    /// <inheritdoc cref="MakeFile(string, string, CancellationToken)"/>
    internal bool MakeFile(string database, IDisk disk, string name, CancellationToken cancellation)
    {
        foreach (string file in SqliteFiles.SidecarSuffixes.Select(end => name + end).Prepend(name))
        {
            disk.DeleteIfExists(file);
        }

        if (Databases.FirstOrDefault(known => known.Name == database) is not { } found)
        {
            return false;
        }

        using IDiskFile copy = disk.Open(name, DiskAccess.Create);
        image.CopyDatabase(found.Id, copy, cancellation);
        return true;
    }
}
