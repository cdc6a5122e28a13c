namespace Graft.Run.Files;

/// <summary>Merges the hints and the events of deletions and renames into one sequence.</summary>
/// <remarks>
/// Hints are never lost, but can arrive after their events, and lack the calls of hidden and outside processes. Events
/// include those calls, but can be lost. The sequence therefore has every hint, and every event that no hint explains.
/// </remarks>
internal static class NameJournal
{
    private const int Unpaired = -1;

    // The order in which events get their hints. Those that are the least likely to have another cause come first.
    private enum Rank : byte
    {
        Rename,
        HiddenRename,

        // Includes the renames to excluded paths, whose hints lack the target.
        Removal,
        HiddenRemoval,
        MoveWithoutTarget,
        HiddenMoveWithoutTarget,
        RemainingHiddenRename,
    }

    /// <summary>Returns each call once, in the order in which the calls were executed.</summary>
    /// <param name="changes">The hints and events, in the order of their arrival.</param>
    /// <param name="mayLackEvents">Returns whether events at or below a path may have been missed.</param>
    /// <param name="namesPublished">The value of <see cref="RemovalLedger.NamesPublished"/>.</param>
    internal static IEnumerable<(NameChange Change, CallOutcome Outcome)> Merge(
        List<NameChange> changes,
        Func<TreePath, bool> mayLackEvents,
        Func<NameChange, bool?> namesPublished
    )
    {
        int[] partners = [.. Enumerable.Repeat(Unpaired, changes.Count)];
        foreach (Rank rank in Enum.GetValues<Rank>().Where(rank => changes.Exists(each => HasRank(each, rank))))
        {
            PairEarlyHints(changes, partners, rank);
            PairLateHints(changes, partners, rank);
        }

        SortPairs(changes, partners);
        PairPublished(changes, partners, namesPublished);
        List<(int Position, NameChange Change, CallOutcome Outcome)> calls = [];
        HashSet<(TreePath Path, TreePath? Target)> unexplained = [];
        HashSet<NameChange> unpaired = [.. changes.Where((change, index) => change.IsMove && partners[index] < 0)];
        NameChange? secondHalf = null;
        int earliest = 0;
        foreach ((int index, NameChange change) in changes.Index())
        {
            int partner = partners[index];
            if (change.IsHint)
            {
                // A late hint moves up to its event, but not past another hint. Nor does it move past a hidden call,
                // which has waited until the node had read the earlier hints.
                earliest = Math.Max(earliest, partner == Unpaired ? index : Math.Min(partner, index));

                // If a rename's event occurs twice, the hint must stay with the one that it replaces.
                int position = unexplained.Contains((change.Path, change.Target))
                    ? Math.Max(earliest, partner)
                    : earliest;
                calls.Add((position, change, partner == Unpaired ? Assess(change) : CallOutcome.Succeeded));
            }
            else if (
                change.Reversal is { IsExchange: not false } pair
                && partner == Unpaired
                && unpaired.Contains(pair.Second)
            )
            {
                earliest = change.Remover == Remover.Hidden ? index : earliest;
                secondHalf = pair.Second;
                unexplained.UnionWith([(change.Path, change.Target), (secondHalf.Path, secondHalf.Target)]);
                calls.Add((index, pair.ToExchange(), CallOutcome.Succeeded));
            }
            else if (change == secondHalf)
            {
                continue;
            }
            else if (partner == Unpaired || (change is { Remover: Remover.Hidden, IsMove: false } && partner < index))
            {
                // The hint of a failed call must not cancel a hidden deletion, and replaying both is harmless.
                earliest = change.Remover == Remover.Hidden ? index : earliest;
                calls.Add((index, change, CallOutcome.Succeeded));
                _ = change.Target is not null && unexplained.Add((change.Path, change.Target));
            }
        }

        return calls.OrderBy(static call => call.Position).Select(static call => (call.Change, call.Outcome));

        // The events of a database are ignored until its release, which requests a scan of the file's own path.
        CallOutcome Assess(NameChange hint) =>
            hint.HadEvent ? CallOutcome.Succeeded
            : mayLackEvents(hint.IsDirectory || hint.IsExchange ? hint.Path.Parent : hint.Path) ? CallOutcome.Unknown
            : CallOutcome.NoEffect;
    }

    private static bool HasRank(NameChange change, Rank rank) =>
        change switch
        {
            { IsHint: true } => false,
            { Remover: Remover.Outside, LacksTarget: true } => rank == Rank.MoveWithoutTarget,
            { Remover: Remover.Outside } => rank == Rank.Removal || (change.IsMove && rank == Rank.Rename),
            { LacksTarget: true } => rank == Rank.HiddenMoveWithoutTarget,
            { IsMove: true } => rank is Rank.HiddenRename or Rank.RemainingHiddenRename,
            _ => rank == Rank.HiddenRemoval,
        };

    // A second hint for a path shows that the first one has had no event.
    private static void PairEarlyHints(List<NameChange> changes, int[] partners, Rank rank)
    {
        Dictionary<TreePath, int> hints = [];
        int exchange = 0;
        foreach ((int index, NameChange change) in changes.Index())
        {
            if (change.IsHint)
            {
                hints[change.Path] = index;
                exchange = change.IsExchange ? index : exchange;
            }
            else if (
                HasRank(change, rank)
                && hints.TryGetValue(change.Path, out int hint)
                && (rank >= Rank.Removal || (changes[hint].Target is not null && !SplitsExchange(hint, index)))
            )
            {
                TryPair(changes, partners, hint, index);
            }
        }

        // The two events of an exchange are normally adjacent, so a single rename more likely has another cause.
        bool SplitsExchange(int hint, int change) =>
            changes[hint].IsRedundant
                ? partners[exchange] == Unpaired
                : changes[hint].IsExchange
                    && (
                        change + 1 == changes.Count
                        || (changes[change + 1].Path, changes[change + 1].Target)
                            != (changes[change].Target, changes[change].Path)
                    );
    }

    // A late hint gets the last of the fitting events, because the earlier ones may have other causes.
    private static void PairLateHints(List<NameChange> changes, int[] partners, Rank rank)
    {
        Dictionary<(TreePath Path, bool IsDirectory, bool IsMove, TreePath? Target), Stack<int>> events = [];
        foreach ((int index, NameChange change) in changes.Index().Where(each => partners[each.Index] == Unpaired))
        {
            if (HasRank(change, rank))
            {
                // A rename that only its own hint can explain must not hide the earlier deletions at its path.
                TreePath? target = rank < Rank.Removal || change.IsTargetAnnounceable ? change.Target : null;
                events.TryAdd(KeyOf(change, target), []);
                events[KeyOf(change, target)].Push(index);
            }
            else if (change.IsHint)
            {
                _ = TryPop(index, change.Target) || TryPop(index, target: null);
            }
        }

        // A call whose event was missed may repeat an earlier hidden call.
        bool TryPop(int hint, TreePath? target) =>
            events.GetValueOrDefault(KeyOf(changes[hint], target)) is { Count: > 0 } earlier
            && !(changes[earlier.Peek()].Remover == Remover.Hidden && MayLack(changes[hint], changes[earlier.Peek()]))
            && TryPair(changes, partners, hint, earlier.Peek())
            && earlier.TryPop(out _);

        static bool MayLack(NameChange hint, NameChange change) =>
            hint.WasUnwatched || (hint.IsTargetUnknown && !change.LacksTarget);
    }

    // Only their order shows which of several identical hints belongs to which event. An event that is too early for
    // its hint belongs to another process, and was paired only because the hint's own event is missing.
    private static void SortPairs(List<NameChange> changes, int[] partners)
    {
        int[] hints = [.. Enumerable.Range(0, changes.Count).Where(i => changes[i].IsHint && partners[i] != Unpaired)];
        var groups = hints
            .GroupBy(i => KeyOf(changes[i], changes[i].Target))
            .ToDictionary(
                static alike => alike.Key,
                alike => (new Queue<int>(alike.Select(i => partners[i]).Order()), changes[alike.Last()].WasUnwatched)
            );
        var order = new CallOrder();
        foreach ((int index, NameChange change) in changes.Index())
        {
            if (change.IsHint && partners[index] != Unpaired)
            {
                (Queue<int> events, bool mayLackEvents) = groups[KeyOf(change, change.Target)];
                while (mayLackEvents && events.TryPeek(out int early) && order.IsTooEarly(changes[early], early))
                {
                    partners[events.Dequeue()] = Unpaired;
                }

                partners[index] = Unpaired;
                if (events.TryDequeue(out int partner))
                {
                    (partners[index], partners[partner]) = (partner, index);
                    order.OnPaired(changes[partner], partner);
                }
            }

            if (partners[index] == Unpaired)
            {
                order.OnUnpaired(change, index);
            }
        }
    }

    // If a path's first event is a deletion, it has deleted the published file, and belongs to a hint that names it.
    private static void PairPublished(List<NameChange> changes, int[] partners, Func<NameChange, bool?> namesPublished)
    {
        Dictionary<TreePath, int> firstEvents = [];
        int hiddenAt = 0;
        foreach ((int index, NameChange change) in changes.Index())
        {
            if (!change.IsHint)
            {
                firstEvents.TryAdd(change.Path, index);
                firstEvents.TryAdd(change.Target ?? change.Path, index);
                hiddenAt = change.Remover == Remover.Hidden && partners[index] == Unpaired ? index : hiddenAt;
            }
            else if (
                change is { IsMove: false, IsDirectory: false }
                && partners[index] is not Unpaired and int partner
                && firstEvents.TryGetValue(change.Path, out int first)
                && changes[first] is { Remover: Remover.Outside, IsMove: false, IsDirectory: false }
            )
            {
                if (partners[first] == Unpaired && first >= hiddenAt && namesPublished(change) is true)
                {
                    (partners[partner], partners[first], partners[index]) = (Unpaired, index, first);
                }
                else if (partner == first && change.WasUnwatched && namesPublished(change) is false)
                {
                    (partners[first], partners[index]) = (Unpaired, Unpaired);
                }
            }
        }
    }

    private static (TreePath, bool, bool, TreePath?) KeyOf(NameChange change, TreePath? target) =>
        (change.Path, change.IsDirectory, change.IsMove, target);

    private static bool TryPair(List<NameChange> changes, int[] partners, int hint, int change)
    {
        if (
            (partners[hint], partners[change]) != (Unpaired, Unpaired)
            || changes[hint].HadEvent
            || !changes[hint].Explains(changes[change])
        )
        {
            return false;
        }

        (partners[hint], partners[change]) = (change, hint);
        return true;
    }
}
