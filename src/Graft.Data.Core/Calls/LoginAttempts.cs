using Graft.Client;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Data;

/// <summary>Backs off rejected logins across the new clients of a data source, which share no state.</summary>
internal sealed class LoginAttempts(TimeProvider time, ulong seed)
{
    private readonly Lock _gate = new();
    private readonly BackOff _backOff = LoginBackOff.Create(new SeededRandom(seed));
    private string? _rejection;
    private long _triedAt;
    private TimeSpan _pause;

    /// <summary>Connects a new client, or repeats the last rejection if it is too early for another attempt.</summary>
    internal async Task ConnectAsync(Cluster cluster, TimeSpan timeout, CancellationToken cancellation)
    {
        lock (_gate)
        {
            if (_rejection is not null && time.GetElapsedTime(_triedAt) < _pause)
            {
                throw new RejectedException(RejectReason.Unauthorized, _rejection);
            }

            _triedAt = time.GetTimestamp();
        }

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

        lock (_gate)
        {
            _rejection = null;
            _backOff.Reset();
        }
    }
}
