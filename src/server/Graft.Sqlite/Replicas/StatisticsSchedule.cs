namespace Graft.Sqlite;

/// <summary>Decides when the leader proposes an update of one database's statistics. Thread-safe.</summary>
/// <remarks>
/// Every node follows the schedule, so a failover doesn't cancel an update. No timer runs between an update and the
/// next write.
/// </remarks>
/// <param name="queries">Reads the database.</param>
/// <param name="time">The clock.</param>
internal sealed class StatisticsSchedule(QueryService queries, TimeProvider time) : IDisposable
{
    private static readonly TimeSpan AfterLoad = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryMin = TimeSpan.FromMinutes(1);

    // A node doesn't know the time of the last update, and may never run for a whole interval.
    private static readonly TimeSpan AfterStart = TimeSpan.FromHours(1);

    private readonly Lock _gate = new();
    private volatile GraftGroup? _group;
    private ITimer? _timer;
    private TimeSpan? _interval;
    private TimeSpan _retry = RetryMin;
    private long _commands;
    private bool _hasOwnLoad;
    private bool _isDisposed;

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            Cancel();
        }
    }

    /// <summary>Sets the group to which updates are proposed.</summary>
    internal void Attach(GraftGroup group) => _group = group;

    /// <summary>Follows the setting, whenever the settings have been loaded.</summary>
    internal void SetInterval(TimeSpan interval)
    {
        lock (_gate)
        {
            (TimeSpan? before, _interval) = (_interval, interval);

            // A snapshot may have replaced the database without any command.
            if (before != interval || _timer is null)
            {
                Schedule(before is null || before == interval ? AfterStart : AfterLoad);
            }
        }
    }

    /// <summary>
    /// Schedules an update after a load that was an ordinary write. Only this node knows of that load, so it proposes
    /// the update even as a follower.
    /// </summary>
    internal void OnShortLoad()
    {
        lock (_gate)
        {
            (_retry, _hasOwnLoad) = (RetryMin, true);
            Schedule(AfterLoad);
        }
    }

    internal void OnApplied(SqlCommandKind kind, bool changesPages, ReadOnlyMemory<byte> result)
    {
        lock (_gate)
        {
            _commands++;
            if (kind == SqlCommandKind.Optimize && SqlAnswerCodec.FindFailure(result) is null)
            {
                _retry = RetryMin;
                Cancel();
            }
            else if (changesPages && kind is SqlCommandKind.LoadEnd or SqlCommandKind.LoadRun)
            {
                _retry = RetryMin;
                Schedule(AfterLoad);
            }
            else if (changesPages && _timer is null)
            {
                Schedule(TimeSpan.MaxValue);
            }
        }
    }

    private void Cancel()
    {
        _timer?.Dispose();
        _timer = null;
    }

    // The interval limits the delay.
    private void Schedule(TimeSpan delay)
    {
        Cancel();
        if (_interval is { Ticks: > 0 } interval && !_isDisposed)
        {
            TimeSpan due = delay < interval ? delay : interval;
            _timer = time.CreateTimer(state => _ = RunAsync(), state: null, due, Timeout.InfiniteTimeSpan);
        }
    }

    private async Task RunAsync()
    {
        CallerContext.Leave();
        (ITimer? Timer, long Commands, bool HasOwnLoad) before;
        lock (_gate)
        {
            before = (_timer, _commands, _hasOwnLoad);
            _hasOwnLoad = false;
        }

        bool isNeeded = _group is not { } group || await ProposeIfNeededAsync(group, before.HasOwnLoad);
        lock (_gate)
        {
            if (_timer is null || _timer != before.Timer)
            {
                return;
            }

            if (isNeeded || _commands != before.Commands)
            {
                // Only an applied update ends the retries, because this node may become the leader.
                Schedule(_retry);
                _retry *= _retry < _interval ? 2 : 1;
            }
            else
            {
                Cancel();
            }
        }
    }

    // Returns false if no table needs statistics.
    private async Task<bool> ProposeIfNeededAsync(GraftGroup group, bool hasOwnLoad)
    {
        bool isNeeded = true;
        try
        {
            if (hasOwnLoad || group.HasLeaderRole)
            {
                await group.AskAsync(
                    token => queries.ReadInternalAsync(QueryPrincipal.Own, Check, token),
                    RetryMin,
                    ReadConsistency.Local,
                    default,
                    CancellationToken.None
                );
            }

            if (isNeeded && (hasOwnLoad || group.HasLeaderRole))
            {
                byte[] command = [SqlFormat.Version, (byte)SqlCommandKind.Optimize];
                await group.WriteOwnedAsync(command, default, CancellationToken.None);
            }
        }
        catch (Exception failure) when (failure is GraftException or SqliteException or OperationCanceledException)
        {
            // The node is stopping, or can't read or write now.
        }

        return isNeeded;

        void Check(SqliteConnection connection) => isNeeded = PlannerStatistics.ListCandidates(connection).Any();
    }
}
