namespace Graft.Coordination;

/// <summary>Sends commands and queries to the coordination group, from a member or from outside the cluster.</summary>
internal interface ICoordinationCaller
{
    /// <summary>The maximum command size that the group accepts, in bytes.</summary>
    int CommandBytesMax { get; }

    /// <summary>Executes a command, at most once.</summary>
    /// <exception cref="RejectedException">The command had no effect, and never will.</exception>
    /// <exception cref="UnknownOutcomeException">The command may or may not take effect.</exception>
    /// <exception cref="OperationCanceledException">
    /// The call was canceled, and the command's outcome is unknown.
    /// </exception>
    ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation);

    /// <summary>Queries the state at the requested consistency.</summary>
    /// <remarks>
    /// To wait for a change, use <see cref="ReadConsistency.AtLeast"/> with the index after the last one seen. If no
    /// such entry arrives in time, a <see cref="ReadFailedException"/> is thrown; repeat the query.
    /// </remarks>
    /// <param name="query">The query, including its kind byte.</param>
    /// <param name="consistency">The read consistency.</param>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">Cancels the query.</param>
    /// <exception cref="ReadFailedException">The requested consistency was not reached in time.</exception>
    /// <exception cref="QueryFailedException">The state machine doesn't recognize the query.</exception>
    /// <exception cref="RejectedException">No node could be queried.</exception>
    /// <exception cref="OperationCanceledException">The query was canceled.</exception>
    ValueTask<QueryResult> QueryAsync(
        ReadOnlyMemory<byte> query,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation
    );
}
