using Graft.Network;

namespace Graft;

/// <summary>
/// A scheduler for expensive writes, which occupy the state machine long enough to delay all others. It decides when
/// they are appended to the log.
/// </summary>
public interface IWriteTurns
{
    /// <summary>
    /// Returns whether a command must wait for its turn. Called for every command on the leader, on any thread, so it
    /// must return quickly.
    /// </summary>
    /// <param name="command">The command. The decision must be based only on its bytes.</param>
    bool Needs(ReadOnlyMemory<byte> command);

    /// <summary>Waits for a command's turn.</summary>
    /// <param name="command">The command.</param>
    /// <param name="caller">
    /// The client that sent the command or the node that forwarded it. Null if it comes from the application that
    /// embeds this node.
    /// </param>
    /// <param name="timeout">The maximum wait, or zero for the default.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>
    /// A handle for the turn. It is disposed once the command has been applied, or is known never to be.
    /// </returns>
    /// <exception cref="RejectedException">The turn did not come in time. The command is not written.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled. The command is not written.</exception>
    ValueTask<IDisposable> EnterAsync(
        ReadOnlyMemory<byte> command,
        Hello? caller,
        TimeSpan timeout,
        CancellationToken cancellation
    );
}
