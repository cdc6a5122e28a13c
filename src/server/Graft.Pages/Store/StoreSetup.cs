namespace Graft.Pages;

/// <summary>Creates a store's first files, and removes the files that a crash or a failure left.</summary>
internal static class StoreSetup
{
    /// <summary>Creates an empty store in a directory that has no control file.</summary>
    /// <returns>The reason why an earlier store was discarded, or null if there was none.</returns>
    internal static string? Create(StoreDirectory directory)
    {
        directory.Create();
        string? reason = SetAsideEarlierStore(directory);

        // The files of the earlier store must not reappear among the new ones.
        directory.Flush();
        var nothing = new CommitPoint { State = StoreState.Empty };
        CommitPoint head = JournalWriter.CreateSegment(directory, 1, nothing, new RowTable());
        using (head.Segment)
        {
            head.Segment.FlushHandle!.Flush();
        }

        ControlFile.Create(directory, new JournalExtent(1, 1, head.Length));
        return reason;
    }

    /// <summary>
    /// Deletes the segments and base files that the recovered state, which must be durable, doesn't use.
    /// </summary>
    internal static void DeleteUnused(StoreDirectory directory, JournalIndex index, StoreState state)
    {
        HashSet<string> used = new(StringComparer.Ordinal);
        foreach (Segment segment in index.Segments)
        {
            used.Add(StoreNames.Segment(segment.Number));
        }

        foreach (FileState file in state.Files)
        {
            used.Add(StoreNames.Base(file.Generation));
            used.Add(StoreNames.Hashes(file.Generation));
        }

        foreach (string name in directory.List().Where(name => StoreNames.IsData(name) && !used.Contains(name)))
        {
            directory.Delete(name);
        }

        // New files will reuse these names.
        directory.Flush();
    }

    /// <summary>Keeps the files of the last failed store, in case the snapshot turns out to be damaged too.</summary>
    internal static string? SetAsideEarlierStore(StoreDirectory directory)
    {
        IReadOnlyList<string> names = directory.List();
        bool wasGivenUp = names.Contains(StoreNames.GivenUp, StringComparer.Ordinal);
        if (wasGivenUp)
        {
            foreach (string name in names.Where(StoreNames.IsFailed))
            {
                directory.Delete(name);
            }

            directory.Retry(() => directory.Rename(StoreNames.GivenUp, StoreNames.Control + StoreNames.FailedSuffix));
        }

        bool hasPages = names.Any(StoreNames.IsBase);
        foreach (string name in names.Where(StoreNames.IsData))
        {
            if (wasGivenUp || hasPages)
            {
                directory.Retry(() => directory.Rename(name, name + StoreNames.FailedSuffix));
            }
            else
            {
                directory.Delete(name);
            }
        }

        return wasGivenUp ? "The page store was given up after a failed fsync or a damaged page."
            : hasPages ? $"{directory.PathOf(StoreNames.Control)} is missing."
            : null;
    }
}
