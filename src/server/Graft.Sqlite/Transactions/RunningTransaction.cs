namespace Graft.Sqlite;

/// <summary>An open transaction, for the <see cref="ActivityMonitor"/>.</summary>
internal sealed class RunningTransaction(TransactionManager manager, OpenTransaction transaction) : IStoppableWork
{
    private volatile byte[]? _firstCall;
    private volatile byte[]? _call;
    private volatile bool _isRunning;

    public SqlActivityKind Kind => SqlActivityKind.Transaction;

    public string User =>
        transaction.Options.User ?? transaction.Options.Asker?.User ?? transaction.Options.Sender?.User ?? "";

    public string Application => _firstCall is { } call ? ApplicationParameter.Read(call.AsMemory()) : "";

    public string Sql => _call is { } call ? TrackedWork.SqlOf(call.AsMemory()) : "";

    public string State =>
        transaction.WriteLock?.State switch
        {
            WriteLockState.Waiting => "waiting for lock",
            WriteLockState.Held => "holding lock",
            _ => _isRunning ? "running" : "idle",
        };

    public bool IsBlocking =>
        transaction.WriteLock is { HasWaiters: true } || (_isRunning && manager.Workers.HasWaiters);

    public TimeSpan TimeLimit => transaction.Runner.TimeLimit;

    public void Interrupt(SqlFailure reason)
    {
        transaction.Runner.Interrupt(abandons: true);
        if (!transaction.IsEnding)
        {
            TransactionManager.End(transaction, reason);
        }
    }

    /// <summary>Runs an encoded call. Call this on the call's thread, so that waiting for one doesn't count.</summary>
    internal void Run(byte[]? call, Action run)
    {
        _firstCall ??= call;
        (_call, _isRunning) = (call ?? _call, true);
        try
        {
            run();
        }
        finally
        {
            _isRunning = false;
        }
    }
}
