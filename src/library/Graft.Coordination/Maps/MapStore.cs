using System.Runtime.CompilerServices;
using System.Text;

namespace Graft.Coordination;

/// <summary>The client for one replicated map, with string keys and byte values.</summary>
internal sealed class MapStore(GraftCoordination coordination, string name, MapLimits limits)
{
    /// <summary>The maximum key length, in characters.</summary>
    internal const int KeyLengthMax = 1024;

    private static readonly TimeSpan WatchTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan WatchPauseMax = TimeSpan.FromMilliseconds(50);

    // Rejects lone surrogates, which would otherwise make distinct keys collide.
    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    internal string Name => name;

    internal TimeProvider Time => coordination.Time;

    /// <exception cref="ArgumentException">The key is too long or is not valid UTF-16.</exception>
    internal static void CheckKey(string key)
    {
        if (key.Length > KeyLengthMax)
        {
            throw new ArgumentException(
                $"A key must be at most {KeyLengthMax} characters long, but the key that starts with '{key[..40]}' "
                    + $"has {key.Length}.",
                nameof(key)
            );
        }

        Strict.GetByteCount(key);
    }

    /// <summary>Returns the entry with this key, or null if it doesn't exist.</summary>
    internal async ValueTask<MapRecord?> GetAsync(
        string key,
        ReadConsistency consistency,
        CancellationToken cancellation
    )
    {
        QueryResult result = await coordination.Caller.QueryAsync(
            MapQueries.Get(name, key),
            consistency,
            default,
            cancellation
        );
        var reader = new FieldReader(result.Answer.Span);
        return reader.Byte() == MapQueries.End ? null : MapRecord.Read(key, ref reader, result.Answer);
    }

    /// <summary>Applies the changes atomically.</summary>
    /// <returns>The version of the changes, or the conflict that prevented them.</returns>
    /// <exception cref="RejectedException">
    /// Nothing was changed, because the map is full or the changes are too large.
    /// </exception>
    internal async ValueTask<MapOutcome> WriteAsync(MapWrite write, CancellationToken cancellation)
    {
        ReadOnlyMemory<byte> command = write.Encode(name, limits);
        int maxBytes = coordination.Caller.CommandBytesMax;
        if (command.Length > maxBytes)
        {
            throw new RejectedException(
                RejectReason.TooLarge,
                $"The write to '{name}' is too large: {command.Length} bytes, but the limit is "
                    + $"{maxBytes}. Split the write, or increase CommandBytesMax in the "
                    + "options of all nodes."
            );
        }

        WriteResult result = await coordination.Caller.WriteAsync(command, cancellation);
        return ReadOutcome(result.Answer.Span);
    }

    /// <summary>Reports recent accesses to entries, which extends their sliding expiration.</summary>
    internal async ValueTask RefreshAsync(
        IReadOnlyCollection<(string Key, TimeSpan Age)> used,
        CancellationToken cancellation
    ) => await coordination.Caller.WriteAsync(MapRefresh.Encode(name, used), cancellation);

    internal async ValueTask<long> CountAsync(
        string prefix,
        ReadConsistency consistency,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        QueryResult result = await coordination.Caller.QueryAsync(
            MapQueries.Count(name, prefix),
            consistency,
            default,
            cancellation
        );
        return new FieldReader(result.Answer.Span).Number();
    }

    /// <summary>
    /// Enumerates the entries whose keys start with a prefix, in key order, starting after a given key.
    /// </summary>
    internal async IAsyncEnumerable<MapRecord> ListAsync(
        string prefix,
        string after,
        ReadConsistency consistency,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        for (MapPage? page = null; page is null || page.HasMore; )
        {
            page = await ReadPageAsync(prefix, after, page, cancellation, consistency);
            foreach (MapRecord record in page.Records)
            {
                yield return record;
                after = record.Key;
            }
        }
    }

    /// <summary>Yields all current entries and then every change, until canceled.</summary>
    internal async IAsyncEnumerable<MapWatchEvent> WatchAsync(
        string prefix,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        var view = new MapView();
        for (bool hasSkipped = false; ; hasSkipped = true)
        {
            (MapPage? first, MapPage? last) = (null, null);
            await foreach (MapPage page in ReadPagesAsync(prefix, cancellation))
            {
                if (page.IsFirst)
                {
                    first = page;
                    view.BeginListing(hasSkipped);
                }

                foreach (MapWatchEvent change in view.Compare(page.Records, hasSkipped))
                {
                    yield return change;
                }

                last = page;
            }

            foreach (MapWatchEvent change in view.EndListing(hasSkipped))
            {
                yield return change;
            }

            // Follow the changes until the node's history no longer reaches back to the last delivered change. Then
            // list the entries again.
            var known = new MapChanges(true, [], first!.Version, last!.Applied);
            while (known.IsWhole)
            {
                known = await WaitAsync(prefix, known, cancellation);
                foreach (MapWatchEvent change in view.Follow(known.News))
                {
                    yield return change;
                }
            }
        }
    }

    /// <summary>Yields the full list of entries, initially and after every change, until canceled.</summary>
    internal async IAsyncEnumerable<IReadOnlyList<MapRecord>> WatchAllAsync(
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        while (true)
        {
            List<MapRecord> all = [];
            (MapPage? first, MapPage? last) = (null, null);
            await foreach (MapPage page in ReadPagesAsync("", cancellation))
            {
                if (page.IsFirst)
                {
                    first = page;
                    all.Clear();
                }

                all.AddRange(page.Records);
                last = page;
            }

            yield return all;
            var known = new MapChanges(true, [], first!.Version, last!.Applied);
            while (known is { IsWhole: true, News.Count: 0 })
            {
                known = await WaitAsync("", known, cancellation);
            }
        }
    }

    // Reads all pages, retrying indefinitely. Restarts if a recovery from quorum loss discarded the state that earlier
    // pages came from.
    private async IAsyncEnumerable<MapPage> ReadPagesAsync(
        string prefix,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        for (MapPage? last = null; last is not { HasMore: false }; )
        {
            MapPage? before = last;
            MapPage? page = await TryQueryAsync(
                () => ReadPageAsync(prefix, before?.Records[^1].Key ?? "", before, cancellation),
                MapPage.Lost,
                cancellation
            );
            if (page == MapPage.Lost)
            {
                last = null;
            }
            else if (page is not null)
            {
                yield return page with
                {
                    IsFirst = last is null,
                };
                last = page;
            }
        }
    }

    // Waits for the next changes, with backoff: every entry in a busy group wakes the query, but few affect this map.
    private async ValueTask<MapChanges> WaitAsync(string prefix, MapChanges known, CancellationToken cancellation)
    {
        for (TimeSpan pause = TimeSpan.FromMilliseconds(1); ; pause = Min(pause * 2, WatchPauseMax))
        {
            MapChanges from = known;
            MapChanges? next = await TryQueryAsync(
                () => ReadChangesAsync(prefix, from, cancellation),
                MapChanges.Unknown,
                cancellation
            );
            if (next is { IsWhole: false } or { News.Count: > 0 })
            {
                return next;
            }

            known = next ?? known;
            await Task.Delay(pause, Time, cancellation);
        }
    }

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;

    // Calls are also rejected while the node is starting, or while the cluster has no leader to create the group.
    private static bool IsTransient(GraftException failure) =>
        failure is ReadFailedException or UnknownOutcomeException
        || (failure as RejectedException)?.Reason
            is RejectReason.TimedOut
                or RejectReason.NoLeader
                or RejectReason.NoQuorum
                or RejectReason.NotLeader
                or RejectReason.Superseded;

    // Returns null after a timeout or transient failure. Returns the given sentinel if a recovery from quorum loss
    // discarded the log entry that the query waits for.
    private async ValueTask<T?> TryQueryAsync<T>(Func<ValueTask<T>> query, T lost, CancellationToken cancellation)
        where T : class
    {
        try
        {
            return await query();
        }
        catch (OverloadedException overloaded)
        {
            await Task.Delay(overloaded.RetryAfter + WatchPauseMax, Time, cancellation);
            return null;
        }
        catch (ReadFailedException exception) when (exception.Reason == RejectReason.Superseded)
        {
            return lost;
        }
        catch (GraftException failure) when (IsTransient(failure))
        {
            await Task.Delay(WatchPauseMax, Time, cancellation);
            return null;
        }
    }

    // A later page may come from another node, so require a state at least as new as the previous page's.
    private async ValueTask<MapPage> ReadPageAsync(
        string prefix,
        string after,
        MapPage? before,
        CancellationToken cancellation,
        ReadConsistency consistency = default
    )
    {
        QueryResult result = await coordination.Caller.QueryAsync(
            MapQueries.List(name, prefix, after),
            before is null ? consistency : ReadConsistency.AtLeast(before.Applied),
            default,
            cancellation
        );
        return MapPage.Read(result);
    }

    private async ValueTask<MapChanges> ReadChangesAsync(
        string prefix,
        MapChanges known,
        CancellationToken cancellation
    )
    {
        QueryResult result = await coordination.Caller.QueryAsync(
            MapQueries.Changes(name, prefix, known.Version),
            ReadConsistency.AtLeast(known.From),
            WatchTimeout,
            cancellation
        );
        return MapChanges.Read(result);
    }

    private MapOutcome ReadOutcome(ReadOnlySpan<byte> response)
    {
        var reader = new FieldReader(response);
        switch ((MapResponse)reader.Byte())
        {
            case MapResponse.Done:
                return new MapOutcome(true, reader.Number(), reader.Count(int.MaxValue));
            case MapResponse.Conflict:
                int position = reader.Count(int.MaxValue);
                return new MapOutcome(false, reader.Number(), position);
            case MapResponse.Full:
                throw new RejectedException(
                    RejectReason.TooLarge,
                    DescribeFull((MapLimit)reader.Byte(), reader.Number())
                );
            default:
                throw new RejectedException(
                    RejectReason.Malformed,
                    $"The nodes could not decode this write to '{name}'. Upgrade the nodes."
                );
        }
    }

    private string DescribeFull(MapLimit kind, long limit) =>
        kind switch
        {
            MapLimit.Entries =>
                $"'{name}' is full: the limit is {limit} entries. Remove entries, or increase EntriesMax.",
            MapLimit.Bytes =>
                $"'{name}' is full: the limit is {limit} bytes. Remove entries, or increase the size limit.",
            _ => $"Cannot create '{name}': the cluster has reached its limit of {limit} non-empty dictionaries. "
                + "Remove all entries from one of them.",
        };
}
