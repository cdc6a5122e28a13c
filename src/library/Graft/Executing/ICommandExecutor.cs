namespace Graft;

/// <summary>
/// Executes commands on the leader, on a private view of the state. Each execution sees the effects of the earlier
/// ones, whether or not those are committed. Disposing the executor drops that view.
/// </summary>
/// <remarks>
/// The executor finds out for itself which of its executions the state machine has committed, and frees their memory.
/// </remarks>
internal interface ICommandExecutor : IAsyncDisposable
{
    /// <summary>The executor that the state machine opened, if this one only wraps it; otherwise this one.</summary>
    ICommandExecutor Unwrapped => this;

    /// <summary>
    /// Runs work on the executor's thread, or inline in a simulation. <see cref="Execute"/>, <see cref="Refuse"/> and
    /// <see cref="IEffectsParts.Read"/> may only be called by such work.
    /// </summary>
    Task RunAsync(Action work);

    /// <summary>Executes one command. A bug that affects only this command produces an error result.</summary>
    /// <param name="id">The execution's identity.</param>
    /// <param name="command">The command. Valid until the call returns.</param>
    /// <param name="at">The timestamp and seed that the entry will have, and its expected index.</param>
    /// <exception cref="RejectedException">
    /// The command had no effect and must not be logged, for example for lack of scratch space. The executor remains
    /// usable.
    /// </exception>
    /// <exception cref="OperationCanceledException"><see cref="Stop"/> was called.</exception>
    /// <exception cref="Exception">
    /// Any other exception is a fault of this node. The executor must be disposed.
    /// </exception>
    Execution Execute(ExecutionId id, ReadOnlyMemory<byte> command, in AppliedAt at);

    /// <summary>Produces an error result without effects for a command, without executing the command.</summary>
    Execution Refuse(ExecutionId id, ReadOnlyMemory<byte> command, string message);

    /// <summary>Makes the current execution and all later ones fail promptly. Called from any thread.</summary>
    void Stop();

    /// <summary>Like <see cref="Refuse"/>, for a command whose last execution met a bug in the executor.</summary>
    Execution ReportBug(ExecutionId id, ReadOnlyMemory<byte> command, string message) => Refuse(id, command, message);
}
