namespace Graft;

/// <summary>An <see cref="ICommandExecutor"/> that can try a commit without keeping its changes.</summary>
internal interface ICheckingExecutor
{
    /// <summary>
    /// Returns whether a transaction's commit command would succeed after the executions so far. Leaves no trace, and
    /// may only be called by work that was passed to <see cref="ICommandExecutor.RunAsync"/>.
    /// </summary>
    bool Check(ReadOnlyMemory<byte> command);
}
