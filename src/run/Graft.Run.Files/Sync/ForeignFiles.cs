using System.Text;
using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>Keeps the mirror away from files that belong to another node or process. Not thread-safe.</summary>
/// <remarks>
/// Moving those files aside isn't enough. A node would restart with a missing or outdated log, and a connection in WAL
/// mode would keep committing to files that a move across file systems has deleted.
/// </remarks>
/// <param name="context">The directories.</param>
/// <param name="isUnreplicated">Returns whether a file has contents that the cluster lacks.</param>
internal sealed class ForeignFiles(SyncContext context, Func<TreePath, LocalStatus, bool> isUnreplicated)
{
    // The directories that the current pass has examined, each with the foreign data directory around it, if any.
    private readonly Dictionary<TreePath, TreePath?> _examined = [];

    internal static IOException DataDirectoryError(string directory) =>
        new(
            $"{directory} is the data directory of another Graft node. Move it out of the replicated directory, or "
                + "exclude it."
        );

    internal void BeginPass()
    {
        _examined.Clear();
        _examined.TrimExcess();
    }

    /// <exception cref="IOException">The path is, or lies inside, another node's data directory.</exception>
    internal void ThrowIfInDataDirectory(TreePath path, in LocalStatus status)
    {
        if (FindDataDirectory(status.Kind == LocalKind.Directory ? path : path.Parent) is { } found)
        {
            throw DataDirectoryError(context.Local.Describe(found));
        }
    }

    /// <exception cref="IOException">The path is a locked database, or a sidecar of one.</exception>
    internal void ThrowIfLocked(TreePath path)
    {
        TreePath database = DatabaseCompanions.DatabaseOf(path);
        if (context.Local.IsLocked(database))
        {
            throw new IOException($"{context.Local.Describe(database)} is locked by another process.");
        }
    }

    /// <summary>Checks everything at or below a path, including the excluded files.</summary>
    /// <exception cref="IOException">There is a locked database, or the data directory of a running node.</exception>
    internal void ThrowIfAnyInUse(TreePath path)
    {
        if (context.Local.Stat(path).Kind != LocalKind.Directory)
        {
            ThrowIfLocked(path);
            return;
        }

        if (context.Local.IsDataDirectory(path, out bool isRunning) && isRunning)
        {
            throw new IOException(
                $"{context.Local.Describe(path)} is the data directory of a running Graft node, and a replicated file "
                    + "needs its path. Move it out of the replicated directory."
            );
        }

        foreach (byte[] name in context.Local.List(path) ?? [])
        {
            ThrowIfAnyInUse(path.Child(name));
        }
    }

    private TreePath? FindDataDirectory(TreePath directory)
    {
        if (directory.IsEmpty)
        {
            return null;
        }

        if (!_examined.TryGetValue(directory, out TreePath? found))
        {
            found = FindDataDirectory(directory.Parent) ?? (IsForeign(directory) ? directory : (TreePath?)null);
            _examined[directory] = found;
        }

        return found;
    }

    // A copy that the application has stored, such as a user's upload, is mirrored like any other directory.
    // A pattern such as data/** excludes only the directory's contents, so the check uses a file, as the import does.
    private bool IsForeign(TreePath directory) =>
        context.Local.IsDataDirectory(directory, out bool isRunning)
        && !context.IsExcluded(directory.Child(Encoding.UTF8.GetBytes(DirectoryIdentity.Path)), false)
        && (isRunning || HasUnreplicated(directory));

    private bool HasUnreplicated(TreePath path)
    {
        LocalStatus status = context.Local.Stat(path);
        return status.Kind == LocalKind.Directory
            ? !context.IsExcluded(path, true)
                && (context.Local.List(path) ?? []).Any(name => HasUnreplicated(path.Child(name)))
            : isUnreplicated(path, status);
    }
}
