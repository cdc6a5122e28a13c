using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// A fork (private, writable snapshot) of the database and the writer session on that fork, reused by successive
/// transactions.
/// </summary>
/// <param name="fork">The fork.</param>
internal sealed class ForkedSession(PageFork fork) : IDisposable
{
    private WriterSession? _session;
    private TransactionRun? _run;
    private (TransactionHead Head, StatementRights? Rights)? _next;
    private long? _stepsMax;
    private bool _isReusable = true;
    private volatile bool _isAbandoned;

    /// <summary>The arguments of the last <see cref="Begin"/>.</summary>
    internal (TransactionHead Head, StatementRights? Rights) Settings { get; private set; }

    /// <inheritdoc cref="TransactionSource.Applied"/>
    internal LogIndex Applied { get; set; }

    /// <summary>The timestamp at which the session became idle.</summary>
    internal long IdleSince { get; set; }

    /// <summary>Whether the fork's pages are gone, so that every read fails.</summary>
    internal bool IsLost => fork.IsLost;

    /// <summary>Whether the transaction has run a call and has not yet ended.</summary>
    internal bool IsActive => _run is { IsOpen: true };

    /// <summary>The limits that the session was opened with; null before its first call.</summary>
    internal WriteLimits? Limits => _session?.Limits;

    /// <summary>Whether another transaction can reuse the session.</summary>
    internal bool CanRenew =>
        _isReusable && !_isAbandoned && fork.CanRenew && !IsActive && _session is not { Temporary.IsUsed: true };

    /// <summary>Whether the fork can no longer run the transaction.</summary>
    internal bool IsBroken => IsLost || !_isReusable;

    /// <inheritdoc cref="TransactionRun.Replay"/>
    internal SqlFailure? Replay(IReadOnlyList<TransactionCall> calls)
    {
        bool wasActive = IsActive;
        _next = wasActive ? null : Settings;
        return wasActive || calls.Count > 0 ? Run().Replay(calls) : null;
    }

    /// <inheritdoc cref="WriterHooks.StopAfter"/>
    internal void StopAfter(long? steps)
    {
        _stepsMax = steps;
        _session?.Hooks.StopAfter(steps);
    }

    /// <summary>Stops the writer from retaining pages for the fork until <see cref="TryRenew"/>.</summary>
    internal void Suspend() => fork.Suspend();

    /// <summary>
    /// Prevents reuse after a call has failed partway. A statement may still be active and would keep the connection on
    /// the old snapshot.
    /// </summary>
    internal void MarkBroken() => _isReusable = false;

    /// <summary>
    /// Resets the fork to the latest commit, if the session can be reused. Call in a job of the writer.
    /// </summary>
    internal bool TryRenew(TransactionSource database) => CanRenew && database.Forks.TryRenew(fork);

    /// <summary>Sets up the next transaction, which starts in SQLite only at the first call.</summary>
    internal void Begin(in TransactionHead head, StatementRights? rights) => _next = Settings = (head, rights);

    /// <summary>
    /// Returns the transaction, starting it if necessary. Call on the thread that runs the transaction's calls.
    /// </summary>
    /// <exception cref="SqliteException">The fork cannot be read.</exception>
    internal TransactionRun Run()
    {
        if (_next is { } next)
        {
            _isReusable = false;
            if (_session is null)
            {
                MemoryScope.GrantConnection();
            }

            _session ??= new WriterSession(fork.Open(), fork.Factory, replicatesEffects: true);
            _session.Hooks.StopAfter(_stepsMax);
            _run ??= new TransactionRun(_session);
            _run.Begin(next.Head, next.Rights);
            (_next, _isReusable) = (null, true);
        }

        return _run ?? throw new InvalidOperationException("No transaction has been started.");
    }

    /// <summary>Interrupts the running statement, if any, which also aborts the transaction. Thread-safe.</summary>
    internal unsafe void Interrupt()
    {
        if (IsActive && _session is { Connection: { } connection })
        {
            connection.Library.Interrupt(connection.Handle);
        }
    }

    /// <summary>Makes the running call fail, and prevents reuse. Thread-safe.</summary>
    internal void Abandon()
    {
        _isAbandoned = true;
        _session?.Connection.Abandon();
    }

    /// <summary>Rolls back the transaction. If that fails, the session cannot be reused.</summary>
    internal void RollBack()
    {
        _next = null;
        try
        {
            if (IsActive)
            {
                _run!.RollBack();
            }

            // If the connection still holds a snapshot, the next transaction would start from stale data.
            _isReusable &= _session is not { Connection.IsReading: true };
        }
        catch (SqliteException)
        {
            // The transaction is still open, so CanRenew is false.
        }
    }

    public void Dispose()
    {
        _run?.Dispose();
        _session?.Dispose();
        fork.Dispose();
    }
}
