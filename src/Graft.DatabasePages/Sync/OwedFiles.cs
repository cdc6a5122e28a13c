namespace Graft.DatabasePages;

/// <summary>
/// Decides which held changes a pass may apply, and whether the round needs another pass. Not thread-safe.
/// </summary>
/// <remarks>
/// A round owes the tree only the files of its first cut. If it repeated for later ones too, an application that keeps
/// renaming files into new directories could hold a commit forever.
/// </remarks>
internal sealed class OwedFiles
{
    // Only this many passes of a round wait for a backup, so that constant rewrites can't hold a commit forever.
    private const int BackupPassesMax = 3;

    // The inode numbers of the owed files that the previous pass and this one have missed. 0 stands for any file.
    private HashSet<ulong> _sought = [];
    private HashSet<ulong> _missed = [];

    // The owed files whose held changes the previous pass has dropped, with their inode numbers.
    private Dictionary<DirtyPath, ulong> _dropped = [];

    // The sequence numbers of the cut whose files are owed, of the previous cut, and of the current one.
    private long _owedCut;
    private long _previousCut;
    private long _cut;

    // Whether this pass has missed a file whose only copy in the tree may be at a displaced path.
    private bool _hasLost;

    // Whether this pass has postponed a file. The round then owes the whole next cut, in case that file moves away.
    private bool _hasPostponed;
    private int _passes;

    /// <summary>Whether the current pass has missed a file that it may owe.</summary>
    internal bool NeedsPass => _missed.Count > 0;

    internal void BeginRound() => (_owedCut, _missed, _dropped, _passes) = (0, [], [], 0);

    internal void BeginPass(Cut cut)
    {
        _passes++;
        _owedCut = _owedCut == 0 || _hasPostponed ? cut.Sequence : _owedCut;
        _hasPostponed = false;
        (_previousCut, _cut, _sought, _missed, _hasLost) = (_cut, cut.Sequence, _missed, [], false);
    }

    /// <summary>Records that the pass may have missed any file.</summary>
    internal void MissUnknown()
    {
        _missed.Add(0);
        _hasLost = true;
    }

    /// <summary>Leaves a half-rewritten file to another pass, if the cut lacks the file's backup.</summary>
    /// <param name="backupClosedAt">The result of <see cref="ChangeTracker.FindBackup"/>.</param>
    internal bool TryPostpone(long backupClosedAt)
    {
        bool isPostponed = backupClosedAt > _cut && _passes <= BackupPassesMax;
        if (isPostponed)
        {
            _hasPostponed = true;
            MissUnknown();
        }

        return isPostponed;
    }

    /// <summary>Records that the pass didn't send a path of its cut.</summary>
    internal void Miss(DirtyPath entry)
    {
        _hasLost |= entry.FoundAt > 0;
        if (_dropped.TryGetValue(entry, out ulong dropped))
        {
            _missed.Add(dropped);
        }

        if (_cut == _owedCut)
        {
            _missed.Add(0);
        }
        else if (entry.FoundAt > _owedCut && entry.CutFileCreatedAt <= _owedCut)
        {
            // The inode number describes the cut's file only if no other file has arrived since.
            ulong inode = entry.FoundAt > _cut ? 0 : entry.FoundInode;
            if (inode == 0 || _sought.Contains(0) || _sought.Contains(inode))
            {
                _missed.Add(inode);
            }
        }
    }

    /// <summary>Ends a pass that has visited all paths of its cut.</summary>
    /// <returns>
    /// A sequence number, or 0. If the held changes for the displacements up to that number are applied together, the
    /// tree has every file of those displacements at a new path. The other changes must be dropped.
    /// </returns>
    internal long EndPass(List<HeldChange> held)
    {
        _dropped.Clear();
        if (!_hasLost)
        {
            return _cut;
        }

        List<HeldChange> owed = held.FindAll(IsOwed);
        if (!NeedsPass && owed.TrueForAll(change => change.DisplacedAt <= _owedCut))
        {
            return _owedCut;
        }

        // An owed file has stayed at a path that was displaced later, so the round needs the displaced file too.
        if (owed.Exists(change => change.DisplacedAt > _owedCut && change.DisplacedAt <= _previousCut))
        {
            (_owedCut, owed) = (_cut, held);
            _missed.Add(0);
        }

        foreach (HeldChange change in owed)
        {
            _missed.Add(_dropped[change.Entry] = change.Inode);
        }

        return 0;
    }

    private bool IsOwed(HeldChange change) =>
        _cut == _owedCut
        || _sought.Contains(change.Inode)
        || (_sought.Contains(0) && change.Entry.CutFileCreatedAt <= _owedCut);
}
