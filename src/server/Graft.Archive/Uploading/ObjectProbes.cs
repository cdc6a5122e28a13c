using System.Globalization;
using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Finds out cheaply which of a group's objects can be read, and with which key. Not thread-safe.</summary>
/// <remarks>
/// Of an object that the verifier hasn't read, only the header is read, once. An object is read in full if its listing
/// changes, or if it has failed before.
/// </remarks>
internal sealed class ObjectProbes(
    ArchiveLocation archive,
    GroupId group,
    Epoch epoch,
    CheckedObjects checks,
    Uptime clock
)
{
    private const int ReadsAtOnce = 8;
    private const int RetriesMax = 64;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMinutes(10);

    private readonly Dictionary<string, Probe> _all = new(StringComparer.Ordinal);

    /// <summary>Describes the permanent objects, one per line, so that a restart notices changes to them.</summary>
    /// <remarks>An object that has failed gets an impossible size, and is therefore read again in full.</remarks>
    internal IReadOnlyList<string> Save() =>
        [
            .. from probe in _all.Values
            where ObjectName.Parse(probe.Listed.Name) is not TailName
            let bytes = probe.Error is null && checks.Find(probe.Listed.Name) is not { IsDamaged: true }
                ? probe.Listed.Bytes
                : long.MaxValue
            select $"{probe.KeyId}\t{bytes}\t{probe.Listed.Version}\t{probe.Listed.Name}",
        ];

    /// <summary>Loads the result of <see cref="Save"/>. Ignores malformed lines.</summary>
    internal void Load(IEnumerable<string> lines)
    {
        foreach (string line in lines)
        {
            if (
                line.Split('\t') is [var key, var size, var version, var name]
                && ulong.TryParse(key, CultureInfo.InvariantCulture, out ulong keyId)
                && long.TryParse(size, CultureInfo.InvariantCulture, out long bytes)
            )
            {
                _all[name] = new(
                    new(name, bytes) { Version = version.Length > 0 ? version : null },
                    keyId,
                    [],
                    null,
                    clock.Now
                );
            }
        }
    }

    /// <summary>Returns a tail's entries, or nothing if they aren't known.</summary>
    internal IReadOnlyList<ArchivedSegment> PiecesOf(StoredObject tail) =>
        _all.GetValueOrDefault(tail.Name)?.Pieces ?? [];

    /// <summary>Returns whether an object is known to be unencrypted.</summary>
    internal bool IsUnencrypted(StoredObject listed) =>
        _all.GetValueOrDefault(listed.Name) is { KeyId: 0, Error: null };

    /// <summary>Returns why an object can't be read with these keys, or null if no reason is known.</summary>
    internal string? FindError(StoredObject listed, ArchiveKeys keys) =>
        checks.Find(listed.Name) is { IsDamaged: true, Error: { } damage } ? damage.Message
        : !_all.TryGetValue(listed.Name, out Probe? probe) ? null
        : probe.Error is { Error: not ArchiveError.WrongKey } error ? error.Message
        : keys.Has(probe.KeyId) ? null
        : $"{listed.Name} is encrypted with key {probe.KeyId:x16}, which is not in the key file.";

    /// <summary>Takes over the verifier's results, and forgets the objects that a full listing lacks.</summary>
    internal void Update(ChainListing listing)
    {
        foreach (StoredObject each in listing.Permanent.Concat(listing.Tails))
        {
            if (checks.Find(each.Name) is { Error: null, CurrentKeyError: null } read && read.Listed == each)
            {
                _all[each.Name] = new(each, archive.Keys.Current?.Id ?? 0, read.Pieces, null, read.ReadAt);
            }
        }

        IEnumerable<string> unlisted = _all
            .Keys.Where(name => listing.IsFull && listing.Find(name) is null)
            .Except(listing.OfEarlierEpochs.Select(static each => each.Name), StringComparer.Ordinal);
        foreach (string name in unlisted)
        {
            _all.Remove(name);
        }
    }

    /// <summary>Probes the objects that are new or have changed, and retries some that have failed.</summary>
    /// <returns>False if the deadline passed, or if an object was deleted after the listing.</returns>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal async Task<bool> ReadAsync(
        IReadOnlyList<StoredObject> objects,
        ArchiveKeys keys,
        TimeSpan deadline,
        CancellationToken cancellation
    )
    {
        StoredObject[] due =
        [
            .. objects.Where(each =>
                _all.GetValueOrDefault(each.Name) is not { } probe
                || probe.Listed != each
                || (probe.Error?.Error == ArchiveError.WrongKey && keys.Has(probe.KeyId))
            ),
            .. objects
                .Select(each => _all.GetValueOrDefault(each.Name))
                .OfType<Probe>()
                .Where(probe =>
                    probe.Error?.Error is ArchiveError.Unreadable or ArchiveError.NotFound
                    && clock.Now - probe.At >= RetryInterval
                )
                .OrderBy(static probe => probe.At)
                .Take(RetriesMax)
                .Select(static probe => probe.Listed),
        ];
        bool isComplete = true;
        foreach (StoredObject[] batch in due.Chunk(ReadsAtOnce))
        {
            if (clock.Now >= deadline)
            {
                return false;
            }

            foreach (
                Probe probe in await ContextTasks.WhenAllAsync(
                    batch.Select(each => ReadAsync(each, keys, cancellation)).ToList()
                )
            )
            {
                if (probe.Error is { IsOfObject: false, Error: not ArchiveError.Newer } outage)
                {
                    throw outage;
                }

                isComplete &= probe.Error?.Error != ArchiveError.NotFound;
                _all[probe.Listed.Name] = probe;
            }
        }

        return isComplete;
    }

    private async Task<Probe> ReadAsync(StoredObject listed, ArchiveKeys keys, CancellationToken cancellation)
    {
        bool isSuspect = _all.ContainsKey(listed.Name);
        var probe = new Probe(listed, 0, [], null, clock.Now);
        try
        {
            ReadOnlyMemory<byte> header = await archive.Store.ReadAsync(
                listed.Name,
                0,
                ObjectHeader.Size,
                cancellation
            );
            probe = probe with { KeyId = ObjectHeader.Read(listed.Name, header.Span).KeyId };
            if (isSuspect)
            {
                await CheckedObject.ReadOtherAsync(archive.Store, keys, listed, cancellation);
            }

            if (ObjectName.Parse(listed.Name) is not TailName tail)
            {
                return probe;
            }

            IReadOnlyList<LogRun> runs = await LogObject.ReadRunsAsync(archive.Store, listed.Name, keys, cancellation);
            return probe with
            {
                Pieces =
                [
                    .. runs.Where(run => run.Group == group && run.Epoch == epoch)
                        .Select(run => new ArchivedSegment(tail, run.First, run.Last, run.Time, listed.Bytes)),
                ],
            };
        }
        catch (ArchiveException exception)
        {
            return probe with { Error = exception };
        }
    }

    private sealed record Probe(
        StoredObject Listed,
        ulong KeyId,
        IReadOnlyList<ArchivedSegment> Pieces,
        ArchiveException? Error,
        TimeSpan At
    );
}
