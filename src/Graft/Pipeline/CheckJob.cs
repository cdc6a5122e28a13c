namespace Graft;

/// <summary>A call of <see cref="ICheckingExecutor.Check"/> for the holder of the write lock.</summary>
internal sealed class CheckJob(ReadOnlyMemory<byte> command)
{
    private readonly TaskCompletionSource<bool> _passed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    internal Task<bool> Passed => _passed.Task;

    /// <summary>Whether a runner has received the job. Owned by the group's turns.</summary>
    internal bool IsDispatched { get; set; }

    /// <summary>Fails the check unless it has finished. Thread-safe.</summary>
    internal void Abandon() => _passed.TrySetResult(false);

    /// <summary>Runs the check on the executor's thread.</summary>
    internal void Run(ICommandExecutor executor, ExecutionCrashMarker crashes)
    {
        try
        {
            _passed.TrySetResult(
                !Passed.IsCompleted
                    && executor is ICheckingExecutor checking
                    && crashes.Begin(command.Span) is null
                    && checking.Check(command)
            );
        }
#pragma warning disable CA1031 // The holder catches up instead. The next execution reports a fault that persists.
        catch (Exception)
#pragma warning restore CA1031
        {
            Abandon();
        }
    }
}
