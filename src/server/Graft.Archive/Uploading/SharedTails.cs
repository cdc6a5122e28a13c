using System.Collections.Concurrent;
using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Lists and reads the tails once for all groups, because each tail mixes groups. Thread-safe.</summary>
/// <param name="archive">The archive.</param>
/// <param name="any">Any of the groups, to interpret commands.</param>
/// <param name="clock">The clock.</param>
/// <param name="ending">Cancels a listing, which one of its users must not do.</param>
internal sealed class SharedTails(ArchiveLocation archive, IArchivedGroup any, Uptime clock, CancellationToken ending)
{
    private const int ReadsAtOnce = 8;

    // Each leader adds a tail per second, and seals it within an hour. Older tails remain if deletion is forbidden.
    private const int TailsMax = 32_768;

    // A long listing is reused for longer, but well within the verifier's deadline for a write.
    private static readonly TimeSpan LifetimeMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LifetimeMax = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LifetimePerTail = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan ReadTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FullInterval = TimeSpan.FromHours(1);

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<string, Tail> _read = new(StringComparer.Ordinal);
    private Task<StoredObject[]>? _listing;
    private TimeSpan _expiry;
    private string _after = "";

    // Where routine listings start. A store with soft delete scans the deleted tails too, a few thousand per request.
    private string _start = "";
    private TimeSpan _nextFull;
    private bool _isFull;

    /// <summary>Lists the tails after a name, except for those known to contain only other groups.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal async Task<List<StoredObject>> ListAsync(GroupId group, string after, CancellationToken cancellation)
    {
        Task<StoredObject[]> listing;
        lock (_gate)
        {
            listing = _listing =
                _listing is null || (_listing.IsCompleted && clock.Now >= _expiry) ? RefreshAsync() : _listing;
        }

        return
        [
            .. (await listing.WaitAsync(cancellation)).Where(each =>
                string.CompareOrdinal(each.Name, after) > 0
                && _read.GetValueOrDefault(each.Name)?.Runs?.Exists(read => read.Run.Group == group) != false
            ),
        ];
    }

    /// <summary>Makes the next listing include tails that appeared before the oldest known one.</summary>
    internal void IncludeOlder()
    {
        lock (_gate)
        {
            (_nextFull, _listing) = (default, _isFull ? _listing : null);
        }
    }

    /// <summary>Returns a tail's runs, or null if they aren't known.</summary>
    internal IReadOnlyList<LogRun>? FindRuns(string name) =>
        _read.GetValueOrDefault(name)?.Runs?.ConvertAll(static each => each.Run);

    /// <summary>Returns a tail's runs if it is still listed, unchanged, and was read with the current key.</summary>
    internal List<CheckedRun>? FindIntact(StoredObject listed) =>
        _read.GetValueOrDefault(listed.Name) is { HasCurrentKey: true } tail && tail.Listed == listed
            ? tail.Runs
            : null;

    internal void Forget(string name) => _read.TryRemove(name, out _);

    private async Task<StoredObject[]> RefreshAsync()
    {
        (TimeSpan lifetime, TimeSpan begun) = (LifetimeMin, clock.Now);
        bool isFull = _isFull = begun >= _nextFull;
        try
        {
            List<StoredObject> all = await archive.Store.ListAllAsync(
                ObjectName.OfTails(archive.Cluster),
                ending,
                isFull || string.CompareOrdinal(_start, _after) < 0 ? _after : _start
            );
            DateTimeOffset oldest = all.Select(static each => ObjectName.Parse(each.Name))
                .OfType<TailName>()
                .Take(1)
                .Select(static tail => tail.Time)
                .Append(clock.ToWallClock(begun) - TailSender.ClockSkewMax)
                .Min();
            _start = TailName.StartOf(archive.Cluster, oldest);
            _nextFull = isFull ? begun + FullInterval : _nextFull;
            _after = all.Count > TailsMax ? all[^(TailsMax + 1)].Name : _after;
            StoredObject[] tails = [.. all.TakeLast(TailsMax)];
            foreach (StoredObject gone in _read.Values.Select(static each => each.Listed).Except(tails))
            {
                Forget(gone.Name);
            }

            await ReadNewAsync(tails);
            lifetime += LifetimePerTail * tails.Length;
            return tails;
        }
        finally
        {
            // A failure is shared too, or each group would wait for its own timeout.
            _expiry = clock.Now + (lifetime < LifetimeMax ? lifetime : LifetimeMax);
        }
    }

    private async Task ReadNewAsync(StoredObject[] tails)
    {
        TimeSpan deadline = clock.Now + ReadTime;
        IEnumerable<StoredObject> unread = Enumerable
            .Reverse(tails)
            .Where(each => !_read.ContainsKey(each.Name) && ObjectName.Parse(each.Name) is TailName);
        foreach (StoredObject[] batch in unread.Chunk(ReadsAtOnce).TakeWhile(_ => clock.Now < deadline))
        {
            foreach (Task read in Array.ConvertAll(batch, each => ReadAsync(each, usesCurrentKey: true)))
            {
                await read;
            }
        }
    }

    private async Task ReadAsync(StoredObject listed, bool usesCurrentKey)
    {
        try
        {
            ArchiveKeys keys = usesCurrentKey ? archive.CurrentKeys : archive.Keys;
            _read[listed.Name] = new(
                listed,
                await CheckedRun.ReadAsync(archive.Store, listed.Name, keys, any, ending),
                usesCurrentKey
            );
        }
        catch (ArchiveException failure) when (failure.Error == ArchiveError.WrongKey && usesCurrentKey)
        {
            await ReadAsync(listed, usesCurrentKey: false);
        }
        catch (ArchiveException failure) when (failure.IsOfObject)
        {
            // Each group's verifier reads this tail itself, and decides whether the error matters.
            _read[listed.Name] = new(listed, Runs: null, HasCurrentKey: false);
        }
    }

    private sealed record Tail(StoredObject Listed, List<CheckedRun>? Runs, bool HasCurrentKey);
}
