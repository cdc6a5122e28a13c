using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>The large results that remote clients have not yet fetched completely. Thread-safe.</summary>
/// <param name="newId">Generates an unguessable id.</param>
/// <param name="time">The clock.</param>
internal sealed class PagedResults(Func<ulong> newId, TimeProvider time)
{
    private const int KeptMax = 1000;

    /// <summary>A result is discarded after this long without a request.</summary>
    internal static readonly TimeSpan IdleMax = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, (PagedResult Answer, ITimer Timer)> _kept = [];
    private bool _isClosed;

    /// <summary>This node's id.</summary>
    internal NodeId Self { get; set; }

    /// <summary>The number of results that are kept.</summary>
    internal int Count
    {
        get
        {
            lock (_gate)
            {
                return _kept.Count;
            }
        }
    }

    /// <summary>Returns the reason another result cannot be started; null if the limits allow one more.</summary>
    internal SqlFailure? WhyNot(QueryPrincipal asker)
    {
        lock (_gate)
        {
            return
                _kept.Count < KeptMax / 2
                || (_kept.Count < KeptMax && _kept.Values.Count(entry => entry.Answer.Asker == asker) < KeptMax / 2)
                ? null
                : new SqlFailure(
                    SqlFailure.OfRequest,
                    ResultCode.Busy,
                    $"too many large results are waiting to be fetched from this node ({_kept.Count} waiting, limit "
                        + $"{KeptMax}). One user at one address may use at most half of the limit"
                );
        }
    }

    /// <summary>Returns the first part of a result, and keeps the rest if there is more.</summary>
    /// <param name="running">The result.</param>
    /// <param name="asker">The principal that requested the result.</param>
    /// <param name="user">The account whose permissions apply.</param>
    /// <param name="cancellation">Cancels the query while the first part is being produced.</param>
    /// <exception cref="QueryFailedException">The database could not be read.</exception>
    /// <exception cref="OperationCanceledException">The query was canceled.</exception>
    internal async ValueTask<ReadOnlyMemory<byte>> BeginAsync(
        StreamingResult running,
        QueryPrincipal asker,
        string? user,
        CancellationToken cancellation = default
    )
    {
        var result = new PagedResult(running, asker, user);
        bool isKept = false;
        try
        {
            AnswerPart first;
            await using (cancellation.UnsafeRegister(static state => ((StreamingResult)state!).Abandon(), running))
            {
                await running.WaitForFirstAsync();
                first = await result.PartAsync(0);
            }

            ulong id = first.HasMore ? newId() : 0;
            isKept = first.HasMore && Keep(id, result);
            return (first with { Node = Self, Id = id }).Encode();
        }
        finally
        {
            if (!isKept)
            {
                await result.DisposeAsync();
            }
        }
    }

    /// <summary>Returns a later part of a result.</summary>
    /// <returns>Null if the result is not kept.</returns>
    /// <inheritdoc cref="PagedResult.PartAsync" path="/exception"/>
    internal async ValueTask<ReadOnlyMemory<byte>?> ContinueAsync(ulong id, long number, string? user)
    {
        PagedResult result;
        lock (_gate)
        {
            if (!_kept.TryGetValue(id, out (PagedResult Answer, ITimer Timer) kept) || kept.Answer.User != user)
            {
                return null;
            }

            kept.Timer.Change(IdleMax, Timeout.InfiniteTimeSpan);
            result = kept.Answer;
        }

        return (await result.PartAsync(number) with { Node = Self, Id = id }).Encode();
    }

    /// <summary>Discards a result.</summary>
    internal void Forget(ulong id, string? user)
    {
        lock (_gate)
        {
            if (_kept.TryGetValue(id, out (PagedResult Answer, ITimer Timer) kept) && kept.Answer.User == user)
            {
                Forget_NeedsLock(id);
            }
        }
    }

    /// <summary>Discards all results.</summary>
    internal void End()
    {
        lock (_gate)
        {
            _isClosed = true;
            foreach (ulong id in _kept.Keys.ToArray())
            {
                Forget_NeedsLock(id);
            }
        }
    }

    private bool Keep(ulong id, PagedResult result)
    {
        lock (_gate)
        {
            if (!_isClosed)
            {
                _kept.Add(
                    id,
                    (result, time.CreateTimer(_ => OnIdleTimer(id), null, IdleMax, Timeout.InfiniteTimeSpan))
                );
            }

            return !_isClosed;
        }
    }

    private void OnIdleTimer(ulong id)
    {
        lock (_gate)
        {
            if (!_kept.TryGetValue(id, out (PagedResult Answer, ITimer Timer) kept))
            {
                return;
            }

            if (kept.Answer.HasPendingRequest)
            {
                kept.Timer.Change(IdleMax, Timeout.InfiniteTimeSpan);
                return;
            }

            Forget_NeedsLock(id);
        }
    }

    // The result's reader may still be running, so don't wait for the disposal.
    private void Forget_NeedsLock(ulong id)
    {
        if (_kept.Remove(id, out (PagedResult Answer, ITimer Timer) kept))
        {
            kept.Timer.Dispose();
            _ = kept.Answer.DisposeAsync().AsTask();
        }
    }
}
