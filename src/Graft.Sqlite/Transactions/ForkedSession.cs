namespace Graft.Sqlite;

/// <summary>A fork and the session on it, which serve one transaction after the other.</summary>
/// <param name="store">Where the fork is from.</param>
/// <param name="fork">The fork.</param>
internal sealed class ForkedSession(ForkStore store, Fork fork) : IDisposable
{
    private WriterSession? _session;
    private TransactionRun? _run;
    private (TransactionHead Head, StatementRights? Rights)? _next;
    private bool _isSound = true;

    internal ForkStore Store { get; } = store;

    /// <summary>When it was put aside.</summary>
    internal long KeptSince { get; set; }

    /// <summary>What it needs is gone: each read fails.</summary>
    internal bool IsLost => fork.IsLost || Store.IsDisposed;

    /// <summary>A call of the transaction has run, and it hasn't ended.</summary>
    internal bool IsUnderWay => _run is { IsOpen: true };

    /// <inheritdoc cref="TransactionRun.HasWritten"/>
    internal bool HasWritten => IsUnderWay && _run!.HasWritten;

    /// <summary>Whether another transaction may use it.</summary>
    internal bool CanRenew => _isSound && fork.CanRenew && !IsUnderWay;

    /// <summary>Has the writer keep nothing for it until <see cref="Renew"/>.</summary>
    internal void Rest() => fork.Rest();

    /// <summary>
    /// A call has failed in its midst. A statement may still be under way, and would keep the connection at the old
    /// state.
    /// </summary>
    internal void Spoil() => _isSound = false;

    /// <summary>Has it begin with what is committed now. On the writer's thread.</summary>
    internal void Renew(SqliteConnection writer) => fork.Renew(writer);

    /// <summary>Says what transaction is next. SQLite hears of it with its first call.</summary>
    internal void Begin(in TransactionHead head, StatementRights? rights) => _next = (head, rights);

    /// <summary>The transaction. On the thread of its calls.</summary>
    /// <exception cref="SqliteException">The fork can't be read.</exception>
    internal TransactionRun Run()
    {
        if (_next is { } next)
        {
            _isSound = false;
            _session ??= new WriterSession(fork.Factory.OpenWriter(fork.Path), fork.Factory);
            _run ??= new TransactionRun(_session);
            _run.Begin(next.Head, next.Rights);
            (_next, _isSound) = (null, true);
        }

        return _run ?? throw new InvalidOperationException("Nothing has begun.");
    }

    /// <summary>Does something with the transaction on any thread, unless its beginning needs much stack.</summary>
    /// <param name="work">Says whether it has done all.</param>
    /// <inheritdoc cref="Run" path="/exception"/>
    internal bool TryRunShallow(Func<TransactionRun, bool> work)
    {
        if (_run is null || (_next is { } next && !_run.BeginsShallow(next.Head)))
        {
            return false;
        }

        try
        {
            return work(Run());
        }
        finally
        {
            _run.LeaveThread();
        }
    }

    /// <summary>Ends the statement that runs, if one does, and with it the transaction. Any thread.</summary>
    internal unsafe void Interrupt()
    {
        if (IsUnderWay && _session is { Connection: { } connection })
        {
            connection.Library.Interrupt(connection.Handle);
        }
    }

    /// <summary>Ends the transaction. If that fails, no other one may use the session.</summary>
    internal void RollBack()
    {
        _next = null;
        try
        {
            if (IsUnderWay)
            {
                _run!.RollBack();
            }

            // Another transaction would begin with what this one has read.
            _isSound &= _session is not { Connection.IsReading: true };
        }
        catch (SqliteException)
        {
            // It's still under way, which CanRenew knows.
        }
    }

    public void Dispose()
    {
        _run?.Dispose();
        _session?.Dispose();
        fork.Dispose();
    }
}
