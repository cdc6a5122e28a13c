using Graft.Network;

namespace Graft;

/// <summary>
/// Decides when expensive writes are appended to the log. A write is expensive if it occupies the state machine long
/// enough to delay all others.
/// </summary>
public interface IWriteTurns
{
    /// <summary>
    /// Returns whether a command is expensive, and so must wait in <see cref="EnterAsync"/> before being appended.
    /// Called for commands on the leader, on any thread, and must return quickly.
    /// </summary>
    /// <param name="command">The command. The decision must be based only on these bytes.</param>
    bool Needs(ReadOnlyMemory<byte> command);

    /// <summary>Waits for a command's turn.</summary>
    /// <param name="command">The command.</param>
    /// <param name="caller">
    /// The client that sent the command, or the forwarding node. Null for a command from the application that embeds
    /// this node.
    /// </param>
    /// <param name="timeout">The maximum wait, or zero for the default.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>
    /// A handle for the turn, which is disposed once the command has been applied or is known never to be applied, or
    /// once this node stops waiting for the outcome.
    /// </returns>
    /// <exception cref="RejectedException">The wait for the turn timed out. The command is not written.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled. The command is not written.</exception>
    ValueTask<IDisposable> EnterAsync(
        ReadOnlyMemory<byte> command,
        Hello? caller,
        TimeSpan timeout,
        CancellationToken cancellation
    );
}
