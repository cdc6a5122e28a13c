namespace Graft.Sqlite;

/// <summary>
/// Gives either a command or one call of a <see cref="HostedTransaction"/> access to the executor. A call never waits
/// for a command, and a command interrupts a call that takes long. Thread-safe.
/// </summary>
internal sealed class ExecutorGate
{
    // Most calls end sooner, and an interrupted connection must be reopened.
    private static readonly TimeSpan InterruptDelay = TimeSpan.FromMilliseconds(10);

#pragma warning disable MA0158, IDE0330 // Monitor.Wait doesn't accept a Lock.
    private readonly object _sync = new();
#pragma warning restore MA0158, IDE0330
    private bool _hasCommand;
    private HostedTransaction? _caller;
    private SqliteConnection? _interruptible;
    private bool _wasInterrupted;

    /// <summary>Enters for the executor's own work, of which only one piece runs at a time.</summary>
    internal CommandScope EnterCommand()
    {
        lock (_sync)
        {
            _hasCommand = true;
            while (_caller is not null)
            {
                if (!Monitor.Wait(_sync, InterruptDelay))
                {
                    Interrupt(_caller);
                }
            }

            return new CommandScope(this);
        }
    }

    /// <summary>Enters for a transaction. The holder of the lock waits for the call of a previous holder.</summary>
    internal bool TryEnterCall(HostedTransaction transaction)
    {
        lock (_sync)
        {
            while (_caller is not null && !_hasCommand && transaction.HasLock)
            {
                if (!Monitor.Wait(_sync, InterruptDelay) && transaction.HasLock)
                {
                    Interrupt(_caller);
                }
            }

            if (_caller is not null || _hasCommand)
            {
                return false;
            }

            (_caller, _wasInterrupted) = (transaction, false);
            return true;
        }
    }

    internal void ExitCall()
    {
        lock (_sync)
        {
            _caller = null;
            Monitor.PulseAll(_sync);
        }
    }

    /// <summary>Runs short work of the executor's thread, unless a call is running.</summary>
    internal void RunUnlessInCall(Action work)
    {
        lock (_sync)
        {
            if (_caller is null)
            {
                work();
            }
        }
    }

    /// <summary>Lets other threads interrupt the current call, until <see cref="EndInterrupts"/>.</summary>
    internal void AllowInterrupts(SqliteConnection connection)
    {
        lock (_sync)
        {
            _interruptible = connection;
        }
    }

    /// <returns>Whether the call was interrupted. Its connection is then unusable.</returns>
    internal bool EndInterrupts()
    {
        lock (_sync)
        {
            _interruptible = null;
            return _wasInterrupted;
        }
    }

    /// <summary>Interrupts a transaction's call, if one is running.</summary>
    internal void Interrupt(HostedTransaction? transaction)
    {
        lock (_sync)
        {
            if (_caller == transaction && _interruptible is { } connection)
            {
                _wasInterrupted = true;
                connection.Abandon();
            }
        }
    }

    /// <summary>The time during which a command has the executor.</summary>
    internal readonly ref struct CommandScope(ExecutorGate gate)
    {
        public void Dispose()
        {
            lock (gate._sync)
            {
                gate._hasCommand = false;
            }
        }
    }
}
