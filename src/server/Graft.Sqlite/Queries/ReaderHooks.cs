#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// The callbacks of a reader connection: the authorizer, and the progress handler that enforces timeouts and
/// cancellation.
/// </summary>
internal sealed unsafe class ReaderHooks : IDisposable
{
    private const int StepsPerCall = 1000;

    // The minimum running time before a query can be preempted.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);

    private readonly SqliteConnection _connection;
    private readonly TimeProvider _time;
    private GCHandle _self;
    private long _deadline = long.MaxValue;
    private CancellationToken _cancellation;
    private long _graceEnd;
    private volatile bool _blocksCheckpoint;
    private volatile bool _isAborted;
    private volatile bool _isClosing;
    private volatile bool _isPreemptRequested;
    private volatile bool _wasPreempted;

    // Keeps another thread from interrupting the work that follows a query: its commit, or the next query.
    private readonly Lock _gate = new();
    private bool _isRunning;

    internal ReaderHooks(SqliteConnection connection, TimeProvider time)
    {
        (_connection, _time, Authorizer) = (connection, time, new ReadAuthorizer(connection.Extensions));
        _self = GCHandle.Alloc(this);
        nint argument = GCHandle.ToIntPtr(_self);
        connection.Library.SetAuthorizer(connection.Handle, &Authorize, argument);
        connection.Library.ProgressHandler(connection.Handle, StepsPerCall, &Progress, argument);
    }

    internal ReadAuthorizer Authorizer { get; }

    /// <summary>
    /// Whether the query must stop because it blocks a WAL checkpoint, or because <see cref="Abort"/> was called.
    /// </summary>
    internal bool BlocksCheckpoint => _isAborted || (_blocksCheckpoint && _time.GetTimestamp() >= _graceEnd);

    /// <summary>Whether the query was aborted because the database is closing.</summary>
    internal bool IsClosing => _isClosing;

    /// <summary>Whether other queries are waiting for this reader.</summary>
    internal bool IsPreemptRequested => _isPreemptRequested;

    /// <summary>Whether the query was preempted for waiting queries, and may be restarted.</summary>
    internal bool WasPreempted => _wasPreempted && !IsTimedOut && !BlocksCheckpoint;

    private bool IsTimedOut => _deadline != long.MaxValue && _time.GetTimestamp() >= _deadline;

    /// <summary>
    /// Whether the running query must stop because it timed out, was canceled, blocks a checkpoint or was preempted.
    /// Thread-safe.
    /// </summary>
    internal bool MustStop()
    {
        // Latch the preemption, because the waiting queries may be gone by the time SQLite has stopped this one.
        _wasPreempted |= _isPreemptRequested && _time.GetTimestamp() >= _graceEnd;
        return BlocksCheckpoint || _cancellation.IsCancellationRequested || IsTimedOut || _wasPreempted;
    }

    public void Dispose()
    {
        if (_self.IsAllocated)
        {
            _connection.Library.ProgressHandler(_connection.Handle, 0, null, 0);
            _self.Free();
        }
    }

    /// <summary>Starts a query with a timeout and a cancellation token.</summary>
    internal void Begin(TimeSpan time, CancellationToken cancellation)
    {
        _cancellation = cancellation;
        long now = _time.GetTimestamp();
        double ticks = time.TotalSeconds * _time.TimestampFrequency;
        _deadline = ticks >= long.MaxValue / 2 ? long.MaxValue : now + (long)ticks;
        _graceEnd = now + (long)(Grace.TotalSeconds * _time.TimestampFrequency);
        lock (_gate)
        {
            _isRunning = true;
        }
    }

    internal void End()
    {
        lock (_gate)
        {
            _isRunning = false;
        }

        // The work after the query is short and must succeed, even if the reader was asked to stop.
        (_deadline, _graceEnd, _cancellation) = (long.MaxValue, long.MaxValue, CancellationToken.None);
    }

    /// <summary>
    /// Interrupts the running query if <see cref="MustStop"/> is true. SQLite calls the progress handler only every
    /// thousand steps, and steps on long values are slow. Thread-safe.
    /// </summary>
    internal void InterruptIfDue()
    {
        lock (_gate)
        {
            if (_isRunning && MustStop())
            {
                _connection.Library.Interrupt(_connection.Handle);
            }
        }
    }

    /// <summary>Clears the stop requests, which were meant for the reader's previous query.</summary>
    internal void ResetFlags() =>
        _blocksCheckpoint = _isAborted = _isClosing = _isPreemptRequested = _wasPreempted = false;

    /// <summary>
    /// Preempts the query after the one-second grace period, because other queries are waiting for the reader.
    /// Thread-safe.
    /// </summary>
    internal void Preempt() => _isPreemptRequested = true;

    /// <summary>Withdraws the preemption because no query is waiting any more. Thread-safe.</summary>
    internal void CancelPreempt() => _isPreemptRequested = false;

    /// <summary>
    /// Stops a query that blocks a WAL checkpoint, after the one-second grace period. Thread-safe.
    /// </summary>
    internal void YieldToCheckpoint() => _blocksCheckpoint = true;

    /// <summary>Stops the query at the next opportunity. Thread-safe.</summary>
    internal void Abort() => _isAborted = true;

    /// <summary>Stops the query because the database is closing. Thread-safe.</summary>
    internal void AbortForClose()
    {
        _isClosing = true;
        Abort();
    }

    private static ReaderHooks Of(nint argument) => (ReaderHooks)GCHandle.FromIntPtr(argument).Target!;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Authorize(nint argument, int action, byte* first, byte* second, byte* database, byte* within)
    {
        try
        {
            return (int)
                Of(argument)
                    .Authorizer.Authorize(
                        (AuthorizerAction)action,
                        SqliteLibrary.Span(first),
                        SqliteLibrary.Span(second),
                        SqliteLibrary.Span(within)
                    );
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, (int)AuthorizerResult.Deny);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Progress(nint argument)
    {
        try
        {
            return Of(argument).MustStop() ? 1 : 0;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, 1);
        }
    }
}
