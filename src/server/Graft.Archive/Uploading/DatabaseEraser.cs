using Graft.Storage;

namespace Graft.Archive;

/// <summary>Deletes a dropped database from an archive, whether or not its cluster is running.</summary>
/// <remarks>
/// The erasure's marker is written first, so nodes don't report the deletions as a loss, and restores don't use a
/// partial history. Every step can be repeated.
/// </remarks>
internal sealed class DatabaseEraser
{
    // Covers the time for which nodes reuse a listing of the tails, in units of GroupSource.UploadPause.
    private const int PausesForListings = 8;

    // An upload that began before the drop can finish during the erasure.
    private const int PassesMax = 3;

    private readonly ArchiveLocation _archive;
    private readonly ArchivedDatabase _database;
    private readonly DatabaseMarkerName _drop;
    private readonly InventoryReader _reader;

    // The nodes' key, if any. They couldn't read new objects with another key from the caller's configuration.
    private readonly ArchiveKeys _nodeKeys;

    private DatabaseEraser(ArchiveLocation archive, ArchivedDatabase database, ArchiveKey? key)
    {
        (_archive, _database, _drop) = (archive, database, database.Drop!);
        _reader = new(archive.Store, archive.Cluster, archive.Keys.AcceptingPlain());
        _nodeKeys = key is null ? ArchiveKeys.None : new(key);
    }

    /// <summary>Prepares the erasure of a database that has a drop marker. Changes nothing.</summary>
    /// <exception cref="ArchiveException">The nodes' key is missing, or the storage doesn't respond.</exception>
    internal static async Task<DatabaseEraser> OpenAsync(
        ArchiveLocation archive,
        ArchivedDatabase database,
        CancellationToken cancellationToken
    )
    {
        ArchiveKey? key = await ArchiveEncryption.FindKeyAsync(
            archive.Store,
            archive.Cluster,
            GraftNode.DefaultGroup,
            archive.Keys,
            cancellationToken
        );
        return new(archive, database, key);
    }

    /// <summary>Lists the objects that contain the database's data.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal async Task<Contents> FindAsync(CancellationToken cancellationToken)
    {
        Inventory found = await _reader.ReadAsync(_drop.Group, cancellationToken);
        return new(
            await _archive.Store.ListAllAsync(ObjectName.OfGroup(_archive.Cluster, _drop.Group), cancellationToken),
            [.. found.Tails.Where(tail => tail.Value.Any(run => run.Group == _drop.Group)).Select(tail => tail.Key)],
            [
                .. found.Damaged.Where(each =>
                    !((ObjectName.Parse(each.Object ?? "") as TailName)?.Time - _drop.Time > TailSender.ClockSkewMax)
                ),
            ]
        );
    }

    /// <summary>Erases the database.</summary>
    /// <returns>What the archive still contains.</returns>
    /// <exception cref="ArchiveException">A request failed. The erasure may be incomplete.</exception>
    internal async Task<Contents> RunAsync(TimeProvider time, CancellationToken cancellationToken)
    {
        DatabaseMarkerName erasure = _drop.AsErasure();
        if (!_database.Markers.Contains(erasure))
        {
            using var writer = new ObjectWriter(erasure, _nodeKeys);
            await _archive.Store.PutAsync($"{erasure}", writer.Complete(), cancellationToken);
        }

        // The drop's marker goes last, so that the database never appears to exist.
        await DeleteAsync(
            _database.Markers.Where(each => each != erasure).Select(static each => $"{each}"),
            cancellationToken
        );
        List<ArchiveException> unreadable = [];
        for (int pass = 0; ; pass++)
        {
            Contents found = await FindAsync(cancellationToken);
            TailName[] tails = [.. found.Tails.Where(tail => !unreadable.Exists(each => each.Object == $"{tail}"))];
            if ((found.Objects.Count == 0 && tails.Length == 0) || pass == PassesMax)
            {
                return new(found.Objects, tails, [.. found.Unreadable, .. unreadable]);
            }

            await DeleteAsync(found.Objects.Select(static each => each.Name), cancellationToken);
            List<string> obsolete = [];
            bool hasCopies = false;
            foreach (TailName tail in tails)
            {
                try
                {
                    hasCopies |= await CopyOthersAsync(tail, cancellationToken);
                    obsolete.Add($"{tail}");
                }
                catch (ArchiveException failure) when (failure.IsOfObject && failure.Object == $"{tail}")
                {
                    // A node may have deleted the tail after sealing its entries.
                    unreadable.AddRange(failure.Error == ArchiveError.NotFound ? [] : [failure]);
                }
            }

            // A node that found a listed tail missing before it knew the copy would report lost writes.
            for (int pause = 0; hasCopies && pause < PausesForListings; pause++)
            {
                await Task.Delay(GroupSource.UploadPause, time, cancellationToken);
            }

            await DeleteAsync(obsolete, cancellationToken);
        }
    }

    private async Task DeleteAsync(IEnumerable<string> names, CancellationToken cancellationToken)
    {
        foreach (string name in names)
        {
            await _archive.Store.DeleteAsync(name, cancellationToken);
        }
    }

    // Stores a tail's entries of other groups as a new tail, and returns whether there are any.
    private async Task<bool> CopyOthersAsync(TailName tail, CancellationToken cancellationToken)
    {
        // Encrypting an unencrypted tail vouches for its entries, which requires the caller's consent.
        IArchiveStore store = _archive.Store;
        ArchiveKeys keys = _nodeKeys.Current is null ? _archive.Keys.AcceptingPlain() : _archive.Keys;
        ArchiveKey? key = keys.Find($"{tail}", await ObjectHeader.ReadKeyIdAsync(store, $"{tail}", cancellationToken));
        using LogObject original = await LogObject.OpenAsync(store, $"{tail}", keys, cancellationToken);
        List<LogPart> others = [];
        foreach (LogRun run in original.Runs)
        {
            List<StoredEntry> entries = [];
            while ((ulong)entries.Count < run.Count && await original.ReadAsync(cancellationToken) is { } entry)
            {
                entries.Add(entry);
            }

            if (run.Group != _drop.Group)
            {
                others.Add(new(run.Group, run.Epoch, run.Before, entries));
            }
        }

        if (others.Count == 0)
        {
            return false;
        }

        // The copy sorts right after the original, and has the same name in every attempt.
        TailName copy = tail with { Number = unchecked(tail.Number + _drop.Group.Value) };
        ReadOnlyMemory<byte> content = LogObjectWriter.WriteTail(copy, key is null ? _nodeKeys : new(key), others);
        await store.PutAsync($"{copy}", content, cancellationToken);

        // The original may be the only other copy of these entries.
        using LogObject stored = await LogObject.OpenAsync(store, $"{copy}", keys, cancellationToken);
        while (await stored.ReadAsync(cancellationToken) is not null) { }

        return true;
    }

    /// <summary>The objects with a database's data.</summary>
    /// <param name="Objects">The database's own objects.</param>
    /// <param name="Tails">The tails with its entries, which may contain those of other groups too.</param>
    /// <param name="Unreadable">The errors for the tails that may contain its entries, but can't be read.</param>
    internal sealed record Contents(
        IReadOnlyList<StoredObject> Objects,
        IReadOnlyList<TailName> Tails,
        IReadOnlyList<ArchiveException> Unreadable
    )
    {
        internal bool IsEmpty => Objects.Count == 0 && Tails.Count == 0 && Unreadable.Count == 0;
    }
}
