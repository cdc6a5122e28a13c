namespace Graft.DatabasePages;

/// <summary>Decides whether a round needs another pass for a file that it couldn't send. Not thread-safe.</summary>
/// <remarks>
/// A round owes the tree only the files of its first cut. If it repeated for later ones too, an application that keeps
/// renaming files into new directories could hold a commit forever.
/// </remarks>
internal sealed class OwedFiles
{
    // The inode numbers of the owed files that the previous pass and this one have missed. 0 stands for any file.
    private HashSet<ulong> _sought = [];
    private HashSet<ulong> _missed = [];

    /// <summary>The sequence number of the round's first cut, or 0 before that cut.</summary>
    internal long FirstCut { get; private set; }

    /// <summary>Whether the current pass has missed a file that it may owe.</summary>
    internal bool NeedsPass => _missed.Count > 0;

    internal void BeginRound() => (FirstCut, _sought, _missed) = (0, [], []);

    internal void BeginPass(Cut cut) =>
        (FirstCut, _sought, _missed) = (FirstCut == 0 ? cut.Sequence : FirstCut, _missed, []);

    /// <summary>Records that the pass may have missed any file.</summary>
    internal void MissUnknown() => _missed.Add(0);

    /// <summary>Records that the pass didn't send a path of its cut.</summary>
    internal void Miss(DirtyPath entry, Cut cut)
    {
        if (cut.Sequence == FirstCut)
        {
            MissUnknown();
        }
        else if (entry.FoundAt > FirstCut)
        {
            // The inode number describes the cut's file only if no other file has arrived since.
            ulong inode = entry.FoundAt > cut.Sequence ? 0 : entry.FoundInode;
            if (inode == 0 || _sought.Contains(0) || _sought.Contains(inode))
            {
                _missed.Add(inode);
            }
        }
    }
}
