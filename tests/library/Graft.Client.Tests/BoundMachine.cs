using System.Text;
using Graft.Tests;

namespace Graft.Client.Tests;

/// <summary>
/// A state machine with queries that only one node can serve, like those of a transaction open on that node. Such a
/// query is the node's name. Any node serves the query <c>?</c>, and returns its name.
/// </summary>
internal sealed class BoundMachine(string name, TestMachine inner) : IStateMachine
{
    public ValueTask ApplyAsync(CommandBatch batch) => inner.ApplyAsync(batch);

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        query.IsEmpty ? inner.QueryAsync(query, cancellation)
        : query.Span is [(byte)'?'] ? new ValueTask<ReadOnlyMemory<byte>>(Encoding.UTF8.GetBytes(name))
        : Encoding.UTF8.GetString(query.Span) == name ? new ValueTask<ReadOnlyMemory<byte>>(query)
        : throw new ReadFailedException(RejectReason.NotLeader, $"This is {name}.");

    public ValueTask<IStateImage> CaptureAsync() => inner.CaptureAsync();

    public ValueTask RestoreAsync(Stream image) => inner.RestoreAsync(image);
}
