namespace Graft.Sqlite.Tests;

/// <summary>
/// Stands in for a node under effects replication: executes commands, and applies their effects to the same state
/// machine in the order that <see cref="IExecutingStateMachine"/> requires.
/// </summary>
/// <param name="machine">The state machine.</param>
/// <param name="commit">Commits the entries up to an index.</param>
internal sealed class TestLeader(SqliteStateMachine machine, Func<ulong, ValueTask> commit) : IAsyncDisposable
{
    private readonly IExecutingStateMachine _machine = machine;
    private ICommandExecutor? _executor;
    private ExecutionId _lastExecuted;
    private ulong? _uncommitted;
    private bool _mustCommit;

    /// <summary>The part size of the executors that are opened from now on.</summary>
    internal int PartBytesMax { get; set; } = 512 << 10;

    /// <summary>The execution whose effects were applied last.</summary>
    internal Execution LastApplied { get; private set; }

    /// <summary>The number of parts that preceded those effects.</summary>
    internal int LastPartCount { get; private set; }

    /// <summary>Closes the executor. The next command opens another one.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_executor is { } executor)
        {
            _executor = null;
            await executor.DisposeAsync();
        }
    }

    /// <summary>Returns the executor, which is first opened on the committed state if necessary.</summary>
    internal async Task<ICommandExecutor> GetExecutorAsync()
    {
        if (_executor is null)
        {
            await CommitAppliedAsync();
            ExecutionId last = machine.LastExecution;
            _executor = await _machine.OpenExecutorAsync(last, PartBytesMax);
            _lastExecuted = new ExecutionId(last.Term + 1, 0);
        }

        return _executor;
    }

    /// <summary>Executes a command, and applies its effects without committing them.</summary>
    /// <returns>The result.</returns>
    internal async Task<ReadOnlyMemory<byte>> RunAsync(ReadOnlyMemory<byte> command, AppliedAt at)
    {
        Executed executed = await ExecuteAsync(command, at);
        await ApplyAsync(executed);
        return executed.Execution.Result;
    }

    /// <summary>Executes a command. Only the executor sees its effects.</summary>
    internal async Task<Executed> ExecuteAsync(ReadOnlyMemory<byte> command, AppliedAt at)
    {
        bool isSwitch = machine.Replication == ReplicationMode.Statements;
        ICommandExecutor executor = await GetExecutorAsync();
        ExecutionId id = _lastExecuted = _lastExecuted with { Number = _lastExecuted.Number + 1 };
        Execution execution = default;
        List<byte[]> parts = [];
        try
        {
            await executor.RunAsync(() =>
            {
                execution = executor.Execute(id, command, at);
                parts = execution.Parts is { } source ? ReadAll(source) : parts;
            });
        }
        finally
        {
            if (isSwitch || execution.EndsExecutor)
            {
                await DisposeAsync();
            }
        }

        Assert.InRange(execution.Effects.Length, 1, PartBytesMax);
        return new Executed(id, at, execution.OmitsCommand ? default : command, execution, parts);
    }

    /// <summary>Applies an execution without committing it.</summary>
    internal async Task ApplyAsync(Executed executed)
    {
        if (_mustCommit || executed.Parts.Count > 0)
        {
            await CommitAppliedAsync();
        }

        for (int number = 0; number < executed.Parts.Count; number++)
        {
            await _machine.StagePartAsync(number, executed.Parts[number]);
        }

        Execution execution = executed.Execution;
        _mustCommit = await _machine.ApplyEffectsAsync(
            new AppliedEffects(executed.Id, executed.At, execution.Effects, execution.Result, executed.Command)
        );
        (_uncommitted, LastApplied, LastPartCount) = (executed.At.Index.Value, execution, executed.Parts.Count);
    }

    /// <summary>Called after the state machine has committed or dropped everything that was applied.</summary>
    internal void ForgetUncommitted() => (_uncommitted, _mustCommit) = (null, false);

    private async Task CommitAppliedAsync()
    {
        if (_uncommitted is { } index)
        {
            await commit(index);
            ForgetUncommitted();
        }
    }

    private List<byte[]> ReadAll(IEffectsParts source)
    {
        long bytesMax = source.BytesMax;
        var parts = new List<byte[]>();
        byte[] buffer = new byte[PartBytesMax];
        for (int length; (length = source.Read(buffer)) > 0; )
        {
            parts.Add(buffer[..length]);
        }

        Assert.InRange(parts.Sum(static part => (long)part.Length), 1, bytesMax);
        return parts;
    }

    /// <summary>An execution, with everything that its log entries would carry.</summary>
    internal sealed record Executed(
        ExecutionId Id,
        AppliedAt At,
        ReadOnlyMemory<byte> Command,
        Execution Execution,
        IReadOnlyList<byte[]> Parts
    );
}
