using Graft.Consensus;

namespace Graft;

/// <summary>
/// Serves or rejects authorized client requests whose data is in another group than the one that the client addressed.
/// </summary>
internal interface ICallRouter
{
    /// <summary>Serves a query instead of the addressed group.</summary>
    /// <returns>Null if the addressed group must serve the query.</returns>
    /// <inheritdoc cref="GraftGroup.QueryAsync" path="/exception"/>
    ValueTask<QueryResult?> TryReadAsync(
        GroupId group,
        ReadOnlyMemory<byte> query,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>Checks a command, as the client sent it, before the command is proposed.</summary>
    /// <exception cref="RejectedException">The addressed group must not receive the command.</exception>
    ValueTask CheckWriteAsync(
        GroupId group,
        ReadOnlyMemory<byte> command,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );
}
