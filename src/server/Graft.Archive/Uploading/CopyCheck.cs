using Graft.Consensus;

namespace Graft.Archive;

/// <summary>
/// Verifies, before any upload, that an archive belongs to this cluster and not to a copy of this cluster.
/// </summary>
/// <remarks>
/// Entries with the same index and term are identical, as are all earlier ones. So comparing the newest objects is
/// enough.
/// </remarks>
internal static class CopyCheck
{
    private const int TailsCompared = 4;

    /// <summary>Compares a group's newest archived entries with this node's log.</summary>
    /// <param name="archive">The archive.</param>
    /// <param name="group">The group.</param>
    /// <param name="found">The listing of the group's objects.</param>
    /// <param name="tailsAfter">A name that sorts before the newest tails, or empty.</param>
    /// <param name="isOwnTail">
    /// Returns whether this node uploaded a given tail. Such tails aren't read back.
    /// </param>
    /// <param name="cancellation">Cancels the check.</param>
    /// <returns>The group's history for the current epoch, without stray objects, or null if there is none.</returns>
    /// <exception cref="ArchiveConflictException">The archive has entries that this cluster doesn't.</exception>
    /// <exception cref="ArchiveException">The archive doesn't respond.</exception>
    internal static async Task<GroupHistory?> RunAsync(
        ArchiveLocation archive,
        IArchivedGroup group,
        Inventory found,
        string tailsAfter,
        Func<string, bool> isOwnTail,
        CancellationToken cancellation
    )
    {
        Epoch epoch = group.Epoch;
        GroupHistory? history = found.Histories.FirstOrDefault(each => each.Epoch == epoch);
        List<StoredObject> tails = await archive.ListTailsAsync(group.Id, tailsAfter, cancellation);
        List<string> names =
        [
            .. tails.TakeLast(TailsCompared).Select(static tail => tail.Name).Where(name => !isOwnTail(name)),
        ];
        if (history?.Pieces.MaxBy(static piece => piece.Last) is { } newest)
        {
            names.Add(newest.Object.ToString());
        }

        await CompareAsync(archive, [group], names, cancellation);
        return found.Histories.FirstOrDefault(each => each.Epoch.Number > epoch.Number) is { } later
            ? throw new ArchiveConflictException($"epoch {later.Epoch.Number}")
            : await WithoutUncommittedAsync(group, history, cancellation);
    }

    /// <summary>Returns the commit index, confirmed by a quorum if an archived object claims a later entry.</summary>
    internal static async Task<LogIndex> FindCommittedAsync(
        IArchivedGroup group,
        LogIndex claimed,
        CancellationToken cancellation
    )
    {
        LogIndex known = (await group.ReadAsync(new(ulong.MaxValue), 1, cancellation)).Committed;
        return claimed <= known ? known : await group.ConfirmAsync(cancellation);
    }

    /// <summary>Compares objects with this node's log.</summary>
    /// <param name="archive">The archive.</param>
    /// <param name="groups">The groups to compare. Other groups' entries are ignored.</param>
    /// <param name="names">Tails and sealed segments that were listed before this call.</param>
    /// <param name="cancellation">Cancels the check.</param>
    /// <inheritdoc cref="RunAsync" path="/exception"/>
    internal static async Task CompareAsync(
        ArchiveLocation archive,
        IReadOnlyList<IArchivedGroup> groups,
        IReadOnlyList<string> names,
        CancellationToken cancellation
    )
    {
        var runs = new List<(string Name, LogRun Run)>();
        foreach (string name in names)
        {
            runs.AddRange((await archive.FindRunsAsync(name, cancellation)).Select(run => (name, run)));
        }

        foreach (IArchivedGroup group in groups)
        {
            (string Name, LogRun Run)[] own = [.. runs.Where(each => each.Run.Group == group.Id)];
            if (own.Length == 0)
            {
                continue;
            }

            // Only a later entry needs a quorum, which the last node to stop lacks. The confirmation follows the
            // listing, so it covers every entry that another leader had archived by then.
            LogIndex claimed = own.Max(static each => each.Run.Last);
            LogIndex committed = await FindCommittedAsync(group, claimed, cancellation);
            foreach ((string name, LogRun run) in own)
            {
                if (await ArchiveLogComparer.HasAsync(group, run, committed, cancellation) == false)
                {
                    throw new ArchiveConflictException(name);
                }
            }
        }
    }

    // A stray object's name must not make a node skip uploads or discard its log up to that entry.
    private static async Task<GroupHistory?> WithoutUncommittedAsync(
        IArchivedGroup group,
        GroupHistory? history,
        CancellationToken cancellation
    )
    {
        if (history?.Known is not { } known)
        {
            return history;
        }

        LogIndex committed = await FindCommittedAsync(group, known.Last, cancellation);
        return known.Last <= committed
            ? history
            : new(
                history.Group,
                history.Epoch,
                history.Pieces.Where(each => each.Last <= committed),
                history.AllBases.Where(each => each.Last <= committed),
                history.Skips
            );
    }
}
