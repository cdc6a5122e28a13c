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
        CheckedObject read = await ReadAsync(archive, archive.CurrentKeys, group, listed, cancellation);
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
                return ObjectName.Parse(listed.Name) is LogName or TailName
                    ? Of(
                        listed,
                        await CheckedRun.ReadAsync(archive.Store, listed.Name, keys, group, cancellation),
                        group
                    )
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

    /// <summary>Returns one group's view of an intact tail or sealed segment.</summary>
    internal static CheckedObject Of(StoredObject listed, List<CheckedRun> runs, IArchivedGroup group)
    {
        Epoch epoch = group.Epoch;
        List<CheckedRun> own = runs.FindAll(each => each.Run.Group == group.Id && each.Run.Epoch == epoch);
        return new(listed, Error: null)
        {
            Pieces = ObjectName.Parse(listed.Name) is TailName name
                ?
                [
                    .. own.Select(each => new ArchivedSegment(
                        name,
                        each.Run.First,
                        each.Run.Last,
                        each.Run.Time,
                        listed.Bytes
                    )),
                ]
                : [],
            OfOtherEpochs =
            [
                .. runs.Select(static each => each.Run).Where(run => run.Group == group.Id && run.Epoch != epoch),
            ],
            FirstTime = own.Find(static each => each.FirstTime is not null)?.FirstTime,
            LibraryChange = own.Select(static each => each.LibraryChange).DefaultIfEmpty().Max(),
            Switch = own.Select(static each => each.Switch).DefaultIfEmpty().Max(),
            Skipped = [.. own.SelectMany(static each => each.Skipped)],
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
