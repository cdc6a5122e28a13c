namespace Graft.Run.Supervisor;

/// <summary>Announces the application's deletions and renames to a node of release 0.6.0.</summary>
/// <remarks>
/// Such a node starts this supervisor after a package upgrade. At a failover, it undoes every recent deletion that
/// wasn't announced. Calls that then fail are announced too, which the node notices unless it has missed events.
/// Delete this class once rolling upgrades no longer start from 0.6.0.
/// </remarks>
/// <param name="roots">The replicated directories.</param>
/// <param name="node">The connection to the node.</param>
internal sealed class LegacyHints(RunRoots roots, NodeSocket node)
{
    // The hints, with the names that they have in release 0.6.0.
    internal const HintKind Removing = (HintKind)4;
    internal const HintKind RenamingTo = (HintKind)9;
    internal const HintKind Exchanging = (HintKind)10;
    internal const HintKind RemovingDirectory = (HintKind)11;
    internal const HintKind RemovingHidden = (HintKind)13;
    internal const HintKind RenamingFileTo = (HintKind)14;
    internal const HintKind MovingOut = (HintKind)15;

    // The flags for unlink, rmdir and rename.
    private const int AllHiddenCalls = 7;

    private readonly byte[] _treePath = new byte[2 * CallerPath.LengthMax];
    private bool _hasHiddenProcess;

    /// <summary>Whether the node needs the hints. The first lease shows that, before any call arrives.</summary>
    internal bool IsEnabled { get; set; }

    /// <summary>Records a call of a process that can't be inspected, whose paths are unknown.</summary>
    /// <remarks>For the rest of the run, only a wipe undoes the deletions that have an inotify event.</remarks>
    internal void OnHiddenCall()
    {
        if (IsEnabled && !_hasHiddenProcess)
        {
            _hasHiddenProcess = true;
            node.SendHint(RemovingHidden, AllHiddenCalls, []);
        }
    }

    /// <summary>Announces the removal of a name, and returns whether the name is replicated.</summary>
    internal bool OnRemove(ReadOnlySpan<byte> real, in FileStatus entry) =>
        TrySend(Removing, real, OrdinaryFiles.NumberOf(entry))
        && (entry.Kind != FileKind.Directory || TrySend(RemovingDirectory, real));

    internal void OnRename(ReadOnlySpan<byte> source, in FileStatus entry, ReadOnlySpan<byte> target)
    {
        if (OnRemove(source, entry) && !TrySend(entry.Kind == FileKind.Directory ? RenamingTo : RenamingFileTo, target))
        {
            TrySend(MovingOut, source);
        }
    }

    internal void OnExchange(
        ReadOnlySpan<byte> first,
        in FileStatus one,
        ReadOnlySpan<byte> second,
        in FileStatus other
    )
    {
        // An exchange with an entry that isn't replicated moves the other entry out of the roots.
        (bool hasFirst, bool hasSecond) = (OnRemove(first, one), OnRemove(second, other));
        TrySend(hasFirst && hasSecond ? Exchanging : MovingOut, hasSecond ? second : first);
    }

    private bool TrySend(HintKind hint, ReadOnlySpan<byte> real, int number = 0)
    {
        if (
            !IsEnabled
            || real.Length > CallerPath.LengthMax
            || !roots.TryGetTreePath(real, _treePath, out int length)
            || roots.IsRoot(real)
        )
        {
            return false;
        }

        node.SendHint(hint, number, _treePath.AsSpan(0, length));
        return true;
    }
}
