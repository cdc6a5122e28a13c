namespace Graft;

/// <summary>
/// The state machine that replicated commands are applied to. The state is kept in memory, and is rebuilt at each start
/// from a snapshot and the subsequent log entries.
/// </summary>
/// <remarks>
/// <para>
/// Calls to these methods never overlap, unless <see cref="IDiskStateMachine.QueriesRunBeside"/> is true.
/// <see cref="IStateImage.WriteAsync"/>, <see cref="IStateDigest.ComputeAsync"/> and
/// <see cref="IMachineStop.Abandon"/> may run concurrently with them.
/// </para>
/// <para>
/// The state machine must be deterministic: the same commands in the same order must produce the same state and results
/// on every node. If a command cannot be executed, return an error result. <see cref="ApplyAsync"/> must not throw in
/// that case: an exception means that <em>this node</em> has failed, and the node stops applying entries
/// (<see cref="ApplyHaltedException"/>). If all nodes have halted at the same entry, <see cref="GraftGroup.SkipAsync"/>
/// makes them skip that entry. Exceptions from <see cref="QueryAsync"/> are different: they only fail that query.
/// </para>
/// <para>
/// A state machine that implements <see cref="IAsyncDisposable"/> or <see cref="IDisposable"/> is disposed when the
/// group stops on the node.
/// </para>
/// </remarks>
public interface IStateMachine
{
    /// <summary>
    /// Applies committed commands in order. Each command that follows the initial or last restored state is passed
    /// exactly once. So after <see cref="RestoreAsync"/>, a command may be passed again.
    /// </summary>
    /// <param name="batch">The commands, and the slots for their results. Valid until the call completes.</param>
    ValueTask ApplyAsync(CommandBatch batch);

    /// <summary>Runs a query against the current state. Must not modify the state.</summary>
    /// <param name="query">The query, in an application-defined format.</param>
    /// <param name="cancellation">Canceled when the caller abandons the query.</param>
    /// <returns>The result. The bytes must not be modified afterwards.</returns>
    /// <exception cref="OperationCanceledException">
    /// Completes the query as canceled. Any other exception reaches the caller as a <see cref="QueryFailedException"/>,
    /// and the state machine keeps running.
    /// </exception>
    ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation);

    /// <summary>
    /// Captures the current state for a snapshot. Must return quickly, because commands wait for this call. The image
    /// is then written while commands continue to be applied.
    /// </summary>
    /// <exception cref="NotSupportedException">
    /// The state machine does not support snapshots. The log is then kept in full and replayed at each start.
    /// The method is called again after the same amount of log has been applied.
    /// If System.Text.Json threw the exception, or a snapshot already exists, it is treated like any other exception:
    /// this snapshot fails and is retried, and the node reports the failure and keeps applying commands.
    /// </exception>
    ValueTask<IStateImage> CaptureAsync();

    /// <summary>
    /// Replaces the state with one written by <see cref="IStateImage.WriteAsync"/>, on this node or another.
    /// </summary>
    /// <param name="image">
    /// A stream that contains exactly the image. The bytes are verified before they are returned. Reading may fail
    /// partway; let the exception propagate, and the partially restored state will not be queried.
    /// </param>
    ValueTask RestoreAsync(Stream image);
}
