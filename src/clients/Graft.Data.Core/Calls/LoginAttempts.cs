using Graft.Client;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Data;

/// <summary>Backs off rejected logins across the new clients of a data source, which share no state.</summary>
internal sealed class LoginAttempts(TimeProvider time, ulong seed)
{
    private static readonly TimeSpan TimeoutMin = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly PerCallMode<CallSerializer> _retries = new(static () => new CallSerializer());
    private readonly BackOff _backOff = LoginBackOff.Create(new SeededRandom(seed));
    private string? _rejection;
    private long _triedAt;
    private TimeSpan _pause;

    /// <summary>Connects a new client, or repeats the last rejection if it is too early for another attempt.</summary>
    internal async Task ConnectAsync(Cluster cluster, TimeSpan timeout, CancellationToken cancellation)
    {
        if (IsRetry())
        {
            // Concurrent callers wait for one retry, because the last rejection may be out of date.
            long began = time.GetTimestamp();
            CallSerializer retries = _retries.Current;
            await retries.EnterAsync(cancellation);
            try
            {
                TimeSpan left = timeout - time.GetElapsedTime(began);
                timeout = left > TimeoutMin ? left : TimeoutMin;
                if (IsRetry())
                {
                    await AttemptAsync(cluster, timeout, cancellation);
                    return;
                }
            }
            finally
            {
                retries.Exit();
            }
        }

        await AttemptAsync(cluster, timeout, cancellation);
    }

    /// <exception cref="RejectedException">It is too early for a retry.</exception>
    private bool IsRetry()
    {
        lock (_gate)
        {
            return _rejection is not null && time.GetElapsedTime(_triedAt) < _pause
                ? throw new RejectedException(RejectReason.Unauthorized, _rejection)
                : _rejection is not null;
        }
    }

    private async Task AttemptAsync(Cluster cluster, TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            await cluster.ConnectAsync(timeout, cancellation);
        }
        catch (RejectedException rejected) when (rejected.Reason == RejectReason.Unauthorized)
        {
            lock (_gate)
            {
                (_rejection, _triedAt, _pause) = (rejected.Message, time.GetTimestamp(), _backOff.Next());
            }

            throw;
        }
        catch (GraftException)
        {
            // During an outage, callers would otherwise time out one after another.
            lock (_gate)
            {
                _rejection = null;
            }

            throw;
        }

        lock (_gate)
        {
            _rejection = null;
            _backOff.Reset();
        }
    }
}
