using System.Text.Json;
using Graft.Consensus;

namespace Graft;

/// <summary>The interface through which endpoints and services use a replicated state machine.</summary>
/// <remarks>
/// <c>AddGraft</c> registers this interface together with <see cref="RaftNode{TMachine, TCommand, TResult}"/>, which
/// also exposes the node and the group. In tests, substitute an
/// <see cref="InMemoryRaftNode{TMachine, TCommand, TResult}"/>. Thread-safe.
/// </remarks>
/// <typeparam name="TMachine">The state machine type.</typeparam>
/// <typeparam name="TCommand">The type of the replicated commands.</typeparam>
/// <typeparam name="TResult">The type of the commands' results.</typeparam>
public interface IRaftNode<TMachine, TCommand, TResult>
    where TMachine : class, IStateMachine<TCommand, TResult>
{
    /// <summary>
    /// Gets a token that is canceled as soon as this node stops being the leader. The token is already canceled if the
    /// node is not the leader.
    /// </summary>
    /// <inheritdoc cref="GraftGroup.Leadership" path="/remarks"/>
    CancellationToken Leadership { get; }

    /// <inheritdoc cref="GraftGroup.ActiveVersion"/>
    int ActiveVersion => 0;

    /// <summary>Replicates a command and returns the state machine's result.</summary>
    /// <param name="command">The command, which is serialized before the method returns.</param>
    /// <param name="cancellation">Cancels the wait, but not the command, whose outcome is then unknown.</param>
    /// <exception cref="RejectedException">
    /// The command had no effect and never will. An <see cref="OverloadedException"/> indicates when to retry.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">
    /// The command may or may not take effect, for example because the leader was lost. Use <see cref="ResolveAsync"/>
    /// to find out, and resend only idempotent commands.
    /// </exception>
    /// <exception cref="OperationCanceledException">
    /// The wait was canceled. The command's outcome is unknown.
    /// </exception>
    /// <exception cref="JsonException">
    /// Either the command would not survive a round trip through JSON (a derived type without <c>[JsonDerivedType]</c>,
    /// a member that cannot be set, or a required member that is null) and had no effect; this is a
    /// <see cref="CommandRefusedException"/>, whose message explains the fix. Or the command was committed, but the
    /// result cannot be read as <typeparamref name="TResult"/>.
    /// </exception>
    /// <exception cref="CommandRefusedException">
    /// An <see cref="IGraftSerializer{T}"/> failed to write or read the command, which had no effect.
    /// </exception>
    /// <exception cref="InvalidDataException">
    /// The command was committed, but an <see cref="IGraftSerializer{T}"/> failed to read the result.
    /// </exception>
    ValueTask<TResult> ProposeAsync(TCommand command, CancellationToken cancellation = default);

    /// <summary>
    /// Replicates a command like <see cref="ProposeAsync(TCommand, CancellationToken)"/>, and also returns the
    /// command's log index. Pass that index to <see cref="ReadConsistency.AtLeast(LogIndex)"/> to read the command's
    /// effect on any node, without contacting the leader.
    /// </summary>
    /// <param name="command">The command.</param>
    /// <param name="cancellation">Cancels the wait, but not the command.</param>
    /// <inheritdoc cref="ProposeAsync(TCommand, CancellationToken)" path="/exception"/>
    ValueTask<WriteResult<TResult>> WriteAsync(TCommand command, CancellationToken cancellation = default);

    /// <summary>Replicates a command with its own timeout, or in a session, and returns the result.</summary>
    /// <remarks>
    /// A command that is sent again with the same session and sequence number is applied at most once, and returns the
    /// first attempt's result. A call to a node that is still starting first waits for up to the same timeout.
    /// </remarks>
    /// <param name="command">The command.</param>
    /// <param name="options">The timeout, and the session from <see cref="OpenSessionAsync"/>.</param>
    /// <param name="cancellation">Cancels the wait, but not the command.</param>
    /// <exception cref="SessionExpiredException">
    /// The session has expired, and this attempt had no effect. If another node is the leader, this is reported as a
    /// <see cref="RejectedException"/> with <see cref="RejectReason.SessionExpired"/>. Neither exception indicates
    /// whether an earlier attempt was applied.
    /// </exception>
    /// <inheritdoc cref="ProposeAsync(TCommand, CancellationToken)" path="/exception"/>
    ValueTask<WriteResult<TResult>> WriteAsync(
        TCommand command,
        WriteOptions options,
        CancellationToken cancellation = default
    ) => options == default ? WriteAsync(command, cancellation) : throw NotImplemented("WriteAsync with WriteOptions");

    /// <summary>Opens a session, in which a command with an unknown outcome can be retried safely.</summary>
    /// <param name="lifetime">The idle time after which the session expires. Must be positive.</param>
    /// <param name="cancellation">Cancels the wait. A session that was opened anyway expires.</param>
    /// <returns>The session ID, for <see cref="WriteOptions.Session"/>. It is valid on every node.</returns>
    /// <inheritdoc cref="GraftGroup.OpenSessionAsync" path="/exception"/>
    ValueTask<ulong> OpenSessionAsync(TimeSpan lifetime, CancellationToken cancellation = default) =>
        throw NotImplemented(nameof(OpenSessionAsync));

    /// <summary>
    /// Determines the outcome of a command that failed with an unknown outcome. Retrying this call is safe.
    /// </summary>
    /// <param name="write">The value of <see cref="UnknownOutcomeException.Write"/>.</param>
    /// <param name="timeout">The timeout, or zero for the default.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>
    /// The log index, if the command was applied. The state machine's result is not available, so read the state
    /// instead.
    /// </returns>
    /// <exception cref="RejectedException">
    /// The command was not applied and never will be, so resending is safe.
    /// </exception>
    /// <exception cref="SessionExpiredException">
    /// The command's session has expired, so the outcome can never be determined.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">
    /// The outcome could not be determined in time, or can never be determined.
    /// </exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    ValueTask<LogIndex> ResolveAsync(
        WriteId write,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    );

    /// <summary>Reads from this node's state machine once the state meets the requested consistency.</summary>
    /// <param name="read">
    /// A function that is called while no command is being applied. The function must not modify the state, must return
    /// quickly, and must return a copy rather than a reference into the state.
    /// </param>
    /// <param name="consistency">The read consistency. Linearizable by default.</param>
    /// <param name="cancellation">Cancels the read.</param>
    /// <typeparam name="T">The type of the value to read.</typeparam>
    /// <returns>The value returned by <paramref name="read"/>.</returns>
    /// <exception cref="ReadFailedException">
    /// The consistency could not be reached in time (the quorum is lost, or this node lags too far), the state machine
    /// has halted, or this node has stopped, was removed or is a witness.
    /// </exception>
    /// <exception cref="QueryFailedException">
    /// <paramref name="read"/> threw an exception. The state machine keeps running.
    /// </exception>
    /// <exception cref="RejectedException">
    /// The node has not started, or too many reads are waiting (<see cref="OverloadedException"/>).
    /// </exception>
    /// <exception cref="OperationCanceledException">The read was canceled.</exception>
    ValueTask<T> ReadAsync<T>(
        Func<TMachine, T> read,
        ReadConsistency consistency = default,
        CancellationToken cancellation = default
    );

    /// <summary>Reads from this node's state machine, with its own timeout.</summary>
    /// <remarks>A call to a node that is still starting first waits for up to the same timeout.</remarks>
    /// <param name="read">A function that returns a copy of part of the state, and doesn't modify the state.</param>
    /// <param name="consistency">The read consistency.</param>
    /// <param name="timeout">The timeout, or zero for the default.</param>
    /// <param name="cancellation">Cancels the read.</param>
    /// <typeparam name="T">The type of the value to read.</typeparam>
    /// <returns>The value returned by <paramref name="read"/>.</returns>
    /// <inheritdoc cref="ReadAsync{T}(Func{TMachine, T}, ReadConsistency, CancellationToken)" path="/exception"/>
    ValueTask<T> ReadAsync<T>(
        Func<TMachine, T> read,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation = default
    ) =>
        timeout == TimeSpan.Zero
            ? ReadAsync(read, consistency, cancellation)
            : throw NotImplemented("ReadAsync with a timeout");

    // Ignoring a session would apply a retried command twice.
    private NotSupportedException NotImplemented(string member) =>
        new($"{GetType().Name} doesn't implement {member}. Add that member of IRaftNode to the class.");
}
