using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// Deletes the stored parts of large requests and uploads that were never completed, under effects replication.
/// </summary>
/// <remarks>
/// The parts stay in the database if their client disappears, or if a later part or the request itself is rejected.
/// Users can neither see nor delete them, so they could keep a database at its size limit forever. Every node watches
/// them, and the leader proposes their deletion.
/// </remarks>
/// <param name="queries">Reads the database.</param>
/// <param name="time">The clock.</param>
internal sealed class AbandonedUploads(QueryService queries, TimeProvider time) : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan IdleMax = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan IdleMaxUnderPressure = TimeSpan.FromSeconds(20);

    private readonly PeriodicWork _rounds = new(time, Interval, Interval);

    // When each request was first seen with its current number of parts.
    private Dictionary<(LogIndex Begin, long Parts), long> _idleSince = [];
    private bool _isWoken;

    public void Dispose() => _rounds.Dispose();

    /// <summary>Sets the group to which deletions are proposed.</summary>
    internal void Attach(GraftGroup group, Func<bool> isSpaceShort) =>
        _rounds.Attach(() => RunAsync(group, isSpaceShort));

    /// <summary>Starts to watch, until no parts are left. Thread-safe.</summary>
    internal void Wake()
    {
        Volatile.Write(ref _isWoken, true);
        _rounds.SetOn(true);
    }

    /// <summary>Starts to watch if a database that was just opened contains parts.</summary>
    internal void WakeIfAny(SqliteConnection connection)
    {
        if (ChunkedCommandAssembler.HasAny(connection) || UploadAssembler.ReadExpiry(connection) is not null)
        {
            Wake();
        }
    }

    private async Task RunAsync(GraftGroup group, Func<bool> isSpaceShort)
    {
        CallerContext.Leave();

        // The entry that caused the wake-up may not be visible yet, so one more round follows.
        bool continues = Interlocked.Exchange(ref _isWoken, false);
        try
        {
            continues |= await SweepAsync(group, isSpaceShort() ? IdleMaxUnderPressure : IdleMax);
            _rounds.SetOn(continues);
            if (Volatile.Read(ref _isWoken))
            {
                _rounds.SetOn(true);
            }
        }
        catch (Exception failure) when (failure is GraftException or OperationCanceledException)
        {
            // The node is stopping, or can't read or write now. The next round tries again.
        }
    }

    // Returns whether the database contained any parts.
    private async Task<bool> SweepAsync(GraftGroup group, TimeSpan idleMax)
    {
        List<(LogIndex Begin, long Parts)> requests = [];
        long? expiry = null;
        await group.AskAsync(
            token => queries.ReadInternalAsync(QueryPrincipal.Own, Read, token),
            Interval,
            ReadConsistency.Local,
            default,
            CancellationToken.None
        );
        long now = time.GetTimestamp();
        _idleSince = requests.ToDictionary(static each => each, each => _idleSince.GetValueOrDefault(each, now));
        List<LogIndex> abandoned =
        [
            .. requests
                .Where(each => time.GetElapsedTime(_idleSince[each]) >= idleMax)
                .Select(static each => each.Begin),
        ];
        if (expiry < time.GetUtcNow().ToUnixTimeSeconds())
        {
            // Any discard command also deletes an expired upload, and no request has this index.
            abandoned.Add(new LogIndex(long.MaxValue));
        }

        foreach (LogIndex begin in abandoned.TakeWhile(_ => group.HasLeaderRole))
        {
            await group.WriteOwnedAsync(CommandParts.EncodeDiscard(begin), default, CancellationToken.None);
        }

        return requests.Count > 0 || expiry is not null;

        void Read(SqliteConnection connection) =>
            (requests, expiry) = (ChunkedCommandAssembler.List(connection), UploadAssembler.ReadExpiry(connection));
    }
}
