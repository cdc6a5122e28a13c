namespace Graft.Sqlite;

/// <summary>Sends a query of a <see cref="ChangeSubscription"/> to a node, and returns the result.</summary>
/// <param name="query">The encoded query.</param>
/// <param name="consistency">The read consistency, which may also select the node.</param>
/// <param name="wait">How long the node may wait for a change. The call's timeout must be longer.</param>
/// <param name="cancellation">Cancels the query.</param>
internal delegate ValueTask<ReadOnlyMemory<byte>> ChangeTransport(
    byte[] query,
    ReadConsistency consistency,
    TimeSpan wait,
    CancellationToken cancellation
);
