namespace Graft.Archive;

/// <summary>Finds out which group of a cluster an archive contains.</summary>
internal static class ArchivedGroups
{
    /// <summary>Returns whether an archive has objects of a group, without reading all tails.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal static async Task<bool> ContainsAsync(GroupSource source, CancellationToken cancellation)
    {
        // A new archive has only tails. They are read first, because a tail is deleted only after being sealed.
        List<StoredObject> tails = await source.Store.ListAllAsync(ObjectName.OfTails(source.Cluster), cancellation);
        foreach (
            StoredObject tail in Enumerable.Reverse(tails).Where(static each => ObjectName.Parse(each.Name) is TailName)
        )
        {
            try
            {
                IReadOnlyList<LogRun> runs = await LogObject.ReadRunsAsync(
                    source.Store,
                    tail.Name,
                    source.Keys.AcceptingPlain(),
                    cancellation
                );
                if (runs.Any(run => run.Group == source.Group))
                {
                    return true;
                }

                break;
            }
            catch (ArchiveException exception) when (exception.IsOfObject)
            {
                // The restore reports this tail if it needs it.
            }
        }

        string prefix = ObjectName.OfGroup(source.Cluster, source.Group);
        ObjectPage page = await source.Store.ListPageAsync(prefix, "", cancellation);
        return page.Objects.Any(static each => ObjectName.Parse(each.Name) is not null);
    }
}
