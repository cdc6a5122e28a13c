using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Requests the write lock for this node's transactions, from whichever node is the leader.</summary>
internal sealed class WriteLockClient(GroupActor group, WriteLock own, GroupServices services) : IWriteLock
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan CallTimeout = 3 * WriteLock.RepeatInterval;

    public Instant Now => group.Now;

    public bool IsLeader => group.View.Role == Role.Leader;

    public WriteLockStatus Status => own.Status;

    private TimeProvider Time => services.Clock.Time;

    public async Task<LockRequest?> AcquireAsync(
        ulong token,
        TimeSpan limit,
        Func<TimeSpan> idle,
        bool isServed,
        Instant busyAt,
        CancellationToken cancellationToken
    )
    {
        while (true)
        {
            CancellationToken leaderChanged = group.Reign;
            GroupView view = group.View;
            var request = new LockRequest(token, limit, idle)
            {
                Peer = view.Role == Role.Leader ? null : view.Leader,
                IsServed = isServed,
                BusyAt = busyAt,
            };
            try
            {
                await (
                    request.Peer is null
                        ? WaitHereAsync(request, cancellationToken)
                        : WaitAtLeaderAsync(request, leaderChanged, cancellationToken)
                );
                if (request.State == WriteLockState.Busy)
                {
                    return null;
                }

                if (await TryBeginAsync(request, cancellationToken))
                {
                    return request;
                }
            }
            catch
            {
                Release(request);
                throw;
            }

            // The read waits for the next leader, and lets a lagging follower catch up before it queues again.
            Release(request);
            await Task.Delay(RetryPause, Time, cancellationToken);
            await group.ReadAsync(ReadConsistency.Linearizable, query: null, default, cancellationToken);
        }
    }

    public async Task<bool> WaitForEarlierWritesAsync(LockRequest holder)
    {
        if (!holder.Applied.IsCompleted)
        {
            own.Hurry(holder);
            await holder.WaitAsync(holder.Applied);
        }

        return holder.State == WriteLockState.Held;
    }

    public async Task<bool> CatchUpAsync(LockRequest holder)
    {
        await WaitForEarlierWritesAsync(holder);
        holder.IsBehind = false;
        if (await TryPublishAsync(holder, CancellationToken.None))
        {
            return true;
        }

        Release(holder);
        return false;
    }

    public Task RenewAsync(LockRequest holder) => RenewAsync(holder, group.Reign);

    public void Release(LockRequest request)
    {
        if (request.Peer is null)
        {
            own.Release(request);
        }
        else if (request.TryEnd(WriteLockState.Released))
        {
            // If this call is lost, the leader drops the request for its silence.
            services.Scheduler.Start(() => _ = CallAsync(request, CancellationToken.None));
        }
    }

    private async Task WaitHereAsync(LockRequest request, CancellationToken cancellationToken)
    {
        if (group.TryGrantFreeLock(request))
        {
            return;
        }

        own.Request(request);
        await using (cancellationToken.UnsafeRegister(_ => own.Release(request), null))
        {
            await request.WaitAsync(request.Granted);
        }
    }

    private async Task WaitAtLeaderAsync(
        LockRequest request,
        CancellationToken leaderChanged,
        CancellationToken cancellationToken
    )
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(leaderChanged, cancellationToken);
        while (request.State == WriteLockState.Waiting && !either.IsCancellationRequested && !group.IsStopped)
        {
            switch (await CallAsync(request, either.Token))
            {
                case null:
                    await Time.PauseAsync(RetryPause, either.Token);
                    break;
                case (WriteLockState.Held, var index):
                    request.SetApplied(index);
                    request.Grant(group.View.Term, Now);
                    services.Scheduler.Start(() => _ = KeepRenewingAsync(request, leaderChanged));
                    break;
                case (WriteLockState.Busy, _):
                    request.TryEnd(WriteLockState.Busy);
                    break;
                case (not WriteLockState.Waiting, _):
                    request.TryEnd(WriteLockState.Lost);
                    break;
            }
        }
    }

    private Task<bool> TryBeginAsync(LockRequest request, CancellationToken cancellationToken)
    {
        request.IsBehind = !request.Applied.IsCompleted;
        return TryPublishAsync(request, cancellationToken);
    }

    // Waits until this node has applied the request's index. The state machine commits its applied entries before any
    // query. A node that makes no progress gives up the lock.
    private async Task<bool> TryPublishAsync(LockRequest request, CancellationToken cancellationToken)
    {
        ReadConsistency level = request.Peer is null ? ReadConsistency.Local : ReadConsistency.AtLeast(request.Index);
        TimeSpan timeout = request.Peer is null ? default : request.Limit;
        while (request.State == WriteLockState.Held)
        {
            LogIndex before = group.Applied;
            try
            {
                await group.ReadAsync(level, query: null, timeout, cancellationToken, isServed: request.IsServed);
                return request.State == WriteLockState.Held;
            }
            catch (GraftException)
            {
                if (group.Applied == before)
                {
                    return false;
                }
            }
        }

        return false;
    }

    // The leader takes the lock for a stall only after a report, so one is sent as soon as either limit is reached.
    private async Task KeepRenewingAsync(LockRequest request, CancellationToken leaderChanged)
    {
        while (request.State == WriteLockState.Held)
        {
            (TimeSpan idle, TimeSpan shortened) = (request.Idle(), LockRequest.Shorten(request.Limit));
            TimeSpan left = (idle < shortened ? shortened : request.Limit) - idle;
            long pause = Math.Clamp(left.Ticks, RetryPause.Ticks, WriteLock.RenewInterval.Ticks);
            await Time.PauseAsync(left > TimeSpan.Zero ? new TimeSpan(pause) : WriteLock.RepeatInterval, leaderChanged);
            if (leaderChanged.IsCancellationRequested || group.IsStopped)
            {
                request.TryEnd(WriteLockState.Lost);
            }

            await RenewAsync(request, leaderChanged);
        }
    }

    private async Task RenewAsync(LockRequest request, CancellationToken leaderChanged)
    {
        if (
            request is { Peer: not null, State: WriteLockState.Held }
            && await CallAsync(request, leaderChanged) is (> WriteLockState.Held and var state, _)
        )
        {
            request.TryEnd(state);
        }
    }

    private async Task<(WriteLockState State, LogIndex Index)?> CallAsync(
        LockRequest request,
        CancellationToken cancellationToken
    )
    {
        try
        {
            CallReply reply = await services.Peers.CallAsync(
                request.Peer!.Value,
                CallMethod.WriteLock,
                group.Id,
                LockCall.Encode(request, Now),
                CallTimeout,
                cancellationToken
            );
            return LockCall.ReadReply(request, reply, Now);
        }
        catch (Exception failure)
            when (failure is CallException or OperationCanceledException or ObjectDisposedException)
        {
            return null;
        }
    }
}
