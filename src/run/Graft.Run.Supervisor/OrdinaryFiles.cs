using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>
/// Informs the node of the application's calls on files that aren't databases, before each call continues. Inside a
/// replicated directory that is a hint, and elsewhere a finding.
/// </summary>
/// <param name="roots">The replicated directories.</param>
/// <param name="node">The connection to the node.</param>
/// <param name="tracker">Null without replicated directories.</param>
internal sealed class OrdinaryFiles(RunRoots roots, NodeSocket node, WriteTracker? tracker)
{
    private readonly UnreplicatedWrites _unreplicated = new(roots, path => node.SendFound(Finding.OtherFolder, path));
    private readonly CallerStatus _caller = new();
    private readonly byte[] _treePath = new byte[2 * CallerPath.LengthMax];

    /// <summary>Records an open that writes to or creates a regular file.</summary>
    internal void OnOpen(CallerPath path)
    {
        // The application has inherited /dev/stdout, or has opened such a file before.
        if (!path.IsDescriptor)
        {
            _unreplicated.Add(path.Real, path.Status.Kind == FileKind.Regular);
        }
    }

    /// <summary>Records that a call truncates a file, or gives a file this name.</summary>
    internal void OnWrite(CallerPath path) => _unreplicated.Add(path.Real, exists: false);

    /// <summary>Records that a path is the source or the target of a new hard link to a file.</summary>
    internal void OnLink(CallerPath path, in FileStatus file)
    {
        if (file.Kind == FileKind.Regular && roots.HasDirectories)
        {
            // A name that isn't replicated can be renamed later, so the node still needs the inode number.
            int length = roots.TryGetTreePath(path.Real, _treePath, out int found) ? found : 0;
            node.SendHint(HintKind.Linked, NumberOf(file), _treePath.AsSpan(0, length));
        }
    }

    /// <summary>Records an <c>unlink</c> or <c>rmdir</c>, unless it will fail on a directory with entries.</summary>
    /// <remarks>The node would attribute an outside deletion of those entries to the application.</remarks>
    internal void OnDelete(int thread, CallerPath path)
    {
        ReadOnlySpan<byte> real = FindReplicated(thread, path, path.Status.Kind);
        bool isDirectory = path.Status.Kind == FileKind.Directory;
        bool isSent = !(isDirectory && HasEntries(real)) && TrySendRemoval(thread, real, path.Status);
        if (isSent || (isDirectory && !real.IsEmpty))
        {
            // A concurrent rename of the entry would fail, and yet seem to have moved it.
            tracker?.BeginRename(new RunningRename(real.ToArray(), [], path.Status.Identity, static () => { }));
        }
    }

    /// <summary>Records a rename, unless its target will make it fail.</summary>
    /// <remarks>The node replays renames to attribute deletions, so it must learn of a failure.</remarks>
    internal void OnRename(int thread, CallerPath from, CallerPath to, bool isExchange)
    {
        FileKind kind = from.Status.Kind;
        ReadOnlySpan<byte> source = FindReplicated(thread, from, kind);
        if (WillFail(thread, kind, to, isExchange))
        {
            return;
        }

        bool isSent = TrySendRemoval(thread, source, from.Status);
        if (isExchange)
        {
            ReadOnlySpan<byte> other = FindReplicated(thread, to, to.Status.Kind);
            if (TrySendRemoval(thread, other, to.Status) != isSent)
            {
                // An exchange with an entry that isn't replicated moves the other entry out of the roots.
                BeginMovingOut(thread, (isSent ? source : other).ToArray(), isSent ? from.Status : to.Status);
                return;
            }
        }

        if (!isSent)
        {
            return;
        }

        (byte[] real, byte[] target) = (source.ToArray(), FindReplicated(thread, to, kind).ToArray());
        HintKind hint =
            isExchange ? HintKind.Exchanging
            : kind == FileKind.Directory ? HintKind.RenamingTo
            : HintKind.RenamingFileTo;
        if (TrySendName(hint, thread, target))
        {
            FileIdentity? replaced = to.Status.Kind == FileKind.Other ? null : to.Status.Identity;
            tracker?.BeginRename(
                new RunningRename(real, target, from.Status.Identity, () => SendFailure(real))
                {
                    Replaced = replaced,
                    SharesTarget = hint == HintKind.RenamingFileTo,
                }
            );
        }
        else
        {
            BeginMovingOut(thread, real, from.Status);
        }
    }

    private static int NumberOf(in FileStatus file) => (int)(file.Identity.Number & int.MaxValue);

    // ENOENT, EISDIR, ENOTEMPTY and ENOTDIR of rename(2). A missing target has the kind Other.
    private bool WillFail(int thread, FileKind source, CallerPath to, bool isExchange) =>
        to.Status.Kind switch
        {
            FileKind.Other => isExchange,
            _ when isExchange => false,
            FileKind.Directory => source != FileKind.Directory || HasEntries(FindReplicated(thread, to, source)),
            _ => source == FileKind.Directory,
        };

    private bool HasEntries(ReadOnlySpan<byte> real)
    {
        try
        {
            return roots.IsReplicated(real)
                && Directory.EnumerateFileSystemEntries(Encoding.UTF8.GetString(real)).Any();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The directory may be empty.
            return false;
        }
    }

    private ReadOnlySpan<byte> FindReplicated(int thread, CallerPath path, FileKind kind) =>
        tracker is null ? path.Real : tracker.OnNameChange(thread, path, kind == FileKind.Directory);

    private void BeginMovingOut(int thread, byte[] source, in FileStatus entry)
    {
        if (tracker is not null && TrySendName(HintKind.MovingOut, thread, source))
        {
            tracker.BeginRename(new RunningRename(source, [], entry.Identity, () => SendFailure(source)));
        }
    }

    private void SendFailure(byte[] source)
    {
        if (roots.TryGetTreePath(source, _treePath, out int length))
        {
            node.SendHint(HintKind.RenameFailed, 0, _treePath.AsSpan(0, length));
        }
    }

    private bool TrySendRemoval(int thread, ReadOnlySpan<byte> real, in FileStatus entry) =>
        TrySendName(HintKind.Removing, thread, real, NumberOf(entry))
        && (entry.Kind != FileKind.Directory || TrySendName(HintKind.RemovingDirectory, thread, real));

    private bool TrySendName(HintKind hint, int thread, ReadOnlySpan<byte> real, int? number = null)
    {
        if (
            real.Length > CallerPath.LengthMax
            || !roots.TryGetTreePath(real, _treePath, out int length)
            || roots.IsRoot(real)
            || !_caller.TryRead(thread)
        )
        {
            return false;
        }

        node.SendHint(hint, number ?? _caller.Process, _treePath.AsSpan(0, length));
        return true;
    }
}
