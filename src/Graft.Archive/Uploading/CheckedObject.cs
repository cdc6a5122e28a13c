using Graft.Consensus;

namespace Graft.Archive;

/// <summary>The result of reading one object back in full.</summary>
/// <param name="Listed">The object as it was listed. The result applies only while listings show the same.</param>
/// <param name="Error">Why the object can't be read with the current key, or null if the object is intact.</param>
internal sealed record CheckedObject(StoredObject Listed, ArchiveException? Error)
{
    /// <summary>Whether this node uploaded the object.</summary>
    internal bool IsOwn { get; init; }

    /// <summary>When the object was read, by the verifier's monotonic clock.</summary>
    internal TimeSpan ReadAt { get; init; }

    /// <summary>The entries of the group and epoch that a tail contains.</summary>
    internal IReadOnlyList<ArchivedSegment> Pieces { get; init; } = [];

    /// <summary>The group's entries in other epochs that a tail contains.</summary>
    internal IReadOnlyList<LogRun> OfOtherEpochs { get; init; } = [];

    /// <summary>The timestamp of the first entry that has one, if known.</summary>
    internal DateTimeOffset? FirstTime { get; init; }

    /// <summary>The last entry that switches to another SQLite library, or zero if there is none.</summary>
    internal LogIndex LibraryChange { get; init; }

    /// <summary>The last entry that switches from statements to effects, or zero if there is none.</summary>
    internal LogIndex Switch { get; init; }

    /// <summary>This object's skip commands, and the entries that they refer to.</summary>
    internal IReadOnlyList<(LogIndex Entry, LogIndex Command)> Skipped { get; init; } = [];

    /// <summary>The error for the current key, if a follower read the object with an earlier key instead.</summary>
    internal ArchiveException? CurrentKeyError { get; init; }

    internal bool HasOtherKey => Error?.Error == ArchiveError.WrongKey;

    internal bool IsDamaged => Error is not null && !HasOtherKey;

    /// <summary>Reads an object in full, and verifies all of its checksums.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal static async Task<CheckedObject> ReadAsync(
        ArchiveLocation archive,
        IArchivedGroup group,
        StoredObject listed,
        CancellationToken cancellation
    )
    {
        // On the leader only the current key counts, because a restore must not depend on a retired key. A follower
        // that is restarted first during a key rotation must still be able to verify the leader's uploads.
        ArchiveKeys current = archive.Keys.Current is { } key ? new(key) : ArchiveKeys.None;
        CheckedObject read = await ReadAsync(archive, current, group, listed, cancellation);
        return
            read.HasOtherKey
            && !group.IsLeader
            && await ReadAsync(archive, archive.Keys, group, listed, cancellation) is { Error: null } earlier
            ? earlier with
            {
                CurrentKeyError = read.Error,
            }
            : read;
    }

    private static async Task<CheckedObject> ReadAsync(
        ArchiveLocation archive,
        ArchiveKeys keys,
        IArchivedGroup group,
        StoredObject listed,
        CancellationToken cancellation
    )
    {
        for (bool isRetry = false; ; isRetry = true)
        {
            try
            {
                return ObjectName.Parse(listed.Name) is (LogName or TailName) and var name
                    ? await ReadLogAsync(archive.Store, keys, group, listed, name, cancellation)
                    : await ReadOtherAsync(archive.Store, keys, listed, cancellation);
            }
            catch (ArchiveException exception)
                when (exception.Error is ArchiveError.Damaged or ArchiveError.Unreadable && !isRetry)
            {
                // The download may have been at fault. Make sure before a repair uploads the whole database.
            }
            catch (ArchiveException exception)
                when (exception.Error
                        is ArchiveError.NotFound
                            or ArchiveError.Damaged
                            or ArchiveError.WrongKey
                            or ArchiveError.Newer
                            or ArchiveError.Unreadable
                )
            {
                return new(listed, exception);
            }
        }
    }

    private static async Task<CheckedObject> ReadLogAsync(
        IArchiveStore store,
        ArchiveKeys keys,
        IArchivedGroup group,
        StoredObject listed,
        ObjectName name,
        CancellationToken cancellation
    )
    {
        Epoch epoch = group.Epoch;
        using LogObject log = await LogObject.OpenAsync(store, listed.Name, keys, cancellation);
        var skipped = new List<(LogIndex, LogIndex)>();
        DateTimeOffset? firstTime = null;
        LogIndex libraryChange = default;
        LogIndex switchEntry = default;
        while (await log.ReadAsync(cancellation) is { } entry)
        {
            if (log.Run.Group == group.Id && log.Run.Epoch == epoch)
            {
                firstTime ??= EntryText.TimeOf(entry.Kind, entry.Payload);

                // Any library can apply effects.
                bool needsLibrary = group.ChangesLibrary(entry) && EffectsEntry.HeaderOf(entry) is null;
                libraryChange = needsLibrary ? entry.Id.Index : libraryChange;
                switchEntry = EffectsEntry.EndsStatements(entry) ? entry.Id.Index : switchEntry;
                if (LogReplay.SkippedBy(entry) is { } index)
                {
                    skipped.Add((index, entry.Id.Index));
                }
            }
        }

        return new(listed, Error: null)
        {
            Pieces =
            [
                .. log
                    .Runs.Where(run => name is TailName && run.Group == group.Id && run.Epoch == epoch)
                    .Select(run => new ArchivedSegment(name, run.First, run.Last, run.Time, listed.Bytes)),
            ],
            OfOtherEpochs = [.. log.Runs.Where(run => run.Group == group.Id && run.Epoch != epoch)],
            FirstTime = firstTime,
            LibraryChange = libraryChange,
            Switch = switchEntry,
            Skipped = skipped,
        };
    }

    /// <summary>Verifies the checksums of an object, without interpreting its content.</summary>
    internal static async Task<CheckedObject> ReadOtherAsync(
        IArchiveStore store,
        ArchiveKeys keys,
        StoredObject listed,
        CancellationToken cancellation
    )
    {
        using ObjectReader reader = await ObjectReader.OpenAsync(
            store,
            listed.Name,
            keys,
            ObjectReader.Whole,
            cancellation
        );
        byte[] buffer = new byte[16 * 1024];
        while (await reader.ReadAsync(buffer, cancellation) > 0) { }

        return new(listed, Error: null);
    }
}
