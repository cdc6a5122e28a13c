using System.Runtime.ExceptionServices;
using Graft.Pages;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>
/// What the leader's executors have in common: the thread, the stop flag, the parts of large effects, and the meaning
/// of each kind of failure (docs/internals/sqlite-effects.md).
/// </summary>
internal abstract class SqlExecutor : ICommandExecutor, IEffectsParts
{
    private readonly SqliteWorker _worker;
    private readonly IdleTimer? _idleTimer;
    private IEffectsParts? _parts;
    private bool _hasEnded;
    private int _isDisposed;

    protected SqlExecutor(ExecutorHost host, int partBytesMax)
    {
        (Host, PartBytesMax, Files) = (host, partBytesMax, new ExecutorFiles(host));
        _worker = new SqliteWorker("SQLite executor", host.Inline, isOnDemand: host.SharedPages is not null);
        _idleTimer = host is { SharedPages: not null, Inline: false } ? new(host.Time, () => _ = TrimAsync()) : null;
    }

    /// <summary>Fault injection for tests: called between the stages of an execution, and may throw.</summary>
    internal Action? InjectFault { get; set; }

    long IEffectsParts.BytesMax => _parts?.BytesMax ?? 0;

    internal ExecutorGate Gate { get; } = new();

    /// <summary>Whether the leader has dropped the executor, and possibly its executions. Thread-safe.</summary>
    internal bool IsStopped => Files.Stop.IsSet;

    protected ExecutorHost Host { get; }

    protected int PartBytesMax { get; }

    protected ExecutorFiles Files { get; }

    /// <summary>Whether the executor accepts more work.</summary>
    protected bool IsUsable => !IsStopped && !_hasEnded && _parts is null;

    public Task RunAsync(Action work)
    {
        RecordUse();
        return _worker.RunForClientAsync(Work);

        void Work()
        {
            try
            {
                work();
            }
            finally
            {
                WriterHooks.Leave();
                if (_parts is null)
                {
                    Gate.RunUnlessInCall(Pause);
                }
            }
        }
    }

    public Execution Execute(ExecutionId id, ReadOnlyMemory<byte> command, in AppliedAt at)
    {
        using ExecutorGate.CommandScope scope = Gate.EnterCommand();
        ThrowIfUnusable();
        Prepare(command);
        Files.ForgetFailures();
        try
        {
            Execution execution = RunWithinBudget(id, command, at);
            (_parts, _hasEnded) = (execution.Parts, execution.EndsExecutor);
            return _parts is null ? execution : execution with { Parts = this };
        }
#pragma warning disable CA1031 // A bug in the executor must cost one request, not the node.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            return Fail(id, command, Recover(exception));
        }
    }

    public Execution Refuse(ExecutionId id, ReadOnlyMemory<byte> command, string message) =>
        Refuse(id, command, ResultCode.Error, message);

    public Execution ReportBug(ExecutionId id, ReadOnlyMemory<byte> command, string message) =>
        Refuse(id, command, ResultCode.Internal, message);

    public void Stop() => Files.Stop.Set();

    int IEffectsParts.Read(Span<byte> part)
    {
        using ExecutorGate.CommandScope scope = Gate.EnterCommand();
        ThrowIfStopped();
        try
        {
            InjectFault?.Invoke();
            int length = _parts?.Read(part[..Math.Min(part.Length, PartBytesMax)]) ?? 0;
            if (length == 0)
            {
                EndParts();
            }

            return length;
        }
#pragma warning disable CA1031 // As in Execute.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            // The result is already fixed, so the leader must abort the transfer before it can log the error.
            _hasEnded = false;
            throw Reject(Recover(exception));
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 1)
        {
            return;
        }

        Stop();
        try
        {
            await _worker.RunAsync(() =>
            {
                using ExecutorGate.CommandScope scope = Gate.EnterCommand();
                EndParts();
                Close();
                ClearScratch();
            });
        }
        finally
        {
            _worker.Dispose();
        }
    }

    /// <summary>Called before each execution. An exception is passed on to the leader as it is.</summary>
    /// <param name="command">The command; empty if it is refused without running.</param>
    protected abstract void Prepare(ReadOnlyMemory<byte> command);

    /// <summary>Executes a command. If this throws, <see cref="Discard"/> follows.</summary>
    protected abstract Execution Run(ExecutionId id, ReadOnlyMemory<byte> command, in AppliedAt at);

    /// <summary>Produces an execution that has an error result and no effects.</summary>
    protected abstract Execution Fail(ExecutionId id, ReadOnlyMemory<byte> command, SqlFailure failure);

    /// <summary>Removes every trace of the current execution.</summary>
    protected abstract void Discard();

    /// <summary>Releases everything that the subclass holds.</summary>
    protected abstract void Close();

    /// <summary>Creates the rejection for an error that this execution can't return as its result.</summary>
    protected virtual RejectedException Reject(SqlFailure failure) => new ExecutorBugException(failure.Message);

    /// <summary>Called when the leader has no more work for now, unless parts remain to be read.</summary>
    protected virtual void Pause() { }

    /// <summary>Frees caches, because the executor hasn't been used for a while.</summary>
    protected virtual void Trim() { }

    /// <summary>Postpones <see cref="Trim"/>. Thread-safe.</summary>
    protected void RecordUse() => _idleTimer?.RecordUse();

    /// <summary>Returns what the file operations of the current execution have reported.</summary>
    protected virtual FileFailure FindFileFailure() => new(Files.SawFailure, Files.SawFullDisk, Cause: null);

    /// <summary>
    /// Produces an execution that replaces the database with <see cref="ExecutorFiles.Replacement"/>.
    /// </summary>
    protected Execution ReplaceWithFile(ReplacementCause cause, byte[] result, BlockHashes? written = null)
    {
        using ConnectionFactory factory = Files.Open(Host.Engine);
        string path = Files.Replacement.Path;
        NormalizedFile file = NormalizedFile.Open(factory, path, written ?? Files.Hashes.Of(path));
        return ReplacementParts.Begin(file, owner: file, cause, result, PartBytesMax);
    }

    /// <summary>Returns whether an error means that the database's structure or schema is damaged.</summary>
    protected static bool IsDamage(SqliteException exception) =>
        CorruptionCheck.IsCorruption(exception) || CorruptionCheck.IsNotUnderstood(exception);

    private static bool IsInputOutput(Exception cause, bool sawFailure) =>
        cause switch
        {
            DiskException or IOException => true,

            // After a failed file operation, SQLite may report any error. Only an exception in a callback is a bug.
            SqliteException { Code: var code } => ResultCode.Primary(code)
                is ResultCode.InputOutput
                    or ResultCode.CannotOpen
                || (sawFailure && code != ResultCode.Internal),
            _ => false,
        };

    private Execution Refuse(ExecutionId id, ReadOnlyMemory<byte> command, int code, string message)
    {
        using ExecutorGate.CommandScope scope = Gate.EnterCommand();
        ThrowIfUnusable();
        Prepare(command: default);
        return Fail(id, command, new SqlFailure(SqlFailure.OfRequest, code, message));
    }

    // The scope ends before a failed execution is discarded, because rolling back must not fail.
    private Execution RunWithinBudget(ExecutionId id, ReadOnlyMemory<byte> command, in AppliedAt at)
    {
        using var scope = MemoryScope.Enter(Host.Memory, isWrite: true);
        try
        {
            return Run(id, command, at);
        }
        catch (SqliteException)
        {
            MemoryScope.ThrowIfRefused();
            throw;
        }
    }

    private async Task TrimAsync()
    {
        try
        {
            await _worker.RunAsync(() => Gate.RunUnlessInCall(Trim));
        }
#pragma warning disable CA1031 // The executor has ended, or its next command meets the same failure and reports it.
        catch (Exception)
#pragma warning restore CA1031
        { }
    }

    private void ThrowIfStopped()
    {
        if (Files.Stop.IsSet)
        {
            throw new OperationCanceledException("The SQL executor was stopped.");
        }
    }

    private void ThrowIfUnusable()
    {
        ThrowIfStopped();
        if (_hasEnded || _parts is not null)
        {
            throw new InvalidOperationException(
                _hasEnded
                    ? "The previous command ended this SQL executor."
                    : "The parts of the previous command's effects have not all been read."
            );
        }
    }

    private void EndParts()
    {
        (IEffectsParts? parts, _parts) = (_parts, null);
        if (parts is ReplacementParts replacement)
        {
            replacement.Dispose();
            ClearScratch();
        }
    }

    // Discards the current execution. Returns its error, or throws if the failure must not become a logged result.
    private SqlFailure Recover(Exception exception)
    {
        FileFailure files = FindFileFailure();
        Exception cause = files.Cause ?? exception;
        EndParts();
        Discard();
        ClearScratch();
        ThrowIfStopped();
        if (files.IsOutOfSpace || cause is ScratchFullException or DiskException { Error: DiskError.NoSpace })
        {
            throw new RejectedException(
                RejectReason.DiskFull,
                "The leader doesn't have enough free disk space to execute this write. Nothing was applied. Free up "
                    + "disk space, or change fewer rows in each request."
                    + Host.Space?.ExplainUsage()
            );
        }

        if (MemoryScope.IsShortage(cause))
        {
            NativeHeap.Return();
            return MemoryErrors.Write;
        }

        if (cause is RejectedException or SqliteLibraryException || IsInputOutput(cause, files.SawFailure))
        {
            ExceptionDispatchInfo.Throw(cause);
        }

        if (cause is SqliteException damage && IsDamage(damage))
        {
            Host.ReportDamage(damage.Message);
            return new SqlFailure(SqlFailure.OfRequest, ResultCode.Corrupt, SqlErrors.Damaged(damage.Message));
        }

        return new SqlFailure(SqlFailure.OfRequest, ResultCode.Internal, SqlErrors.ExecutorFailed(cause));
    }

    private void ClearScratch()
    {
        try
        {
            Files.Replacement.Clear();
        }
        catch (DiskException)
        {
            // The file is deleted before its next use, or else at the next start.
        }
    }
}
