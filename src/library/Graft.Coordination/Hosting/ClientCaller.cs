using Graft.Client;

namespace Graft.Coordination;

/// <summary>Calls the coordination group from an application outside the cluster.</summary>
internal sealed class ClientCaller(GraftClient client) : ICoordinationCaller, IAsyncDisposable
{
    // The nodes' limit is unknown here. The leader rejects commands that exceed it.
    public int CommandBytesMax => int.MaxValue;

    public ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation) =>
        client.WriteAsync(command, default, cancellation);

    public ValueTask<QueryResult> QueryAsync(
        ReadOnlyMemory<byte> query,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation
    ) => client.QueryAsync(query, consistency, timeout, cancellation);

    public ValueTask DisposeAsync() => client.DisposeAsync();
}
