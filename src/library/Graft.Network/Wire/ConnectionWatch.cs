namespace Graft.Network;

/// <summary>A watchdog that aborts a connection that makes no progress.</summary>
/// <remarks>Checks four times per timeout period, so the abort happens after 1 to 1.25 times the timeout.</remarks>
internal sealed class ConnectionWatch : IDisposable
{
    private readonly TimeProvider _time;
    private readonly IConnection _connection;
    private readonly TimeSpan _timeout;
    private readonly Outbox? _outbox;
    private readonly ITimer _timer;
    private long _lastActivity;

    /// <param name="time">The clock.</param>
    /// <param name="connection">The connection to abort.</param>
    /// <param name="timeout">The idle timeout.</param>
    /// <param name="outbox">
    /// If specified, a write of this outbox that stalls for the timeout also aborts the connection.
    /// </param>
    internal ConnectionWatch(TimeProvider time, IConnection connection, TimeSpan timeout, Outbox? outbox = null)
    {
        (_time, _connection, _timeout, _outbox, _lastActivity) = (
            time,
            connection,
            timeout,
            outbox,
            time.GetTimestamp()
        );
        _timer = time.CreateTimer(static watch => ((ConnectionWatch)watch!).Check(), this, timeout / 4, timeout / 4);
    }

    /// <summary>Whether this watchdog aborted the connection.</summary>
    internal bool HasExpired { get; private set; }

    /// <summary>Records activity, which restarts the timeout.</summary>
    internal void Touch() => Volatile.Write(ref _lastActivity, _time.GetTimestamp());

    public void Dispose() => _timer.Dispose();

    private void Check()
    {
        if (_time.GetElapsedTime(Volatile.Read(ref _lastActivity)) >= _timeout || _outbox?.IsStuck(_timeout) == true)
        {
            HasExpired = true;
            _connection.Abort();
        }
    }
}
